//! Arguments about the cluster and its certificates: etcdctl's flags and variables, or a pki folder in kubeadm's
//! layout.

use std::path::PathBuf;

use runner_core::Failure;
use runner_node::request::cluster::ClusterRequest;
use runner_node::request::trust::{Plain, TrustRequest};

use super::certificate::CertificateArgs;
use super::kubernetes::KubernetesArgs;
use super::state::StateArgs;

/// Arguments about the cluster.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(crate) struct ClusterArgs {
    /// Client URLs of the cluster's members, for example `https://10.0.0.1:2379,https://10.0.0.2:2379`
    /// [default: those of etcd's pods, found through the Kubernetes API; except for a join, else those that this node's
    /// member knows]
    #[arg(long, env = "ETCDCTL_ENDPOINTS", value_delimiter = ',', value_name = "URL")]
    endpoints: Vec<String>,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    kubernetes: KubernetesArgs,
}

/// Arguments about certificates.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(crate) struct TrustArgs {
    /// The directory with `etcd/ca.crt` and the other certificates, in kubeadm's layout [default: /etc/kubernetes/pki]
    #[arg(long, value_name = "DIR")]
    pki_dir: Option<PathBuf>,
    /// The CA that signed the members' server certificates, instead of the one in the pki directory
    #[arg(long, env = unless_empty("ETCDCTL_CACERT"), value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// The client certificate, instead of the one in the pki directory
    #[arg(long, env = unless_empty("ETCDCTL_CERT"), value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// The client certificate's key
    #[arg(long, env = unless_empty("ETCDCTL_KEY"), value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// etcd's user, if etcd asks for one, as etcdctl's ETCDCTL_USER; the password is in ETCDCTL_PASSWORD or
    /// --password-file
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// The file with the password of etcd's user
    #[arg(long, value_name = "FILE", requires = "user")]
    password_file: Option<PathBuf>,
    /// Use no TLS: everybody on the network can read and write all data. With `=peers` or `=clients`, only the
    /// connections between members, or only those of clients, use none
    #[arg(
        long,
        value_name = "WHICH",
        value_enum,
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "all",
        hide_possible_values = true
    )]
    insecure: Option<Insecure>,
    /// etcdctl's flag. It is known only to be refused, because clap would suggest --insecure
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    insecure_skip_tls_verify: Option<bool>,
    #[command(flatten)]
    member_files: CertificateArgs,
}

/// The connections that use no TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Insecure {
    All,
    Peers,
    Clients,
}

/// Refuses a password among the arguments, before any command can print or store it.
pub(crate) fn refuse_passwords(matches: &clap::ArgMatches) -> Result<(), Failure> {
    let has = |id: &str, character: char| {
        let mut values = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        values.any(|value| value.to_string_lossy().contains(character))
    };
    let text = if has("user", ':') {
        "--user: give only the name: everybody on this machine can read a password in the arguments"
    } else if has("endpoints", '@') {
        "--endpoints: a URL cannot have a user or a password"
    } else {
        return matches.subcommand().map_or(Ok(()), |(_, inner)| refuse_passwords(inner));
    };
    Err(Failure::bad_input(text).hint("give the name as --user, and the password in ETCDCTL_PASSWORD or --password-file"))
}

impl ClusterArgs {
    pub(crate) fn to_request(&self, state: &StateArgs) -> ClusterRequest {
        ClusterRequest {
            endpoints: self.endpoints.clone(),
            trust: self.trust.to_request(),
            kubernetes: self.kubernetes.to_request(),
            state_dir: state.get_given(),
            own: None,
        }
    }
}

impl TrustArgs {
    pub(crate) fn to_request(&self) -> TrustRequest {
        let plain = match self.insecure {
            None => Plain::default(),
            Some(Insecure::All) => Plain { peers: true, clients: true },
            Some(Insecure::Peers) => Plain { peers: true, clients: false },
            Some(Insecure::Clients) => Plain { peers: false, clients: true },
        };
        TrustRequest {
            pki_dir: self.pki_dir.clone(),
            cacert: self.cacert.clone(),
            cert: self.cert.clone(),
            key: self.key.clone(),
            user: self.user.clone(),
            password_file: self.password_file.clone(),
            plain,
            skips_verification: self.insecure_skip_tls_verify == Some(true),
            member_files: self.member_files.to_request(),
        }
    }
}

/// Returns a variable's name for clap, or `None` if it is set to nothing, which etcdctl ignores.
fn unless_empty(variable: &'static str) -> Option<&'static str> {
    std::env::var_os(variable).is_none_or(|value| !value.is_empty()).then_some(variable)
}
