//! An independent client, which writes all the time, reads every member's list all the time, and reports what it has
//! seen.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use etcd_client::Client;
use futures::future::{join, join_all};

use super::site::{ASK, Listed, Site, find};

/// The pause between two writes.
const WRITE_INTERVAL: Duration = Duration::from_millis(100);

/// The pause before a failed write goes to the next member.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The pause between two reads of one member's list.
const LIST_INTERVAL: Duration = Duration::from_millis(200);

/// The prefix of its keys.
pub(super) const KEYS: &str = "witness/";

/// The client, and what it has seen.
pub(super) struct Witness {
    /// The numbers of the acknowledged writes, and when each was acknowledged. The first entry is the start.
    acknowledged: RefCell<Vec<(u64, Instant)>>,
    /// How many lists it has read.
    pub(super) lists: Cell<u64>,
    /// Descriptions of lists that must not exist.
    pub(super) wrong: RefCell<Vec<String>>,
    /// Each set of voters, in the order in which they were first seen.
    pub(super) voter_sets: RefCell<Vec<VoterSet>>,
    /// The host of every member that was ever listed, by id.
    pub(super) hosts: RefCell<BTreeMap<u64, String>>,
}

/// The voters of some time.
#[derive(Debug)]
pub(super) struct VoterSet {
    /// Their hosts, by id.
    pub(super) hosts: BTreeMap<u64, String>,
    pub(super) first_seen: Instant,
}

impl Witness {
    /// Creates a client that has not seen anything yet.
    pub(super) fn new() -> Self {
        Self {
            acknowledged: RefCell::new(vec![(0, Instant::now())]),
            lists: Cell::new(0),
            wrong: RefCell::default(),
            voter_sets: RefCell::default(),
            hosts: RefCell::default(),
        }
    }

    /// Writes, and reads the member lists, until `is_over` is set.
    pub(super) async fn watch(&self, site: &Site, is_over: &Cell<bool>) -> anyhow::Result<()> {
        let clients = site.clients().await?;
        let looks = clients.iter().map(|(name, client)| self.look(site, name, client.clone(), is_over));
        join(self.write(&clients, is_over), join_all(looks)).await;
        Ok(())
    }

    /// Returns the keys whose writes were acknowledged.
    pub(super) fn keys(&self) -> BTreeSet<String> {
        self.acknowledged.borrow().iter().skip(1).map(|(number, _)| key(*number)).collect()
    }

    /// Returns the times without an acknowledged write that were longer than this.
    pub(super) fn gaps(&self, longer_than: Duration) -> Vec<(Instant, Instant)> {
        let acknowledged = self.acknowledged.borrow();
        let pairs = acknowledged.windows(2).map(|pair| (pair[0].1, pair[1].1));
        pairs.filter(|(from, to)| *to - *from > longer_than).collect()
    }

    /// Returns the longest time without an acknowledged write.
    pub(super) fn longest(&self) -> Duration {
        self.gaps(Duration::ZERO).into_iter().map(|(from, to)| to - from).max().unwrap_or_default()
    }

    async fn write(&self, clients: &[(&str, Client)], is_over: &Cell<bool>) {
        let mut turn = 0;
        for number in 1.. {
            let value = number.to_string().repeat(20);
            // Repeats the write until a member acknowledges it. Writing the same value again does no harm.
            loop {
                if is_over.get() {
                    return;
                }
                let mut client = clients[turn].1.kv_client();
                if matches!(tokio::time::timeout(ASK, client.put(key(number), value.clone(), None)).await, Ok(Ok(_))) {
                    break;
                }
                turn = (turn + 1) % clients.len();
                tokio::time::sleep(RETRY_DELAY).await;
            }
            self.acknowledged.borrow_mut().push((number, Instant::now()));
            tokio::time::sleep(WRITE_INTERVAL).await;
        }
    }

    async fn look(&self, site: &Site, name: &str, mut client: Client, is_over: &Cell<bool>) {
        let mut before = Vec::new();
        while !is_over.get() {
            if let Some(list) = site.read_list(&mut client).await {
                self.lists.set(self.lists.get() + 1);
                if before != list {
                    let wrong = judge(site, &before, &list);
                    self.wrong.borrow_mut().extend(wrong.map(|what| format!("{what}: {before:?}, then {list:?} by {name}")));
                    self.note(&list);
                    before = list;
                }
            }
            tokio::time::sleep(LIST_INTERVAL).await;
        }
    }

    fn note(&self, list: &[Listed]) {
        let entry = |member: &Listed| (member.id, member.host.clone());
        self.hosts.borrow_mut().extend(list.iter().map(entry));
        let hosts = list.iter().filter(|member| !member.is_learner).map(entry).collect();
        let mut sets = self.voter_sets.borrow_mut();
        if !sets.iter().any(|set| set.hosts == hosts) {
            sets.push(VoterSet { hosts, first_seen: Instant::now() });
        }
    }
}

/// Returns the key of this write.
fn key(number: u64) -> String {
    format!("{KEYS}{number:06}")
}

/// Returns what is wrong with a member's list, if anything is. `before` is the list that the same member had before.
fn judge(site: &Site, before: &[Listed], list: &[Listed]) -> Option<&'static str> {
    let is_voter = |host: &str| find(list, host).is_some_and(|member| !member.is_learner);
    if !site.voters.iter().all(|voter| is_voter(voter.name()) || site.is_named(voter.name())) {
        return Some("a voter is gone that nobody named");
    }
    if list.iter().filter(|member| member.is_learner).count() > 1 {
        return Some("two learners");
    }
    if list.iter().any(|member| !site.members().iter().any(|(name, _)| *name == member.host)) {
        return Some("a member that nobody knows");
    }
    let may_leave = |member: &Listed| {
        member.is_learner
            || site.is_named(&member.host)
            || site.joiners.iter().any(|joiner| joiner.wiped.get() == Some(member.id))
    };
    (!before.iter().all(|member| may_leave(member) || list.contains(member)))
        .then_some("a voter is gone that had been promoted")
}
