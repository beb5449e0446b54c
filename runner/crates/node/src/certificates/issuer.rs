//! Issues the certificates that this node lacks, for a join, for a check, or for a command that only reads.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;

use runner_core::{Failure, url};
use runner_tls::pki::{Pki, PkiError};
use tempfile::TempDir;

use crate::certificates::stale;
use crate::connection::client::Client;
use crate::connection::route::list_sources;
use crate::connection::trust::{TEMPORARY_FOLDER_PREFIX, Trust, pki_failure};
use crate::host::Host;
use crate::member::planned::Planned;
use crate::member::setup::Certificates;
use crate::state::MemberState;

const LIVE_MEMBER_HINT: &str =
    "this node has a member: repeat the command with that member's address, and move no certificate while its etcd runs";

/// What the member's certificates are needed for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// runner starts the member, so missing certificates are issued.
    Join,
    /// The node must stay as it is, so missing certificates are issued into a temporary directory.
    Check,
    /// Another program starts the member, so the certificates are only verified.
    External,
}

/// The certificates of a member that is to join.
pub struct Issuer {
    pub pki: Pki,
    /// Those that exist only for a check.
    pub temporary: Option<Certificates>,
    purpose: Purpose,
}

impl Issuer {
    /// Chooses the directory for the missing certificates. Issues none yet.
    pub fn new(pki: Pki, purpose: Purpose, has_peer_tls: bool) -> Result<Self, Failure> {
        if purpose != Purpose::Check || !pki.lacks_any() {
            return Ok(Self { pki, temporary: None, purpose });
        }
        let (pki, folder) = use_temporary_folder(pki)?;
        let peer = has_peer_tls.then(|| pki.peer_tls());
        Ok(Self { pki, temporary: Some(Certificates { folder: Arc::new(folder), peer }), purpose })
    }

    /// Issues the missing certificates, and fails unless the existing ones name the member.
    pub async fn issue(
        &self,
        planned: &Planned,
        endpoints: &[String],
        has_data: bool,
        state: &MemberState,
        host: &dyn Host,
    ) -> Result<(), Failure> {
        let pki = &self.pki;
        if self.purpose == Purpose::Join && !has_data && state.knows_no_member() {
            let list_hosts = |urls: &[String]| Vec::from_iter(urls.iter().map(|it| url::host(it).to_owned()));
            let (client_hosts, peer_hosts) = (list_hosts(&planned.client_urls), list_hosts(&planned.peer_urls));
            if let Some(note) = stale::set_aside_own(pki, &client_hosts, &peer_hosts)? {
                host.say(&note);
            }
        }

        let may_issue = match self.purpose {
            Purpose::Join => true,
            Purpose::Check => self.temporary.is_some() || pki.has_given_files(),
            Purpose::External => false,
        };
        let mut names = planned.node_names();
        let result = if may_issue {
            // A member accepts a peer only from an address that the peer's certificate names.
            names.peer.extend(list_sources(endpoints).await.iter().map(ToString::to_string));
            pki.issue_node(&names).map(drop)
        } else if pki.ca_cert().exists() {
            pki.check(&names).map(drop)
        } else {
            Ok(())
        };
        result.map_err(|error| {
            let mut failure = pki_failure(&error);
            if has_data && matches!(error, PkiError::NotNamed { .. }) {
                failure.hints.insert(0, LIVE_MEMBER_HINT.into());
            }
            failure
        })
    }
}

/// Creates a client for a command that only reads. If the node has only the CA and its key, as before its join, the client gets a
/// certificate that is kept nowhere. `trust_in` returns the connection with the certificates of a directory.
pub fn connect_reader(pki: Pki, trust_in: impl Fn(&Pki) -> Trust, host: &dyn Host) -> Result<Client, Failure> {
    let has_certificate = pki.client_tls().cert.is_some_and(|cert| cert.exists());
    if has_certificate || !pki.can_issue() {
        return trust_in(&pki).connect(host);
    }
    // The client has read the files when the directory is removed.
    let (pki, _folder) = use_temporary_folder(pki)?;
    pki.issue_client().map_err(|error| pki_failure(&error))?;
    trust_in(&pki).connect(host)
}

fn use_temporary_folder(pki: Pki) -> Result<(Pki, TempDir), Failure> {
    let private = Permissions::from_mode(0o700);
    let folder = tempfile::Builder::new().prefix(TEMPORARY_FOLDER_PREFIX).permissions(private).tempdir();
    let folder = folder.map_err(|error| {
        Failure::bad_input(format!("cannot create a temporary directory for certificates: {error}"))
            .hint("set TMPDIR to a directory that this user can write to")
    })?;
    Ok((pki.with_missing_in(folder.path()), folder))
}
