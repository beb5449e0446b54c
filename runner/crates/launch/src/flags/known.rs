//! The flags of each etcd version, for images: their program cannot be asked before a pod runs.

use std::ops::RangeInclusive;

use super::{HINT, name, values};
use crate::refuse;
use runner_core::Problem;

/// The flags of etcd, with the minor versions that have them: 4 is 3.4. `tests/e2e/tests/engine/launch.rs` asks the
/// programs themselves.
const FLAGS: &[(RangeInclusive<u32>, &[&str])] = &[
    (
        4..=7,
        &[
            "advertise-client-urls",
            "auth-token",
            "auth-token-ttl",
            "auto-compaction-mode",
            "auto-compaction-retention",
            "auto-tls",
            "backend-batch-interval",
            "backend-batch-limit",
            "bcrypt-cost",
            "cert-file",
            "cipher-suites",
            "client-cert-allowed-hostname",
            "client-cert-auth",
            "client-crl-file",
            "config-file",
            "cors",
            "data-dir",
            "discovery-fallback",
            "discovery-srv",
            "discovery-srv-name",
            "election-timeout",
            "enable-grpc-gateway",
            "enable-pprof",
            "force-new-cluster",
            "grpc-keepalive-interval",
            "grpc-keepalive-min-time",
            "grpc-keepalive-timeout",
            "heartbeat-interval",
            "help",
            "host-whitelist",
            "initial-advertise-peer-urls",
            "initial-cluster",
            "initial-cluster-state",
            "initial-cluster-token",
            "initial-election-tick-advance",
            "key-file",
            "listen-client-urls",
            "listen-metrics-urls",
            "listen-peer-urls",
            "log-level",
            "log-outputs",
            "logger",
            "max-concurrent-streams",
            "max-request-bytes",
            "max-snapshots",
            "max-txn-ops",
            "max-wals",
            "metrics",
            "name",
            "peer-auto-tls",
            "peer-cert-allowed-cn",
            "peer-cert-allowed-hostname",
            "peer-cert-file",
            "peer-client-cert-auth",
            "peer-crl-file",
            "peer-key-file",
            "peer-trusted-ca-file",
            "pre-vote",
            "quota-backend-bytes",
            "snapshot-count",
            "strict-reconfig-check",
            "trusted-ca-file",
            "unsafe-no-fsync",
            "wal-dir",
        ],
    ),
    (
        4..=6,
        &[
            "discovery",
            "discovery-proxy",
            "experimental-compaction-batch-limit",
            "experimental-corrupt-check-time",
            "experimental-enable-lease-checkpoint",
            "experimental-enable-lease-checkpoint-persist",
            "experimental-initial-corrupt-check",
            "experimental-peer-skip-client-san-verification",
            "experimental-warning-apply-duration",
            "experimental-watch-progress-notify-interval",
        ],
    ),
    (
        4..=5,
        &[
            "enable-v2",
            "experimental-enable-v2v3",
            "proxy",
            "proxy-dial-timeout",
            "proxy-failure-wait",
            "proxy-read-timeout",
            "proxy-refresh-interval",
            "proxy-write-timeout",
        ],
    ),
    (4..=4, &["debug", "experimental-backend-bbolt-freelist-type", "log-package-levels"]),
    (
        5..=7,
        &[
            "backend-bbolt-freelist-type",
            "client-cert-file",
            "client-key-file",
            "enable-log-rotation",
            "listen-client-http-urls",
            "log-rotation-config-json",
            "peer-client-cert-file",
            "peer-client-key-file",
            "raft-read-timeout",
            "raft-write-timeout",
            "self-signed-cert-validity",
            "socket-reuse-address",
            "socket-reuse-port",
            "tls-max-version",
            "tls-min-version",
            "v2-deprecation",
        ],
    ),
    (
        5..=6,
        &[
            "experimental-bootstrap-defrag-threshold-megabytes",
            "experimental-compact-hash-check-enabled",
            "experimental-compact-hash-check-time",
            "experimental-compaction-sleep-interval",
            "experimental-distributed-tracing-address",
            "experimental-distributed-tracing-instance-id",
            "experimental-distributed-tracing-sampling-rate",
            "experimental-distributed-tracing-service-name",
            "experimental-downgrade-check-time",
            "experimental-enable-distributed-tracing",
            "experimental-memory-mlock",
            "experimental-snapshot-catchup-entries",
            "experimental-stop-grpc-service-on-defrag",
            "experimental-txn-mode-write-with-shared-buffer",
        ],
    ),
    (
        6..=7,
        &[
            "bootstrap-defrag-threshold-megabytes",
            "compact-hash-check-time",
            "compaction-batch-limit",
            "compaction-sleep-interval",
            "corrupt-check-time",
            "discovery-cacert",
            "discovery-cert",
            "discovery-dial-timeout",
            "discovery-endpoints",
            "discovery-insecure-skip-tls-verify",
            "discovery-insecure-transport",
            "discovery-keepalive-time",
            "discovery-keepalive-timeout",
            "discovery-key",
            "discovery-password",
            "discovery-request-timeout",
            "discovery-token",
            "discovery-user",
            "distributed-tracing-address",
            "distributed-tracing-instance-id",
            "distributed-tracing-sampling-rate",
            "distributed-tracing-service-name",
            "downgrade-check-time",
            "enable-distributed-tracing",
            "feature-gates",
            "log-format",
            "max-learners",
            "memory-mlock",
            "peer-skip-client-san-verification",
            "snapshot-catchup-entries",
            "warning-apply-duration",
            "warning-unary-request-duration",
            "watch-progress-notify-interval",
        ],
    ),
    (6..=6, &["experimental-warning-unary-request-duration"]),
];

/// The feature gates of etcd, with the first minor version that has them (server/features/etcd_features.go).
const GATES: &[(u32, &str)] = &[
    (6, "AllAlpha"),
    (6, "AllBeta"),
    (6, "CompactHashCheck"),
    (6, "InitialCorruptCheck"),
    (6, "LeaseCheckpoint"),
    (6, "LeaseCheckpointPersist"),
    (6, "SetMemberLocalAddr"),
    (6, "StopGRPCServiceOnDefrag"),
    (6, "TxnModeWriteWithSharedBuffer"),
    (7, "FastLeaseKeepAlive"),
    (7, "PriorityRequest"),
];

/// The newest minor version in the lists above.
const NEWEST_LISTED_MINOR: u32 = 7;

/// The flags whose removal that version announces for the next one.
const ANNOUNCED_REMOVALS: [&str; 2] = ["max-snapshots", "v2-deprecation"];

/// Whether etcd 3.`minor` has this flag.
pub fn has_flag(minor: u32, flag: &str) -> bool {
    if minor > NEWEST_LISTED_MINOR {
        return has_flag(NEWEST_LISTED_MINOR, flag) && !ANNOUNCED_REMOVALS.contains(&flag);
    }
    FLAGS.iter().any(|(minors, flags)| minors.contains(&minor) && flags.contains(&flag))
}

/// Whether etcd 3.`minor` has this feature gate.
pub fn has_gate(minor: u32, gate: &str) -> bool {
    GATES.iter().any(|(since, known)| minor >= *since && *known == gate)
}

/// Refuses arguments that this version does not know. Does not check their values.
pub(crate) fn check(arguments: &[String], minor: u32) -> Result<(), Problem> {
    // A negative number is the value of the flag before it.
    let is_flag = |flag: &&str| !flag.starts_with(|c: char| c.is_ascii_digit());
    let mut flags = arguments.iter().filter_map(|argument| name(argument)).filter(is_flag);
    // A later version may have flags and gates that no list has.
    let is_listed = minor <= NEWEST_LISTED_MINOR;
    let may_be_new = |flag: &str| !is_listed && FLAGS.iter().all(|(_, flags)| !flags.contains(&flag));
    if let Some(flag) = flags.find(|flag| !has_flag(minor, flag) && !may_be_new(flag)) {
        return Err(refuse(format!("etcd 3.{minor} has no flag --{flag}"), &[HINT]));
    }
    let gates = values(arguments, "feature-gates").flat_map(|gates| gates.split(','));
    let unknown = gates.map(|gate| gate.split('=').next().unwrap_or_default().trim()).find(|gate| !has_gate(minor, gate));
    match unknown.filter(|gate| is_listed && !gate.is_empty()) {
        Some(gate) => Err(refuse(format!("etcd 3.{minor} has no feature gate {gate}"), &[HINT])),
        None => Ok(()),
    }
}
