//! The steps, each in its own file together with its undo. The workflows put them in order.

pub(super) use add_learner::{AddLearner, AdoptLearner};
pub(super) use announce::announce;
pub(super) use backup::BackupBefore;
pub(super) use check::{Check, CheckFor, joined};
pub(super) use discover::Discover;
pub(super) use lock::{Lock, ensure_held};
pub(super) use promote::Promote;
pub(super) use prove_node::{ProveNode, is_refusal, keep_open};
pub(super) use remove::{CheckRemoval, Remove};
pub(super) use replace::{ReplaceBeforeAdd, ReplaceBeforePromotion, ReplaceLast};
pub(super) use start_member::StartMember;
pub(super) use sync::Sync;
pub(super) use trial::TryPromotion;
pub(super) use verify::Verify;

mod add_learner;
mod announce;
mod approval;
mod backup;
mod check;
mod discover;
mod lock;
mod look;
mod patience;
mod plugin_checks;
mod policy;
mod promote;
mod prove_node;
mod remove;
mod replace;
mod standing_policy;
mod start_member;
mod stored_policies;
mod sync;
mod time_left;
mod trial;
mod verify;
