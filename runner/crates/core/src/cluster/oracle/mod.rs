//! The oracle: forecasts etcd's answer to a membership change, with the reason and the fix, and which losses the
//! cluster survives before and after.
//!
//! It consists of pure functions of a [`Situation`], which comes from an observation ([`Situation::of`]) or is put
//! together by hand to ask "what if". The rules are etcd's own, by version (`server/etcdserver/server.go`,
//! `api/membership/cluster.go`). The same code decides for the simulated cluster, and `tests/chaos/tests/oracle.rs`
//! compares it with real clusters. The oracle does not know etcd's users and roles, requests that are lost on the way,
//! or what happens after the moment in question.

pub use forecast::{Forecast, MemberChange, Prediction};
pub use situation::{Link, NEWCOMER, Peer, Situation};
pub use tolerance::Tolerance;

pub mod judge;

mod forecast;
mod rules;
mod situation;
mod tolerance;
mod words;
