//! The step check: whether this node may join this cluster now. The launcher's own checks come first, then the built-in
//! checks, the platform's and the plugins' concurrently.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use async_trait::async_trait;

use super::{plugin_checks, policy};
use crate::cluster::{Member, View};
use crate::diagnosis::forced::find_forced;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::checks::replacement;
use crate::pipeline::describe::describe_change;
use crate::pipeline::findings::Counts;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::{backup, checks, data_source, departure, findings, notices, peer_ports, redundant, versions};
use crate::policy::change::Notice;
use crate::policy::decision::find_refusal;
use crate::ports::Launcher;
use crate::terms::{Outcome, Severity, Step};
use crate::{Failure, Finding};

/// Runs all checks. There is nothing to undo.
pub(in crate::pipeline) struct Check(pub(in crate::pipeline) CheckFor);

/// What is to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::pipeline) enum CheckFor {
    /// This node's etcd member.
    Member,
    /// A worker node. It brings no member, so only the cluster is checked.
    Worker,
}

#[async_trait]
impl Action for Check {
    fn name(&self) -> Step {
        Step::Check
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.discover);
        let view = loop {
            if let Some(view) = &run.view {
                break Arc::clone(view);
            }
            if let Err(error) = run.observe().await {
                backoff.wait_out(run, "cannot read the cluster", &error).await?;
            }
        };
        run.checks.members = Some(view.list());
        // The platform knows of the nodes, and one of them is that of a member that leaves.
        let (whole, view) = (Arc::clone(&view), run.joined_cluster(&view));
        // The input is checked first: without it the run could not go on, whatever the state of the cluster.
        let mut version = None;
        if self.0 == CheckFor::Member {
            if let Some(launcher) = &run.launcher {
                launcher.preflight().await.map_err(|problem| problem.into_failure(Outcome::CheckRefused))?;
            }
            backup::preflight(run, &view).await?;
            version = run.member_version();
        }
        let is_redundant = redundant::is_redundant(run, &whole).await?;
        run.checks.is_redundant = is_redundant;
        let newcomer = run.plan.newcomer(version);
        let cancel = run.cancel.clone();
        policy::admit(run, &whole).await?;
        describe_change(run, &whole).await?;
        let asked = plugin_checks::ask(run, &whole);
        let platform = run.services.platform.clone();
        let of_platform = async {
            match platform {
                Some(platform) => platform.check(&whole, &newcomer).await,
                None => Vec::new(),
            }
        };
        let built_in = async {
            match self.0 {
                CheckFor::Member => judge(run, &view, &whole).await,
                CheckFor::Worker => Ok(checks::for_worker(&view)),
            }
        };
        let (built_in, mut of_platform, answers) = tokio::select! {
            biased;
            () = cancel.cancelled() => return Err(Failure::interrupted()),
            all = async { tokio::join!(built_in, of_platform, asked) } => all,
        };
        // What is wrong with a node is why its member is replaced.
        if let Some(old) = run.leaves_first(&whole.list()) {
            let about = Some(old.id.to_string());
            for found in of_platform.iter_mut().filter(|found| found.severity == Severity::Error && found.member == about) {
                (found.severity, found.remedy) = (Severity::Info, None);
            }
        }
        let mut built_in = built_in?;
        let answers = plugin_checks::require_usable(run, answers)?;
        built_in.extend(of_platform);
        // The operator asks for a pause in order to move the clients away from the old node.
        if let Some(old) = run.leaves_last().filter(|_| !run.pauses()) {
            built_in.extend(departure::examine(run, &whole, old).await?);
        }
        // A cluster that the other checks refuse may serve no linearizable read.
        let is_accepted = built_in.iter().all(|found| found.severity != Severity::Error);
        if is_accepted && self.0 == CheckFor::Member && !is_redundant && run.has_yet_to_start_member() {
            built_in.extend(data_source::compare(run, &whole).await?);
        }
        if is_redundant {
            redundant::soften(&mut built_in);
        }
        let mut counts = Counts::default();
        findings::tell_all(run, &built_in, &mut counts);
        let refused = find_refusal(Outcome::CheckRefused, &built_in);
        plugin_checks::conclude(run, &view, answers, refused, &mut counts).await?;
        notices::send(run, Notice::ChangeStarted);
        Ok(counts.summary(run.services.shown_warnings.load(Ordering::Relaxed)))
    }
}

/// Repeats all checks after a wait. Meanwhile, another operator or tool may have changed the cluster, a maintenance
/// window may have closed, a port may have been taken, or a backup may have become too old.
pub(super) async fn again(run: &mut Run) -> Result<(), Failure> {
    backup::refresh(run).await?;
    (run.view, run.history.shown_with) = (None, None);
    Check(CheckFor::Member).run(run).await.map(drop)
}

async fn judge(run: &Run, view: &View, whole: &View) -> Result<Vec<Finding>, Failure> {
    let list = view.list();
    let adoption = run.adoption(&whole.list()).await?;
    let version = run.member_version();
    // A member that is only promoted is known from the beginning, and one that votes already is nobody new.
    let voter = matches!(adoption, Adoption::Voter(_));
    let known = || adoption.member().filter(|_| voter || run.workflow.is_promotion());
    let ours = run.ours(&list).or_else(known);
    let launcher = run.launcher.as_deref();
    let has_started = list.by_peer_urls(&run.plan.peer_urls).is_some_and(Member::started);
    if let Some(launcher) = launcher
        && !run.journal.state().start_intended
        && !has_started
    {
        let checked = launcher.check_former_member(adoption.member()).await;
        checked.map_err(|problem| problem.into_failure(Outcome::CheckRefused))?;
    }
    // A member that has its data needs no room for it.
    let room = match (&adoption, launcher) {
        (Adoption::Fresh, Some(launcher)) => launcher.free_space().await,
        _ => None,
    };
    let joiner = checks::Joiner {
        ours,
        version: version.as_deref(),
        quota: launcher.and_then(Launcher::quota),
        room,
        only_checked: run.checks.is_dry_run,
    };
    let mut findings = checks::built_in(view, &run.plan, &run.workflow, &adoption, joiner);
    let cluster = &*run.services.cluster;
    let check_newcomer = async {
        if matches!(adoption, Adoption::Fresh | Adoption::Adopt(_)) {
            versions::check_downgrade(cluster, view, &mut findings).await;
            if let Some(launcher) = launcher {
                let others: Vec<_> =
                    list.members.iter().filter(|member| Some(member.id) != adoption.member()).cloned().collect();
                findings.extend(launcher.check_new_member(&run.plan.peer_urls, &run.plan.client_urls, &others).await);
            }
        }
    };
    let ((), forced, closed_ports) =
        futures::join!(check_newcomer, find_forced(cluster, view), peer_ports::check(cluster, view, ours));
    findings.extend(forced);
    findings.extend(replacement::check(run, whole, &adoption));
    findings.extend(closed_ports);
    Ok(findings)
}

/// Fails if the platform objects to the promotion.
pub(super) async fn no_objection(run: &mut Run) -> Result<(), Failure> {
    let Some(platform) = run.services.platform.clone() else { return Ok(()) };
    let objection = run.unless_interrupted(platform.objection()).await?;
    objection.map_or(Ok(()), |why| Err(Failure::new(Outcome::CheckRefused, why)))
}

/// Lets the platform do its part once the new member is a verified voter. Its findings do not change how the run ends.
pub(in crate::pipeline) async fn joined(run: &mut Run) {
    let Some(platform) = run.services.platform.clone() else { return };
    let cancel = run.cancel.clone();
    let findings = tokio::select! {
        biased;
        () = cancel.cancelled() => return,
        findings = platform.joined() => findings,
    };
    findings::tell_all(run, &findings, &mut Counts::default());
}
