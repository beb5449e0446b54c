//! What a seed determines: the cluster, the changes of its members, and the faults with their times.

use std::fmt;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use runner_harness::{EtcdBinary, Tls, etcd_versions};

use super::planned::{Actor, Hurt, Planned, When};

/// The plan of one run. All its changes are under way at the same time.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    pub(super) seed: u64,
    pub(super) theme: Theme,
    /// The etcd that all members run.
    pub(super) binary: EtcdBinary,
    pub(super) tls: Tls,
    /// The number of voters before the changes.
    pub(super) voters: usize,
    /// How each new node becomes a voter.
    pub(super) joiners: Vec<Entry>,
    /// The voter that `runner remove` is called for, and when.
    pub(super) removal: Option<(Departure, When)>,
    /// The size of the database before the changes, in megabytes.
    pub(super) megabytes: usize,
    pub(super) hurts: Vec<Planned>,
    /// Whether a run that was killed is rolled back before the next try. Otherwise it is resumed.
    pub(super) roll_back: bool,
}

/// The changes that a run makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Theme {
    Joins,
    Removal,
    Replacement,
    Watcher,
    Mixed,
}

/// Consecutive seeds take these in turn.
const THEMES: [Theme; 6] = [Theme::Joins, Theme::Removal, Theme::Replacement, Theme::Watcher, Theme::Mixed, Theme::Mixed];

/// How a new node becomes a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// By `runner join`.
    Join,
    /// By `runner replace`.
    Replace(Departure),
    /// By `runner join --standby`, and then `runner watch`.
    Standby,
}

/// One of the first voters, which is to leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Departure {
    pub(super) voter: usize,
    /// Whether its etcd is killed for good before runner is called.
    pub(super) is_lost: bool,
}

impl Schedule {
    /// Returns the schedule of this seed, with one of the installed versions.
    pub(super) fn of_seed(seed: u64) -> Self {
        let mut rng = SmallRng::seed_from_u64(seed);
        let theme = THEMES[(seed % THEMES.len() as u64) as usize];
        let sizes: &[usize] = if theme == Theme::Removal { &[3, 3, 5] } else { &[1, 3, 3, 3, 5] };
        let mut schedule = Self {
            seed,
            theme,
            binary: pick(&mut rng, &etcd_versions()),
            tls: pick(&mut rng, &[Tls::On, Tls::Off]),
            voters: pick(&mut rng, sizes),
            joiners: Vec::new(),
            removal: None,
            megabytes: pick(&mut rng, &[0, 0, 0, 20]),
            hurts: Vec::new(),
            roll_back: rng.random_bool(0.3),
        };
        schedule.draw_changes(&mut rng);
        schedule.draw_hurts(&mut rng);
        schedule
    }

    /// Returns the voters that are named in a removal or a replacement.
    pub(super) fn departures(&self) -> impl Iterator<Item = Departure> {
        let replaced = self.joiners.iter().filter_map(|entry| entry.replaced());
        replaced.chain(self.removal.map(|(departure, _)| departure))
    }

    /// Returns the number of voters after all changes.
    pub(super) fn final_voters(&self) -> usize {
        self.voters + self.joiners.len() - self.departures().count()
    }

    pub(super) fn has_watcher(&self) -> bool {
        self.joiners.contains(&Entry::Standby)
    }

    /// Returns everybody who calls runner.
    pub(super) fn actors(&self) -> Vec<Actor> {
        let joiners = (0..self.joiners.len()).map(Actor::Joiner);
        joiners.chain(self.removal.map(|_| Actor::Remover)).chain(self.has_watcher().then_some(Actor::Watcher)).collect()
    }

    /// Whether this joiner's disk is filled at some time.
    pub(super) fn fills_disk_of(&self, joiner: usize) -> bool {
        self.hurts.iter().any(|h| h.hurt == Hurt::FillDisk(joiner))
    }

    fn draw_changes(&mut self, rng: &mut SmallRng) {
        let replaced =
            Departure { voter: rng.random_range(0..self.voters), is_lost: self.voters > 1 && rng.random_bool(0.4) };
        self.joiners = match self.theme {
            Theme::Joins => vec![Entry::Join; pick(rng, &[1, 1, 2, 3])],
            Theme::Removal => Vec::new(),
            Theme::Replacement => vec![Entry::Replace(replaced)],
            Theme::Watcher => vec![Entry::Standby],
            // A standby would take the only place for a learner, which the successor of a lost voter needs.
            Theme::Mixed if replaced.is_lost => vec![Entry::Replace(replaced), Entry::Join],
            Theme::Mixed => {
                let entries = [Entry::Join, Entry::Replace(replaced), Entry::Standby];
                let count = pick(rng, &[2, 2, 3]);
                entries.choose_multiple(rng, count).copied().collect()
            }
        };

        let removes = match self.theme {
            Theme::Joins | Theme::Replacement => false,
            Theme::Removal => true,
            Theme::Watcher | Theme::Mixed => self.voters > 1 && rng.random_bool(0.8),
        };
        if removes {
            let is_lost = !self.departures().any(|other| other.is_lost) && rng.random_bool(0.3);
            let when = match self.theme {
                Theme::Watcher => When::Says(Actor::Joiner(0), "step-finished", "sync"),
                _ => When::draw_time(rng),
            };
            self.removal = Some((Departure { voter: (replaced.voter + 1) % self.voters, is_lost }, when));
        }
    }

    fn draw_hurts(&mut self, rng: &mut SmallRng) {
        let count = pick(rng, &[1, 2, 2, 3]);
        while self.hurts.len() < count {
            let drawn = Planned::draw(rng, self);
            // There is only one fault of each kind, because the end of one would also end the other. Only a runner can
            // be killed any number of times.
            let same = |h: &Planned| std::mem::discriminant(&h.hurt) == std::mem::discriminant(&drawn.hurt);
            if matches!(drawn.hurt, Hurt::KillRunner(_)) || !self.hurts.iter().any(same) {
                self.hurts.push(drawn);
            }
        }
    }
}

/// Returns one of the choices, of which there must be some.
pub(super) fn pick<T: Clone>(rng: &mut SmallRng, choices: &[T]) -> T {
    choices.choose(rng).expect("there are choices").clone()
}

impl Entry {
    pub(super) fn replaced(self) -> Option<Departure> {
        match self {
            Self::Replace(departure) => Some(departure),
            Self::Join | Self::Standby => None,
        }
    }
}

impl Theme {
    /// Returns its name, for statistics.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Joins => "joins",
            Self::Removal => "a removal",
            Self::Replacement => "a replacement",
            Self::Watcher => "a standby and the watcher",
            Self::Mixed => "several kinds of changes",
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { binary, tls, voters, joiners, megabytes, .. } = self;
        let tls = if *tls == Tls::On { "TLS" } else { "no TLS" };
        write!(f, "etcd {}, {tls}, {voters} voters, {megabytes} MB, joiners {joiners:?}", binary.version)?;
        if let Some((departure, when)) = self.removal {
            write!(f, ", remove {departure:?} {when}")?;
        }
        for planned in &self.hurts {
            write!(f, "; {planned}")?;
        }
        if self.roll_back { write!(f, "; killed runs are rolled back") } else { Ok(()) }
    }
}
