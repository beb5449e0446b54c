//! A simulated etcd cluster, runs of the pipeline on it, and a judge of what they leave behind. For tests only: no part
//! of the product.
//!
//! [`simulation`] is the cluster with its machines and what can go wrong with them; [`world`] is a run on one of the
//! machines, with the judge. Three modules disturb a run: [`pairs`] places up to two faults, [`schedule`] draws faults
//! at random, and [`rude`] lets other operators interfere.

pub use simulation::*;

pub mod overlay;
pub mod pairs;
pub mod policy;
pub mod remedies;
pub mod rude;
pub mod schedule;
pub mod simulation;
pub mod tally;
pub mod watch;
pub mod world;
