//! This node's etcd member: its state folder, its stored set-up, and the workflows that start, join and remove it.
//!
//! Only runner's command line uses this crate, and `runner` does not re-export it. Opening a journal and calling a launcher are
//! private to it.

#![allow(missing_docs, reason = "its items are public only for the command line")]

pub mod certificates;
pub mod connection;
pub mod host;
pub mod member;
pub mod own_policy;
pub mod request;
pub mod run;
pub mod state;
pub mod workflows;

#[cfg(test)]
mod simulation;
