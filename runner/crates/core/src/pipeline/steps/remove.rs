//! The steps of a run that only removes a member: `discover → check → (backup) → remove`.
//!
//! Health checks are not asked. They say whether a node may join, and would refuse the very removal that makes a cluster
//! healthy again.

use super::{Discover, backup};
use crate::cluster::Member;
use crate::pipeline::backoff::observed;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::removal::remove_down;
use crate::pipeline::run::Run;
use crate::pipeline::step::{Reversible as _, begin, fail, finish};
use crate::pipeline::versions::find_untested;
use crate::pipeline::{Failure, Finding, Interrupt, Purpose, removable, remove, remove_absent};
use crate::terms::{Outcome, Severity, Step};

/// Runs the steps. There is nothing to undo or to resume: the removal is a single request.
pub(in crate::pipeline) async fn removal(run: &mut Run, interrupt: &Interrupt) -> Result<(), Failure> {
    let member = run.plan.replaces.clone().ok_or_else(|| Failure::bad_input("no member was chosen"))?.member;
    // A learner that never ran has no data and no vote, and a watcher that tries again and again would replace the useful backups.
    run.services.backups.take_if(|_| run.plan.purpose == Purpose::Eviction);
    let backs_up = run.services.backups.is_some();
    let steps = [Step::Discover, Step::Check, Step::Backup, Step::Remove];
    let mut ended = Ok(());
    for step in steps.into_iter().filter(|step| *step != Step::Backup || backs_up) {
        let began = begin(run, step);
        let done = match step {
            Step::Discover => Discover.run(run).await,
            Step::Check => check(run, &member).await,
            Step::Backup => backup::made(run).await,
            _ => removed(run, &member, interrupt).await,
        };
        ended = done.map(|summary| finish(run, step, began, summary));
        if let Err(failure) = &ended {
            fail(run, step, failure);
            break;
        }
    }
    if let Err(failure) = &mut ended
        && *failure == Failure::interrupted()
    {
        failure.message.push_str("; nothing was changed");
    }
    // The notifiers hear of an interrupted run, too.
    run.cancel = interrupt.leave.clone();
    ended
}

async fn check(run: &mut Run, member: &Member) -> Result<String, Failure> {
    // No plugin has a say in a removal, which may be urgent.
    if let Err(problem) = run.unless_interrupted(run.services.policy.ready()).await? {
        let (message, remedy) = (format!("no notifier is told: {}", problem.message), problem.hints.into_iter().next());
        let finding =
            Finding { severity: Severity::Warning, code: "plugins-unusable".to_owned(), message, remedy, member: None };
        findings::tell_all(run, &[finding], &mut Counts::default());
    }
    // Each look waits seconds for a member that hangs, and the removal itself looks again.
    let view = match run.view.clone() {
        Some(view) => view,
        None => observed(run, Step::Check).await?,
    };
    if view.get(member.id).is_none() {
        return Err(Failure::new(Outcome::Overtaken, format!("{} was removed by somebody else", member.label())));
    }
    findings::tell_all(run, &find_untested(&view, None), &mut Counts::default());
    // During an election nobody can tell. The removal itself waits for the leader, and looks again.
    if view.leader_view().is_some() {
        removable(&view, member.id)?;
    }
    backup::check(run, &view).await?;
    Ok(String::new())
}

async fn removed(run: &Run, member: &Member, interrupt: &Interrupt) -> Result<String, Failure> {
    let (cluster, lock, endpoints) = (&*run.services.cluster, &*run.services.lock, &run.plan.endpoints);
    let removal = async {
        match run.plan.purpose {
            Purpose::Eviction => remove_absent(cluster, lock, endpoints, member, &interrupt.undo).await,
            _ if run.plan.replaces.as_ref().is_some_and(|old| old.first) => {
                remove_down(cluster, lock, endpoints, member, &interrupt.undo).await
            }
            _ => remove(cluster, lock, endpoints, member, &interrupt.undo).await,
        }
    };
    let left =
        || Failure::new(Outcome::Interrupted, "interrupted; the member may have been removed: look at `runner status`");
    interrupt.leave.run_until_cancelled(removal).await.ok_or_else(left)??;
    Ok(format!("member {}", member.id))
}
