//! Issues and checks the certificates of a member that is to join.

pub mod checks;
pub mod issuer;
pub mod stale;
