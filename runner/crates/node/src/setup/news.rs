//! Tells notifiers of a command that does not go through the pipeline: a recovery, or a change of the cluster's policies.

use runner_core::call_facts::describe_call;
use runner_core::change::Occasion;
use runner_core::pipeline::{Failure, PolicyEngine as _, Timeouts};
use runner_core::requirement::PolicyId;
use runner_core::run_log::RunLog;
use runner_host::Role;
use tokio::time::timeout;

use super::run_config::RunConfig;
use crate::distribution::Distribution;

impl RunConfig {
    /// Calls the notifiers that want the end of every run. `changed` has the policies that the command has changed, if any.
    /// Returns a sentence for each failure.
    pub async fn notify(
        mut self,
        log: &RunLog,
        changed: Option<Vec<PolicyId>>,
        endpoints: Vec<String>,
        program: &Distribution,
    ) -> Result<Vec<String>, Failure> {
        self.plugins.retain(|it| {
            it.triggers.operations.is_none()
                && it.triggers.is_told(Occasion::End, None)
                && it.has_role(Role::Notifier, program)
        });
        if self.plugins.is_empty() {
            return Ok(Vec::new());
        }
        let place = self.make_quiet_place(endpoints)?;
        let notifiers = self.load_plugins(place.clone(), program)?;

        // The time to compile a notifier does not count, as in a run.
        notifiers.is_partly_ready().await;
        describe_call(&notifiers, &*place.cluster, &place.endpoints, changed).await;
        let Ok(answers) = timeout(Timeouts::default().announce, notifiers.notify(&log.list_ends())).await else {
            return Ok(vec!["a notifier has not answered in time".to_owned()]);
        };
        let failures =
            answers.into_iter().filter_map(|it| Some(format!("{} has failed: {}", it.plugin, it.result.err()?.message)));
        Ok(failures.collect())
    }
}
