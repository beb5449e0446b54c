//! The steps of a run, each in its own file together with its undo.

pub(super) use add_learner::AddLearner;
pub(super) use announce::announce;
pub(super) use backup::Backup;
pub use backup::backup_source;
pub(super) use check::{Check, CheckFor, joined};
pub(super) use copy::{Copy, tidy};
pub(super) use discover::Discover;
pub(super) use lock::Lock;
pub(super) use promote::promote;
pub(super) use remove::removal;
pub(super) use replace::{Replace, RightBefore, replace_last};
pub(super) use standstill::Standstill;
pub(super) use start_member::StartMember;
pub(super) use sync::Sync;
pub(super) use verify::verify;

mod add_learner;
mod announce;
mod approval;
mod backup;
mod check;
mod copy;
mod discover;
mod lock;
mod look;
mod patience;
mod promote;
mod remove;
mod replace;
mod seeded;
mod standstill;
mod start_member;
mod sync;
mod time_left;
mod verify;
