//! The certificates and the user as a command asks for them: by etcdctl's flags, or as a pki directory in kubeadm's layout.

use std::path::{Path, PathBuf};

use runner_core::Failure;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::ClientTls;
use runner_tls::pki::{GivenFiles, Pki};

use super::member_files::MemberFiles;
use crate::certificates::issuer::connect_reader;
use crate::connection::client::Client;
use crate::connection::etcd_user::User;
use crate::connection::trust::{Trust, tls_failure};
use crate::host::Host;

/// What a command says about certificates and etcd's user.
#[derive(Clone, Debug, Default)]
pub struct TrustRequest {
    pub pki_dir: Option<PathBuf>,
    pub cacert: Option<PathBuf>,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
    pub user: Option<String>,
    pub password_file: Option<PathBuf>,
    pub plain: Plain,
    /// Whether etcdctl's `--insecure-skip-tls-verify` was passed, which is refused.
    pub skips_verification: bool,
    pub member_files: MemberFiles,
}

/// Whether the connections of each kind use plain HTTP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Plain {
    /// Those between members.
    pub peers: bool,
    /// Those of clients, runner included.
    pub clients: bool,
}

impl Plain {
    /// Whether no connection uses TLS, so that no certificates are needed.
    pub fn all(self) -> bool {
        self.peers && self.clients
    }

    /// Returns the warning for the operator, or `None` if all connections use TLS.
    pub fn warning(self) -> Option<&'static str> {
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

impl TrustRequest {
    /// Takes what the arguments do not say from the connection that a journal has kept.
    pub fn fall_back_to(&mut self, stored: &Trust) {
        // The `recover` of 0.1.0 has stored `NAME:PASSWORD` as a name, and only if etcd asked for no login.
        let stored_user = stored.user.as_ref().filter(|user| !user.name().contains(':'));
        if let (None, Some(user)) = (User::named(self.user.as_deref(), None), stored_user) {
            self.user = Some(user.name().to_owned());
            self.password_file.clone_from(&user.password_file);
        }
        if self.pki_dir.is_some() || self.member_files.is_given() || self.plain.clients {
            return;
        }
        if stored.insecure && self.cacert.is_none() && self.cert.is_none() && !self.plain.peers {
            self.plain.clients = true;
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
    pub fn merge(&self, stored: Option<&Trust>, defaults: &Defaults) -> Trust {
        let mut merged = self.clone();
        stored.into_iter().for_each(|stored| merged.fall_back_to(stored));
        merged.trust(defaults)
    }

    /// Refuses certificates for connections that use none.
    pub fn check(&self) -> Result<(), Failure> {
        if self.skips_verification {
            return Err(Failure::bad_input(
                "--insecure-skip-tls-verify is not supported: runner always verifies the members",
            )
            .hint("pass --cacert with the members' CA, or with their own certificates if those are self-signed"));
        }
        if self.plain.all() && self.member_files.is_given() {
            return Err(Failure::bad_input("--insecure cannot be used with certificates for the member")
                .hint("omit --insecure, or say which URLs are http: --insecure=peers or --insecure=clients"));
        }
        let given = [("--cacert", &self.cacert), ("--cert", &self.cert), ("--key", &self.key)];
        match given.iter().find(|(_, file)| file.is_some()) {
            Some((flag, _)) if self.plain.clients => {
                let variable = format!("ETCDCTL_{}", flag[2..].to_uppercase());
                let origin = std::env::var_os(&variable).map(|_| format!(", which {variable} sets")).unwrap_or_default();
                Err(Failure::bad_input(format!("--insecure cannot be used with {flag}{origin}"))
                    .hint("omit --insecure, or use --insecure=peers if only the members' peer URLs are http"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the certificates' absolute paths, so that `resume` works from any folder.
    pub fn trust(&self, defaults: &Defaults) -> Trust {
        self.trust_in(&self.pki(defaults))
    }

    /// Does the same, with this pki folder.
    pub fn trust_in(&self, pki: &Pki) -> Trust {
        let user = User::named(self.user.as_deref(), self.password_file.clone().map(absolute));
        if self.plain.clients {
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
    pub fn connect_reader(&self, host: &dyn Host) -> Result<Client, Failure> {
        let defaults = host.defaults();
        if self.plain.clients || self.cert.is_some() {
            return self.trust(defaults).connect(host);
        }
        connect_reader(self.pki(defaults), |pki| self.trust_in(pki), host)
    }

    /// Fails if `--cacert` is given and cannot be used. The CA of the pki folder is not read here: it may not exist yet.
    pub fn check_ca(&self, pki: Option<&Pki>) -> Result<(), Failure> {
        let ca = self.cacert.clone().map(absolute).filter(|ca| pki.is_none_or(|pki| *ca != pki.ca_cert()));
        if ca.is_none() {
            return Ok(());
        }
        ClientTls { ca, cert: None, key: None, server_name: None }.load().map(drop).map_err(|e| tls_failure(&e))
    }

    /// Fails if etcd's user has no password, or has it among the arguments.
    pub fn check_user(&self) -> Result<(), Failure> {
        let user = User::named(self.user.as_deref(), self.password_file.clone().map(absolute));
        user.map_or(Ok(()), |user| user.password().map(drop))
    }

    /// Returns the pki folder, with the certificates for the connections that use TLS.
    pub fn pki(&self, defaults: &Defaults) -> Pki {
        let plain = self.plain;
        let of_profile = if self.pki_dir.is_some() { GivenFiles::default() } else { defaults.pki_files.clone() };
        Pki::with_layout(absolute(self.pki_dir(defaults).to_owned()), defaults.pki_layout.clone())
            .with_files(self.member_files.merge(of_profile, self.cacert.as_deref()))
            .only_for(!plain.peers, !plain.clients)
    }

    fn pki_dir<'a>(&'a self, defaults: &'a Defaults) -> &'a Path {
        self.pki_dir.as_deref().unwrap_or(&defaults.pki_dir)
    }
}
