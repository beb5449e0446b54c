//! Makes a cluster of one voter on this node, from its own data or from a snapshot, after the quorum is lost for good.
//!
//! A [`Proposal`] asks the other members, and decides whether that is allowed. [`run`] then works on a copy of the data,
//! and can be undone until the copy takes the old data's place. From then on it only goes forward.

pub use advice::{JoinMethod, list_next_steps};
pub use journal::{Phase, Recovery, RecoveryJournal, Request};
pub use local::{LocalMember, read_holdings};
pub use members::Clues;
pub use node::GivenPrograms;
pub use proposal::Proposal;
pub use restored::{
    EarlierCluster, RestoredData, check_is_given_up, check_not_dropped, check_restored, check_superseded, find_successor,
};
pub use restored_policies::describe_restored_policies;
pub use settling::settle;
pub use snapshot::Snapshot;
pub use stored_member::StoredMember;
pub use workflow::{RecoveryHost, abandon, roll_back, run};

mod advice;
mod decision;
mod founders;
mod installed;
mod journal;
mod local;
mod members;
mod neighbours;
mod node;
mod preparation;
mod proposal;
mod question;
mod restored;
mod restored_policies;
mod separation;
mod settling;
#[cfg(test)]
mod simulation;
mod situation;
mod snapshot;
mod stored_member;
mod workflow;
