//! The units, manifests and processes that runs have left on this node.

use runner_core::message::Message;
use runner_core::{Problem, message, runner};
use runner_launch::{Installation, PodRestart};

use super::NodeMember;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::MemberRun;

/// Returns the launcher with which runner starts the member of these runs, or `None` if something else does.
pub(crate) fn choose_launcher(runs: &[MemberRun]) -> Option<ChosenLauncher> {
    // A join that found the member running may have named any launcher. Only a manifest shows
    // whether somebody else would start the member again.
    let candidates = runs.iter().filter_map(|run| {
        let launcher = MemberSetup::of_state(&run.state).ok()?.1.launcher;
        let has_file = launcher.installation()?.own_path().is_some();
        let is_known = !run.state.was_running || matches!(launcher, ChosenLauncher::StaticPod(_));
        (is_known || has_file).then_some((launcher, (!has_file, run.state.was_running)))
    });
    candidates.min_by_key(|(_, rank)| *rank).map(|(launcher, _)| launcher)
}

impl NodeMember {
    /// Corrects the units and manifests that could bootstrap a cluster again: those of all journals in the state folder, and this
    /// member's, whose journal may be missing. What cannot be corrected now is a warning, because the command itself may be urgent.
    pub(crate) async fn disable_bootstraps(&self, restart: PodRestart, host: &dyn Host) {
        let members = std::iter::once(self.state.clone()).chain(self.state.others());
        let runs = members.flat_map(|member| member.member_runs().unwrap_or_default());
        let stored: Vec<_> = runs.filter_map(|run| MemberSetup::of_state(&run.state).ok()).collect();

        let mut seen = Vec::new();
        for (plan, config) in stored.iter().map(|(plan, config)| (plan, config)).chain([(&self.plan, &self.config)]) {
            let Some(installation) = config.launcher.installation() else { continue };
            let Some(path) = installation.own_path().filter(|path| installation.can_bootstrap() && !seen.contains(path))
            else {
                continue;
            };
            let corrected = match config.connect_without_quorum(host).or_else(|_| self.config.connect_without_quorum(host)) {
                Ok(cluster) => installation.disable_bootstrap(&*cluster, &plan.client_urls, restart).await,
                Err(failure) => Err(failure.problem),
            };
            match corrected {
                Ok(_) => host.say(format!("corrected {}: it can no longer bootstrap a cluster", path.display())),
                Err(problem) => warn_uncorrected(&installation, problem, host),
            }
            seen.push(path);
        }
    }
}

/// Warns that a correction was not made, or has not taken effect yet.
pub(crate) fn warn_uncorrected(installation: &Installation, mut problem: Problem, host: &dyn Host) {
    if installation.can_bootstrap() {
        problem = problem.hint(message!("run {} here once all voters are healthy", runner!(Start)));
    }
    let text = message!(
        "the etcd of {} would bootstrap a second cluster if it lost its data: {}; {}",
        installation.own_path().unwrap_or_default().display(),
        problem.message,
        Message::join(&problem.hints, "; ")
    );
    host.warn(&text);
}
