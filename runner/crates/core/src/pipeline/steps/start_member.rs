//! The step start-member: starts the member's etcd, and waits until it has published itself in the member list.

use std::sync::Arc;

use async_trait::async_trait;
use futures::FutureExt;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::add_learner::removed_by_other;
use crate::cluster::{Cluster, Member, MemberList};
use crate::message::Message;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::journal::Record;
use crate::pipeline::run::Run;
use crate::pipeline::serving::choose_retry_delay;
use crate::pipeline::step::{Action, Reversible, UndoError};
use crate::ports::{DataDir, Discard, Guarded, Launcher, MemberSpec, Running};
use crate::terms::{Outcome, Step};
use crate::{Failure, Problem, message, runner};

/// Starts the member; the undo stops it and removes what it wrote.
pub(in crate::pipeline) struct StartMember<'a>(pub(in crate::pipeline) &'a dyn Launcher);

#[async_trait]
impl Action for StartMember<'_> {
    fn name(&self) -> Step {
        Step::StartMember
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let launcher = self.0;
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.start);
        let (mut handed_over, mut again, mut waits_for) = (false, false, "etcd has not started yet");
        let url = run.plan.client_urls.first().cloned().unwrap_or_default();
        // As a task, because a call that does not go on would hold up the others (a login, for example).
        let serves = tokio::spawn(serves(Arc::clone(&run.services.cluster), url));
        let mut serves = AbortOnDropHandle::new(serves).map(drop).fuse();
        // If the member ran before this run, whatever started it then must start it now.
        let others_start =
            run.journal.state().was_running && !launcher.is_orphaned().await && launcher.running().await != Running::Unknown;
        loop {
            run.check_interrupt()?;
            let list = match run.member_list().await {
                Ok(list) => list,
                Err(error) => {
                    backoff.wait_out(run, "cannot read the member list", &error).await?;
                    continue;
                }
            };
            let member = ours(run, &list)?;
            if !handed_over {
                its_own_data(run, launcher, &list).await?;
                // The list must be the one that etcd sees at its start, or it refuses with `member count is unequal`.
                let spec = run.member_spec(&list, member.id);
                let running = ran_before(run, launcher).await;
                run.record(Record::StartIntended { running })?;
                if !others_start {
                    run.member.is_first_start = !member.started();
                    start(run, launcher, &spec).await?;
                }
                handed_over = true;
            } else if again {
                // With the current list, as at the first start. The data that it finds is what it left itself, which is
                // an empty database.
                let spec = run.member_spec(&list, member.id);
                start(run, launcher, &spec).await?;
                again = false;
            } else if !others_start && let Running::No { log } = launcher.running().await {
                // A member that ran before this run must be started by its owner, and this log may be from an earlier
                // start by runner.
                if run.journal.state().was_running || !came_too_early(&log) {
                    return Err(Failure::stopped(&log));
                }
                again = true;
                waits_for =
                    "the cluster has just started and has not agreed on its version yet: the member is started again";
            }
            if others_start && matches!(launcher.running().await, Running::No { .. }) {
                // For example, the kubelet starts its pod again after a reboot. A second etcd would take away its ports
                // and its data.
                let waited = backoff
                    .wait(run, "the member is not running yet: whatever started it before this run must start it again")
                    .await;
                waited.map_err(|failure| {
                    failure.hint(message!(
                        "start it the way it was started before; then run {}, or {} if this run was undone",
                        runner!(Resume),
                        runner!(Join)
                    ))
                })?;
                continue;
            }
            if member.started() {
                return Ok(format!("{} runs", member.name));
            }
            if let Err(mut failure) = backoff.wait_for(run, waits_for, &mut serves).await {
                if failure.outcome == Outcome::TimedOut {
                    failure.hints.push("the member's log says what it is waiting for".into());
                    failure.hints.extend(launcher.where_to_look().await);
                }
                return Err(failure);
            }
        }
    }
}

#[async_trait]
impl Reversible for StartMember<'_> {
    async fn undo(&self, run: &mut Run) -> Result<Option<String>, UndoError> {
        let state = run.journal.state();
        if !state.start_intended {
            return Ok(None);
        }
        let (ours, keep) = (state.added.is_some(), state.promote_intended || state.promoted);
        let (adopted, asked, ran) = (state.adopted.is_some(), state.promote_intended, state.was_running);
        if asked && run.add.adopted_stays && !ran {
            let text =
                "the member, which existed before but was not running, keeps running: its promotion may still take effect";
            return Ok(Some(leave(run, text.to_owned())));
        }
        if adopted && ran {
            return Ok(Some("the member keeps running, as before".to_owned()));
        }
        let Some(whose) = run.identity() else { return Ok(None) };
        let launcher = self.0;
        let stopped = run.unless_interrupted(launcher.stop(&whose)).await.map_err(|failure| failed(failure.problem))?;
        if let Guarded::NotOurs(theirs) = stopped.map_err(failed)? {
            return Ok(Some(leave(run, theirs)));
        }
        // Such a launcher can only ask the operator.
        let is_manual = !launcher.knows_log_dir();
        // Data from before this run does not belong to it. A member that was taken over keeps its log, because it could
        // never start again without it.
        let folder = match run.data_dir_before() {
            Some(DataDir::Absent) if ours => true,
            Some(DataDir::Empty) if ours => false,
            _ if is_manual => return Ok(Some("you must stop the member; its data stays".to_owned())),
            _ => return Ok(Some("the member is stopped; its data stays".to_owned())),
        };
        Ok(Some(match launcher.discard_data(&whose, Discard { folder, keep }).await.map_err(failed)? {
            Guarded::Done(Some(aside)) => format!("the member is stopped and its data moved to {}", aside.display()),
            Guarded::Done(None) if is_manual => "you must stop the member and move its data aside".to_owned(),
            Guarded::Done(None) => "the member is stopped and its data removed".to_owned(),
            Guarded::NotOurs(theirs) => leave(run, theirs),
        }))
    }
}

/// Returns the error for a stop or a discard that failed. The remedy is another rollback, because it first checks whose
/// process and data these are, which the operator would otherwise have to do.
fn failed(error: Problem) -> UndoError {
    let again = message!("run {} again", runner!(Rollback));
    let remedy = match error.hints.as_slice() {
        [] => again.to_owned(),
        hints => message!("{}; then {}", Message::join(hints, "; "), again),
    };
    UndoError { error: error.message, remedy }
}

/// Notes for the final message that something was left as it is because it is not ours. Returns the summary.
fn leave(run: &mut Run, theirs: String) -> String {
    let text = format!("left as it is: {theirs}");
    run.reports.left_on_node.push(theirs);
    text
}

async fn start(run: &mut Run, launcher: &dyn Launcher, spec: &MemberSpec) -> Result<(), Failure> {
    run.member.started_at = Some(Instant::now());
    run.unless_interrupted(launcher.start(spec)).await?.map(drop).map_err(Failure::launch)
}

/// Returns once the member answers clients. It has published itself then (`publishV3`, server/etcdserver/server.go). One
/// call is usually enough: etcd listens before it loads its database, and answers as soon as it is ready.
async fn serves(cluster: Arc<dyn Cluster>, url: String) {
    let began = Instant::now();
    while cluster.status(&url).await.is_err() {
        sleep(choose_retry_delay(began)).await;
    }
}

/// Checks that the member finds no other member's data, because etcd starts from any data that is there. A member that
/// has run before must find its own data: without its log it would break what it has promised to the other members.
async fn its_own_data(run: &Run, launcher: &dyn Launcher, list: &MemberList) -> Result<(), Failure> {
    let dir = launcher.data_dir().await.map_err(Failure::launch)?;
    if matches!(dir, DataDir::Foreign { .. } | DataDir::Incomplete { .. }) && launcher.running().await == Running::Yes {
        // An etcd that has just started has no log yet. For a running member, a start does nothing.
        return Ok(());
    }
    match run.adoption(list).await? {
        Adoption::Blocked(blocker) => Err(Failure::new(Outcome::RolledBack, blocker.message).hint(blocker.remedy)),
        Adoption::Fresh | Adoption::Adopt(_) | Adoption::Resume(_) | Adoption::Voter(_) => Ok(()),
    }
}

/// Whether the member was running before this run starts it. If that cannot be seen, a member that was taken over
/// counts as running: the undo must not stop what its owner has started.
async fn ran_before(run: &Run, launcher: &dyn Launcher) -> bool {
    if run.journal.state().was_running {
        return true;
    }
    match launcher.running().await {
        Running::Yes => true,
        Running::No { .. } => false,
        Running::Unknown => run.journal.state().adopted.is_some(),
    }
}

/// Returns our member from the list. Fails if it is not there.
fn ours<'a>(run: &Run, list: &'a MemberList) -> Result<&'a Member, Failure> {
    let id = run.ours(list).ok_or_else(|| Failure::new(Outcome::RolledBack, "the member is not in the list"))?;
    list.get(id).ok_or_else(|| removed_by_other(id))
}

/// Whether a joining etcd stopped because no member of the cluster knew the cluster's version yet. The cluster agrees
/// on its version shortly after its first leader was elected. The etcd that stopped has written nothing but an empty
/// database. The messages are those of 3.4 to 3.7 (server/etcdserver/cluster_util.go, `getVersions` and
/// `isCompatibleWithVers`).
fn came_too_early(log: &[String]) -> bool {
    let says = |part: &str| log.iter().any(|line| line.contains(part));
    says("not_decided") && says("incompatible with current running cluster") && !says("is not compatible; too")
}

#[cfg(test)]
mod tests {
    use super::came_too_early;

    #[test]
    fn only_a_cluster_without_a_version_is_waited_for() {
        let undecided = "warn: failed to parse cluster version of remote member: not_decided is not in dotted-tri format";
        let too_high = "warn: cluster version of remote member is not compatible; too high";
        let end = "fatal: discovery failed: incompatible with current running cluster";
        let told = |lines: &[&str]| came_too_early(&lines.iter().map(|line| (*line).to_owned()).collect::<Vec<_>>());
        assert!(told(&[undecided, end]));
        assert!(!told(&[end]) && !told(&[undecided, too_high, end]));
        assert!(!told(&[undecided, "fatal: listen tcp: bind: address already in use"]));
    }
}
