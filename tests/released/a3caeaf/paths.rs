// Every public path of the crate `runner` in this release, with the variants of its enums. Each
// import has its own block, so that equal names do not collide.

const _: () = { use runner::{
    Distribution, Problem, authoring, capabilities, cli, clock, cluster, config, event, grants,
    kubeadm, kubernetes, launch, pipeline, pki, plugins, recording, report, scenario, seed, supply,
    terms, text, tls,
}; };
const _: () = { use runner::authoring::{
    Built, Job, Language, PROJECT_FILE, Project, build, contract, create, create_rules, tools,
}; };
const _: () = { use runner::authoring::Language::{Rust, Go, Js, Ts, Python, C}; };
const _: () = { use runner::authoring::contract::{
    PACKAGE, VERSION, WORLD, files, package, resolve, text, world, write,
}; };
const _: () = { use runner::authoring::tools::{is_executable, need, on_path, run}; };
const _: () = { use runner::capabilities::{
    CapabilityProvider, Certificate, ClockOffset, Entry, Header, HostContext, HostError,
    HostRequest, HostResponse, HttpRequest, HttpResponse, Latency, MemberStatus, NoCapabilities,
    Resolve, Space, SystemProvider, SystemResolver, response_limit, with_response_limit,
}; };
const _: () = { use runner::capabilities::HostRequest::{
    Random, Http, KubernetesGet, KubernetesList, Fsync, DiskSpace, Memory, Connect, PathMtu,
    ClockOffset, Certificates, CertificatesOf, EtcdGet, EtcdList, EtcdStatus, Secret,
}; };
const _: () = { use runner::capabilities::HostResponse::{
    Bytes, Http, Object, Objects, Latency, Space, Mtu, ClockOffset, Certificates, Entry, Entries,
    Status, Secret,
}; };
const _: () = { use runner::cli::{Cli, main}; };
const _: () = { use runner::clock::{Moment, now, today}; };
const _: () = { use runner::cluster::{
    Alarm, AlarmKind, Class, Cluster, ClusterError, Member, MemberId, MemberList, MemberMetrics,
    MemberStatus, MemberView, Reason, Result, Version, View, advice, etcd, leads_here, oracle,
    quorum, remedy,
}; };
const _: () = { use runner::cluster::AlarmKind::{Nospace, Corrupt, Unknown}; };
const _: () = { use runner::cluster::Class::{Retry, WaitForOther, Ambiguous, Fatal}; };
const _: () = { use runner::cluster::Reason::{
    TooManyLearners, PeerUrlExists, MemberExists, UnhealthyCluster, NotEnoughStarted,
    LearnerNotReady, MemberNotLearner, MemberNotFound, BadUrls, NotSupportedForLearner, NoLeader,
    LeaderChanged, NotLeader, RequestTimedOut, NoSpace, Corrupt, ClusterIdMismatch,
    PermissionDenied, Unauthenticated, TooManyRequests, Stopped, ProposalDropped, DeadlineExceeded,
    Cancelled, ConnectionLost, Unreachable, Tls, Unknown, Other,
}; };
const _: () = { use runner::cluster::etcd::{
    CHANGE_TIMEOUT, CONNECT_TIMEOUT, DataHash, EtcdCluster, EtcdLock, KeyValue, LEASE_TTL,
    LOCK_PREFIX, Piece, READ_TIMEOUT, Snapshot,
}; };
const _: () = { use runner::cluster::oracle::{
    Answer, Change, Forecast, Link, NEWCOMER, Peer, Situation, Tolerance, judge,
}; };
const _: () = { use runner::cluster::oracle::Answer::{Accepted, Refused, Unanswered}; };
const _: () = { use runner::cluster::oracle::Change::{AddLearner, AddVoter, Promote, Remove}; };
const _: () = { use runner::cluster::oracle::Link::{Settled, Fresh, Down}; };
const _: () = { use runner::cluster::oracle::judge::{answer, asked, log}; };
const _: () = { use runner::cluster::remedy::{Only, Remedy}; };
const _: () = { use runner::cluster::remedy::Only::{
    GoneForGood, NobodyJoins, NotStarted, Learner, NotInUse, WasReset, ClusterGone, Always,
}; };
const _: () = { use runner::cluster::remedy::Remedy::{
    Resume, Rollback, Start, Abandon, RemoveMember, MoveAside,
}; };
const _: () = { use runner::config::{
    capabilities, clusters, document, grants, kubeadm, policy, profile,
}; };
const _: () = { use runner::config::capabilities::{
    CapabilityProvider, Certificate, ClockOffset, Entry, Header, HostError, HostRequest,
    HostResponse, HttpRequest, HttpResponse, Latency, MemberStatus, NoCapabilities, Space,
    response_limit, with_response_limit,
}; };
const _: () = { use runner::config::capabilities::HostRequest::{
    Random, Http, KubernetesGet, KubernetesList, Fsync, DiskSpace, Memory, Connect, PathMtu,
    ClockOffset, Certificates, CertificatesOf, EtcdGet, EtcdList, EtcdStatus, Secret,
}; };
const _: () = { use runner::config::capabilities::HostResponse::{
    Bytes, Http, Object, Objects, Latency, Space, Mtu, ClockOffset, Certificates, Entry, Entries,
    Status, Secret,
}; };
const _: () = { use runner::config::clusters::{ClusterEntry, ClusterList, MAX_CLUSTERS}; };
const _: () = { use runner::config::document::{Diagnostic, Format, Location, MAX_SIZE, Node}; };
const _: () = { use runner::config::grants::{
    Capability, Certificate, ClockOffset, Entry, EtcdGrant, Grants, Header, HostError, HostRequest,
    HostResponse, HttpGrant, HttpRequest, HttpResponse, KubernetesGrant, Latency, MemberStatus,
    ProbesGrant, SecretSource, Space, Target, http, permit_scope, sensible_place,
}; };
const _: () = { use runner::config::grants::Capability::{
    Random, Http, Kubernetes, Probes, Etcd, Secrets,
}; };
const _: () = { use runner::config::grants::HostRequest::{
    Random, Http, KubernetesGet, KubernetesList, Fsync, DiskSpace, Memory, Connect, PathMtu,
    ClockOffset, Certificates, CertificatesOf, EtcdGet, EtcdList, EtcdStatus, Secret,
}; };
const _: () = { use runner::config::grants::HostResponse::{
    Bytes, Http, Object, Objects, Latency, Space, Mtu, ClockOffset, Certificates, Entry, Entries,
    Status, Secret,
}; };
const _: () = { use runner::config::grants::SecretSource::{File, Env, Kubernetes}; };
const _: () = { use runner::config::grants::http::{
    HttpGrant, allowing, origin, permit_address, read_url,
}; };
const _: () = { use runner::config::kubeadm::{
    ClusterDocument, DocumentVersion, Documents, GoDuration, KubernetesVersion, NodeDocument,
    NodeKind, Notice, San,
}; };
const _: () = { use runner::config::kubeadm::DocumentVersion::{V1Beta3, V1Beta4}; };
const _: () = { use runner::config::kubeadm::NodeKind::{Init, Join}; };
const _: () = { use runner::config::kubeadm::San::{Ip, Dns}; };
const _: () = { use runner::config::policy::{
    ApiVersion, Backup, Diagnostic, Digest, Gate, HumanDuration, JoinPolicy, Limits, Location,
    MAX_SIZE, Metadata, PassedOver, Plugin, PluginName, PolicyFile, Quantity, Reason, Source, Spec,
    Spelled, Timeouts, Until, Waiver, Watch, schema,
}; };
const _: () = { use runner::config::policy::ApiVersion::V1Alpha1; };
const _: () = { use runner::config::profile::{
    AbsolutePath, Banned, FlagName, Floors, KeyPrefix, KubeName, Launcher, Names, Paths, PkiName,
    PkiNames, Ports, Profile, ProfileFile, Program, UnitName,
}; };
const _: () = { use runner::event::{
    CopyProgress, Event, EventKind, EventSink, NullSink, Progress, Usage,
}; };
const _: () = { use runner::event::EventKind::{
    RunStarted, PluginCompiling, PluginLoaded, PluginLog, PluginVerdict, StepStarted, StepFinished,
    StepFailed, Finding, Waiting, Forecast, MemberAdded, CopyProgress, SyncProgress, DataCompared,
    Undoing, Undone, UndoFailed, RunFinished,
}; };
const _: () = { use runner::grants::{
    Capability, Certificate, ClockOffset, Entry, EtcdGrant, Grants, Header, HostError, HostRequest,
    HostResponse, HttpGrant, HttpRequest, HttpResponse, KubernetesGrant, Latency, MemberStatus,
    ProbesGrant, SecretSource, Space, Target, http, permit_scope, sensible_place,
}; };
const _: () = { use runner::grants::Capability::{
    Random, Http, Kubernetes, Probes, Etcd, Secrets,
}; };
const _: () = { use runner::grants::HostRequest::{
    Random, Http, KubernetesGet, KubernetesList, Fsync, DiskSpace, Memory, Connect, PathMtu,
    ClockOffset, Certificates, CertificatesOf, EtcdGet, EtcdList, EtcdStatus, Secret,
}; };
const _: () = { use runner::grants::HostResponse::{
    Bytes, Http, Object, Objects, Latency, Space, Mtu, ClockOffset, Certificates, Entry, Entries,
    Status, Secret,
}; };
const _: () = { use runner::grants::SecretSource::{File, Env, Kubernetes}; };
const _: () = { use runner::grants::http::{
    HttpGrant, allowing, origin, permit_address, read_url,
}; };
const _: () = { use runner::kubeadm::{
    CommandLine, DO_NOT_RESET, Done, Driver, Folder, Known, KubeadmError, NEWEST, OLDEST, Part,
    Plan, PlanInput, Program, Version, shell,
}; };
const _: () = { use runner::kubeadm::KubeadmError::{Interrupted, Failed, NotStarted}; };
const _: () = { use runner::kubeadm::Part::{Prepare, Check, Kubelet, Member, Finish}; };
const _: () = { use runner::kubernetes::{
    ADVERTISE_CLIENT_URLS, Api, ApiError, CONTROLLER, CONTROL_PLANE, Change, EtcdPods, Holder,
    Joins, KUBE_SYSTEM, Kind, KubernetesSession, KubernetesSettings, Locks, Names, NodeReader,
    ProgressEntry, TransportError, WarningLog, client, cluster_configuration, discover, joins,
    lease, rbac, send_request, status_message,
}; };
const _: () = { use runner::kubernetes::ApiError::{
    NoWay, Unusable, Unreachable, Denied, Conflict, NotFound, Rejected, Garbage,
}; };
const _: () = { use runner::kubernetes::Change::{Merge, Strategic}; };
const _: () = { use runner::kubernetes::TransportError::{
    Credentials, Unreachable, BrokeOff, TooLarge,
}; };
const _: () = { use runner::kubernetes::client::{
    ADMIN, connect, forbid_programs, known, only_kubeconfig,
}; };
const _: () = { use runner::kubernetes::lease::{ApiLease, Holder, LeaseStore}; };
const _: () = { use runner::kubernetes::rbac::manifests; };
const _: () = { use runner::launch::{
    Announce, ArgOrigin, EtcdVersion, ExternalConfig, ExternalLauncher, KUBELET_CONFIG,
    MANIFESTS_DIR, MEMBER, MemberConfig, MemberExit, MemberTls, PodPatch, ProcessConfig,
    ProcessLauncher, StaticPodConfig, StaticPodLauncher, SystemdConfig, SystemdLauncher, UNFINISHED,
    UNIT_DIR, UnmanagedLauncher, blocking, ensure, free_space, has_flag, has_gate, kubeadm,
    listen_client_urls, listens_here, resolved, source_toward, wal,
}; };
const _: () = { use runner::launch::ArgOrigin::{Node, Cluster}; };
const _: () = { use runner::launch::MemberExit::{Code, Signal, Unknown}; };
const _: () = { use runner::launch::kubeadm::{
    CommandLine, DO_NOT_RESET, Done, Driver, Folder, Known, KubeadmError, NEWEST, OLDEST, Part,
    Plan, PlanInput, Program, Version, shell,
}; };
const _: () = { use runner::launch::kubeadm::KubeadmError::{Interrupted, Failed, NotStarted}; };
const _: () = { use runner::launch::kubeadm::Part::{Prepare, Check, Kubelet, Member, Finish}; };
const _: () = { use runner::launch::wal::{
    FIRST_SEGMENT, SEGMENT_BYTES, WalError, crc32c, first_segment, messages, read_header,
}; };
const _: () = { use runner::launch::wal::WalError::{None, Io, Damaged}; };
const _: () = { use runner::launch::wal::messages::{
    ConfState, HardState, LogSnapshot, Metadata, Record,
}; };
const _: () = { use runner::pipeline::{
    Absent, Answer, Backup, Backups, Comparison, Conclusion, Consent, Copied, CopyError,
    DEFAULT_ELECTION_TIMEOUT, DataDir, Discard, Failure, FailurePolicy, FaultKind, Finding,
    FromData, Gate, GateDecision, Guarded, Identity, Interrupt, JoinLock, JoinPlan, Journal,
    JournalError, JournalState, Launcher, Look, MemberSpec, Mode, Newcomer, NodeMetadata,
    NodeSource, OnApprovalTimeout, Operation, Outcome, Peeked, Platform, PluginFault, PolicyEngine,
    Purpose, Queue, Record, Replaced, Running, Sample, Seed, Seeder, Selector, Services, Severity,
    SilentLearner, Source, StaleLearner, Started, Tell, Timeouts, Verdict, Waiver, Wanted, Watcher,
    Window, adoption, backup_source, check_for_worker, check_only, checks, execute, observe_led,
    removable, remove, remove_absent, start_from_data, surely_takes_part, takes_part,
}; };
const _: () = { use runner::pipeline::Comparison::{Same, Differs, Later, TooLong}; };
const _: () = { use runner::pipeline::DataDir::{
    Absent, Empty, Member, Incomplete, Foreign, Unknown,
}; };
const _: () = { use runner::pipeline::FailurePolicy::{Fail, Ignore}; };
const _: () = { use runner::pipeline::FaultKind::{
    Error, Trap, Cpu, Timeout, Memory, Handles, Bytes, Instantiate,
}; };
const _: () = { use runner::pipeline::FromData::{Started, Runs, NoData, Others, Replaced}; };
const _: () = { use runner::pipeline::GateDecision::{Open, Closed}; };
const _: () = { use runner::pipeline::Guarded::{Done, NotOurs}; };
const _: () = { use runner::pipeline::JournalError::{Io, Damaged, Untrusted, Busy}; };
const _: () = { use runner::pipeline::Look::{Nothing, Ready, Unreachable, OtherCluster}; };
const _: () = { use runner::pipeline::Mode::{Enforce, Monitor}; };
const _: () = { use runner::pipeline::OnApprovalTimeout::{Undo, Leave}; };
const _: () = { use runner::pipeline::Operation::{Join, Resume, Rollback}; };
const _: () = { use runner::pipeline::Outcome::{
    Joined, StandingBy, Removed, Accepted, RolledBackOnRequest, BadInput, CheckRefused,
    PluginRefused, PluginFailed, Unreachable, TimedOut, RolledBack, Stuck, Overtaken, Interrupted,
}; };
const _: () = { use runner::pipeline::Purpose::{Voter, Standby, Promotion, Removal, Eviction}; };
const _: () = { use runner::pipeline::Record::{
    Begun, CopyIntended, ReplaceIntended, ReplaceGivenUp, AddIntended, Seen, Added, Adopted,
    StartIntended, Seeded, Unseeded, SeedGivenUp, SeedUndone, PromoteIntended, Promoted,
    UndoIntended, UndoGivenUp, Finished,
}; };
const _: () = { use runner::pipeline::Running::{Yes, No, Unknown}; };
const _: () = { use runner::pipeline::Seed::{Always, Auto, Never}; };
const _: () = { use runner::pipeline::Selector::{Member, Label, Annotation}; };
const _: () = { use runner::pipeline::Severity::{Info, Warning, Error}; };
const _: () = { use runner::pipeline::SilentLearner::{Restart, Wait}; };
const _: () = { use runner::pipeline::StaleLearner::{Wait, Fail}; };
const _: () = { use runner::pipeline::Started::{Now, Already}; };
const _: () = { use runner::pipeline::Verdict::{Approve, Wait, Reject}; };
const _: () = { use runner::pipeline::adoption::{
    Adoption, Blocker, decide, has_its_data, incomplete,
}; };
const _: () = { use runner::pipeline::adoption::Adoption::{Fresh, Adopt, Resume, Voter, Blocked}; };
const _: () = { use runner::pipeline::checks::{
    Joiner, ample_room, built_in, for_worker, least_room, of_members,
}; };
const _: () = { use runner::pki::{Expiry, Layout, NodeNames, Pki, PkiError, end_of, names_host}; };
const _: () = { use runner::pki::PkiError::{
    File, Write, FilesNeeded, KeyMissing, ForeignCertificate, NotNamed, NotACa, BadName, Refused,
    Make,
}; };
const _: () = { use runner::plugins::{
    Answered, CallContext, CallRecord, ComponentNames, Description, Embedded, Exchange, Identity,
    Limits, MAX_SIZE, PluginConfig, PluginSource, Plugins, Question, Recorder, Refusal, Role,
    Secrets, SettingProblem, StandalonePlugin, ToldEvent, digest_of, find, inspect, inspect_cached,
}; };
const _: () = { use runner::plugins::Answered::{Problems, Findings, Verdict, Told}; };
const _: () = { use runner::plugins::Question::{Settings, HealthCheck, Promotion, Notifier}; };
const _: () = { use runner::plugins::Role::{HealthCheck, Promotion, Notifier}; };
const _: () = { use runner::recording::{
    FORMAT, FileRecorder, Limited, Recorded, RecordedPlugin, Recording, ReplayProvider, Replayed,
    read, replay, scenarios,
}; };
const _: () = { use runner::report::{
    Background, Buffer, ColorChoice, Fanout, Json, Lines, LinesOptions, Printer, RunRecord, Stream,
    Style, Terminal, TerminalOptions, changes, human, plan, printer, status, text,
}; };
const _: () = { use runner::report::ColorChoice::{Auto, Always, Never}; };
const _: () = { use runner::report::changes::text; };
const _: () = { use runner::report::human::{bytes, bytes_of, count, duration, left, rate}; };
const _: () = { use runner::report::plan::{json, text}; };
const _: () = { use runner::report::printer::{ColorChoice, Printer, Stream, Style, error, hint}; };
const _: () = { use runner::report::printer::ColorChoice::{Auto, Always, Never}; };
const _: () = { use runner::report::status::{json, text}; };
const _: () = { use runner::report::text::{
    pad, pad_left, sanitize, sanitize_lines, shape, to_ascii, wrap, wrap_items,
}; };
const _: () = { use runner::scenario::{
    ClusterFacts, Difference, Expect, ExpectedFinding, ExpectedProblem, ExpectedVerdict,
    ExpectedWait, FindingFields, Healthy, HostCall, LagFacts, MemberFacts, MemberRole,
    NewcomerFacts, Pattern, ProblemFields, Report, RequestPattern, ResponseForm, SampleFacts,
    SamplesFacts, Scenario, Size, Time, of_bytes, play, read,
}; };
const _: () = { use runner::scenario::ExpectedVerdict::{Approve, Wait, Reject}; };
const _: () = { use runner::scenario::MemberRole::{Voter, Learner}; };
const _: () = { use runner::scenario::SamplesFacts::{Short, List}; };
const _: () = { use runner::seed::{
    BackupFolder, BoltError, Contents, ContentsError, Copier, Disk, DiskFile, Draft, Drafted,
    LocalDisk, Prepared, ReadAt, SeedError, StreamCheck, StreamError, UNFINISHED, save,
}; };
const _: () = { use runner::seed::BoltError::{Io, NotBolt, Damaged, TooMuch}; };
const _: () = { use runner::seed::ContentsError::{
    Database, Missing, Malformed, Unrecorded, Changing, Restored, Disagrees, Downgrading,
}; };
const _: () = { use runner::seed::SeedError::{Listed, Removed, Nameless, Disk}; };
const _: () = { use runner::seed::StreamError::{Cut, Endless, Damaged}; };
const _: () = { use runner::supply::{
    Access, Bundle, Bytes, Candidate, Change, Difference, Digest, Entry, FetchSpec, Loaded, Lock,
    MAX_POLICY, ProgressFn, PublicKey, Pushed, Reference, Resolved, Signer, SigningKey, Source,
    Store, SupplyError, may_be_name, push, read_file, resolve, resolve_file, write_file,
}; };
const _: () = { use runner::supply::Source::{File, Oci}; };
const _: () = { use runner::supply::SupplyError::{
    BadSource, BadDigest, BadName, File, TooLarge, Unusable, Store, Busy, BadLock, BrokenSeal,
    NewerLock, NotLocked, NameTaken, OtherManifest, ComponentMissing, ComponentChanged,
    SourceChanged, OtherContract, OtherImports, KeptSignature, WrongDigest, NotAPlugin, NotFound,
    Denied, CredentialsInTheClear, Credentials, Unreachable, Registry, BadKey, NotSigned,
    BadSignature, BadBundle, NobodyToAsk, Declined,
}; };
const _: () = { use runner::terms::{
    FailurePolicy, FaultKind, LauncherKind, LogLevel, Mode, OnApprovalTimeout, Outcome, RunKind,
    Seed, Severity, SilentLearner, StaleLearner, Step, VerdictKind, Word,
}; };
const _: () = { use runner::terms::FailurePolicy::{Fail, Ignore}; };
const _: () = { use runner::terms::FaultKind::{
    Error, Trap, Cpu, Timeout, Memory, Handles, Bytes, Instantiate,
}; };
const _: () = { use runner::terms::LauncherKind::{Process, StaticPod, Systemd, External}; };
const _: () = { use runner::terms::LogLevel::{Debug, Info, Warn, Error}; };
const _: () = { use runner::terms::Mode::{Enforce, Monitor}; };
const _: () = { use runner::terms::OnApprovalTimeout::{Undo, Leave}; };
const _: () = { use runner::terms::Outcome::{
    Joined, StandingBy, Removed, Accepted, RolledBackOnRequest, BadInput, CheckRefused,
    PluginRefused, PluginFailed, Unreachable, TimedOut, RolledBack, Stuck, Overtaken, Interrupted,
}; };
const _: () = { use runner::terms::RunKind::{Join, Promote, Remove, Resume, Rollback, Check}; };
const _: () = { use runner::terms::Seed::{Always, Auto, Never}; };
const _: () = { use runner::terms::Severity::{Info, Warning, Error}; };
const _: () = { use runner::terms::SilentLearner::{Restart, Wait}; };
const _: () = { use runner::terms::StaleLearner::{Wait, Fail}; };
const _: () = { use runner::terms::Step::{
    Discover, Check, Backup, Copy, Lock, Replace, Remove, AddLearner, StartMember, Sync, Promote,
    Verify, Announce, Undo,
}; };
const _: () = { use runner::terms::VerdictKind::{
    Pass, Approve, Wait, Reject, Told, Failed, Ignored, Monitored,
}; };
const _: () = { use runner::text::one_line; };
const _: () = { use runner::tls::{
    ClientTls, Explainer, LoadedTls, TlsError, name_provider, pem, pki,
}; };
const _: () = { use runner::tls::TlsError::{
    NoCa, Missing, Unreadable, NotPem, Encrypted, Binary, BadCertificate, BadKey, NoPublicPart,
    KeyMismatch, Expired, NotYetValid, Half, BadServerName, Refused,
}; };
const _: () = { use runner::tls::pem::{
    certificates, check_validity, in_date, key, may_sign, parse, trusted,
}; };
const _: () = { use runner::tls::pki::{
    Expiry, Layout, NodeNames, Pki, PkiError, end_of, names_host,
}; };
const _: () = { use runner::tls::pki::PkiError::{
    File, Write, FilesNeeded, KeyMissing, ForeignCertificate, NotNamed, NotACa, BadName, Refused,
    Make,
}; };
