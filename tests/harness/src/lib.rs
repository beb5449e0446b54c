//! The common parts of the end-to-end tests: real etcd clusters, guests, and a clean end.
//!
//! Nothing here outlives the test process, however it ends: see [`Scratch`]. A missing tool fails the test with the
//! command that installs it. Tests wait by polling often, with an upper bound ([`eventually`]), and never with a fixed
//! sleep.

pub mod facts;
pub mod manual;
pub mod released;
pub mod running;
pub mod terminal;

pub use at_once::at_once;
pub use binaries::{
    EtcdBinary, cargo, compiled_cache, compiled_plugins, etcd_versions, etcdctl, every_minor, find_etcdutl, find_guest,
    guest, newest, of_minor, read_own_build, repository, runner_bin, target_dir,
};
pub use cluster::{ClusterOptions, RealCluster, connect};
pub use control_plane::{ControlPlane, Parts, RealNode, note};
pub use hosts::{Family, Host, Network, in_a_network_of_its_own};
pub use kube_api::{Call, InjectedFault, KubeApi};
pub use kubeadm::Kubeadm;
pub use kubelet::{Kubelet, KubeletOptions, OnPod};
pub use load::{Load, LoadReport, fill};
pub use member::{RealMember, log_tail};
pub use metrics::{http_get, metrics};
pub use mock_proxy::MockProxy;
pub use mock_server::{MockServer, Reply};
pub use monitoring::{Alertmanager, Prometheus, run_promtool};
pub use node::Node;
#[cfg(target_arch = "x86_64")]
pub use node_faults::{NodeFault, Struck, strike, try_each_call, try_each_call_with};
pub use own_process::in_a_process_of_its_own;
pub use ports::free_port;
pub use registry::Registry;
pub use request::Request;
pub use running::running_on;
pub use scratch::Scratch;
#[cfg(target_arch = "x86_64")]
pub use slow_disk::SlowDisk;
pub use spawn::{Finished, Spawned, spawn_runner, trust_no_ca};
pub use stage::{CHEAP_LOGIN_FLAG, SOON, Stage, assert_serves, count_leftover_keys, processes_of};
pub use systemd::Systemd;
pub use tier::{is_full_tier, minors_of_tier, require_part, versions_of_tier};
pub use tls::{
    ClientFiles, Tls, TlsFiles, set_ca_end, write_ca, write_for_servers_only, write_member, write_member_at, write_node,
};
pub use wait::eventually;

mod at_once;
mod binaries;
mod cluster;
mod control_plane;
mod hosts;
mod kube_api;
mod kubeadm;
mod kubelet;
mod load;
mod member;
mod metrics;
mod mock_proxy;
mod mock_server;
mod monitoring;
mod node;
#[cfg(target_arch = "x86_64")]
mod node_faults;
mod own_process;
mod pod;
mod ports;
mod registry;
mod request;
mod scratch;
#[cfg(target_arch = "x86_64")]
mod slow_disk;
mod spawn;
mod stage;
mod systemd;
mod tier;
mod tls;
mod wait;
