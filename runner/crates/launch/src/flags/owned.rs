//! The flags that runner sets itself, for every launcher.

/// The flags that runner sets, each with etcd's defaults from 3.4 to 3.7 (`embed/config.go`; `|` between two of
/// them) and runner's own way to set it.
pub(crate) const OWNED: [(&str, &str, &str); 18] = [
    ("name", "default", "use --name"),
    ("data-dir", "${name}.etcd", "use --data-dir, or `etcd.local.dataDir` in kubeadm's document"),
    ("listen-peer-urls", "http://localhost:2380", LISTEN),
    ("listen-client-urls", "http://localhost:2379", LISTEN),
    ("initial-advertise-peer-urls", "http://localhost:2380", "use --advertise-address or --peer-url"),
    ("advertise-client-urls", "http://localhost:2379", "use --advertise-address or --client-url"),
    ("initial-cluster", "default=http://localhost:2380", OMIT),
    ("initial-cluster-state", "new", OMIT),
    ("initial-cluster-token", "etcd-cluster", OMIT),
    ("client-cert-auth", "false", CLIENTS),
    ("peer-client-cert-auth", "false", CLIENTS),
    ("trusted-ca-file", "", FILES),
    ("cert-file", "", FILES),
    ("key-file", "", FILES),
    ("peer-trusted-ca-file", "", PEER_FILES),
    ("peer-cert-file", "", PEER_FILES),
    ("peer-key-file", "", PEER_FILES),
    ("logger", "zap|capnslog", "omit it: runner reads etcd's log, and understands only zap's"),
];

const OMIT: &str = "omit it: runner takes it from the cluster that the node joins";
const LISTEN: &str = "use an address of this node that includes the advertised one, for example 0.0.0.0";
const CLIENTS: &str = "omit it: without client certificates, everybody on the network could read and write all data";
const FILES: &str = "use runner's own --trusted-ca-file, --cert-file and --key-file";
const PEER_FILES: &str = "use runner's own --peer-trusted-ca-file, --peer-cert-file and --peer-key-file";

/// Returns the entry of a flag that runner sets itself, or `None` if the operator may set it.
pub(crate) fn owned(flag: &str) -> Option<(&'static str, &'static str, &'static str)> {
    OWNED.into_iter().find(|(name, ..)| *name == flag)
}
