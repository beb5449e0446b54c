//! What the table shows, and `--json` writes.

use serde::Serialize;

use crate::goals::Goal;
use crate::join::Rounds;
use crate::machine::Machine;
use crate::plugin::Decisions;
use crate::plugin::languages::Language;
use crate::plugin::many_plugins::ManyPlugins;
use crate::plugin::rules::RuleCall;
use crate::startup::Startup;

/// Everything that was measured.
#[derive(Serialize)]
pub(crate) struct Report {
    pub(crate) command: String,
    pub(crate) machine: Machine,
    pub(crate) versions: Vec<String>,
    pub(crate) joins: Vec<Rounds>,
    pub(crate) decisions: Decisions,
    pub(crate) crowds: Vec<ManyPlugins>,
    pub(crate) languages: Vec<Language>,
    pub(crate) rules: Vec<RuleCall>,
    /// `None` without joins, or without an etcdctl.
    pub(crate) startup: Option<Startup>,
    pub(crate) goals: Vec<Goal>,
}
