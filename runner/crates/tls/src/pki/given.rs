//! Certificates that are given by their paths, in place of those in a `pki` folder.

use std::path::PathBuf;

use super::Leaf;

/// Files under any name. Each pair is a certificate and its key; `None` uses the folder's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GivenFiles {
    /// The CA of the clients' certificates, and of all others unless they have their own.
    pub ca: Option<PathBuf>,
    /// The CA of the certificates that members show each other.
    pub peer_ca: Option<PathBuf>,
    /// A CA that may have signed the server's certificate instead of [`ca`](Self::ca).
    pub server_ca: Option<PathBuf>,
    /// What the member shows to clients, and to members unless there is a [`peer`](Self::peer).
    pub server: Option<(PathBuf, PathBuf)>,
    /// What the member shows to other members.
    pub peer: Option<(PathBuf, PathBuf)>,
    /// What runner itself shows.
    pub client: Option<(PathBuf, PathBuf)>,
}

impl GivenFiles {
    /// Whether any of the member's own files is given. runner then creates no certificates.
    pub(crate) fn has_member_files(&self) -> bool {
        self.ca.is_some() || self.peer_ca.is_some() || self.server.is_some() || self.peer.is_some()
    }

    pub(super) fn pair_of(&self, leaf: Leaf) -> Option<(PathBuf, PathBuf)> {
        match leaf {
            Leaf::Server => self.server.clone(),
            Leaf::Peer => self.peer.clone().or_else(|| self.server.clone()),
            Leaf::HealthcheckClient | Leaf::ApiserverClient => None,
        }
    }

    pub(super) fn ca_of(&self, leaf: Leaf) -> Option<PathBuf> {
        self.peer_ca.clone().filter(|_| leaf == Leaf::Peer).or_else(|| self.ca.clone())
    }
}
