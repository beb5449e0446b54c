//! Makes a cluster of one voter on this node, from its own data or from a snapshot, after the quorum is lost for good.
//!
//! A [`Survey`] of the other members decides whether that is allowed. [`run`] then works on a copy of the data, and can
//! be undone until the copy takes the old data's place. From then on it only goes forward.

pub use advice::{JoinMethod, describe_risks, list_next_steps};
pub use journal::{Phase, Recovery, RecoveryJournal, Request};
pub use local::{LocalMember, StoredData};
pub use restored::{adopt_restored, check_superseded};
pub use snapshot::Snapshot;
pub use survey::Survey;
pub use workflow::{Host, roll_back, run};

mod advice;
mod journal;
mod local;
mod members;
mod restored;
mod snapshot;
mod survey;
mod workflow;
