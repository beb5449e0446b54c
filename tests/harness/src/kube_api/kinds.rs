//! The kinds that the stand-in knows, and the rules for writing each.

/// A kind of object. The entries below name only what differs from a ConfigMap.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Kind {
    /// The API group, or `""` for the core.
    pub(super) group: &'static str,
    pub(super) kind: &'static str,
    pub(super) plural: &'static str,
    pub(super) namespaced: bool,
    /// Whether the status has its own path, and a write to the object itself leaves it alone.
    pub(super) status: bool,
    /// Whether `metadata.generation` counts the changes of its `spec`.
    pub(super) generation: bool,
    /// Whether a PUT without a resourceVersion overwrites the stored object (the API's `AllowUnconditionalUpdate`).
    pub(super) unconditional: bool,
    /// Whether a PUT creates an object that does not exist (the API's `AllowCreateOnUpdate`).
    pub(super) put_creates: bool,
}

const RBAC: &str = "rbac.authorization.k8s.io";

const USUAL: Kind = Kind {
    group: "",
    kind: "",
    plural: "",
    namespaced: true,
    status: false,
    generation: false,
    unconditional: true,
    put_creates: false,
};

/// All kinds, with the rules of `pkg/registry/*/strategy.go` in Kubernetes 1.35.
static KINDS: &[Kind] = &[
    Kind { kind: "Node", plural: "nodes", namespaced: false, status: true, ..USUAL },
    Kind { kind: "Namespace", plural: "namespaces", namespaced: false, status: true, ..USUAL },
    Kind { kind: "ConfigMap", plural: "configmaps", ..USUAL },
    Kind { kind: "Event", plural: "events", put_creates: true, ..USUAL },
    Kind { kind: "Pod", plural: "pods", status: true, generation: true, ..USUAL },
    Kind { kind: "Secret", plural: "secrets", ..USUAL },
    Kind { kind: "ServiceAccount", plural: "serviceaccounts", ..USUAL },
    Kind { group: "apps", kind: "DaemonSet", plural: "daemonsets", ..USUAL },
    Kind { group: "apps", kind: "Deployment", plural: "deployments", status: true, generation: true, ..USUAL },
    Kind { group: "coordination.k8s.io", kind: "Lease", plural: "leases", unconditional: false, put_creates: true, ..USUAL },
    // The same objects as the core's events, in another view.
    Kind { group: "events.k8s.io", kind: "Event", plural: "events", put_creates: true, ..USUAL },
    Kind { group: RBAC, kind: "ClusterRole", plural: "clusterroles", namespaced: false, put_creates: true, ..USUAL },
    Kind {
        group: RBAC,
        kind: "ClusterRoleBinding",
        plural: "clusterrolebindings",
        namespaced: false,
        put_creates: true,
        ..USUAL
    },
    Kind { group: RBAC, kind: "Role", plural: "roles", put_creates: true, ..USUAL },
    Kind { group: RBAC, kind: "RoleBinding", plural: "rolebindings", put_creates: true, ..USUAL },
];

/// A question rather than an object: it is answered, but not stored.
pub(super) static ACCESS_REVIEW: Kind = Kind {
    group: "authorization.k8s.io",
    kind: "SelfSubjectAccessReview",
    plural: "selfsubjectaccessreviews",
    namespaced: false,
    ..USUAL
};

impl Kind {
    /// The API version, such as `v1` or `apps/v1`.
    pub(super) fn api_version(&self) -> String {
        if self.group.is_empty() { "v1".to_owned() } else { format!("{}/v1", self.group) }
    }

    /// The name of the resource in messages, such as `leases.coordination.k8s.io`.
    pub(super) fn qualified(&self) -> String {
        if self.group.is_empty() { self.plural.to_owned() } else { format!("{}.{}", self.plural, self.group) }
    }

    /// The group under which objects are stored: an event is the same object in both of its groups.
    pub(super) fn kept_as(&self) -> &'static str {
        if self.plural == "events" { "" } else { self.group }
    }
}

/// The kinds of a group, in the order in which discovery lists them.
pub(super) fn of_group(group: &str) -> impl Iterator<Item = &'static Kind> + use<'_> {
    KINDS.iter().chain([&ACCESS_REVIEW]).filter(move |k| k.group == group)
}

/// The groups other than the core.
pub(super) fn groups() -> Vec<&'static str> {
    let mut groups: Vec<_> =
        KINDS.iter().chain([&ACCESS_REVIEW]).map(|k| k.group).filter(|group| !group.is_empty()).collect();
    groups.dedup();
    groups
}

pub(super) fn by_plural(group: &str, plural: &str) -> Option<&'static Kind> {
    KINDS.iter().chain([&ACCESS_REVIEW]).find(|k| k.group == group && k.plural == plural)
}

pub(super) fn by_kind(api_version: &str, kind: &str) -> Option<&'static Kind> {
    KINDS.iter().find(|k| k.kind == kind && k.api_version() == api_version)
}
