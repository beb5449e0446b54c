//! The invariants that are checked at the end of a run: the members, their data, the quorum and the pauses of the writes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use etcd_client::GetOptions;
use runner_core::cluster::quorum;

use super::hurt::{Happened, Hurts};
use super::judge::{Look, is_promoted_by_watcher, require};
use super::schedule::Entry;
use super::site::{ASK, SERVE, Site};
use super::witness::{KEYS, VoterSet, Witness};

/// The longest pause between writes that an election explains: a follower waits 1 s to 2 s before it becomes a
/// candidate (etcd's default `--election-timeout`, randomised), a vote may be split once, and the witness loses a
/// second with each member that does not answer. A fault may also have effects for this long after its end.
const ELECTION: Duration = Duration::from_secs(6);

/// The times that a run is held to.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// How long writes may pause without a fault that explains it.
    pub max_pause: Duration,
    /// How long before a change of the voters a fault may have begun without runner noticing it.
    pub max_unnoticed: Duration,
}

impl Limits {
    /// The limits on an idle machine. runner's proof can miss a fault of the last second, and the witness needs a moment to
    /// see the change.
    pub const STRICT: Self = Self { max_pause: ELECTION, max_unnoticed: Duration::from_secs(2) };
}

/// Checks everything, once all faults and changes are over.
pub(super) async fn judge(site: &Site, hurts: &Hurts, witness: &Witness, limits: Limits) -> anyhow::Result<Vec<Look>> {
    let mut looks = judge_members(site, witness).await?;
    looks.extend(judge_data(site, witness).await);
    let happened = hurts.happened.borrow();
    let sets = witness.voter_sets.borrow();
    looks.extend(sets.windows(2).map(|pair| judge_change(&pair[0], &pair[1], &happened, limits.max_unnoticed)));
    let gaps = witness.gaps(limits.max_pause);
    let unexplained: Vec<_> = gaps.into_iter().filter(|gap| !is_explained(*gap, &sets, &happened)).collect();
    let describe = || {
        let began = sets.first().map_or_else(Instant::now, |set| set.first_seen);
        let gaps =
            unexplained.iter().map(|(from, to)| format!("no write for {:.1?} from {:.1?}", *to - *from, *from - began));
        gaps.collect::<Vec<_>>().join(", ")
    };
    looks.push(require("no pause of the writes that the hurts do not explain", unexplained.is_empty(), describe));
    Ok(looks)
}

async fn judge_members(site: &Site, witness: &Witness) -> anyhow::Result<Vec<Look>> {
    let mut looks: Vec<Look> =
        witness.wrong.take().into_iter().map(|what| ("no list that should not be", Err(what))).collect();
    for (_, url) in site.final_members() {
        site.serves(&url).await;
    }
    let began = Instant::now();
    let mut list = site.list().await;
    while list.is_none() && began.elapsed() < SERVE {
        tokio::time::sleep(ASK).await;
        list = site.list().await;
    }
    let list = list.context("no quorum at the end")?;

    let wanted: BTreeSet<_> = site.final_members().into_iter().map(|(name, _)| (name, false)).collect();
    let listed: BTreeSet<_> = list.iter().map(|member| (member.host.as_str(), member.is_learner)).collect();
    looks.push(require("the members are those that were asked for", listed == wanted, || format!("{list:?}")));
    for joiner in &site.joiners {
        let hosts = witness.hosts.borrow();
        let is_gone = |id: u64| !list.iter().any(|member| member.id == id) && joiner.wiped.get() != Some(id);
        let gone = hosts.iter().filter(|(id, host)| *host == joiner.name() && is_gone(**id)).count();
        let undos = joiner.caller.count_events("undoing", "add-learner");
        let describe = || format!("{} has lost {gone} members, and undone {undos} adds", joiner.name());
        looks.push(require("only its own join removes a learner", gone <= undos, describe));
        if joiner.entry == Entry::Standby {
            let is_explained = is_promoted_by_watcher(site, joiner);
            looks.push(require("only the watcher promotes a standby", is_explained, || joiner.name().to_owned()));
        }
    }
    Ok(looks)
}

async fn judge_data(site: &Site, witness: &Witness) -> Vec<Look> {
    let mut looks = Vec::new();
    let wanted = witness.keys();
    let members = site.final_members();
    let mut hashes = BTreeSet::new();
    let header = site.ask(&members[0].1, async |client| client.get(KEYS, None).await).await.take_header();
    let revision = header.map_or(0, |header| header.revision());
    for (name, url) in &members {
        let options = GetOptions::new().with_prefix().with_keys_only();
        let there = site.ask(url, async |client| client.get(KEYS, Some(options.clone())).await).await;
        let there: BTreeSet<_> = there.kvs().iter().filter_map(|kv| kv.key_str().ok().map(str::to_owned)).collect();
        let lost: Vec<_> = wanted.difference(&there).take(5).collect();
        looks.push(require("no acknowledged write is lost", lost.is_empty(), || format!("{name} does not have {lost:?}")));
        // The hashes are of one revision, because the lock's keys are still being written.
        hashes.insert(site.ask(url, async |client| client.hash_kv(revision).await).await.hash());
    }
    looks.push(require("all members have the same", hashes.len() == 1, || format!("hashes {hashes:?} at {revision}")));
    looks
}

/// Checks that a change of the voters has kept a quorum without those that runner must have known to be down.
fn judge_change(before: &VoterSet, after: &VoterSet, happened: &[Happened], max_unnoticed: Duration) -> Look {
    let is_known = |fault: &&Happened| {
        fault.hurt.is_total()
            && fault.from + max_unnoticed <= after.first_seen
            && fault.to.is_none_or(|to| to > after.first_seen)
    };
    let down: Vec<_> = happened.iter().filter(is_known).collect();
    let holds = has_quorum(after, &down) || !has_quorum(before, &down);
    require("no change costs the quorum", holds, || format!("from {:?} to {:?} during {down:?}", before.hosts, after.hosts))
}

/// Whether the faults around a pause have left the voters of that time without a quorum.
fn is_explained(gap: (Instant, Instant), sets: &[VoterSet], happened: &[Happened]) -> bool {
    let touching: Vec<_> = happened.iter().filter(|fault| fault.touches(gap, ELECTION)).collect();
    let first = sets.iter().rposition(|set| set.first_seen <= gap.0).unwrap_or(0);
    sets[first..].iter().filter(|set| set.first_seen <= gap.1 + ASK).any(|set| !has_quorum(set, &touching))
}

fn has_quorum(set: &VoterSet, faults: &[&Happened]) -> bool {
    let working = set.hosts.values().filter(|host| !faults.iter().any(|fault| fault.hosts.contains(host)));
    working.count() >= quorum(set.hosts.len())
}

#[cfg(test)]
mod tests {
    use super::super::planned::{Hurt, Who};
    use super::*;

    fn voters(hosts: &str, first_seen: Instant) -> VoterSet {
        VoterSet { hosts: (0..).zip(hosts.split(' ').map(str::to_owned)).collect(), first_seen }
    }

    fn killed(host: &str, from: Instant) -> [Happened; 1] {
        [Happened { hurt: Hurt::KillVoter(Who::Leader), from, to: None, hosts: vec![host.to_owned()] }]
    }

    #[test]
    fn a_removal_that_leaves_the_quorum_to_a_dead_voter_is_a_violation() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let holds = |after, killed_at| {
            let faults = killed("a", at(killed_at));
            judge_change(&voters("a b c", start), &voters(after, at(10)), &faults, Limits::STRICT.max_unnoticed).1.is_ok()
        };
        assert!(!holds("a b", 5));
        assert!(holds("a b", 9), "too late for runner to notice");
        assert!(holds("b c", 5), "the dead one has left");
    }

    #[test]
    fn only_the_voters_of_its_time_explain_a_pause() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let sets = [voters("a b c", start), voters("a b", at(20)), voters("a b d", at(40))];
        let explains = |from| is_explained((at(from), at(from + 8)), &sets, &killed("a", start));
        assert_eq!([5, 25, 45].map(explains), [false, true, false]);
    }
}
