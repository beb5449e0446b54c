//! A learner that has no vote yet, and what the operator is told about it.

use std::fmt;
use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use runner_core::cluster::{ClusterError, Member, MemberView};
use runner_core::message::Message;
use runner_core::pipeline::quiet::Quiet;
use runner_core::{human, message, runner};
use tokio::time::Instant;

/// How long a learner that came up after a voter was lost must be ready before it takes that voter's place. After a power cut
/// the machines do not come back at the same time.
pub(crate) const MIN_LEARNER_UPTIME: Duration = Duration::from_secs(5 * 60);

/// What is known about a learner that has no vote yet.
#[derive(Default)]
pub(crate) struct Learner {
    /// Whether it has a place, and its Node allows it a vote.
    pub(crate) is_eligible: bool,
    /// What was last reported about it.
    pub(crate) told: Option<Discriminant<Waits>>,
    /// While it catches up: what it had applied when it last made progress, and when that was.
    pub(crate) progress: Option<(u64, Instant)>,
    /// Whether its lack of progress was reported.
    pub(crate) is_stuck: bool,
    /// When its promotion may be tried again, and the pause before that.
    pub(crate) failed: Option<(Instant, Duration)>,
    /// Since when it is ready and waits for a join in progress.
    pub(crate) waits_for_join_since: Option<Instant>,
    /// When it last did not answer, or was first seen, while a voter was lost.
    pub(crate) silent: Option<Instant>,
    pub(crate) quiet: Quiet,
}

/// Why a learner has no vote yet.
pub(crate) enum Waits {
    Unstarted,
    Silent(ClusterError),
    Behind(u64),
    Enough(usize),
    Join,
    Back,
}

impl Learner {
    /// Reports why the learner waits, unless that was the last report about it.
    pub(crate) fn report_wait(&mut self, member: &Member, why: Waits, tell: &(dyn Fn(Message) + Sync)) {
        if self.told.replace(discriminant(&why)) != Some(discriminant(&why)) {
            tell(message!("{}: {why}", member.label()));
        }
    }

    /// Reports once if the learner has made no progress for too long.
    pub(crate) fn follow_progress(&mut self, seen: &MemberView, stall: Duration, tell: &(dyn Fn(Message) + Sync)) {
        let (now, applied) = (Instant::now(), seen.status.as_ref().map_or(0, |status| status.raft_applied_index));
        let (last, since) = *self.progress.get_or_insert((applied, now));
        if applied > last {
            (self.progress, self.is_stuck) = (Some((applied, now)), false);
        } else if now - since >= stall && !std::mem::replace(&mut self.is_stuck, true) {
            let (who, time) = (seen.member.label(), human::duration(now - since));
            tell(match (seen.member.started(), &seen.status) {
                (false, _) => message!(
                    "{who} has not published its name for {time}: it may be loading a large database, or not be running; if nobody will start \
                     it, {} makes room for another one",
                    runner!(Remove, seen.member.id)
                ),
                (true, Err(error)) => message!("{who} has not answered for {time}, look at its etcd's log: {error}"),
                (true, Ok(_)) => message!("{who} has made no progress for {time}, look at its etcd's log"),
            });
        }
    }
}

/// Returns why this learner cannot be promoted now, or `None` if it can. `committed` is the leader's last entry.
pub(crate) fn find_wait(seen: &MemberView, committed: u64, max_lag: u64) -> Option<Waits> {
    if !seen.member.started() {
        return Some(Waits::Unstarted);
    }
    match &seen.status {
        Err(error) => Some(Waits::Silent(error.clone())),
        Ok(status) => {
            let lag = committed.saturating_sub(status.raft_applied_index);
            (lag > max_lag).then_some(Waits::Behind(lag))
        }
    }
}

impl fmt::Display for Waits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unstarted => f.write_str("a learner that has not published its name yet"),
            Self::Silent(error) => write!(f, "a learner that does not answer yet: {error}"),
            Self::Behind(lag) => write!(f, "a learner that is catching up, {lag} entries behind"),
            Self::Enough(1) => f.write_str("stays a learner, as the cluster has 1 voter"),
            Self::Enough(voters) => write!(f, "stays a learner, as the cluster has {voters} voters"),
            Self::Back => write!(
                f,
                "a learner that has just come up, and takes the place of the voter that is down if that one stays down for {} more",
                human::duration(MIN_LEARNER_UPTIME)
            ),
            Self::Join => f.write_str("a learner that has caught up, and is left to the join in progress for a moment"),
        }
    }
}
