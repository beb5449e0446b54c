//! This node's member: what starts it, and what it knows of its cluster.

pub(crate) mod choice;
pub mod found;
pub mod installed;
pub mod known;
pub mod own_member;
pub mod process;
mod supervisor;
pub mod tls;
