//! What the join of a node needs of the command line.

use std::path::PathBuf;

use async_trait::async_trait;
use runner_core::cluster::View;
use runner_core::pipeline::{Failure, Replaced};
use runner_kubernetes::Api;
use runner_policy::defaults::Defaults;

use crate::setup::trust::Trust;
use crate::workflows::join::Prepared;

/// Whether the operator has agreed to this replacement already.
pub type Agrees<'a> = &'a dyn Fn(&Replaced) -> bool;

/// The arguments of the member's join. They are read again after each part of kubeadm's, which writes files that they name.
#[async_trait(?Send)]
pub trait JoinArguments {
    fn api(&self) -> Result<Option<Api>, Failure>;

    fn trust(&self, defaults: &Defaults) -> Trust;

    fn data_dir(&self, defaults: &Defaults) -> PathBuf;

    /// Prepares the join, or without `joins` its check.
    async fn prepare(&self, joins: bool, defaults: &Defaults) -> Result<Prepared, Failure>;

    /// Finds the member `old`, checks that it may leave, and asks the operator.
    async fn agree(&self, prepared: &Prepared, view: &View, old: &str, agrees: Agrees<'_>) -> Result<Replaced, Failure>;
}
