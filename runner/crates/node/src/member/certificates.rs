//! The certificates of this node's members.

use std::path::{Path, PathBuf};

use runner_core::ports::MemberSpec;
use runner_launch::MemberTls;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::pki::{self, GivenFiles, Pki};

use super::NodeMember;
use crate::connection::trust::{Connection, Trust};
use crate::host::Host;
use crate::state::StateDir;

/// The names of the client certificates that kubeadm, and k3s and RKE2, keep beside the server's.
const CLIENT_NAMES: [&str; 2] = ["healthcheck-client", "client"];

/// Returns the members with TLS that have a journal. Locks none, as a renewal must work while a join is stuck.
pub fn read_members(folder: &StateDir, host: &dyn Host) -> Vec<NodeMember> {
    let read = |name: &String| NodeMember::from_journal(folder.member(name)).map_err(|it| host.warn(&it.message)).ok()?;
    folder.installed_members().iter().filter_map(read).filter(|member| member.tls().is_some()).collect()
}

impl NodeMember {
    pub fn tls(&self) -> Option<&MemberTls> {
        self.config.launcher.tls()
    }

    /// Returns the pki folder that its files lie in, or else just these files.
    pub fn locate_pki(&self, defaults: &Defaults) -> Option<Pki> {
        let (tls, open) =
            (self.tls()?, |folder: &Path| Pki::with_layout(absolute(folder.to_owned()), defaults.pki_layout.clone()));
        let is_its =
            |pki: &Pki| pki.server().0 == tls.server_cert && pki.peer().0 == tls.peer_cert && pki.ca_cert() == tls.ca;
        Some(tls.server_cert.ancestors().map(open).find(is_its).unwrap_or_else(|| {
            let files = GivenFiles {
                ca: Some(tls.ca.clone()),
                peer_ca: tls.peer_ca.clone(),
                server: Some((tls.server_cert.clone(), tls.server_key.clone())),
                peer: Some((tls.peer_cert.clone(), tls.peer_key.clone())),
                ..GivenFiles::default()
            };
            open(&tls.server_cert).with_files(files)
        }))
    }

    /// Returns its server's and its peer's certificate, each with the URLs at which it serves that file.
    pub fn list_served(&self) -> Vec<(&Path, Vec<&String>)> {
        let ports =
            self.tls().map(|tls| [(&tls.server_cert, &self.plan.client_urls), (&tls.peer_cert, &self.plan.peer_urls)]);
        let ports = ports.into_iter().flatten();
        ports.map(|(file, urls)| (file.as_path(), urls.iter().filter(|url| url.starts_with("https://")).collect())).collect()
    }
}

/// Returns the connection to another tool's member: with the usual certificates if they are there and fit, and else with the member's own.
pub(super) fn derive_trust(
    spec: &MemberSpec,
    tls: Option<&MemberTls>,
    named: Option<(PathBuf, PathBuf)>,
    connection: Connection<'_>,
) -> Trust {
    let urls = if spec.client_urls.is_empty() { &spec.peer_urls } else { &spec.client_urls };
    let insecure = !urls.is_empty() && urls.iter().all(|url| url.starts_with("http://"));
    let tls = tls.filter(|_| !insecure);
    let (cert, key) = tls.and_then(|tls| choose_client_files(tls, named)).unzip();
    let (usual, own) = (connection(None), Trust { insecure, ca: tls.map(|tls| tls.ca.clone()), cert, key, user: None });
    let fits = usual.ca == own.ca && usual.insecure == own.insecure && usual.lost().is_none();
    if fits { usual } else { connection(Some(&own)) }
}

/// Takes the first that may serve a client. The server's own mostly may, because etcd's gateway connects with it.
fn choose_client_files(tls: &MemberTls, named: Option<(PathBuf, PathBuf)>) -> Option<(PathBuf, PathBuf)> {
    let beside = |name: &str| ["crt", "key"].map(|end| tls.server_cert.with_file_name(format!("{name}.{end}"))).into();
    let own = [(tls.server_cert.clone(), tls.server_key.clone()), (tls.peer_cert.clone(), tls.peer_key.clone())];
    let mut pairs = named.into_iter().chain(CLIENT_NAMES.map(beside)).chain(own.clone());
    pairs.find(|(cert, key)| key.exists() && pki::is_for_clients(cert)).or_else(|| own.into_iter().next())
}
