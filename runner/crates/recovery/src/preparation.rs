//! The steps of a recovery that can be undone: it stops the member, wins against rivals, and prepares the new data.

use std::time::Duration;

use futures::future::join_all;
use runner_core::cluster::Member;
use runner_core::diagnosis::{Fence, Origin, Presence, Separation};
use runner_core::pipeline::Interrupt;
use runner_core::ports::Identity;
use runner_core::terms::{Outcome, Step};

use crate::advice::suggest_own_database;
use crate::decision::{Case, refuse_rival};
use crate::node::StoredData;
use crate::situation::{Inquiry, Situation};
use crate::{Clues, LocalMember, Recovery, RecoveryHost, RecoveryJournal, separation};
use runner_core::{Failure, Problem, message, runner};

/// One attempt to prepare a recovery's data.
pub(crate) struct Preparation<'a> {
    pub(crate) local: &'a LocalMember,
    pub(crate) journal: &'a RecoveryJournal,
    pub(crate) recovery: &'a Recovery,
    /// Limits the start of etcd.
    pub(crate) timeout: Duration,
    pub(crate) interrupt: &'a Interrupt,
    pub(crate) host: &'a dyn RecoveryHost,
}

impl Preparation<'_> {
    /// Returns whose the new data is, and where it comes from.
    pub(crate) async fn run(&self) -> Result<(Identity, Option<Origin>), Failure> {
        let Self { local, journal, recovery, host, .. } = *self;
        let request = &recovery.request;

        // Minutes may have passed since the question, or days since a kill: a quorum that is back may need this member.
        let before = self.unless_interrupted(self.take_survey(false)).await??;
        Case { situation: &before, request }.check()?;

        host.begin_step(Step::Stop, &format!("stopping {}", local.plan.name));
        let folder = journal.make_work_folder()?;
        self.unless_interrupted(local.node.suspend(&folder)).await?.map_err(Failure::launch)?;
        self.unless_interrupted(self.claim(&before)).await??;

        let prepared = self.stage(&before).await?;
        local.node.seal_staged().await.map_err(Failure::launch)?;

        host.begin_step(Step::Check, "asking the other members again");
        let mut now = self.take_survey(true).await?;
        self.look_past_rivals(&mut now, &before).await;
        Case { situation: &now, request }.check()?;
        Ok(prepared)
    }

    async fn unless_interrupted<T>(&self, work: impl Future<Output = T>) -> Result<T, Failure> {
        self.interrupt.undo.run_until_cancelled(work).await.ok_or_else(Failure::interrupted)
    }

    async fn take_survey(&self, is_suspended: bool) -> Result<Situation, Failure> {
        let Self { local, journal, recovery, .. } = *self;
        let clues = Clues { remembered: recovery.former_members.clone(), ..Clues::default() };
        let last = journal.find_last_origin(local);
        let inquiry = Inquiry { local, request: &recovery.request, clues: &clues, origin: last.as_ref(), is_suspended };
        let mut situation = Situation::collect(inquiry).await?;
        // The database of a stopped member may not count its last entries.
        situation.source.position.index = situation.source.position.index.max(Some(recovery.source_index));
        Ok(situation)
    }

    /// Shows this recovery to the other nodes, and only then looks for theirs. Of two that see each other, the one with
    /// the higher peer URL yields at once, and the other one waits for that.
    async fn claim(&self, situation: &Situation) -> Result<(), Failure> {
        let local = self.local;
        for url in &local.plan.peer_urls {
            if let Err(problem) = local.node.hold_peer_port(url).await {
                self.host.warn(&message!("other nodes cannot see this recovery, so start none there: {}", problem.message));
            }
        }
        let mut asked = Vec::new();
        for member in situation.others.iter().map(|other| &other.member) {
            let waits = local.plan.peer_urls.iter().min() < member.peer_urls.iter().min();
            asked.push(async move { is_recovering(local, member, waits).await.then_some(member) });
        }
        if let Some(rival) = join_all(asked).await.into_iter().flatten().next() {
            return Err(refuse_rival(&rival.label()));
        }
        local.node.announce_win().await;
        Ok(())
    }

    /// A rival that yields stops its member and starts it again. That member has had no quorum meanwhile, so it still has
    /// the data that it had `before`.
    async fn look_past_rivals(&self, now: &mut Situation, before: &Situation) {
        for other in &mut now.others {
            let Some(earlier) = before.others.iter().find(|earlier| earlier.member.peer_urls == other.member.peer_urls)
            else {
                continue;
            };
            let is_unchanged = match other.presence {
                Presence::Recovering => !is_recovering(self.local, &other.member, true).await,
                Presence::Waiting => earlier.is_alive(),
                _ => false,
            };
            if is_unchanged {
                other.clone_from(earlier);
            }
        }
    }

    async fn stage(&self, situation: &Situation) -> Result<(Identity, Option<Origin>), Failure> {
        let Self { local, recovery, host, .. } = *self;
        let (node, programs, spec) = (&local.node, &recovery.programs, local.make_spec(None));
        let snapshot = recovery.request.snapshot.as_ref();
        let bump = recovery.request.get_bump().saturating_add(situation.count_lost_revisions(self.find_earlier_revision()));
        let fence = recovery.separation.fence.clone().map(|fence| separation::complete(fence, situation, &recovery.request));
        let path = snapshot.map(|snapshot| snapshot.path.as_path());
        let restore = || {
            self.unless_interrupted(async {
                node.stage_restore(programs, path, &spec, &recovery.plan.run, bump).await?;
                if let Some(fence) = &fence { node.stage_fence(fence).await } else { Ok(()) }
            })
        };

        // What an earlier attempt has prepared may be older than the member's data.
        node.discard_staged(programs).await.map_err(Failure::launch)?;
        match path {
            Some(path) => {
                host.begin_step(Step::Copy, &format!("restoring {}", path.display()));
                restore().await?.map_err(Failure::launch)?;
            }
            // Not interrupted: the thread that copies would go on during the undo.
            None => {
                host.begin_step(Step::Copy, "copying its data");
                node.stage_copy().await.map_err(Failure::launch)?;
            }
        }

        host.begin_step(Step::Found, "starting etcd once on the copy, where no client can reach it");
        // A stopped member's database may lack its last entries. The forced etcd has all of its log but what it discards.
        let discarded = self.run_etcd(path.is_none()).await?;
        let committed = (path.is_none() && discarded == 0).then(|| node.find_last_write()).filter(|index| *index < u64::MAX);
        let mut staged = node.read_staged().await.map_err(Failure::launch)?;
        let revision = match path {
            Some(_) => staged.1.position.revision.and_then(|bumped| bumped.checked_sub(bump)),
            None => staged.1.position.revision,
        };
        if path.is_none() && programs.can_restore() {
            host.begin_step(Step::Bump, &format!("raising the revision by {bump}"));
            restore().await?.map_err(|problem| {
                Failure::launch(problem)
                    .hint("with --bump-revision=0 the recovery does without this step, but revisions may go back")
            })?;
            self.run_etcd(false).await?;
            staged = node.read_staged().await.map_err(Failure::launch)?;
        }

        let (identity, data) = staged;
        check_is_alone(local, identity, &data, &recovery.former_members)
            .map_err(|problem| self.offer_own_database(Failure::launch(problem)))?;
        fence.iter().try_for_each(|fence| check_is_fenced(fence, identity, &data)).map_err(Failure::launch)?;
        let separation = Separation { fence, ..recovery.separation.clone() };
        let origin = revision.zip(data.position.revision).map(|(revision, bumped_revision)| {
            let listed = situation
                .list_all()
                .filter(|survivor| survivor.is_listed && !situation.is_from_file)
                .map(|survivor| &survivor.member);
            let mut members: Vec<_> = situation.source.members.iter().chain(listed).map(|member| member.id).collect();
            members.sort();
            members.dedup();
            let index = situation.source.position.index.max(committed).unwrap_or_default();
            Origin { run: recovery.plan.run.clone(), members, index, revision, bumped_revision, separation }
        });
        Ok((identity, origin))
    }

    /// Returns the highest revision with which a recovery on this node has begun. A damaged database no longer shows it.
    fn find_earlier_revision(&self) -> Option<u64> {
        self.journal.list_origins().iter().map(|origin| origin.bumped_revision).max()
    }

    /// Returns how many entries etcd has discarded.
    async fn run_etcd(&self, is_forced: bool) -> Result<u64, Failure> {
        let (log_file, spec) = (self.journal.log_file(), self.local.make_spec(None));
        let ran = tokio::time::timeout(
            self.timeout,
            self.local.node.run_staged(&self.recovery.programs, &spec, is_forced, &log_file),
        );
        let ran = self.unless_interrupted(ran).await?.map_err(|_| {
            Failure::new(Outcome::TimedOut, "etcd has not started from the copy in time")
                .hint(format!("see {}; if it was still loading, pass a longer --start-timeout", log_file.display()))
        })?;
        let discarded =
            ran.map_err(
                |failure| if failure.outcome == Outcome::BadInput { failure } else { self.offer_own_database(failure) },
            )?;
        if discarded > 0 {
            self.host.warn(&message!(
                "etcd has discarded the last {discarded} entries of the log, because this member had not heard that they were \
                 committed: clients may have been told that such writes had succeeded"
            ));
        }
        Ok(discarded)
    }

    fn offer_own_database(&self, mut failure: Failure) -> Failure {
        if self.recovery.request.snapshot.is_none() {
            failure.hints.push(suggest_own_database(self.local));
            failure.hints.push(message!(
                "if you have a backup, it may be newer: {} shows its revision",
                runner!(Recover, "--snapshot", "FILE", "--ignore-newer", "--dry-run")
            ));
        }
        failure
    }
}

pub(crate) async fn is_recovering(local: &LocalMember, member: &Member, waits: bool) -> bool {
    join_all(member.peer_urls.iter().map(|url| local.cluster.is_recovering(url, waits))).await.contains(&true)
}

/// Fails unless etcd has applied the fence to the prepared data.
fn check_is_fenced(fence: &Fence, identity: Identity, data: &StoredData) -> Result<(), Problem> {
    let has_removed_all = fence.removed.iter().all(|id| data.removed.contains(id));
    if identity.cluster_id == fence.cluster_id && has_removed_all {
        return Ok(());
    }
    Err(Problem::new("etcd has not recorded the old members as removed, so nothing would stop them"))
}

/// Fails unless the prepared data lists this node's member, and none of the other voters.
fn check_is_alone(local: &LocalMember, identity: Identity, data: &StoredData, former: &[Member]) -> Result<(), Problem> {
    let is_own = |member: &Member| member.id == identity.member_id && local.is_at(member);
    // The database's own roles can be outdated.
    let was_learner = |member: &Member| former.iter().any(|other| other.id == member.id && other.learner);
    if data.members.iter().any(is_own) && data.members.iter().all(|member| is_own(member) || was_learner(member)) {
        return Ok(());
    }
    // Older releases drop the entries that a killed member had applied but not marked as committed,
    // and the database then skips as many new ones (etcd#20009).
    let names = data.members.iter().map(Member::label).collect::<Vec<_>>().join(", ");
    Err(Problem::new(format!("etcd has not made a cluster of one voter: its database lists {names}")))
}
