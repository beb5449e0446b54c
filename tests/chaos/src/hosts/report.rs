//! What a run has found, and the counts of what was done in many.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use super::history::Request;
use super::hurt::Hurts;
use super::judge::Look;
use super::site::Site;
use super::witness::Witness;

/// The results of one run.
pub(super) struct Report {
    pub(super) end: String,
    pub(super) faults: Vec<&'static str>,
    pub(super) looks: Vec<Look>,
    pub(super) operations: Operations,
    pub(super) lists: u64,
    pub(super) writes: usize,
    pub(super) longest: Duration,
    pub(super) took: Duration,
    /// See [`describe_timeline`].
    pub(super) timeline: String,
}

/// What runner and the clients have done.
#[derive(Debug, Default)]
pub struct Operations {
    /// How often each command of runner had each outcome, as `remove: removed`. Each run of the watcher counts.
    pub commands: BTreeMap<String, u64>,
    /// The clients' requests, by what they did and who answered.
    pub requests: BTreeMap<String, u64>,
}

impl Operations {
    pub(super) fn count(site: &Site, history: &[Request]) -> Self {
        let mut counts = Self::default();
        for caller in site.callers() {
            for call in caller.calls.borrow().iter() {
                for outcome in call.outcomes() {
                    *counts.commands.entry(format!("{}: {outcome}", call.operation.name())).or_default() += 1;
                }
            }
        }
        for request in history {
            let member = request.member.as_str();
            let end = match request.answer {
                None => "no answer",
                Some(_) if site.is_named(member) => "answered by a member that leaves",
                Some(_) if site.joiners.iter().any(|joiner| joiner.name() == member) => "answered by a new member",
                Some(_) => "answered by a member that stays",
            };
            *counts.requests.entry(format!("{}: {end}", request.action.name())).or_default() += 1;
        }
        counts
    }

    pub(super) fn add(&mut self, other: Self) {
        for (sums, counts) in [(&mut self.commands, other.commands), (&mut self.requests, other.requests)] {
            for (name, count) in counts {
                *sums.entry(name).or_default() += count;
            }
        }
    }
}

impl fmt::Display for Operations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (title, counts) in [("commands", &self.commands), ("requests", &self.requests)] {
            for (number, (name, count)) in counts.iter().enumerate() {
                writeln!(f, "  {:<11} {count:>10}  {name}", if number == 0 { title } else { "" })?;
            }
        }
        Ok(())
    }
}

/// Lists the calls, the faults and the changes of the voters in the order of their times.
pub(super) fn describe_timeline(site: &Site, hurts: &Hurts, witness: &Witness, began: Instant) -> String {
    let mut entries = Vec::new();
    for caller in site.callers() {
        entries.extend(
            caller.describe_running().map(|said| (Instant::now(), format!("{} still runs: {said}", caller.host.name))),
        );
        for call in caller.calls.borrow().iter() {
            entries.push((call.from, format!("until {:.1?}, {}: {}", call.to - began, caller.host.name, call.describe())));
        }
    }
    for fault in hurts.happened.borrow().iter() {
        entries
            .push((fault.from, format!("until {:.1?}, {:?} {:?}", fault.to.map(|to| to - began), fault.hurt, fault.hosts)));
    }
    for set in witness.voter_sets.borrow().iter() {
        entries.push((set.first_seen, format!("the voters are {:?}", set.hosts.values())));
    }
    entries.sort();
    entries.iter().map(|(at, what)| format!("  {:>7.1?} {what}\n", *at - began)).collect()
}
