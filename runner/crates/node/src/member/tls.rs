//! The certificates that this node's members serve.

use runner_core::pipeline::{Failure, JoinPlan};
use runner_launch::MemberTls;

use crate::host::Host;
use crate::setup::run_config::RunConfig;
use crate::state::StateDir;

/// A member of this node that uses TLS.
pub struct Member {
    pub plan: JoinPlan,
    pub tls: MemberTls,
}

/// Reads the journals without locking them, as a renewal must work while a join is stuck.
pub fn read_members(folder: &StateDir, host: &dyn Host) -> Vec<Member> {
    let read = |name: &String| -> Result<Option<Member>, Failure> {
        let runs = folder.member(name).member_runs()?;
        let Some(run) = runs.first() else { return Ok(None) };
        let (plan, config) = RunConfig::of_state(&run.state)?;
        Ok(config.launcher.tls().cloned().map(|tls| Member { plan, tls }))
    };
    let warn = |failure: Failure| host.warn(&failure.message);
    folder.installed_members().iter().filter_map(|name| read(name).map_err(warn).ok().flatten()).collect()
}
