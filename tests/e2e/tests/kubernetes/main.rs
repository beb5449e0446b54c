//! Tests of Kubernetes' part in a join.

mod config_map;
mod joins;
mod side;
