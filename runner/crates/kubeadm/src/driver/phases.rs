//! The phases of `kubeadm join`, version by version.
//!
//! Taken from `cmd/kubeadm/app/cmd/join.go`, `cmd/phases/join/controlplanejoin.go` and `features/features.go` of 1.29
//! to 1.38. The tests compare them with what the real 1.33 and 1.35 to 1.37 report, which is recorded in
//! `tests/kubeadm/`.

/// The minor version of the oldest Kubernetes 1 whose phases are known.
pub const OLDEST: u32 = 29;
/// The minor version of the newest one.
pub const NEWEST: u32 = 38;

/// kubeadm's own check of the etcd members. It asks every member, even if a majority is enough, so runner's check
/// replaces it.
pub(super) const CHECK_ETCD: &str = "check-etcd";
pub(super) const PREFLIGHT: &str = "preflight";
pub(super) const PREPARE: &str = "control-plane-prepare";
pub(super) const KUBELET_START: &str = "kubelet-start";
const ETCD_JOIN: &str = "etcd-join";
const KUBELET_WAIT: &str = "kubelet-wait-bootstrap";
const CONTROL_PLANE_JOIN: &str = "control-plane-join";
pub(super) const ETCD_IN_CONTROL_PLANE_JOIN: &str = "control-plane-join/etcd";
const WAIT_CONTROL_PLANE: &str = "wait-control-plane";

/// The phases that `kubeadm join --help` of the newest known version lists, in order.
pub(super) const LISTED_BY_NEWEST: [&str; 12] = [
    PREFLIGHT,
    PREPARE,
    "control-plane-prepare/download-certs",
    "control-plane-prepare/certs",
    "control-plane-prepare/kubeconfig",
    "control-plane-prepare/control-plane",
    KUBELET_START,
    ETCD_JOIN,
    KUBELET_WAIT,
    CONTROL_PLANE_JOIN,
    "control-plane-join/mark-control-plane",
    WAIT_CONTROL_PLANE,
];

/// A version of kubeadm whose phases are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known {
    minor: u32,
}

impl Known {
    /// Returns the version with this minor number (`33` for 1.33), or `None` if its phases are not known.
    pub fn minor(minor: u32) -> Option<Self> {
        (OLDEST..=NEWEST).contains(&minor).then_some(Self { minor })
    }

    /// Returns the phases of a join, in order.
    pub fn phases(self) -> Vec<&'static str> {
        let since = |minor: u32, phase: &'static str| (self.minor >= minor).then_some(phase);
        let all = [
            Some(PREFLIGHT),
            Some(PREPARE),
            Some(CHECK_ETCD),
            Some(KUBELET_START),
            since(31, ETCD_JOIN),
            since(31, KUBELET_WAIT),
            Some(CONTROL_PLANE_JOIN),
            since(30, WAIT_CONTROL_PLANE),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the phases in which kubeadm would join the etcd member, with the names by which this version lets them
    /// be skipped. A feature gate decides which of two phases does it. Both are skipped, so that this does not matter.
    pub fn etcd_phases(self) -> Vec<&'static str> {
        let own = (self.minor >= 31).then_some(ETCD_JOIN);
        // Hidden in 1.35 and removed in 1.36, where the name is an error.
        let within = (self.minor <= 35).then_some(ETCD_IN_CONTROL_PLANE_JOIN);
        own.into_iter().chain(within).collect()
    }

    /// Whether the kubelet talks to its own node's API server, so that it can only register once etcd has joined.
    /// `gate` is the feature gate `ControlPlaneKubeletLocalMode` in the cluster's configuration, or `None` for this
    /// version's default.
    pub fn local_mode(self, gate: Option<bool>) -> bool {
        match self.minor {
            ..31 => false,
            31..33 => gate == Some(true),
            33..35 => gate != Some(false),
            // The gate is locked in 1.35 and removed in 1.36.
            35.. => true,
        }
    }
}
