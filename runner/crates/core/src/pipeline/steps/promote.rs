//! The step promote: makes the learner a voter. This is the point of no return: once requested, the promotion may take
//! effect, whatever the answer.

use async_trait::async_trait;
use tokio::time::Instant;

use super::add_learner::removed_by_other;
use super::look::look_again;
use super::{Sync, check, lock, policy};
use crate::Failure;
use crate::cluster::history::{MemberRequest, MemberRole};
use crate::cluster::{Member, MemberId, MemberList, Reason};
use crate::code::Code;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::gate::{GateDecision, Window};
use crate::pipeline::journal::Record;
use crate::pipeline::learner_link::ONE_WAY_TIMEOUT;
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::proof::{Gaps, Proof, VoterChange, prove};
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::{findings, forecast, history};
use crate::terms::{Outcome, Step};

/// Gives the learner its vote. There is no undo.
pub(in crate::pipeline) struct Promote {
    /// Do not promote once the cluster has this many voters.
    pub(in crate::pipeline) max_voters: Option<usize>,
}

#[async_trait]
impl Action for Promote {
    fn name(&self) -> Step {
        Step::Promote
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        promote(run, self.max_voters).await
    }
}

/// Promotes our member. Returns when etcd or the member list has confirmed that it is a voter.
///
/// etcd also promotes a learner that has caught up but died since, or cannot be reached any more: its rule checks
/// neither. In a cluster with a single voter, that is an outage. So the last thing before every try is a proof: an
/// entry is written, and the learner must be seen to apply it. The lock, the journal and the history come before the proof, and
/// nothing that can wait comes after it.
async fn promote(run: &mut Run, max_voters: Option<usize>) -> Result<String, Failure> {
    policy::catch_up(run).await?;
    history::prefetch(run).await;
    let mut backoff = begin_backoff(run);
    let Some(id) = run.journal.state().member() else {
        return Err(Failure::new(Outcome::RolledBack, "the member is not in the list"));
    };
    let candidate = run.candidate(id);
    let mut one_way_since: Option<Instant> = None;
    let mut last_missing: Option<String> = None;
    loop {
        run.check_interrupt()?;
        let list = match read_vote(run, id, max_voters).await {
            Ok((true, _)) => return done(run, id),
            Ok((false, list)) => list,
            Err(Refused::Gone) => return Err(removed_by_other(id)),
            Err(Refused::Enough(voters)) => {
                let text = format!("the cluster has {voters} voters already, and no more are wanted");
                return Err(Failure::new(Outcome::CheckRefused, text));
            }
            Err(Refused::Unknown(error)) => {
                backoff.wait_out(run, "cannot read the member list", &error).await?;
                continue;
            }
        };
        // Once a voter has left for it, the cluster needs its vote.
        if !run.journal.state().replace_intended {
            check::no_objection(run).await?;
        }
        if lock::ensure_held(run, Step::Promote).await? {
            approved_again(run).await?;
            policy::catch_up(run).await?;
            backoff.renew();
            continue;
        }
        match forecast::promotion(run, id).await {
            Ok(None) => {}
            Ok(Some(reason)) => {
                backoff.wait(run, &reason).await?;
                continue;
            }
            Err(error) => {
                backoff.wait_out(run, "cannot read the cluster", &error).await?;
                continue;
            }
        }
        if let Some(reason) = not_steady(run, id).await? {
            // The gate is closed after every failed proof, whose reason is the one that matters.
            backoff.wait(run, last_missing.as_ref().unwrap_or(&reason)).await?;
            continue;
        }
        let view = match run.view.clone() {
            Some(view) => view,
            None => match run.observe().await {
                Ok(view) => view,
                Err(error) => {
                    backoff.wait_out(run, "cannot read the cluster", &error).await?;
                    continue;
                }
            },
        };
        if policy::confirm(run, &view).await? {
            Sync(JoinRole::Voter).run(run).await?;
            policy::catch_up(run).await?;
            backoff = begin_backoff(run);
            continue;
        }
        if !run.journal.state().promote_intended {
            run.record(Record::PromoteIntended)?;
        }
        let confirmed_at = Instant::now();
        let is_open = history::open(run, list, MemberRequest { id, role: MemberRole::Voter }, run.is_judged(&view)).await;
        if !is_open || confirmed_at.elapsed() > policy::MAX_ANSWER_AGE {
            continue;
        }
        let change = VoterChange { leaves: None, joins: Some(&candidate), successor: None };
        let proven = prove(&*run.services.cluster, &view, change).await;
        let endpoint = match run.noted(proven) {
            Ok(Proof::Given { leader, gaps }) => {
                if !run.member.promotion_sent {
                    warn_of_gaps(run, &gaps);
                }
                leader
            }
            Ok(Proof::Diverged(refusal)) => return Err(findings::report(run, refusal)),
            Ok(Proof::OneWay { reason }) if one_way_since.get_or_insert_with(Instant::now).elapsed() >= ONE_WAY_TIMEOUT => {
                return Err(Failure::new(Outcome::CheckRefused, reason));
            }
            Ok(Proof::Missing { reason } | Proof::OneWay { reason } | Proof::Refused { reason }) => {
                // The steady period before this has ended, and the leader may be another one.
                (run.member.window, run.view) = (Window::default(), None);
                backoff.wait(run, &*last_missing.insert(reason)).await?;
                continue;
            }
            Err(error) => {
                backoff.wait_out(run, "cannot write an entry for the learner to apply", &error).await?;
                continue;
            }
        };
        run.check_interrupt()?;
        run.member.promotion_sent = true;
        let answer = run.services.cluster.promote(&endpoint, id).await;
        match run.noted(answer) {
            Ok(()) => return done(run, id),
            Err(error) if error.reason == Reason::LearnerNotReady => {
                backoff.wait(run, "etcd does not consider the learner caught up yet").await?;
            }
            // The member was already promoted, was removed, or is not known: the member list shows which.
            Err(error) if matches!(error.reason, Reason::MemberNotLearner | Reason::MemberNotFound) => {
                backoff.wait(run, &error.to_string()).await?;
            }
            Err(error) => backoff.wait_out(run, "cannot promote the member", &error).await?,
        }
    }
}

fn begin_backoff(run: &Run) -> Backoff {
    // After a failed proof the gate's whole window has to pass again, and once more after the next one.
    Backoff::new(Step::Promote, run.plan.limits.timeouts.promote + 3 * run.plan.limits.gate.stability)
}

/// Repeats the checks, the gate's window and the questions to the plugins after a wait in the queue, as if the run had
/// come here for the first time.
pub(super) async fn approved_again(run: &mut Run) -> Result<(), Failure> {
    check::again(run).await?;
    run.member.window = Window::default();
    Sync(JoinRole::Voter).run(run).await.map(drop)
}

fn warn_of_gaps(run: &mut Run, gaps: &Gaps) {
    if !gaps.voters_without_metrics.is_empty() {
        let text = format!(
            "{} serves no metrics at its client URL, as with --listen-client-http-urls: it is not proved that it can connect to \
             the learner and hears it",
            gaps.voters_without_metrics.join(", ")
        );
        findings::warn(run, Code::LinksNotChecked, &text);
    }
    if let Some(error) = &gaps.member_list_error {
        let text = format!(
            "not checked: whether the learner has the leader's member list, because its peer port cannot be read: {error}"
        );
        findings::warn(run, Code::NotChecked, &text);
    }
}

enum Refused {
    Gone,
    Enough(usize),
    Unknown(crate::cluster::ClusterError),
}

/// Returns whether the member is a voter, and the list that says so.
async fn read_vote(run: &mut Run, id: MemberId, max_voters: Option<usize>) -> Result<(bool, MemberList), Refused> {
    match run.member_list().await {
        Ok(list) => {
            let (votes, voters) = (list.get(id).map(Member::voter).ok_or(Refused::Gone)?, list.voters().count());
            let enough = !votes && max_voters.is_some_and(|most| voters >= most);
            if enough { Err(Refused::Enough(voters)) } else { Ok((votes, list)) }
        }
        Err(error) => Err(Refused::Unknown(error)),
    }
}

/// Returns why the gate is closed at the moment, or `None` if it is open.
async fn not_steady(run: &mut Run, id: MemberId) -> Result<Option<String>, Failure> {
    let seen = look_again(run, id).await.map_err(|e| Failure::cluster("cannot follow the learner's progress", &e))?;
    let Some(seen) = seen else {
        run.member.window = Window::default();
        return Ok(Some("the leader does not answer".to_owned()));
    };
    run.member.window.push(seen.sample, &run.plan.limits.gate);
    Ok(match run.member.window.judge(&run.plan.limits.gate) {
        GateDecision::Open => None,
        GateDecision::Closed { reason } => Some(reason),
    })
}

fn done(run: &mut Run, id: MemberId) -> Result<String, Failure> {
    run.record(Record::Promoted)?;
    Ok(format!("member {id} is a voter"))
}
