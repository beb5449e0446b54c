//! Tests that run the policies of `docs/guides/cookbook.md`, as they are printed, against real etcd.

mod alert;
mod commands;
#[cfg(target_arch = "x86_64")]
mod fast_disk;
mod freeze;
mod hourly;
mod mistakes;
mod page;
mod prometheus;
mod rego;
mod slack;
mod ticket;
mod zones;
