// Every public path of the crate `runner` in this release, with the variants of its enums. Each
// import has its own block, so that equal names do not collide.
// The rest is in test-support-paths.rs and removed-paths.txt.

const _: () = { use runner::{
    Distribution, authoring, cli, clock, cluster, config, event, grants, kubeadm, kubernetes,
    launch, pipeline, pki, plugins, recording, report, scenario, supply, surroundings, text, tls,
}; };
const _: () = { use runner::authoring::{
    Built, Job, Language, PROJECT_FILE, Project, Trouble, build, contract, create, tools,
}; };
const _: () = { use runner::authoring::Language::{Rust, Go, Js, Ts, Python, C}; };
const _: () = { use runner::authoring::contract::{
    PACKAGE, VERSION, WORLD, files, resolve, world, write,
}; };
const _: () = { use runner::authoring::tools::{is_executable, need, on_path, run}; };
const _: () = { use runner::cli::{Cli, main}; };
const _: () = { use runner::clock::now; };
const _: () = { use runner::cluster::{
    Alarm, AlarmKind, Class, Cluster, ClusterError, Member, MemberId, MemberList, MemberMetrics,
    MemberStatus, MemberView, Reason, Result, Version, View, advice, etcd, quorum,
}; };
const _: () = { use runner::cluster::AlarmKind::{Nospace, Corrupt, Unknown}; };
const _: () = { use runner::cluster::Class::{Retry, WaitForOther, Ambiguous, Fatal}; };
const _: () = { use runner::cluster::Reason::{
    TooManyLearners, PeerUrlExists, MemberExists, UnhealthyCluster, NotEnoughStarted,
    LearnerNotReady, MemberNotLearner, MemberNotFound, BadUrls, NotSupportedForLearner, NoLeader,
    LeaderChanged, NotLeader, RequestTimedOut, NoSpace, Corrupt, ClusterIdMismatch,
    PermissionDenied, Unauthenticated, TooManyRequests, Stopped, DeadlineExceeded, Cancelled,
    ConnectionLost, Unreachable, Tls, Other,
}; };
const _: () = { use runner::cluster::etcd::{
    CHANGE_TIMEOUT, CONNECT_TIMEOUT, EtcdCluster, EtcdLock, KeyValue, LEASE_TTL, LOCK_PREFIX,
    READ_TIMEOUT,
}; };
const _: () = { use runner::config::{kubeadm, policy, profile}; };
const _: () = { use runner::config::kubeadm::{
    ClusterDocument, DocumentVersion, Documents, GoDuration, KubernetesVersion, NodeDocument,
    NodeKind, Notice, San,
}; };
const _: () = { use runner::config::kubeadm::DocumentVersion::{V1Beta3, V1Beta4}; };
const _: () = { use runner::config::kubeadm::NodeKind::{Init, Join}; };
const _: () = { use runner::config::kubeadm::San::{Ip, Dns}; };
const _: () = { use runner::config::policy::{
    ApiVersion, Digest, FailurePolicy, Gate, JoinPolicy, Limits, MAX_SIZE, Metadata, Mistake, Mode,
    OnApprovalTimeout, PassedOver, Place, Plugin, PluginName, PolicyFile, Quantity, Reason, Source,
    Span, Spec, StaleLearner, Timeouts, Until, Waiver, schema,
}; };
const _: () = { use runner::config::policy::ApiVersion::V1Alpha1; };
const _: () = { use runner::config::policy::FailurePolicy::{Fail, Ignore}; };
const _: () = { use runner::config::policy::Mode::{Enforce, Monitor}; };
const _: () = { use runner::config::policy::OnApprovalTimeout::{Undo, Leave}; };
const _: () = { use runner::config::policy::StaleLearner::{Wait, Fail}; };
const _: () = { use runner::config::profile::{
    AbsolutePath, Banned, FlagName, Floors, KeyPrefix, KubeName, Launcher, LauncherKind, Names,
    Paths, PkiName, PkiNames, Ports, Profile, ProfileFile, Program, UnitName,
}; };
const _: () = { use runner::config::profile::LauncherKind::{
    Process, External, StaticPod, Systemd,
}; };
const _: () = { use runner::event::{Event, EventKind, EventSink, Progress, Usage}; };
const _: () = { use runner::event::EventKind::{
    RunStarted, PluginCompiling, PluginLoaded, PluginLog, PluginVerdict, StepStarted, StepFinished,
    StepFailed, Finding, Waiting, MemberAdded, SyncProgress, Undoing, Undone, UndoFailed,
    RunFinished,
}; };
const _: () = { use runner::grants::{
    Capability, EtcdGrant, Grants, HttpGrant, KubernetesGrant, ProbesGrant, SecretSource,
}; };
const _: () = { use runner::grants::Capability::{
    Random, Http, Kubernetes, Probes, Etcd, Secrets,
}; };
const _: () = { use runner::grants::SecretSource::{File, Env, Kubernetes}; };
const _: () = { use runner::kubeadm::{
    Done, Driver, Folder, Known, Line, Makings, NEWEST, OLDEST, Part, Plan, Program, Quit, Version,
    shell,
}; };
const _: () = { use runner::kubeadm::Part::{Prepare, Check, Kubelet, Member, Finish}; };
const _: () = { use runner::kubeadm::Quit::{Interrupted, Failed, NotStarted}; };
const _: () = { use runner::kubernetes::{
    ADVERTISE_CLIENT_URLS, Api, ApiError, CONTROLLER, CONTROL_PLANE, Change, Entry, EtcdPods,
    Holder, Joins, KUBE_SYSTEM, Kind, Locks, Names, Notices, Settings, Side, client,
    cluster_configuration, discover, joins, lease, rbac,
}; };
const _: () = { use runner::kubernetes::ApiError::{
    NoWay, Unusable, Unreachable, Denied, Conflict, NotFound, Rejected, Garbage,
}; };
const _: () = { use runner::kubernetes::Change::{Merge, Strategic}; };
const _: () = { use runner::kubernetes::client::{ADMIN, connect, known, only_kubeconfig}; };
const _: () = { use runner::kubernetes::lease::{ApiLease, Holder, LeaseStore}; };
const _: () = { use runner::kubernetes::rbac::manifests; };
const _: () = { use runner::launch::{
    Announce, Ended, EtcdVersion, ExternalConfig, ExternalLauncher, KUBELET_CONFIG, MANIFESTS_DIR,
    MemberConfig, MemberTls, ProcessConfig, ProcessLauncher, StaticPodConfig, StaticPodLauncher,
    SystemdConfig, SystemdLauncher, UNIT_DIR, listen_client_urls,
}; };
const _: () = { use runner::launch::Ended::{Code, Signal, Unknown}; };
const _: () = { use runner::pipeline::{
    Answer, Conclusion, DataDir, Failure, FailurePolicy, Fault, FaultKind, Finding, Gate, Interrupt,
    JoinLock, JoinPlan, Journal, JournalError, JournalState, LaunchError, Launcher, MemberSpec,
    Mode, Newcomer, OnApprovalTimeout, Operation, Opinion, Outcome, Parts, Platform, Policy,
    PolicyError, Queue, Record, Running, Sample, Severity, StaleLearner, StepName, Timeouts,
    Verdict, Waiver, Window, adoption, check_for_worker, check_only, checks, execute,
}; };
const _: () = { use runner::pipeline::DataDir::{Absent, Empty, Member, Foreign, Unknown}; };
const _: () = { use runner::pipeline::FailurePolicy::{Fail, Ignore}; };
const _: () = { use runner::pipeline::FaultKind::{
    Error, Trap, Cpu, Timeout, Memory, Handles, Bytes, Instantiate,
}; };
const _: () = { use runner::pipeline::JournalError::{Io, Damaged, Busy}; };
const _: () = { use runner::pipeline::Mode::{Enforce, Monitor}; };
const _: () = { use runner::pipeline::OnApprovalTimeout::{Undo, Leave}; };
const _: () = { use runner::pipeline::Operation::{Join, Resume, Rollback}; };
const _: () = { use runner::pipeline::Opinion::{Open, Closed}; };
const _: () = { use runner::pipeline::Outcome::{
    Joined, RolledBackOnRequest, BadInput, CheckRefused, PluginRefused, PluginFailed, Unreachable,
    TimedOut, RolledBack, Stuck, Interrupted,
}; };
const _: () = { use runner::pipeline::Record::{
    Begun, AddIntended, Added, Adopted, StartIntended, PromoteIntended, Promoted, UndoIntended,
    Finished,
}; };
const _: () = { use runner::pipeline::Running::{Yes, No, Unknown}; };
const _: () = { use runner::pipeline::Severity::{Info, Warning, Error}; };
const _: () = { use runner::pipeline::StaleLearner::{Wait, Fail}; };
const _: () = { use runner::pipeline::Verdict::{Approve, Wait, Reject}; };
const _: () = { use runner::pipeline::adoption::{Standing, Stop, standing}; };
const _: () = { use runner::pipeline::adoption::Standing::{Fresh, Adopt, Resume, Voter}; };
const _: () = { use runner::pipeline::checks::{built_in, for_worker}; };
const _: () = { use runner::pki::{Expiry, Layout, NodeNames, Pki, PkiError}; };
const _: () = { use runner::pki::PkiError::{
    File, Write, FilesNeeded, KeyMissing, ForeignCertificate, NotNamed, NotACa, BadName, Make,
}; };
const _: () = { use runner::plugins::{
    Answered, CallRecord, Circumstances, Description, Embedded, Exchange, Face, Identity, Limits,
    PluginConfig, PluginSource, Plugins, Problem, Question, Recorder, Refused, Role, Secrets,
    Specimen, ToldEvent, digest_of, find, inspect, inspect_cached,
}; };
const _: () = { use runner::plugins::Answered::{Problems, Findings, Verdict, Told}; };
const _: () = { use runner::plugins::Question::{Settings, HealthCheck, Promotion, Notifier}; };
const _: () = { use runner::plugins::Role::{HealthCheck, Promotion, Notifier}; };
const _: () = { use runner::recording::{
    FORMAT, FileRecorder, Limited, Recorded, RecordedPlugin, Recording, Replayed, Script, read,
    replay, scenarios,
}; };
const _: () = { use runner::report::{
    Background, Buffer, ColorChoice, Fanout, Json, Lines, LinesOptions, Printer, RunRecord, Stream,
    Style, Terminal, TerminalOptions, changes, human, printer, status, text,
}; };
const _: () = { use runner::report::ColorChoice::{Auto, Always, Never}; };
const _: () = { use runner::report::changes::text; };
const _: () = { use runner::report::human::{bytes, bytes_of, count, duration, left, rate}; };
const _: () = { use runner::report::printer::{ColorChoice, Printer, Stream, Style, error, hint}; };
const _: () = { use runner::report::printer::ColorChoice::{Auto, Always, Never}; };
const _: () = { use runner::report::status::{json, text}; };
const _: () = { use runner::report::text::{
    pad, pad_left, sanitize, sanitize_lines, shape, to_ascii, wrap, wrap_items,
}; };
const _: () = { use runner::scenario::{
    AskPattern, ClusterFacts, Difference, Expect, ExpectedFinding, ExpectedProblem, ExpectedVerdict,
    ExpectedWait, FindingFields, Healthy, HostCall, LagFacts, MemberFacts, MemberRole,
    NewcomerFacts, Pattern, ProblemFields, ReplyForm, Report, SampleFacts, SamplesFacts, Scenario,
    Size, Time, parse, play, read,
}; };
const _: () = { use runner::scenario::ExpectedVerdict::{Approve, Wait, Reject}; };
const _: () = { use runner::scenario::MemberRole::{Voter, Learner}; };
const _: () = { use runner::scenario::SamplesFacts::{Short, List}; };
const _: () = { use runner::supply::{
    Access, Bundle, Bytes, Candidate, Change, Difference, Digest, Entry, Loaded, Lock, MAX_POLICY,
    PublicKey, Pushed, Reference, Resolved, Signer, SigningKey, Source, Store, SupplyError, Talk,
    Wanted, may_be_name, push, read_file, resolve, resolve_file, write_file,
}; };
const _: () = { use runner::supply::Source::{File, Oci}; };
const _: () = { use runner::supply::SupplyError::{
    BadSource, BadDigest, BadName, File, TooLarge, Unusable, Store, Busy, BadLock, BrokenSeal,
    NewerLock, NotLocked, NameTaken, OtherManifest, ComponentMissing, ComponentChanged,
    SourceChanged, OtherContract, OtherImports, KeptSignature, WrongDigest, NotAPlugin, NotFound,
    Denied, CredentialsInTheClear, Credentials, Unreachable, Registry, BadKey, NotSigned,
    BadSignature, BadBundle, NobodyToAsk, Declined,
}; };
const _: () = { use runner::surroundings::{
    Ask, Certificate, ClockOffset, Entry, Header, HttpRequest, HttpResponse, Latency, Live,
    MemberStatus, Nothing, Refused, Reply, Resolve, Site, Space, Surroundings, SystemResolver, room,
    within,
}; };
const _: () = { use runner::surroundings::Ask::{
    Random, Http, KubernetesGet, KubernetesList, Fsync, DiskSpace, Memory, Connect, PathMtu,
    ClockOffset, Certificates, CertificatesOf, EtcdGet, EtcdList, EtcdStatus, Secret,
}; };
const _: () = { use runner::surroundings::Reply::{
    Bytes, Http, Object, Objects, Latency, Space, Mtu, ClockOffset, Certificates, Entry, Entries,
    Status, Secret,
}; };
const _: () = { use runner::text::one_line; };
const _: () = { use runner::tls::{ClientTls, Explainer, LoadedTls, TlsError}; };
const _: () = { use runner::tls::TlsError::{
    NoCa, Missing, Unreadable, NotPem, BadCertificate, BadKey, KeyMismatch, Expired, NotYetValid,
    Half, BadServerName, Refused,
}; };
