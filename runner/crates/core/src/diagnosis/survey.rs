//! Asks every known address, and those that the answers name, what its etcd knows by itself.
//!
//! Both ports are asked. An etcd that starts without a quorum opens its client port and answers nothing there
//! (`serve`, server/embed/serve.go), but its peer port returns the member list.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join, join_all};

use super::{Known, Lineage, Relation, is_local, relate};
use crate::cluster::{AlarmKind, Class, Cluster, ClusterError, Member, MemberId, MemberList, MemberStatus, Reason, Result};

/// How often the addresses in the answers are followed: a stale list leads to a current one, and that to the rest.
const MAX_ROUNDS: usize = 3;

/// The answer of one etcd at one of its ports.
#[derive(Clone)]
pub struct Witness {
    /// The URL that was asked.
    pub url: String,
    /// `None` at a peer URL that its own list does not have.
    pub id: Option<MemberId>,
    /// `None` at a peer port.
    pub status: Option<MemberStatus>,
    /// Its own list. A learner's client port returns no members.
    pub list: MemberList,
    /// Whether it has served a linearizable read.
    pub has_quorum: bool,
}

/// The answers of all addresses.
#[derive(Default)]
pub struct Survey {
    /// In the order in which they were asked, so the given endpoints come first.
    pub witnesses: Vec<Witness>,
    /// The errors of the client URLs.
    pub(super) errors: BTreeMap<String, ClusterError>,
    peer_errors: BTreeMap<String, ClusterError>,
    asked: BTreeSet<String>,
}

impl Survey {
    /// Asks these URLs.
    pub async fn of(cluster: &dyn Cluster, client_urls: Vec<&String>, peer_urls: Vec<&String>) -> Self {
        let mut survey = Self::default();
        survey.ask(cluster, client_urls, peer_urls).await;
        survey
    }

    /// Asks the members that `list_members` names, in several rounds. The function gets the answers so far.
    pub async fn follow(cluster: &dyn Cluster, list_members: impl Fn(&Self) -> Vec<Member>) -> Self {
        let mut survey = Self::default();
        for _ in 0..MAX_ROUNDS {
            let members = list_members(&survey);
            let client_urls = members.iter().flat_map(|member| &member.client_urls).collect();
            survey.ask(cluster, client_urls, members.iter().flat_map(|member| &member.peer_urls).collect()).await;
        }
        survey
    }

    pub(super) async fn take(cluster: &dyn Cluster, known: &Known) -> Self {
        Self::follow(cluster, |survey| {
            // A learner has no vote, and its port may hang for long. But without a quorum, its data may be the newest.
            let asks_learners = !survey.asked.is_empty() && survey.find_working(known).is_none();
            let mut members = survey.collect_members(known);
            members.retain(|member| asks_learners || member.voter() || Some(member.id) == known.own);
            members.insert(0, make_entry("", &[], &known.endpoints));
            members.push(make_entry("", &known.former_peer_urls, &known.former_client_urls));
            members
        })
        .await
    }

    /// Asks these members, and then the client URLs that their peer ports name.
    pub(super) async fn ask_members(&mut self, cluster: &dyn Cluster, members: impl Iterator<Item = &Member> + Clone) {
        let peer_urls: Vec<_> = members.clone().flat_map(|member| &member.peer_urls).collect();
        self.ask(cluster, members.flat_map(|member| &member.client_urls).collect(), peer_urls.clone()).await;
        let answering = self.list_answering_peers().filter(|peer| peer.peer_urls.iter().any(|url| peer_urls.contains(&url)));
        let named: Vec<_> = answering.flat_map(|peer| peer.client_urls.clone()).collect();
        self.ask(cluster, named.iter().collect(), Vec::new()).await;
    }

    /// Asks those of these URLs that were not asked yet.
    pub async fn ask(&mut self, cluster: &dyn Cluster, mut client_urls: Vec<&String>, mut peer_urls: Vec<&String>) {
        client_urls.retain(|url| self.asked.insert((*url).clone()));
        peer_urls.retain(|url| self.asked.insert((*url).clone()));
        let (clients, peers) = join(
            join_all(client_urls.iter().map(|url| ask_client_port(cluster, url))),
            join_all(peer_urls.iter().map(|url| ask_peer_port(cluster, url))),
        )
        .await;
        for (url, answer) in client_urls.into_iter().zip(clients) {
            match answer {
                Ok(witness) => self.witnesses.push(witness),
                Err(error) => drop(self.errors.insert(url.clone(), error)),
            }
        }
        for (url, answer) in peer_urls.into_iter().zip(peers) {
            match answer {
                Ok(witness) => self.witnesses.push(witness),
                Err(error) => drop(self.peer_errors.insert(url.clone(), error)),
            }
        }
    }

    /// Returns the members in all lists of the cluster that is meant, and any other member whose peer port has answered.
    fn collect_members(&self, known: &Known) -> Vec<Member> {
        let id = self.find_meant(known).map(|list| list.cluster_id);
        let lists = self.witnesses.iter().map(|witness| &witness.list).chain(&known.list);
        let listed = lists.filter(|list| Some(list.cluster_id) == id).flat_map(|list| &list.members);
        listed.chain(self.list_answering_peers()).cloned().collect()
    }

    /// Returns each member whose peer port has answered, as its own list has it. Nothing else may name its client URLs.
    pub fn list_answering_peers(&self) -> impl Iterator<Item = &Member> {
        self.witnesses.iter().filter(|witness| witness.status.is_none()).filter_map(|witness| witness.list.get(witness.id?))
    }

    /// Returns a list of the cluster that is meant.
    pub(super) fn find_meant<'a>(&'a self, known: &'a Known) -> Option<&'a MemberList> {
        let given = self.witnesses.iter().filter(|witness| known.endpoints.contains(&witness.url));
        given.map(|witness| &witness.list).chain(&known.list).min_by_key(|list| list.members.is_empty())
    }

    /// Returns a member with a quorum: of the cluster that is meant, or else of one that has taken its place.
    pub(super) fn find_working(&self, known: &Known) -> Option<&Witness> {
        let meant = self.find_meant(known)?;
        let working = self.witnesses.iter().filter(|witness| witness.has_quorum && witness.is_related_to(meant));
        working.min_by_key(|witness| known.own.is_some_and(|own| witness.list.get(own).is_none()))
    }

    /// Returns the answer at this URL.
    pub fn get(&self, url: &str) -> Option<&Witness> {
        self.witnesses.iter().find(|witness| witness.url == url)
    }

    /// Returns the answer at this client URL, which was asked. Fails unless a quorum has confirmed that answer.
    pub fn get_confirmed(&self, url: &str) -> Result<&Witness> {
        let (reason, text) = match (self.get(url), self.errors.get(url)) {
            (Some(witness), _) if witness.has_quorum => return Ok(witness),
            (_, Some(error)) => return Err(error.clone()),
            (Some(Witness { status: Some(MemberStatus { learner: true, .. }), .. }), _) => {
                (Reason::NotSupportedForLearner, "the member is a learner, which serves no reads")
            }
            _ => (Reason::NoLeader, "the member has no quorum"),
        };
        Err(ClusterError::new(reason, text, url))
    }

    /// Returns why this URL has not answered.
    pub fn find_error(&self, url: &str) -> Option<&ClusterError> {
        self.errors.get(url).or_else(|| self.peer_errors.get(url))
    }

    /// Returns why a member that has answered at its peer port refuses this client, which leaves its quorum unknown.
    pub(super) fn find_refusal(&self, witness: &Witness) -> Option<&ClusterError> {
        let member = witness.list.get(witness.id?).filter(|_| witness.status.is_none())?;
        member.client_urls.iter().filter_map(|url| self.errors.get(url)).find(|error| error.class() == Class::Fatal)
    }

    /// Returns the answers of this member, at either port.
    pub(super) fn find_answers(&self, cluster_id: u64, id: MemberId) -> impl Iterator<Item = &Witness> {
        self.witnesses.iter().filter(move |witness| witness.list.cluster_id == cluster_id && witness.id == Some(id))
    }
}

impl Witness {
    /// Returns what its answer tells of its cluster.
    pub fn describe(&self) -> Lineage {
        let mut lineage = Lineage { member: self.id, ..Lineage::from(&self.list) };
        // Unrelated members on other machines may all have etcd's default, localhost.
        for member in lineage.members.iter_mut().flatten() {
            member.peer_urls.retain(|url| !is_local(url) || is_local(&self.url));
        }
        lineage
    }

    /// Whether the two lists alone connect its cluster with that one.
    pub(super) fn is_related_to(&self, list: &MemberList) -> bool {
        !matches!(relate(&list.into(), &self.describe()), Relation::Unrelated | Relation::Unknown)
    }

    /// Returns its name, or its URL if it does not tell.
    pub(super) fn label(&self) -> String {
        self.id.and_then(|id| self.list.get(id)).map_or_else(|| self.url.clone(), Member::label)
    }
}

/// Returns the entry of a member whose id is not known.
pub fn make_entry(name: &str, peer_urls: &[String], client_urls: &[String]) -> Member {
    Member {
        id: MemberId(0),
        name: name.to_owned(),
        peer_urls: peer_urls.to_vec(),
        client_urls: client_urls.to_vec(),
        learner: false,
    }
}

/// Orders members by the worth of their data: newer is better, and corrupt is worst. Of equal ones a voter is best, and
/// then the lowest id, so that every node chooses the same member.
pub(super) fn rank_data(status: &MemberStatus) -> impl Ord + use<> {
    let is_corrupt =
        status.alarms().iter().any(|alarm| alarm.kind == AlarmKind::Corrupt && alarm.member == status.member_id);
    (!is_corrupt, status.raft_index, !status.learner, Reverse(status.member_id))
}

async fn ask_client_port(cluster: &dyn Cluster, url: &str) -> Result<Witness> {
    let mut status = cluster.status(url).await?;
    let mut list = MemberList { cluster_id: status.cluster_id, members: Vec::new() };
    let mut has_quorum = false;
    if status.leader.is_some() && !status.learner {
        match cluster.member_list(url).await {
            Ok(confirmed) => (list, has_quorum) = (confirmed, true),
            Err(error) if error.class() == Class::Fatal => return Err(error),
            // A member names a lost leader until its election timeout has passed.
            Err(_) => status = cluster.status(url).await?,
        }
    }
    if !has_quorum && !status.learner {
        match cluster.local_member_list(url).await {
            Ok(own) => list = own,
            // A login needs a quorum, so nobody could do better. The peer port has the list, too.
            Err(error) if error.reason == Reason::Unauthenticated && status.leader.is_none() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(Witness { url: url.to_owned(), id: Some(status.member_id), status: Some(status), list, has_quorum })
}

async fn ask_peer_port(cluster: &dyn Cluster, url: &str) -> Result<Witness> {
    let list = cluster.peer_members(url).await?;
    let id = list.using_peer_url(&[url.to_owned()]).map(|member| member.id);
    Ok(Witness { url: url.to_owned(), id, status: None, list, has_quorum: false })
}
