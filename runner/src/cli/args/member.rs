//! Arguments about this node's member: its name, its URLs, its data and its etcd.

use std::net::IpAddr;
use std::path::PathBuf;

use runner_node::request::member::MemberRequest;

/// Arguments about this node's member.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Member")]
pub(crate) struct MemberArgs {
    /// The member's name [default: this host's name]
    #[arg(long)]
    name: Option<String>,
    /// The address at which the other members and clients reach this node; without it, a join uses
    /// that of the default route
    #[arg(long, value_name = "IP")]
    advertise_address: Option<IpAddr>,
    /// The peer port, with --advertise-address [default: 2380]
    #[arg(long, value_name = "PORT")]
    peer_port: Option<u16>,
    /// The client port, with --advertise-address [default: 2379]
    #[arg(long, value_name = "PORT")]
    client_port: Option<u16>,
    /// Where the other members reach this one, instead of --advertise-address and --peer-port
    #[arg(long, value_name = "URL")]
    peer_url: Vec<String>,
    /// Where clients reach this member, instead of --advertise-address and --client-port
    #[arg(long, value_name = "URL")]
    client_url: Vec<String>,
    /// The member's data directory [default: /var/lib/etcd]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// The etcd binary [default: the one on the PATH]
    #[arg(long, value_name = "FILE", env = "RUNNER_ETCD")]
    etcd: Option<PathBuf>,
    /// Where the member serves its metrics, over plain HTTP; on loopback only this node can read them [default:
    /// http://127.0.0.1:2381]
    #[arg(long, value_name = "URL")]
    metrics_url: Option<String>,
    /// A further argument for etcd, for example `--etcd-arg=--quota-backend-bytes=8589934592`; may be given several
    /// times
    #[arg(long, value_name = "ARG", allow_hyphen_values = true)]
    etcd_arg: Vec<String>,
}

impl MemberArgs {
    pub(crate) fn to_request(&self) -> MemberRequest {
        MemberRequest {
            name: self.name.clone(),
            advertise_address: self.advertise_address,
            peer_port: self.peer_port,
            client_port: self.client_port,
            peer_url: self.peer_url.clone(),
            client_url: self.client_url.clone(),
            data_dir: self.data_dir.clone(),
            etcd: self.etcd.clone(),
            metrics_url: self.metrics_url.clone(),
            etcd_arg: self.etcd_arg.clone(),
        }
    }
}
