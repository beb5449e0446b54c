//! Shows which policy a cluster requires, and whether this node's own policy meets that.

use runner_core::requirement::Requirement;
use runner_core::text::one_line;
use runner_node::defaults::Defaults;
use serde::Serialize;

use crate::cli::args::policy::find_own_source;
use crate::cli::args::store::StoreArgs;

const MAX_LINE_CHARS: usize = 2000;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RequirementStatus {
    #[serde(flatten)]
    requirement: Requirement,
    /// Whether a command without `--policy` meets it on this node.
    is_met: bool,
    /// Why it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    objection: Option<String>,
}

impl RequirementStatus {
    pub(crate) fn judge(requirement: Requirement, store: &StoreArgs, defaults: &Defaults) -> Self {
        let objection = match find_own_source(store, defaults).read(defaults) {
            Ok(own) => requirement.find_objection(&own.applied).map(|refusal| refusal.message.clone()),
            Err(_) if let Some(key) = &requirement.later_key => Some(key.to_string()),
            Err(failure) => {
                Some(format!("the cluster requires {requirement}, and this node's cannot be read: {}", failure.message))
            }
        };
        Self { requirement, is_met: objection.is_none(), objection }
    }

    pub(crate) fn render_text(&self) -> String {
        let Requirement { set_at, set_by, .. } = &self.requirement;
        let mut lines = match &self.objection {
            None => vec![format!("the cluster requires {}, and this node has it", self.requirement)],
            Some(objection) if self.requirement.later_key.is_some() => {
                vec![objection.clone(), "changes from this node are refused until then".to_owned()]
            }
            Some(objection) => {
                vec![objection.clone(), "changes from this node are refused unless --policy names it".to_owned()]
            }
        };
        lines.extend(set_at.zip(set_by.as_ref()).map(|(at, by)| format!("required since {at:.0}, by {by}")));
        lines.iter().map(|line| one_line(line, MAX_LINE_CHARS)).collect::<Vec<_>>().join("\n  ")
    }
}
