//! What several steps and the checks need to know about the copy that a member begins with.

pub(super) mod choice;
pub(super) mod reach;
pub(super) mod removal;
pub(super) mod standstill;
