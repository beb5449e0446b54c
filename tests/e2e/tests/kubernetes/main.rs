//! Tests of Kubernetes' part in a join.

mod client;
mod config_map;
mod joins;
mod side;
