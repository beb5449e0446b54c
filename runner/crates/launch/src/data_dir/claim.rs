//! Whose data is in a data directory.

use super::{Directories, Found, found};
use crate::blocking;
use runner_core::Problem;
use runner_core::ports::Identity;

/// Whose data is in a directory, as seen by one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Claim {
    /// No member's: there is no data, or only what etcd writes before it has a log.
    Nobodys,
    /// The data of the member that asks, or what is left of it.
    Its,
    /// Another member's data, or data whose owner is not known. The text says what is there, as a clause.
    Others(String),
}

impl Claim {
    /// Returns what shows that the data is another member's, or `None` if nothing does.
    pub(crate) fn into_evidence(self) -> Option<String> {
        match self {
            Self::Others(what) => Some(what),
            Self::Its | Self::Nobodys => None,
        }
    }
}

/// Runs [`claim`] outside the async runtime's threads.
pub(crate) async fn claimed(dirs: Directories, whose: &Identity) -> Result<Claim, Problem> {
    let whose = *whose;
    blocking(move || claim(&dirs, &whose)).await
}

/// Returns whose data is in the directories. Data whose log runner cannot find does not tell its owner, so it is never
/// taken for this member's.
pub(super) fn claim(dirs: &Directories, whose: &Identity) -> Result<Claim, Problem> {
    let name = dirs.name();
    Ok(match found(dirs)? {
        Found::Absent | Found::Empty | Found::NoData(_) | Found::Unborn => Claim::Nobodys,
        Found::Member(owner) if owner == *whose => Claim::Its,
        // An undo that was interrupted leaves the log for last, and `kubeadm reset` leaves one that is apart.
        Found::Part { owner: Some(owner), .. } if owner == *whose => Claim::Its,
        Found::Member(Identity { cluster_id, member_id }) => {
            Claim::Others(format!("{name} holds the data of member {member_id} of cluster {cluster_id:x}"))
        }
        Found::Part { what, .. } | Found::Foreign(what) => Claim::Others(format!("{name} holds {what}")),
    })
}
