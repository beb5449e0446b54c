//! Arguments about the state folder.

use std::path::PathBuf;

use runner_core::Failure;
use runner_node::state::StateDir;
use runner_policy::defaults::Defaults;

/// Arguments about the state folder.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "This node")]
pub(crate) struct StateArgs {
    /// Where runs keep their journal, log and record [default: /var/lib/runner, or ~/.local/state/runner if not root]
    #[arg(long, value_name = "DIR", env = "RUNNER_STATE_DIR")]
    state_dir: Option<PathBuf>,
}

impl StateArgs {
    pub(crate) fn get_given(&self) -> Option<PathBuf> {
        self.state_dir.clone()
    }

    /// Returns the state folder: the one given, else the default.
    pub(crate) fn resolve(&self, defaults: &Defaults) -> Result<StateDir, Failure> {
        StateDir::locate(self.state_dir.clone(), defaults)
    }
}
