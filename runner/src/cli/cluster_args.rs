//! Arguments about the cluster and its certificates: etcdctl's flags and variables, or a pki folder in kubeadm's
//! layout.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::certificate_args::CertificateArgs;
use super::defaults::Defaults;
use super::etcd_user::User;
use super::kubernetes_args::{Found, KubernetesArgs, answers, discovered};
use super::own_member::OwnCluster;
use super::paths::absolute;
use super::state_dir::StateArgs;
use super::urls::endpoint;
use crate::cluster::etcd::EtcdCluster;
use crate::config::clusters::ClusterEntry;
use crate::kubernetes::KubernetesSettings;
use crate::launch::MEMBER_FILES_HINT;
use crate::pipeline::Failure;
use crate::pki::{GivenFiles, Pki, PkiError};
use crate::tls::{ClientTls, TlsError};

/// How the name of a folder begins whose certificates last only as long as the command.
pub(super) const TEMPORARY_FOLDER_PREFIX: &str = "runner-temporary-certificates-";

/// Arguments about the cluster.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct ClusterArgs {
    /// Client URLs of the cluster's members, for example `https://10.0.0.1:2379,https://10.0.0.2:2379`
    /// [default: those of etcd's pods, found through the Kubernetes API; except for a join, else those that this node's
    /// member knows]
    #[arg(long, env = "ETCDCTL_ENDPOINTS", value_delimiter = ',', value_name = "URL")]
    pub(super) endpoints: Vec<String>,
    #[command(flatten)]
    pub(super) trust: TrustArgs,
    #[command(flatten)]
    pub(super) kubernetes: KubernetesArgs,
    #[arg(skip)]
    pub(super) own: Option<Box<OwnCluster>>,
}

/// Arguments about certificates.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(super) struct TrustArgs {
    /// The folder with `etcd/ca.crt` and the other certificates, in kubeadm's layout [default: /etc/kubernetes/pki]
    #[arg(long, value_name = "DIR")]
    pub(super) pki_dir: Option<PathBuf>,
    /// The CA that signed the members' server certificates, instead of the one in the pki folder
    #[arg(long, env = unless_empty("ETCDCTL_CACERT"), value_name = "FILE")]
    pub(super) cacert: Option<PathBuf>,
    /// The client certificate, instead of the one in the pki folder
    #[arg(long, env = unless_empty("ETCDCTL_CERT"), value_name = "FILE", requires = "key")]
    pub(super) cert: Option<PathBuf>,
    /// The client certificate's key
    #[arg(long, env = unless_empty("ETCDCTL_KEY"), value_name = "FILE", requires = "cert")]
    pub(super) key: Option<PathBuf>,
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
    pub(super) member_files: CertificateArgs,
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
pub(super) struct Plain {
    /// Those between members.
    pub(super) peers: bool,
    /// Those of clients, runner included.
    pub(super) clients: bool,
}

impl Plain {
    /// Whether no connection uses TLS, so that no certificates are needed.
    pub(super) fn all(self) -> bool {
        self.peers && self.clients
    }

    /// Returns the warning for the operator, or `None` if all connections use TLS.
    pub(super) fn warning(self) -> Option<&'static str> {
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

/// The paths of runner's own certificates, as the journal keeps them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Trust {
    /// Whether clients use plain HTTP.
    pub(super) insecure: bool,
    pub(super) ca: Option<PathBuf>,
    pub(super) cert: Option<PathBuf>,
    pub(super) key: Option<PathBuf>,
    /// etcd's user, if it asks for one.
    #[serde(default)]
    pub(super) user: Option<User>,
}

impl ClusterArgs {
    /// Returns the arguments for one cluster of a list. Of these arguments, only `--insecure` applies to it.
    pub(super) fn of_entry(&self, entry: &ClusterEntry) -> Self {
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
    pub(super) fn has_endpoints(&self) -> bool {
        self.endpoints.iter().any(|endpoint| !endpoint.trim().is_empty())
    }

    /// Takes the connection of this node's member, unless the arguments or Kubernetes lead to another cluster.
    pub(super) async fn use_own_member(&mut self, state: &StateArgs, defaults: &Defaults) -> Result<(), Failure> {
        let Ok(folder) = state.resolve(defaults) else { return Ok(()) };
        let mut clusters = if self.has_endpoints() { Vec::new() } else { OwnCluster::read_all(&folder) };
        if !clusters.is_empty()
            && let Some(settings) = self.kubernetes.settings(defaults, "", false)?
        {
            match discovered(Some(&settings), self.trust.plain().clients).await {
                Ok(found) => clusters.retain(|own| found.endpoints.iter().any(|url| own.has_endpoint(url))),
                // Any other kubeconfig may be that of another cluster, with members of the same names.
                Err(_) if settings.kubeconfig.as_ref() == Some(&defaults.kubeconfig) => {}
                Err(_) => return Ok(()),
            }
        }
        if clusters.len() > 1 {
            let text = format!("{} has members of several clusters", folder.path.display());
            return Err(Failure::bad_input(text).hint("choose one with --endpoints"));
        }
        if let Some(mut own) = clusters.pop() {
            self.trust.fall_back_to(&own.trust);
            own.trust = self.trust.trust(defaults);
            self.own = Some(Box::new(own));
        }
        Ok(())
    }

    /// Returns the endpoints as full URLs without a trailing slash. Asks Kubernetes for them only if none were given.
    pub(super) async fn found(&self, kubernetes: Option<&KubernetesSettings>) -> Result<Found, Failure> {
        self.trust.check()?;
        let given: Vec<&String> = self.endpoints.iter().filter(|e| !e.trim().is_empty()).collect();
        if let Some(settings) = kubernetes.filter(|k| k.required) {
            answers(settings).await?;
        }
        if let Some(own) = &self.own {
            return Ok(Found { endpoints: own.find_endpoints().await?, ..Found::default() });
        }
        if given.is_empty() {
            return discovered(kubernetes, self.trust.plain().clients).await;
        }
        let endpoints: Result<Vec<_>, _> = given.into_iter().map(|e| endpoint(e, self.trust.plain().clients)).collect();
        Ok(Found { endpoints: endpoints?, ..Found::default() })
    }
}

impl TrustArgs {
    /// Takes what the arguments do not say from the connection that a journal has kept.
    pub(super) fn fall_back_to(&mut self, stored: &Trust) {
        if let (None, Some(user)) = (User::named(self.user.as_deref(), None), &stored.user) {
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

    /// Returns which connections use plain HTTP.
    pub(super) fn plain(&self) -> Plain {
        let is = |one: Insecure| self.insecure.is_some_and(|which| which == Insecure::All || which == one);
        Plain { peers: is(Insecure::Peers), clients: is(Insecure::Clients) }
    }

    /// Refuses certificates for connections that use none.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if self.insecure_skip_tls_verify == Some(true) {
            return Err(Failure::bad_input(
                "--insecure-skip-tls-verify is not supported: runner always verifies the members",
            )
            .hint("give --cacert with the members' CA, or with their own certificates if those are self-signed"));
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
    pub(super) fn trust(&self, defaults: &Defaults) -> Trust {
        self.trust_in(&self.pki(defaults))
    }

    /// Does the same, with this pki folder.
    pub(super) fn trust_in(&self, pki: &Pki) -> Trust {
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

    /// Creates a client for a command that only reads. If the node has only the CA and its key, as before its join, the
    /// client has a certificate that is kept nowhere.
    pub(super) fn reader(&self, defaults: &Defaults) -> Result<Arc<EtcdCluster>, Failure> {
        let pki = self.pki(defaults);
        let has = pki.client_tls().cert.is_some_and(|cert| cert.exists());
        if self.plain().clients || self.cert.is_some() || has || !pki.can_issue() {
            return self.trust_in(&pki).cluster();
        }
        // The client has read the files when the folder is removed.
        let (pki, _folder) = aside(pki)?;
        pki.issue_client().map_err(|e| pki_failure(&e))?;
        self.trust_in(&pki).cluster()
    }

    /// Fails if `--cacert` is given and cannot be used. The CA of the pki folder is not read here: it may not exist yet.
    pub(super) fn check_ca(&self, pki: Option<&Pki>) -> Result<(), Failure> {
        let ca = self.cacert.clone().map(absolute).filter(|ca| pki.is_none_or(|pki| *ca != pki.ca_cert()));
        if ca.is_none() {
            return Ok(());
        }
        ClientTls { ca, cert: None, key: None, server_name: None }.load().map(drop).map_err(|e| tls_failure(&e))
    }

    /// Fails if a new CA would sign the first member's certificates, although `--cacert` names
    /// another one: runner would not trust the member that it starts.
    pub(super) fn check_new_ca(&self, pki: &Pki) -> Result<(), Failure> {
        let own = pki.ca_cert();
        match self.cacert.clone().map(absolute) {
            Some(ca) if ca != own && !own.exists() && !pki.has_given_files() => Err(Failure::bad_input(format!(
                "--cacert is {}, but the member has no certificate of that CA",
                ca.display()
            ))
            .hint(MEMBER_FILES_HINT)
            .hint("or omit --cacert and ETCDCTL_CACERT: runner then creates a CA")),
            _ => Ok(()),
        }
    }

    /// Fails if etcd's user has no password, or has it among the arguments.
    pub(super) fn check_user(&self) -> Result<(), Failure> {
        let user = User::named(self.user.as_deref(), self.password_file.clone().map(absolute));
        user.map_or(Ok(()), |user| user.password().map(drop))
    }

    /// Returns the pki folder, with the certificates for the connections that use TLS.
    pub(super) fn pki(&self, defaults: &Defaults) -> Pki {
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

impl Trust {
    /// Creates a client of the real cluster. Reads and checks the certificate files, but does not connect yet.
    pub(super) fn cluster(&self) -> Result<Arc<EtcdCluster>, Failure> {
        self.client().map(Arc::new)
    }

    /// Does the same, but without etcd's user if there is no password.
    pub(super) fn client_if_known(&self) -> Result<EtcdCluster, Failure> {
        self.client().or_else(|_| Self { user: None, ..self.clone() }.client())
    }

    /// Does the same, for a client that is configured further.
    pub(super) fn client(&self) -> Result<EtcdCluster, Failure> {
        let cluster = EtcdCluster::new(self.tls()).map_err(|e| tls_failure(&e))?;
        match &self.user {
            Some(user) => Ok(cluster.with_user(user.name(), user.password()?)),
            None => Ok(cluster),
        }
    }

    /// Returns the files that are set.
    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.ca, &self.cert, &self.key].into_iter().flatten()
    }

    /// Returns the first file that no longer exists, or `None` if all exist.
    pub(super) fn lost(&self) -> Option<PathBuf> {
        self.files().find(|path| matches!(path.try_exists(), Ok(false))).cloned()
    }

    /// Returns the TLS files, or `None` without TLS.
    pub(super) fn tls(&self) -> Option<ClientTls> {
        (!self.insecure).then(|| ClientTls {
            ca: self.ca.clone(),
            cert: self.cert.clone(),
            key: self.key.clone(),
            server_name: None,
        })
    }
}

/// Returns a variable's name for clap, or `None` if it is set to nothing, which etcdctl ignores.
fn unless_empty(variable: &'static str) -> Option<&'static str> {
    std::env::var_os(variable).is_none_or(|value| !value.is_empty()).then_some(variable)
}

/// Leaves a pki folder as it is: certificates that it lacks are created in a temporary folder, which is also returned.
pub(super) fn aside(pki: Pki) -> Result<(Pki, TempDir), Failure> {
    let private = Permissions::from_mode(0o700);
    let folder = tempfile::Builder::new().prefix(TEMPORARY_FOLDER_PREFIX).permissions(private).tempdir();
    let folder = folder.map_err(|error| {
        Failure::bad_input(format!("cannot create a temporary folder for certificates: {error}"))
            .hint("set TMPDIR to a folder that this user can write to")
    })?;
    Ok((pki.with_missing_in(folder.path()), folder))
}

pub(super) fn tls_failure(error: &TlsError) -> Failure {
    let failure = Failure::bad_input(error.to_string()).hint(error.hint());
    match error {
        TlsError::Missing { path } => {
            let failure = failure.hint(
                "give --pki-dir, or --cacert, --cert and --key; --insecure is only for a cluster without TLS and protects nothing",
            );
            match path.ends_with("ca.crt") {
                true => {
                    failure.hint("runner trusts the system's CAs only if --cacert names their bundle, in /etc/ssl/certs")
                }
                false => failure,
            }
        }
        _ => failure,
    }
}

pub(super) fn pki_failure(error: &PkiError) -> Failure {
    let failure = Failure::bad_input(error.to_string()).hint(error.hint());
    match error {
        PkiError::FilesNeeded { .. } | PkiError::File(TlsError::Missing { .. }) => failure.hint(MEMBER_FILES_HINT),
        _ => failure,
    }
}
