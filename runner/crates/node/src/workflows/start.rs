//! Starts this node's member from its data.

use std::time::Duration;

use runner_core::cluster::Cluster;
use runner_core::pipeline::{
    DataDir, Failure, FromData, JoinPlan, JournalState, Launcher, Outcome, Running, start_from_data,
};
use runner_core::serving::wait_until_serving;
use runner_launch::PodRestart;

use crate::host::Host;
use crate::member::installed::forbid_bootstraps;
use crate::member::known::adopt_restored;
use crate::setup::run_config::RunConfig;
use crate::state::MemberState;

/// Starts the member of this name, and waits for it to serve. Returns false if it ran already. With `is_restored`, the data is
/// first taken as the member's.
pub async fn run(
    state: &MemberState,
    name: &str,
    is_restored: bool,
    start_timeout: Duration,
    host: &dyn Host,
) -> Result<bool, Failure> {
    if is_restored {
        adopt_restored(state, host)?;
    }
    let held = state.member_journal()?;
    let journal = &held.journal;
    let (plan, run_config) = RunConfig::of_journal(journal)?;
    forbid_bootstraps(state, (&plan, &run_config), PodRestart::IfSafe, host).await;
    let cluster = run_config.cluster_without_quorum()?;
    let launcher = run_config.launcher.build(None, host.announcer());
    let is_started = from_data(&*launcher, &*cluster, &plan, journal.state()).await?;
    match is_started {
        true => host.say(&format!("started {name} from its data in {}", launcher.data_dir_path().display())),
        false => host.say(&format!("{name} is already running")),
    }
    let interrupt = host.listen();
    let client = plan.client_urls.first().cloned().unwrap_or_default();
    match wait_until_serving(&*launcher, &*cluster, &client, start_timeout, &interrupt).await {
        Ok(()) => host.say(&format!("{name} serves at {client}")),
        Err(failure) if failure.outcome == Outcome::TimedOut && launcher.running().await != Running::Yes => {
            host.warn(&format!("{name} is not running yet: {}", failure.hints.join("; ")));
        }
        Err(failure) if failure.outcome == Outcome::TimedOut => {
            host.say(&format!("{name} is running, and serves once a majority of its cluster's members is running"));
        }
        Err(failure) if failure.outcome == Outcome::Interrupted => return Err(failure),
        Err(failure) => {
            return Err(failure.hint("if it was removed, or its cluster was recovered without it, run `runner leave`"));
        }
    }
    Ok(is_started)
}

/// Starts the member from its data. Returns false if it runs already, and fails with the reason if it must not start.
pub(crate) async fn from_data(
    launcher: &dyn Launcher,
    cluster: &dyn Cluster,
    plan: &JoinPlan,
    state: &JournalState,
) -> Result<bool, Failure> {
    let (path, name) = (launcher.data_dir_name(), &plan.name);
    let refused = |message: String, hint: &str| Err(Failure::new(Outcome::CheckRefused, message).hint(hint));
    match start_from_data(launcher, cluster, plan, state).await? {
        FromData::Started => Ok(true),
        FromData::Runs => Ok(false),
        FromData::NoData(DataDir::Unknown) => {
            Err(Failure::bad_input("runner does not start this member: its launcher is external")
                .hint("start it as you did before"))
        }
        FromData::NoData(DataDir::Incomplete { what, .. }) => {
            Err(Failure::bad_input(format!("{path} holds {what}: {name} must not start without the rest"))
                .hint("if a disk of this node is not mounted, mount it, and run the same command again"))
        }
        FromData::NoData(_) if state.unfinished() => {
            Err(Failure::bad_input(format!("there is no member's data in {path}, and the join of {name} is unfinished"))
                .hint("if a disk of this node is not mounted, mount it first")
                .hint("`runner resume` continues the join, `runner rollback` undoes it"))
        }
        FromData::NoData(_) => {
            let text = format!("there is no member's data in {path}: runner cannot start a member from it");
            Err(Failure::bad_input(text)
                .hint("`runner status` shows whether the cluster still counts this member")
                .hint("if a disk is not mounted, mount it; if the data is lost for good, run `runner leave`, and join again")
                .hint("if no other voter is left, run `runner recover --snapshot FILE`"))
        }
        FromData::Others(theirs) => {
            let text = format!("{path} holds the data of member {}, not of {name}: not started", theirs.member_id);
            Err(Failure::new(Outcome::CheckRefused, text)
                .hint("if you have restored a snapshot there, run `runner start --restored`")
                .hint(
                    "otherwise leave its start to whatever set up that member; `runner rollback` closes an unfinished run",
                ))
        }
        FromData::Replaced(other) => {
            let text = format!("member {} ({}) now has {name}'s peer URL: not started", other.label(), other.id);
            refused(text, "that member has replaced the one in this data directory; `runner status` shows where it runs")
        }
    }
}
