//! Tests of Kubernetes' part in a join.

mod client;
mod config_map;
mod external_etcd;
mod joins;
mod side;
