//! Arguments about the cluster and its certificates: etcdctl's flags and variables, or a pki folder in kubeadm's
//! layout.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_config::clusters::ClusterEntry;
use runner_core::pipeline::Failure;
use runner_etcd::EtcdCluster;
use runner_kubernetes::KubernetesSettings;
use runner_node::discovery::{EndpointSearch, Found};
use runner_node::member::NodeMember;
use runner_node::member::own_cluster::Local;
use runner_node::setup::etcd_user::User;
use runner_node::setup::issuer::connect_reader;
use runner_node::setup::trust::{Trust, tls_failure};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::ClientTls;
use runner_tls::pki::{GivenFiles, Pki};

use super::certificate::CertificateArgs;
use super::kubernetes::KubernetesArgs;
use super::state::StateArgs;
use crate::cli::invocation::context::Context;
use runner_node::external_etcd::ExternalEtcd;
use runner_node::member::installer::Installer;

/// Arguments about the cluster.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(crate) struct ClusterArgs {
    /// Client URLs of the cluster's members, for example `https://10.0.0.1:2379,https://10.0.0.2:2379`
    /// [default: those of etcd's pods, found through the Kubernetes API; except for a join, else those that this node's
    /// member knows]
    #[arg(long, env = "ETCDCTL_ENDPOINTS", value_delimiter = ',', value_name = "URL")]
    pub(crate) endpoints: Vec<String>,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
    #[command(flatten)]
    pub(crate) kubernetes: KubernetesArgs,
    #[arg(skip)]
    pub(crate) own: Option<Box<NodeMember>>,
}

/// Arguments about certificates.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(crate) struct TrustArgs {
    /// The directory with `etcd/ca.crt` and the other certificates, in kubeadm's layout [default: /etc/kubernetes/pki]
    #[arg(long, value_name = "DIR")]
    pub(crate) pki_dir: Option<PathBuf>,
    /// The CA that signed the members' server certificates, instead of the one in the pki directory
    #[arg(long, env = unless_empty("ETCDCTL_CACERT"), value_name = "FILE")]
    pub(crate) cacert: Option<PathBuf>,
    /// The client certificate, instead of the one in the pki directory
    #[arg(long, env = unless_empty("ETCDCTL_CERT"), value_name = "FILE", requires = "key")]
    pub(crate) cert: Option<PathBuf>,
    /// The client certificate's key
    #[arg(long, env = unless_empty("ETCDCTL_KEY"), value_name = "FILE", requires = "cert")]
    pub(crate) key: Option<PathBuf>,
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
    pub(crate) member_files: CertificateArgs,
}

/// The connections that use no TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Insecure {
    All,
    Peers,
    Clients,
}

/// Whether the connections of each kind use plain HTTP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Plain {
    /// Those between members.
    pub(crate) peers: bool,
    /// Those of clients, runner included.
    pub(crate) clients: bool,
}

impl Plain {
    /// Whether no connection uses TLS, so that no certificates are needed.
    pub(crate) fn all(self) -> bool {
        self.peers && self.clients
    }

    /// Returns the warning for the operator, or `None` if all connections use TLS.
    pub(crate) fn warning(self) -> Option<&'static str> {
        match self {
            Self { clients: true, .. } => {
                Some("--insecure: no TLS; everybody on the network can read and write everything in this cluster")
            }
            Self { peers: true, .. } => Some(
                "--insecure=peers: no TLS between members; everybody on the network can read all data, and pretend to be a member",
            ),
            _ => None,
        }
    }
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
    /// Returns the arguments for one cluster of a list. Of these arguments, only `--insecure` applies to it.
    pub(crate) fn of_entry(&self, entry: &ClusterEntry) -> Self {
        let trust = TrustArgs {
            pki_dir: entry.pki_dir.clone(),
            cacert: entry.cacert.clone(),
            cert: entry.cert.clone(),
            key: entry.key.clone(),
            user: entry.user.clone(),
            password_file: entry.password_file.clone(),
            insecure: self.trust.insecure,
            insecure_skip_tls_verify: self.trust.insecure_skip_tls_verify,
            member_files: CertificateArgs::default(),
        };
        Self {
            endpoints: entry.endpoints.clone(),
            trust,
            kubernetes: KubernetesArgs::only(entry.kubeconfig.clone()),
            own: None,
        }
    }

    /// Whether the operator has named the cluster, so that it is not looked for through Kubernetes.
    pub(crate) fn has_endpoints(&self) -> bool {
        self.endpoints.iter().any(|endpoint| !endpoint.trim().is_empty())
    }

    /// Takes the connection of this node's member, unless the arguments or Kubernetes lead to another cluster. Returns the members of this
    /// node that the command may be about.
    pub(crate) async fn use_own_member(&mut self, state: &StateArgs, context: &Context) -> Result<Vec<NodeMember>, Failure> {
        let defaults = &context.defaults;
        let Some(folder) = state.resolve(defaults).ok().filter(|_| !self.has_endpoints()) else {
            self.use_external_etcd(defaults);
            return Ok(Vec::new());
        };
        let (settings, connection) =
            (self.kubernetes.settings(defaults, "", false)?, |stored: Option<&_>| self.trust.merge(stored, defaults));
        let Local { members, own } =
            Local::find(&folder, settings.as_ref(), self.trust.plain().clients, &connection, context).await?;
        if let [only] = members.as_slice() {
            context.commands.defer_to(Installer::of(only, defaults));
        }
        if let Some(mut own) = own {
            self.trust.fall_back_to(&own.config.trust);
            own.config.trust = self.trust.trust(defaults);
            self.own = Some(Box::new(own));
        }
        if members.is_empty() && settings.is_none_or(|it| it.kubeconfig.as_ref() == Some(&defaults.kubeconfig)) {
            self.use_external_etcd(defaults);
        }
        Ok(members)
    }

    /// Takes what the arguments do not say from this node's API server. Given endpoints get its certificates only if the node has no others.
    fn use_external_etcd(&mut self, defaults: &Defaults) {
        let Some(external) = ExternalEtcd::find(defaults) else { return };
        let has_endpoints = self.has_endpoints();
        if has_endpoints && self.trust.trust(defaults).cert.is_none_or(|cert| cert.exists()) {
            return;
        }
        self.trust.fall_back_to(&Trust { insecure: external.trust.insecure && !has_endpoints, ..external.trust });
        if !has_endpoints {
            self.endpoints = external.endpoints;
        }
    }

    /// Returns where the cluster is looked for.
    pub(crate) fn to_search(&self) -> EndpointSearch {
        let given = self.endpoints.iter().filter(|endpoint| !endpoint.trim().is_empty()).cloned().collect();
        EndpointSearch { given, own: self.own.clone(), is_plain: self.trust.plain().clients }
    }

    /// Checks the arguments, and finds the cluster. See [`EndpointSearch::find`].
    pub(crate) async fn found(&self, kubernetes: Option<&KubernetesSettings>) -> Result<Found, Failure> {
        self.trust.check()?;
        self.to_search().find(kubernetes).await
    }
}

impl TrustArgs {
    /// Takes what the arguments do not say from the connection that a journal has kept.
    pub(crate) fn fall_back_to(&mut self, stored: &Trust) {
        // The `recover` of 0.1.0 has stored `NAME:PASSWORD` as a name, and only if etcd asked for no login.
        let stored_user = stored.user.as_ref().filter(|user| !user.name().contains(':'));
        if let (None, Some(user)) = (User::named(self.user.as_deref(), None), stored_user) {
            self.user = Some(user.name().to_owned());
            self.password_file.clone_from(&user.password_file);
        }
        if self.pki_dir.is_some() || self.member_files.is_given() || self.plain().clients {
            return;
        }
        if stored.insecure && self.cacert.is_none() && self.cert.is_none() {
            self.insecure.get_or_insert(Insecure::Clients);
        }
        if self.cacert.is_none() {
            self.cacert.clone_from(&stored.ca);
        }
        if self.cert.is_none() {
            self.cert.clone_from(&stored.cert);
            self.key.clone_from(&stored.key);
        }
    }

    /// Returns the connection of these arguments, with a stored one for what they do not say.
    pub(crate) fn merge(&self, stored: Option<&Trust>, defaults: &Defaults) -> Trust {
        let mut merged = self.clone();
        stored.into_iter().for_each(|stored| merged.fall_back_to(stored));
        merged.trust(defaults)
    }

    /// Returns which connections use plain HTTP.
    pub(crate) fn plain(&self) -> Plain {
        let is = |one: Insecure| self.insecure.is_some_and(|which| which == Insecure::All || which == one);
        Plain { peers: is(Insecure::Peers), clients: is(Insecure::Clients) }
    }

    /// Refuses certificates for connections that use none.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        if self.insecure_skip_tls_verify == Some(true) {
            return Err(Failure::bad_input(
                "--insecure-skip-tls-verify is not supported: runner always verifies the members",
            )
            .hint("pass --cacert with the members' CA, or with their own certificates if those are self-signed"));
        }
        if self.plain().all() && self.member_files.is_given() {
            return Err(Failure::bad_input("--insecure cannot be used with certificates for the member")
                .hint("omit --insecure, or say which URLs are http: --insecure=peers or --insecure=clients"));
        }
        let given = [("--cacert", &self.cacert), ("--cert", &self.cert), ("--key", &self.key)];
        match given.iter().find(|(_, file)| file.is_some()) {
            Some((flag, _)) if self.plain().clients => {
                let variable = format!("ETCDCTL_{}", flag[2..].to_uppercase());
                let origin = std::env::var_os(&variable).map(|_| format!(", which {variable} sets")).unwrap_or_default();
                Err(Failure::bad_input(format!("--insecure cannot be used with {flag}{origin}"))
                    .hint("omit --insecure, or use --insecure=peers if only the members' peer URLs are http"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the certificates' absolute paths, so that `resume` works from any folder.
    pub(crate) fn trust(&self, defaults: &Defaults) -> Trust {
        self.trust_in(&self.pki(defaults))
    }

    /// Does the same, with this pki folder.
    pub(crate) fn trust_in(&self, pki: &Pki) -> Trust {
        let user = User::named(self.user.as_deref(), self.password_file.clone().map(absolute));
        if self.plain().clients {
            return Trust { insecure: true, ca: None, cert: None, key: None, user };
        }
        let mut folder = pki.client_tls();
        // As for etcdctl, a CA is enough where the members ask for no client certificate.
        let is_ca_alone = self.cacert.is_some() && self.pki_dir.is_none() && !pki.has_given_files();
        if is_ca_alone && folder.cert.take_if(|cert| !cert.exists()).is_some() {
            folder.key = None;
        }
        // A client certificate belongs to its key: both are given, or both are the folder's.
        let (cert, key) =
            if self.cert.is_some() { (self.cert.clone(), self.key.clone()) } else { (folder.cert, folder.key) };
        let ca = self.cacert.clone().or(folder.ca);
        Trust { insecure: false, ca: ca.map(absolute), cert: cert.map(absolute), key: key.map(absolute), user }
    }

    /// Creates a client for a command that only reads.
    pub(crate) fn reader(&self, defaults: &Defaults) -> Result<Arc<EtcdCluster>, Failure> {
        if self.plain().clients || self.cert.is_some() {
            return self.trust(defaults).cluster();
        }
        connect_reader(self.pki(defaults), |pki| self.trust_in(pki))
    }

    /// Fails if `--cacert` is given and cannot be used. The CA of the pki folder is not read here: it may not exist yet.
    pub(crate) fn check_ca(&self, pki: Option<&Pki>) -> Result<(), Failure> {
        let ca = self.cacert.clone().map(absolute).filter(|ca| pki.is_none_or(|pki| *ca != pki.ca_cert()));
        if ca.is_none() {
            return Ok(());
        }
        ClientTls { ca, cert: None, key: None, server_name: None }.load().map(drop).map_err(|e| tls_failure(&e))
    }

    /// Fails if etcd's user has no password, or has it among the arguments.
    pub(crate) fn check_user(&self) -> Result<(), Failure> {
        let user = User::named(self.user.as_deref(), self.password_file.clone().map(absolute));
        user.map_or(Ok(()), |user| user.password().map(drop))
    }

    /// Returns the pki folder, with the certificates for the connections that use TLS.
    pub(crate) fn pki(&self, defaults: &Defaults) -> Pki {
        let plain = self.plain();
        let of_profile = if self.pki_dir.is_some() { GivenFiles::default() } else { defaults.pki_files.clone() };
        Pki::with_layout(absolute(self.pki_dir(defaults).to_owned()), defaults.pki_layout.clone())
            .with_files(self.member_files.merge(of_profile, self.cacert.as_deref()))
            .only_for(!plain.peers, !plain.clients)
    }

    fn pki_dir<'a>(&'a self, defaults: &'a Defaults) -> &'a Path {
        self.pki_dir.as_deref().unwrap_or(&defaults.pki_dir)
    }
}

/// Returns a variable's name for clap, or `None` if it is set to nothing, which etcdctl ignores.
fn unless_empty(variable: &'static str) -> Option<&'static str> {
    std::env::var_os(variable).is_none_or(|value| !value.is_empty()).then_some(variable)
}
