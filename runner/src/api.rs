//! The public modules, with each name that a release has had.
//!
//! A name here is a promise for good. So nothing is exported by a glob or as a whole module, apart from the old names in `aliases`.

/// Tools for plugin authors: project files, templates and builds.
pub mod authoring {
    pub use crate::aliases::authoring::*;
    pub use runner_devkit::authoring::{Built, Job, Language, PROJECT_FILE, Project, build, create, create_rules};

    /// The contract that is built into this program, and the world of a project: the parts of the contract that it exports
    /// and imports.
    pub mod contract {
        pub use runner_devkit::authoring::contract::{
            DEFAULT_EXPORT_VERSION, PACKAGE, SUPPORTED_VERSIONS, VERSION, VERSIONS, WORLD, encode_package, files, package,
            print_text, resolve, text, world, write,
        };
    }

    /// Finds and runs the tools of the languages. They are on the `PATH` or in the project; an error has the output of a tool
    /// that failed, or says how to get a missing one.
    pub mod tools {
        pub use runner_devkit::authoring::tools::{is_executable, need, on_path, run};
    }
}

/// The capabilities that plugins may use beyond the facts, and their implementation.
pub mod capabilities {
    pub use runner_capabilities::{HostContext, OfflineProvider, Resolve, SystemProvider, SystemResolver};
    pub use runner_config::capabilities::{
        CapabilityProvider, Certificate, ClockOffset, Entry, Header, HostError, HostRequest, HostResponse, HttpRequest,
        HttpResponse, Latency, MemberStatus, NoCapabilities, Space, response_limit, with_response_limit,
    };
}

/// Two clocks: `now` for what is measured and reported, which simulated runs can move, and `today` for what depends
/// on the date.
pub mod clock {
    pub use runner_core::clock::{Moment, now, today};
}

/// The types of an etcd cluster, and the client of a real one.
pub mod cluster {
    #[cfg(any(test, feature = "test-support"))]
    pub use crate::aliases::cluster::*;
    pub use runner_core::cluster::{
        Alarm, AlarmKind, Class, ClusterError, Member, MemberId, MemberList, MemberMetrics, MemberStatus, MemberView,
        Reason, Result, Version, View, advice, leads_here, quorum,
    };
    pub use runner_core::compat::Cluster;
    pub use runner_core::policy_keys::PolicyKeys;
    pub use runner_core::requirement::{PolicyId, Requirement};

    /// The real etcd cluster, through etcd's gRPC API, with one kept connection for each endpoint.
    pub mod etcd {
        pub use runner_etcd::{
            CHANGE_TIMEOUT, CONNECT_TIMEOUT, DataHash, EtcdCluster, EtcdLock, KeyValue, LEASE_TTL, LOCK_PREFIX, Piece,
            READ_TIMEOUT, Snapshot,
        };
    }

    /// The oracle: forecasts etcd's answer to a membership change, with the reason and the fix, and which losses the cluster
    /// survives before and after.
    pub mod oracle {
        pub use runner_core::cluster::oracle::{Answer, Change, Forecast, Link, NEWCOMER, Peer, Situation, Tolerance};

        /// etcd's two decisions about a change, in etcd's own order: that of the member that is asked (`AddMember`,
        /// `promoteMember`, `mayRemoveMember` in `server/etcdserver/server.go`), then that of every member when it applies the
        /// log entry (`ValidateConfigurationChange` in `api/membership/cluster.go`).
        pub mod judge {
            pub use runner_core::cluster::oracle::judge::{answer, asked, log};
        }
    }

    /// What an operator is told to do to a cluster or a node, as data. A remedy is always printed in the same words, after
    /// the condition that must hold first. It can be read back from printed text and tried out: the simulated cluster's judge
    /// follows every remedy that a run prints, and judges again.
    pub mod remedy {
        pub use runner_core::cluster::remedy::{Only, Remedy};
    }
}

/// Reads and checks policies, profiles and kubeadm's documents.
pub mod config {
    pub use crate::grants;

    /// What plugins may request beyond the facts of the cluster, and the trait that answers them.
    pub mod capabilities {
        pub use runner_config::capabilities::{
            CapabilityProvider, Certificate, ClockOffset, Entry, Header, HostError, HostRequest, HostResponse, HttpRequest,
            HttpResponse, Latency, MemberStatus, NoCapabilities, Space, response_limit, with_response_limit,
        };
    }

    /// The list of clusters that one `runner watch` serves.
    pub mod clusters {
        pub use runner_config::clusters::{ClusterEntry, ClusterList, MAX_CLUSTERS};
    }

    /// Documents that people write: YAML and TOML, read within limits into the same tree, in which every value has its place.
    pub mod document {
        pub use runner_config::document::{Diagnostic, Format, Location, MAX_SIZE, Node};
    }

    /// Reads what kubeadm's configuration documents say about this node's etcd member.
    pub mod kubeadm {
        pub use runner_config::kubeadm::{
            CertificateSettings, ClusterDocument, DocumentVersion, Documents, GoDuration, IMAGE_REPOSITORY,
            KubernetesVersion, MergedUrls, NodeDocument, NodeKind, Notice, San,
        };
    }

    /// Policy files: which plugins judge a join, with which settings, grants and limits.
    pub mod policy {
        pub use crate::aliases::policy::*;
        pub use runner_config::policy::{
            ApiVersion, Backup, Diagnostic, Digest, Gate, HumanDuration, JoinPolicy, Limits, Location, MAX_SIZE, Metadata,
            PassedOver, Plugin, PluginName, PolicyFile, Quantity, Reason, Source, Spec, Spelled, Timeouts, Until, Waiver,
            Watch, schema,
        };
    }

    /// Profiles of distributions: their files, their defaults, and rules that users cannot loosen.
    pub mod profile {
        pub use crate::aliases::profile::*;
        pub use runner_config::profile::{
            AbsolutePath, Banned, CertificateFiles, FlagName, Floors, KeyPrefix, KubeName, Launcher, Names, Paths, PkiName,
            PkiNames, Ports, Profile, ProfileFile, Program, UnitName,
        };
    }
}

/// The events of a run, for people, machines and notifier plugins.
pub mod event {
    pub use runner_core::event::{CopyProgress, Event, EventKind, EventSink, NullSink, Progress, Usage};
}

/// What an operator grants a plugin beyond the facts of the cluster, and the check of every request against it.
pub mod grants {
    pub use runner_config::grants::{
        Capability, Certificate, ClockOffset, Entry, EtcdGrant, Grants, Header, HostError, HostRequest, HostResponse,
        HttpGrant, HttpRequest, HttpResponse, KubernetesGrant, Latency, MemberStatus, ProbesGrant, SecretSource, Space,
        Target, permit_scope, sensible_place,
    };

    /// The grant for HTTP requests: which may be sent, and to which addresses.
    pub mod http {
        pub use runner_config::grants::http::{
            DELAY_HEADER, HttpGrant, Proxy, allowing, origin, permit_address, read_delay, read_url,
        };
    }
}

/// Runs kubeadm's phases, with runner's join in place of its etcd phase.
pub mod kubeadm {
    pub use crate::aliases::kubeadm::*;
    pub use runner_launch::kubeadm::{
        CommandLine, DO_NOT_RESET, DefaultAddress, Done, Driver, Folder, Known, KubeadmError, NEWEST, OLDEST, Part, Plan,
        PlanInput, Program, Secrets, Version, shell,
    };
}

/// The Kubernetes side of a join: etcd's endpoints, the nodes, the Lease and progress reports.
pub mod kubernetes {
    pub use crate::aliases::kubernetes::*;
    pub use runner_kubernetes::{
        ADVERTISE_CLIENT_URLS, Api, ApiError, CONTROL_PLANE, CONTROLLER, Change, EtcdPods, Holder, Joins, KUBE_SYSTEM, Kind,
        KubernetesSession, KubernetesSettings, Locks, Names, NodeReader, ProgressEntry, TransportError, WarningLog,
        cluster_configuration, cluster_configuration_with_retries, discover, joins, send_request, status_message,
    };

    /// The client for the Kubernetes API: which kubeconfig it uses, and its time limits.
    pub mod client {
        pub use runner_kubernetes::client::{ADMIN, connect, forbid_programs, known, only_kubeconfig};
    }

    /// The Lease that shows in Kubernetes which node is joining: taken, renewed in the background, released.
    pub mod lease {
        #[cfg(feature = "test-support")]
        #[doc(hidden)]
        pub use runner_kubernetes::lease::memory;
        pub use runner_kubernetes::lease::{ApiLease, Holder, LeaseStore};
    }

    /// The manifests that give runner the least rights it needs.
    pub mod rbac {
        pub use runner_kubernetes::rbac::manifests;
    }
}

/// Starts and stops the member's etcd: as a process, a static pod or a systemd unit.
pub mod launch {
    pub use crate::aliases::launch::*;
    pub use crate::kubeadm;
    pub use runner_launch::{
        Announce, ArgOrigin, ClusterQuota, EtcdVersion, ExternalConfig, ExternalLauncher, Installation, KUBELET_CONFIG,
        MANIFESTS_DIR, MEMBER, MEMBER_FILES_HINT, MemberConfig, MemberExit, MemberTls, PodPatch, PodRestart, ProcessConfig,
        ProcessLauncher, StaticPodConfig, StaticPodLauncher, SystemdConfig, SystemdLauncher, UNFINISHED, UNIT_DIR,
        UnmanagedLauncher, blocking, ensure, etcd_file_hint, free_space, has_flag, has_gate, listen_client_urls,
        listens_here, resolved, source_toward,
    };

    /// etcd's write-ahead log on disk: reads to which member it belongs, and writes the first one of a member.
    pub mod wal {
        pub use runner_launch::wal::{FIRST_SEGMENT, SEGMENT_BYTES, WalError, crc32c, first_segment, read_header};

        /// The protobuf messages of the write-ahead log. Fields that etcd's own types always write, even if they are zero, are
        /// `required` here, so that the bytes are the same.
        pub mod messages {
            pub use runner_launch::wal::messages::{ConfState, HardState, LogSnapshot, Metadata, Record};
        }
    }
}

/// The steps that change a cluster's members, and the traits that they work on.
pub mod pipeline {
    pub use crate::aliases::pipeline::*;
    pub use runner_core::compat::{
        Failure, Launcher, Platform, PolicyEngine, Seeder, Services, check_for_worker, check_only, execute, observe_led,
        plan_replacement, read_membership, removable, remove, remove_absent, start_from_data, surely_takes_part, takes_part,
    };
    pub use runner_core::pipeline::{
        Absent, Answer, Backup, Backups, Comparison, Conclusion, Copied, CopyError, DEFAULT_ELECTION_TIMEOUT, DataDir,
        Discard, FailurePolicy, FaultKind, Finding, FromData, Gate, GateDecision, Guarded, Identity, Interrupt, JoinLock,
        JoinPlan, Journal, JournalError, JournalState, MemberSpec, Membership, Mode, Newcomer, NodeMetadata, NodeSource,
        OnApprovalTimeout, Operation, Outcome, Peeked, PluginFault, Purpose, Queue, Record, Replaced, Running, Sample, Seed,
        Selector, Severity, SilentLearner, Source, StaleLearner, Started, Tell, Timeouts, Verdict, Waiver, Window,
        backup_source,
    };
    pub use runner_watch::{Consent, Look, Wanted, Watcher};

    /// Decides whether a join may take over an existing member and the data on this node.
    pub mod adoption {
        pub use crate::aliases::adoption::*;
        pub use runner_core::pipeline::adoption::{Adoption, Blocker, decide, has_its_data, incomplete};
    }

    /// The built-in checks: whether the cluster is healthy enough for a join. Pure functions of what was observed.
    pub mod checks {
        pub use runner_core::pipeline::checks::{Joiner, ample_room, built_in, for_worker, least_room, of_members};
    }
}

/// Loads plugins, checks what they import, and calls them in a sandbox.
pub mod plugins {
    pub use crate::aliases::plugins::*;
    pub use runner_host::{
        Answered, Builtin, CallContext, CallRecord, ComponentNames, Description, Embedded, Exchange, Identity, Limits,
        MAX_SIZE, PluginConfig, PluginSource, Plugins, Question, Recorder, Refusal, Role, RunSettings, Secrets,
        SettingProblem, StandalonePlugin, Told, ToldEvent, digest_of, find, inspect, inspect_cached,
    };
}

/// Recordings of what plugins were asked and answered, and their replay.
pub mod recording {
    pub use runner_devkit::recording::{
        FORMAT, FileRecorder, Limited, Recorded, RecordedPlugin, Recording, Replayed, read, replay, scenarios,
    };
}

/// The readers of a run's events (a terminal, plain lines, JSON lines, the run record), and all other output.
pub mod report {
    pub use runner_report::{
        Background, Buffer, ColorChoice, Fanout, Json, Lines, LinesOptions, Printer, RunRecord, Stream, Style, Terminal,
        TerminalOptions,
    };

    /// The difference between two member lists, as text.
    pub mod changes {
        pub use runner_report::changes::text;
    }

    /// Formats quantities for people: durations, bytes, rates, counts. Also reads a duration that a person has typed.
    pub mod human {
        pub use runner_report::human::{bytes, bytes_of, count, duration, left, parse_duration, rate};
    }

    /// The answer of `runner plan`, as text and as JSON.
    pub mod plan {
        pub use runner_report::plan::{json, text};
    }

    /// The output streams and their styles: the only place that knows about colour, width and character set.
    pub mod printer {
        pub use runner_report::printer::{ColorChoice, Printer, Stream, Style, error, hint};
    }

    /// The output of `runner status` (members, alarms, quorum), as text and as JSON.
    pub mod status {
        pub use runner_report::status::{json, text};
    }

    /// Cleans text that others wrote, so that a terminal can show it; and wraps, pads and compares text.
    pub mod text {
        pub use runner_report::text::{pad, pad_left, sanitize, sanitize_lines, shape, to_ascii, wrap, wrap_items};
    }
}

/// Files with facts and expectations, to test a plugin without a cluster.
pub mod scenario {
    pub use crate::aliases::scenario::*;
    pub use runner_devkit::scenario::{
        ChangeFacts, ClusterFacts, Decision, Difference, Expect, ExpectedFinding, ExpectedProblem, ExpectedVerdict,
        ExpectedWait, FindingFields, Healthy, HostCall, LagFacts, MemberFacts, MemberRole, NewcomerFacts, Pattern,
        PolicyPlugin, ProblemFields, Report, RequestPattern, ResponseForm, SampleFacts, SamplesFacts, Scenario, Size,
        Subject, Time, format_junit, format_junit_error, of_bytes, play, play_policy, read, read_for,
    };
}

/// Prepares a new member's data from a copy of another member's database, before the cluster is changed.
pub mod seed {
    pub use runner_seed::{
        BackupFolder, BoltError, Contents, ContentsError, Copier, Disk, DiskFile, Draft, Drafted, LocalDisk, Prepared,
        ReadAt, SeedError, StreamCheck, StreamError, UNFINISHED, save,
    };
}

/// Fetches, verifies and locks plugins.
pub mod supply {
    pub use crate::aliases::supply::*;
    pub use runner_supply::{
        Access, Bundle, Bytes, Candidate, Change, Difference, Digest, Entry, FetchSpec, Loaded, Lock, MAX_POLICY,
        ProgressFn, PublicKey, Pushed, Reference, Resolved, Signer, SigningKey, Source, Store, SupplyError, may_be_name,
        push, read_file, resolve, resolve_file, write_file,
    };
}

/// Fixed words that a run, its events, its journal and its configuration share. Each set of words is an enum.
pub mod terms {
    pub use runner_core::terms::{
        FailurePolicy, FaultKind, LauncherKind, LogLevel, Mode, OnApprovalTimeout, Outcome, RunKind, Seed, Severity,
        SilentLearner, StaleLearner, Step, VerdictKind, Word,
    };
}

/// Makes untrusted text (from guests, from etcd, members' names) safe for terminals and logs: it cannot move the cursor,
/// hide text or imitate a line of runner's.
pub mod text {
    pub use runner_core::text::{one_line, quote_for_shell};
}

/// TLS for connections to etcd: reads the files, checks that they fit together, and explains failed handshakes.
pub mod tls {
    pub use runner_tls::{ClientTls, Explainer, LoadedTls, TlsError, name_provider};

    /// Reads PEM files, and checks certificates.
    pub mod pem {
        pub use runner_tls::pem::{certificates, check_validity, in_date, key, may_sign, parse, trusted};
    }

    /// A private CA and etcd's certificates, in kubeadm's layout and names.
    pub mod pki {
        pub use runner_tls::pki::{Expiry, GivenFiles, Layout, NodeNames, Pki, PkiError, end_of, names_host};
    }
}
