//! The faults of a schedule: what they hit, and when.

use std::fmt;
use std::time::Duration;

use rand::Rng;
use rand::rngs::SmallRng;

use super::schedule::{Entry, Schedule, pick};

/// A fault, and when it happens.
#[derive(Clone, Copy, Debug)]
pub(super) struct Planned {
    pub(super) when: When,
    /// How long after that it begins, so that it also meets the middle of a step.
    pub(super) delay: Duration,
    pub(super) hurt: Hurt,
    pub(super) lasts: Duration,
}

/// A moment of a run.
#[derive(Clone, Copy, Debug)]
pub(super) enum When {
    /// As soon as this runner reports an event of this kind, for this step.
    Says(Actor, &'static str, &'static str),
    /// This long after the run began.
    After(Duration),
}

/// A fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hurt {
    /// Nothing that the host sends or is sent arrives.
    CutOff(Who),
    /// What the first host sends to the second one is lost. The other direction works.
    OneWay(Who, Who),
    /// The host can send no more than 2 Mbit/s.
    Slow(Who),
    /// A voter's etcd is killed, and started again at the end.
    KillVoter(Who),
    /// This voter's etcd is killed, and never started again.
    LoseVoter(usize),
    /// A voter's etcd keeps its connections and answers no request.
    Freeze(Who),
    /// The leader hands its leadership over.
    MoveLeader,
    /// The joiner's etcd is killed while it is a learner.
    KillLearner(usize),
    /// The joiner's etcd is killed while it is a learner, and its data is removed.
    WipeLearner(usize),
    /// The joiner's disk is full.
    FillDisk(usize),
    /// This runner is killed with SIGKILL.
    KillRunner(Actor),
}

/// A host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Who {
    /// The one of the first voters that leads when the fault begins.
    Leader,
    /// The voter with this number.
    Voter(usize),
    /// The host of this runner.
    Actor(Actor),
}

/// Somebody who calls runner, on a host of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Actor {
    /// The new node with this number.
    Joiner(usize),
    /// The operator who calls `runner remove`.
    Remover,
    /// `runner watch`.
    Watcher,
}

/// Most changes take no longer than this if nothing goes wrong.
const CHANGE_DURATION_MS: u64 = 8_000;

impl Planned {
    /// Draws a fault that meets one of the schedule's changes.
    pub(super) fn draw(rng: &mut SmallRng, schedule: &Schedule) -> Self {
        let actor = pick(rng, &schedule.actors());
        let voter = match rng.random_range(0..=schedule.voters) {
            0 => Who::Leader,
            number => Who::Voter(number - 1),
        };
        let anybody = pick(rng, &[Who::Actor(actor), voter]);
        let hurt = match (rng.random_range(0..14), actor) {
            (0 | 1, _) => Hurt::CutOff(anybody),
            (2, _) => pick(rng, &[Hurt::OneWay(voter, Who::Actor(actor)), Hurt::OneWay(Who::Actor(actor), voter)]),
            (3, _) => Hurt::Slow(anybody),
            (4 | 5, _) => Hurt::KillVoter(voter),
            (6, _) => Hurt::Freeze(voter),
            (7, _) => Hurt::MoveLeader,
            (8, Actor::Joiner(joiner)) => Hurt::KillLearner(joiner),
            (9, Actor::Joiner(joiner)) => Hurt::WipeLearner(joiner),
            (10, Actor::Joiner(joiner)) => Hurt::FillDisk(joiner),
            (8, _) => Hurt::CutOff(voter),
            (9, _) => Hurt::Freeze(voter),
            _ => Hurt::KillRunner(actor),
        };

        let lasts = Duration::from_millis(rng.random_range(200..6_000));
        // A joiner is a learner for a moment only.
        if matches!(hurt, Hurt::KillLearner(_) | Hurt::WipeLearner(_)) {
            let (kind, step) = pick(rng, &[("step-finished", "start-member"), ("step-started", "sync")]);
            return Self { when: When::Says(actor, kind, step), delay: Duration::ZERO, hurt, lasts };
        }
        let when = match rng.random_range(0..4) {
            0 => When::draw_time(rng),
            1 => When::Says(actor, "step-finished", pick(rng, actor.steps(schedule))),
            _ => When::Says(actor, "step-started", pick(rng, actor.steps(schedule))),
        };
        let max_delay_ms = pick(rng, &[0, 0, 50, 1_000]);
        Self { when, delay: Duration::from_millis(rng.random_range(0..=max_delay_ms)), hurt, lasts }
    }
}

impl When {
    pub(super) fn draw_time(rng: &mut SmallRng) -> Self {
        Self::After(Duration::from_millis(rng.random_range(0..CHANGE_DURATION_MS)))
    }
}

impl Actor {
    /// Returns the steps of its runs, as events name them. Those that only this kind of run has are listed twice.
    fn steps(self, schedule: &Schedule) -> &'static [&'static str] {
        const STEPS: [&str; 10] =
            ["discover", "check", "lock", "add-learner", "start-member", "sync", "promote", "verify", "replace", "replace"];
        match self {
            Self::Joiner(number) => match schedule.joiners[number] {
                Entry::Standby => &STEPS[..6],
                Entry::Join => &STEPS[..8],
                Entry::Replace(_) => &STEPS,
            },
            Self::Remover => &["discover", "check", "remove", "remove"],
            Self::Watcher => &["discover", "check", "lock", "sync", "promote", "verify"],
        }
    }
}

impl Hurt {
    /// Returns the kind of fault, for statistics.
    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::CutOff(Who::Actor(_)) => "runner's host cut off",
            Self::CutOff(_) => "voter cut off",
            Self::OneWay(Who::Actor(_), _) => "loss from runner's host to a voter",
            Self::OneWay(..) => "loss from a voter to runner's host",
            Self::Slow(Who::Actor(_)) => "runner's host slow",
            Self::Slow(_) => "voter slow",
            Self::KillVoter(Who::Leader) => "leader killed",
            Self::KillVoter(_) => "voter killed",
            Self::LoseVoter(_) => "voter permanently lost",
            Self::Freeze(Who::Leader) => "leader frozen",
            Self::Freeze(_) => "voter frozen",
            Self::MoveLeader => "leader moved",
            Self::KillLearner(_) => "learner killed",
            Self::WipeLearner(_) => "learner killed and wiped",
            Self::FillDisk(_) => "disk full",
            Self::KillRunner(_) => "runner killed",
        }
    }

    /// Whether the member that it hits is certainly of no use to a quorum.
    pub(super) fn is_total(self) -> bool {
        matches!(self, Self::CutOff(_) | Self::KillVoter(_) | Self::LoseVoter(_) | Self::Freeze(_))
    }
}

impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} for {} ms {} + {} ms", self.hurt, self.lasts.as_millis(), self.when, self.delay.as_millis())
    }
}

impl fmt::Display for When {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::After(time) => write!(f, "after {} ms", time.as_millis()),
            Self::Says(actor, kind, step) => write!(f, "at {kind} {step} of {actor:?}"),
        }
    }
}
