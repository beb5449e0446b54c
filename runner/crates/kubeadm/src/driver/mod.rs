//! Runs kubeadm on a control-plane node: its phases around etcd, with runner's join in place of its etcd phase.
//!
//! Nothing is guessed: runner asks the program for its version, and a version that it does not know for its phases. It
//! never runs a single phase (`kubeadm join phase …`), because since 1.33 one of them silently does nothing
//! (kubernetes/kubeadm#3262). It runs a whole join and names the phases to skip.

pub use drive::{DO_NOT_RESET, Driver, KubeadmError};
pub use invocation::Phases;
pub use kubelet_taints::register_with_taints;
pub use parts::{Done, Folder, Part};
pub use phases::{Known, NEWEST, OLDEST};
pub use plan::{CommandLine, Plan, PlanInput};
pub use program::{KubeadmProgram, KubeadmVersion};
pub use secrets::JoinSecrets;

mod drive;
mod invocation;
mod kubelet_taints;
mod parts;
mod phases;
mod plan;
mod probe;
mod program;
mod secrets;
#[cfg(test)]
mod tests;
