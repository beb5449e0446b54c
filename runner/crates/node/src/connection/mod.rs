//! Finds a cluster, and connects to it.

pub mod client;
pub mod discovery;
pub mod etcd_user;
pub mod external_etcd;
pub mod route;
pub mod trust;
pub mod urls;
