//! The invariants, which must hold whatever has happened. They are checked when a call of the runner ends, and at the
//! end of the run.

use std::collections::BTreeSet;
use std::time::Duration;

use etcd_client::GetOptions;
use runner::cluster::quorum;

use super::hurt::Hurts;
use super::joiner::{Ended, Joiner};
use super::site::Site;
use super::witness::{KEYS, Witness};

/// The longest pause between writes that an election explains: a follower waits 1 s to 2 s before it becomes a
/// candidate (etcd's default `--election-timeout`, randomised), a vote may be split once, and the witness loses a
/// second with each member that does not answer. A fault may also have effects for this long after its end.
pub const ELECTION: Duration = Duration::from_secs(6);

/// One check of an invariant: its name, and what was wrong.
pub(super) type Look = (&'static str, Result<(), String>);

/// Checks after a call of the runner that the journal explains the joiner's state in the member list, and that nothing
/// is left of a join that was undone.
pub(super) async fn after_a_call(site: &Site, joiner: &Joiner, ended: Ended) -> Vec<Look> {
    // The journal is read before the list. No runner works now, so nothing that happens after that has to be in it.
    let journal = joiner.node.journal();
    let Some(list) = site.list().await else { return Vec::new() };
    let has = |record: &str| journal.iter().any(|r| r == record);
    let member = list.iter().find(|(_, url, _)| *url == joiner.node.peer_url());
    let told = format!("{}: the list {list:?}, the journal {journal:?}, it ended as {ended:?}", joiner.node.name);
    let explained = match member {
        Some((_, _, true)) => has("add-intended"),
        Some((_, _, false)) => has("promote-intended") || joiner.was_voter(),
        None => !has("promoted") || joiner.spoiled.get(),
    };
    let mut looks = vec![("the journal explains the list", explained.then_some(()).ok_or_else(|| told.clone()))];
    if ended == Ended::Status(0) && journal.last().is_some_and(|r| r == "finished") && has("promoted") {
        let right = member.is_some_and(|(_, _, learner)| !learner);
        looks.push(("joined means that it is a voter", right.then_some(()).ok_or_else(|| told.clone())));
    }
    // Exit statuses 10 to 15 mean that the cluster is as it was.
    if matches!(ended, Ended::Status(10..=15)) && !joiner.was_voter() {
        let clean = member.is_none() && joiner.process().is_none() && !joiner.host.path(&joiner.node.data_dir).exists();
        looks.push(("undone means that nothing is left", clean.then_some(()).ok_or(told)));
    }
    looks
}

/// Checks at the end that every member has all acknowledged writes and the same data, and that no pause between writes
/// was longer than `max_pause`, unless the faults explain it.
pub(super) async fn at_the_end(
    site: &Site,
    hurts: &Hurts,
    witness: &Witness,
    max_pause: Duration,
) -> anyhow::Result<Vec<Look>> {
    let mut looks = Vec::new();
    let wrong = std::mem::take(&mut *witness.wrong.borrow_mut());
    looks.extend(wrong.into_iter().map(|what| ("no list that should not be", Err(what))));
    let wanted = witness.keys();
    let members: Vec<_> = site.voters.iter().map(|v| v.client_url.clone()).collect();
    let joined = site.joiners.iter().filter(|j| !j.spoiled.get()).map(|j| j.node.client_url());
    let mut hashes = BTreeSet::new();
    let revision = site.client(&members[0]).await?.get(KEYS, None).await?.header().map_or(0, |h| h.revision());
    for url in members.iter().cloned().chain(joined) {
        let mut client = site.client(&url).await?;
        let options = GetOptions::new().with_prefix().with_keys_only();
        let there = client.get(KEYS, Some(options)).await?;
        let there: BTreeSet<_> = there.kvs().iter().filter_map(|kv| kv.key_str().ok().map(str::to_owned)).collect();
        let lost: Vec<_> = wanted.difference(&there).take(5).collect();
        let kept = lost.is_empty().then_some(()).ok_or_else(|| format!("{url} does not have {lost:?}"));
        looks.push(("no acknowledged write is lost", kept));
        // The hashes are of one revision, because the lock's keys are still being written.
        hashes.insert(client.hash_kv(revision).await?.hash());
    }
    let same = hashes.len() == 1;
    looks.push(("all members have the same", same.then_some(()).ok_or_else(|| format!("hashes {hashes:?} at {revision}"))));
    looks.extend(witness.gaps(max_pause).into_iter().map(|gap| {
        let happened = hurts.happened.borrow();
        let touching: Vec<_> = happened.iter().filter(|h| h.touches(gap, ELECTION)).collect();
        let out: BTreeSet<_> = touching.iter().flat_map(|h| &h.hosts).collect();
        // The number of voters at that time is not known exactly, so any possible number excuses the pause.
        let mut sizes = site.voters.len()..=site.voters.len() + site.joiners.len();
        let excused = sizes.any(|voters| voters.saturating_sub(out.len()) < quorum(voters));
        let told = || format!("no write for {:?}, during {touching:?}", gap.1 - gap.0);
        ("no pause of the writes that the hurts do not explain", excused.then_some(()).ok_or_else(told))
    }));
    looks.push(("no pause of the writes that the hurts do not explain", Ok(())));
    Ok(looks)
}
