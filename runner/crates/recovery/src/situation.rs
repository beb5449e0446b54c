//! Puts together what a survey and this node's files say about the members that are left. This only collects facts:
//! `decision` says what follows from them.

use std::time::Duration;

use futures::future::{join, join_all};
use runner_core::cluster::{Alarm, Member, MemberId, MemberList, MemberStatus};
use runner_core::code::Code;
use runner_core::diagnosis::{Fact, Lineage, Origin, Position, Presence, Relation, Survey, make_entry, relate};
use runner_core::message::Message;
use runner_core::ports::Identity;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, Problem, message, runner};
use runner_database::stored::Recoveries;
use tokio::time::{Instant, sleep};

use crate::advice::suggest_own_database;
use crate::members::{Candidates, Clues, merge};
use crate::node::StoredData;
use crate::{LocalMember, Request};

/// How long members may go on naming a leader that has lost its majority, in election timeouts:
/// it steps down within two, and its followers notice within two more.
const LEADER_GRACE_ELECTIONS: u32 = 6;

const RETRY_DELAY: Duration = Duration::from_millis(250);

/// What is left of a cluster, as this node sees it.
#[derive(Clone, Debug)]
pub(crate) struct Situation {
    /// This node's member. Its id is zero if its data is lost.
    pub(crate) own: Survivor,
    /// The members at all other addresses that any source names.
    pub(crate) others: Vec<Survivor>,
    /// The ids in this node's log, or else in its journal.
    pub(crate) identity: Option<Identity>,
    /// What this node's database says. Empty if it cannot be read.
    pub(crate) own_data: StoredData,
    /// Whether the operator has asked for a copy.
    pub(crate) is_copy: bool,
    /// The data that the new cluster would have.
    pub(crate) source: StoredData,
    /// Whether that data is a snapshot's, and not the member's own.
    pub(crate) is_from_file: bool,
    /// The recoveries that the snapshot has gone through, if it is not from this node's present cluster.
    pub(crate) source_origins: Vec<Origin>,
    /// The alarms that any member or this node's database knows of.
    pub(crate) alarms: Vec<Alarm>,
    /// Whether the launcher says that this node's member runs.
    pub(crate) is_running: bool,
    /// The hint that recovers from this node's database alone.
    pub(crate) own_database_hint: Message,
}

/// A member of the old cluster, alive or not.
#[derive(Clone, Debug)]
pub(crate) struct Survivor {
    pub(crate) member: Member,
    /// Whether the cluster's own list has it. Otherwise only an older source or the operator names its address.
    pub(crate) is_listed: bool,
    /// Whether the etcd at its addresses has the same log as this node's member, which a restore or a recovery ends.
    pub(crate) shares_log: Fact,
    pub(crate) presence: Presence,
    /// The ids in the member list that it has answered with.
    pub(crate) reported_members: Vec<MemberId>,
    /// The cluster's id in that answer.
    pub(crate) reported_cluster: Option<u64>,
    pub(crate) position: Position,
    /// The index of the last write in its log, if that was read.
    pub(crate) last_write: Option<u64>,
    /// The revision from before a bump, if nothing was written since.
    pub(crate) revision_before_bump: Option<u64>,
}

/// Where the facts come from.
#[derive(Clone, Copy)]
pub(crate) struct Inquiry<'a> {
    pub(crate) local: &'a LocalMember,
    pub(crate) request: &'a Request,
    pub(crate) clues: &'a Clues,
    /// The origin of the last recovery on this node.
    pub(crate) origin: Option<&'a Origin>,
    /// Whether the recovery has stopped this node's member already.
    pub(crate) is_suspended: bool,
}

impl Situation {
    /// Asks this node's member and the others. Fails only if the data or the snapshot cannot be used.
    pub(crate) async fn collect(inquiry: Inquiry<'_>) -> Result<Self, Failure> {
        let Inquiry { local, request, origin, .. } = inquiry;
        let stored = local.node.read_data();
        let (own, identity) = match (&request.snapshot, find_own_entry(local, stored.clone())) {
            (_, Ok((own, identity))) => (own, Some(identity)),
            (None, Err(failure)) => return Err(failure),
            (Some(_), Err(_)) => (make_entry(&local.plan.name, &local.plan.peer_urls, &local.plan.client_urls), None),
        };
        let stored = stored.ok();
        let snapshot = request.snapshot.as_ref().map(|snapshot| local.node.read_snapshot(snapshot));
        let snapshot = snapshot.transpose().map_err(Failure::bad_input)?.flatten();

        let mentioned = inquiry.list_mentioned(snapshot.as_ref()).await;
        let stored_members = stored.as_ref().map(|data| data.members.as_slice());
        let deadline = Instant::now() + local.node.election_timeout() * LEADER_GRACE_ELECTIONS;
        let (mut own, others) = loop {
            let (own, others) = inquiry.ask_all(&own, identity, stored_members, &mentioned).await;
            if inquiry.is_settled(&own, &others) || Instant::now() >= deadline {
                break (own, others);
            }
            sleep(RETRY_DELAY).await;
        };

        let stored = stored.unwrap_or_default();
        own.position = match own.position.index {
            None => stored.position,
            index => Position { index, ..stored.position.update(own.position.revision) },
        };
        let mut source_origins = Vec::new();
        if let Some((data, file)) = snapshot.as_ref().zip(request.snapshot.as_ref()) {
            if identity.is_some() {
                own.last_write = Some(local.node.find_last_write());
            }
            let mut alive = [&own].into_iter().chain(&others).filter(|survivor| survivor.position.index.is_some());
            if alive.any(|survivor| data.members.iter().all(|member| member.id != survivor.member.id)) {
                source_origins = match local.node.read_origins(file).map_err(Failure::bad_input)? {
                    Recoveries::Known(origins) => origins,
                    // The records tell which writes the snapshot lacks, and the operator has given up all of those.
                    Recoveries::Later(_) if request.ignores_newer => Vec::new(),
                    Recoveries::Later(key) => return Err(key.refuse()),
                };
            }
        }
        own.revision_before_bump = origin.and_then(|origin| origin.undo_bump(own.position));
        // The database may not show an alarm that was raised a moment ago.
        let of_this_cluster = [&own].into_iter().chain(others.iter().filter(|other| other.shares_log == Fact::Yes));
        let mut alarms = stored.alarms.clone();
        for alarm in of_this_cluster.filter_map(|survivor| survivor.presence.status()).flat_map(MemberStatus::alarms) {
            alarms.extend(Some(alarm).filter(|alarm| !alarms.contains(alarm)));
        }
        let mut situation = Self {
            identity: local.node.read_identity().ok().flatten().or(inquiry.clues.identity),
            own_data: stored.clone(),
            is_copy: request.is_copy,
            is_from_file: snapshot.is_some(),
            source: snapshot.unwrap_or(StoredData { position: own.position, alarms: alarms.clone(), ..stored }),
            own,
            others,
            source_origins,
            alarms,
            is_running: local.node.is_running().await,
            own_database_hint: suggest_own_database(local),
        };
        situation.clear_reused_names();
        Ok(situation)
    }

    pub(crate) fn list_all(&self) -> impl Iterator<Item = &Survivor> + Clone {
        [&self.own].into_iter().chain(&self.others)
    }

    pub(crate) fn is_own(&self, survivor: &Survivor) -> bool {
        std::ptr::eq(survivor, &self.own)
    }

    pub(crate) fn is_at_this_node(&self, member: &Member) -> bool {
        member.has_peer_urls(&self.own.member.peer_urls)
    }

    /// Whether the snapshot's cluster has had this node, and works at this member. Whatever this node's disk holds now, that is no
    /// other cluster.
    pub(crate) fn is_own_working_source(&self, other: &Survivor) -> bool {
        self.is_working_source(other) && self.source.members.iter().any(|member| self.is_at_this_node(member))
    }

    /// Whether the snapshot's cluster works at this member. Another cluster may have taken over an address, so only the ids in an
    /// answer show that.
    pub(crate) fn is_working_source(&self, other: &Survivor) -> bool {
        self.is_from_file
            && other.presence.has_quorum() == Fact::Yes
            && self.source.members.iter().any(|member| other.reported_members.contains(&member.id))
    }

    /// Whether none of the snapshot's members was at an address of this node's cluster.
    pub(crate) fn is_foreign_snapshot(&self) -> bool {
        self.is_from_file && !self.describe_own().shares_address(&self.describe_source())
    }

    /// Whether the snapshot is of another cluster, which was not recovered from this node's either.
    pub(crate) fn is_unrelated_snapshot(&self) -> bool {
        self.is_from_file
            && matches!(relate(&self.describe_own(), &self.describe_source()), Relation::Unrelated | Relation::Unknown)
    }

    fn describe_own(&self) -> Lineage {
        let members = self.list_all().filter(|survivor| survivor.is_listed).map(|survivor| survivor.member.clone());
        Lineage { id: self.identity.map(|own| own.cluster_id), members: Some(members.collect()), ..Lineage::default() }
    }

    fn describe_source(&self) -> Lineage {
        let (members, origins) = (Some(self.source.members.clone()), Some(self.source_origins.clone()));
        Lineage { id: self.source.cluster_id, members, origins, ..Lineage::default() }
    }

    /// Whether the member belongs to the working cluster that an unrelated snapshot comes from, so that the restore makes a
    /// copy. Only that cluster's present list counts: the members that it has dropped could form another cluster.
    pub(crate) fn is_in_copied_cluster(&self, other: &Survivor) -> bool {
        let is_source = |survivor: &Survivor| self.is_working_source(survivor);
        let lists_other = |survivor: &Survivor| is_source(survivor) && survivor.reported_members.contains(&other.member.id);
        self.is_unrelated_snapshot() && !other.is_listed && (is_source(other) || self.others.iter().any(lists_other))
    }

    /// Advice about a dropped member must not send the operator to the source's member that has its name now.
    fn clear_reused_names(&mut self) {
        let in_source = self.others.iter().filter(|other| self.is_in_copied_cluster(other));
        let (ids, names): (Vec<_>, Vec<_>) = in_source.map(|other| (other.member.id, other.member.name.clone())).unzip();
        for other in self.others.iter_mut().filter(|other| !other.is_listed && !other.is_alive()) {
            if names.contains(&other.member.name) && !ids.contains(&other.member.id) {
                other.member.name.clear();
            }
        }
    }

    /// Lists the other members that must not go on beside the new cluster.
    pub(crate) fn list_left_behind(&self) -> impl Iterator<Item = &Survivor> {
        // A copy may displace the cluster that this node was in, but no member of the snapshot's cluster.
        let is_spared = |other: &Survivor| self.is_copy && !(other.is_listed && self.is_foreign_snapshot());
        self.others.iter().filter(move |other| !self.is_in_copied_cluster(other) && !is_spared(other))
    }

    /// Returns the recovery that has made the snapshot's cluster out of this member's.
    pub(crate) fn find_origin(&self, survivor: &Survivor) -> Option<&Origin> {
        let is_in_source = self.source.members.iter().any(|member| member.id == survivor.member.id);
        self.source_origins.iter().rfind(|origin| !is_in_source && origin.members.contains(&survivor.member.id))
    }

    /// Returns by how much the highest revision that a client may have seen exceeds that of the new data. `earlier` is one
    /// that no member may tell any more.
    pub(crate) fn count_lost_revisions(&self, earlier: Option<u64>) -> u64 {
        let highest = self.list_all().filter_map(|survivor| survivor.position.revision).chain(earlier).max().unwrap_or(0);
        highest.saturating_sub(self.source.position.revision.unwrap_or(0))
    }
}

impl Inquiry<'_> {
    /// Returns the members that the snapshot, the manifest, older journals and the operator name.
    async fn list_mentioned(&self, snapshot: Option<&StoredData>) -> Vec<Member> {
        let mut mentioned = snapshot.map(|data| merge(&data.members, &[], &[])).unwrap_or_default();
        mentioned.extend(self.clues.mentioned.iter().cloned());
        for url in self.request.endpoints.iter().chain(&self.clues.endpoints) {
            if !self.local.node.listens_at(url).await {
                mentioned.push(make_entry(url, &[], std::slice::from_ref(url)));
            }
        }
        mentioned
    }

    async fn ask_all(
        &self,
        own: &Member,
        identity: Option<Identity>,
        stored: Option<&[Member]>,
        mentioned: &[Member],
    ) -> (Survivor, Vec<Survivor>) {
        let local = self.local;
        let sort = |answers: &Survey| Candidates::sort(&local.plan, stored, &self.clues.remembered, mentioned, answers);
        let answers = Survey::follow(&*local.cluster, |answers| {
            let mut members: Vec<_> = sort(answers).list_all().filter(|member| !local.is_at(member)).cloned().collect();
            if !self.is_suspended {
                members.push(make_entry("", &local.plan.peer_urls, &local.plan.client_urls));
            }
            members
        })
        .await;

        let Candidates { listed, mut unlisted } = sort(&answers);
        // An address that answers just as this node's own does is another way to this node, such as a virtual address.
        let identify = |member: &Member| {
            let witness = answers.find_witness(member)?;
            witness.status.as_ref().map(|status| (status.cluster_id, status.member_id, witness.has_quorum))
        };
        let of_own = identify(&make_entry("", &[], &local.plan.client_urls)).filter(|_| !self.is_suspended);
        unlisted.retain(|member| !member.peer_urls.is_empty() || of_own.is_none() || identify(member) != of_own);
        let (at_this_node, listed): (Vec<_>, Vec<_>) = listed.into_iter().partition(|member| local.is_at(member));
        let own = at_this_node.into_iter().find(|member| member.id == own.id).unwrap_or_else(|| own.clone());
        let own = Member { name: local.plan.name.clone(), client_urls: local.plan.client_urls.clone(), ..own };
        let look_at_own = async {
            match self.is_suspended {
                true => Survivor::make_silent(&own, true),
                false => self.look_at(&answers, &own, true, identity).await,
            }
        };
        let others = listed.iter().map(|member| (member, true)).chain(unlisted.iter().map(|member| (member, false)));
        let others: Vec<_> = others.map(|(member, is_listed)| self.look_at(&answers, member, is_listed, identity)).collect();
        join(look_at_own, join_all(others)).await
    }

    async fn look_at(&self, answers: &Survey, member: &Member, is_listed: bool, own: Option<Identity>) -> Survivor {
        let cluster = &*self.local.cluster;
        let mut survivor = Survivor::make_silent(member, is_listed);
        survivor.presence = answers.find_presence(cluster, member).await;
        let Some(witness) = answers.find_witness(member) else { return survivor };
        survivor.reported_members = witness.list.members.iter().map(|member| member.id).collect();
        survivor.reported_cluster = Some(witness.list.cluster_id).filter(|id| *id != 0);
        if let Some(status) = &witness.status {
            survivor.position = Position {
                index: Some(status.raft_index),
                revision: cluster.read_revision(&witness.url).await,
                own_revisions: 0,
            };
        }
        // A learner's client port has no list, and a forced member has one without this node's member.
        let lists_own = |list: &MemberList, own: Identity| list.members.is_empty() || list.get(own.member_id).is_some();
        let is_itself = witness.id == Some(member.id) && is_listed;
        let shares_log =
            |own: Identity| is_itself && witness.list.cluster_id == own.cluster_id && lists_own(&witness.list, own);
        survivor.shares_log = own.map(shares_log).into();
        survivor
    }

    /// Whether asking again would tell no more.
    fn is_settled(&self, own: &Survivor, others: &[Survivor]) -> bool {
        let is_changing = |survivor: &Survivor| match survivor.presence {
            Presence::Answers(_) => survivor.presence.has_quorum() == Fact::Unknown,
            // A rival recovery that has yielded starts its member again.
            Presence::Unaskable(_) => self.is_suspended && !survivor.is_named_in(&self.request.ignored_members),
            _ => false,
        };
        let mut all = [own].into_iter().chain(others);
        all.clone().any(|survivor| survivor.is_listed && survivor.presence.has_quorum() == Fact::Yes)
            || !all.any(is_changing)
    }
}

impl Survivor {
    pub(crate) fn make_silent(member: &Member, is_listed: bool) -> Self {
        Self {
            member: member.clone(),
            is_listed,
            shares_log: Fact::Unknown,
            presence: Presence::Silent,
            reported_members: Vec::new(),
            reported_cluster: None,
            position: Position::default(),
            last_write: None,
            revision_before_bump: None,
        }
    }

    pub(crate) fn label(&self) -> String {
        match self.member.peer_urls.first() {
            // An old database lacks the names of members that have started, and an id does not lead to a node.
            Some(url) if !self.member.started() => format!("{} at {}", self.member.id, quote_for_shell(url)),
            _ => self.member.label(),
        }
    }

    /// Returns what `--ignore-member` calls it. An address that only the operator has named has no id.
    pub(crate) fn argument(&self) -> String {
        if self.member.id == MemberId(0) { self.member.name.clone() } else { self.member.argument() }
    }

    pub(crate) fn is_named_in(&self, words: &[String]) -> bool {
        let member = &self.member;
        words.iter().any(|word| *word == member.name || *word == self.argument() || member.client_urls.contains(word))
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.presence != Presence::Silent
    }
}

/// Returns this node's entry in its own data. Fails if the data is not whole, or not this node's.
fn find_own_entry(local: &LocalMember, stored: Result<StoredData, Problem>) -> Result<(Member, Identity), Failure> {
    let path = local.node.data_dir_name();
    let identity = local.node.read_identity().map_err(Failure::bad_input)?;
    let identity = identity.ok_or_else(|| refuse_incomplete(&path))?;
    let members = stored.map_err(|problem| refuse_unusable(problem.message))?.members;
    match members.into_iter().find(|member| member.id == identity.member_id && local.is_at(member)) {
        Some(own) => Ok((own, identity)),
        None => Err(refuse_unlisted(&path, identity.member_id, &local.plan.peer_urls).hint(suggest_own_database(local))),
    }
}

fn refuse_incomplete(path: &str) -> Failure {
    refuse_unusable(format!("{path} does not hold a member's whole data"))
}

fn refuse_unusable(reason: impl Into<Message>) -> Failure {
    let reason = reason.into();
    Failure::refusal(Code::SurvivorDataUnusable, reason)
        .hint("if a disk of this node is not mounted, mount it")
        .hint(message!("otherwise recover on another survivor, or here with {}", runner!(Recover, "--snapshot", "FILE")))
}

fn refuse_unlisted(path: &str, id: MemberId, peer_urls: &[String]) -> Failure {
    Failure::refusal(
        Code::SurvivorNotInItsData,
        format!("the data in {path} lists no member {id} at {}", peer_urls.join(", ")),
    )
    .hint(message!("it was removed from its cluster, or had another address; if the cluster works, run {}", runner!(Leave)))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let unlisted = refuse_unlisted("/data", MemberId(0xa1), &["http://m1:2380".to_owned()]);
        insta::assert_snapshot!(format!("{}\n\n{}", refuse_incomplete("/data").plain(), unlisted.plain()), @r"
        /data does not hold a member's whole data [survivor-data-unusable]
        hint: if a disk of this node is not mounted, mount it
        hint: otherwise recover on another survivor, or here with `runner recover --snapshot FILE`

        the data in /data lists no member a1 at http://m1:2380 [survivor-not-in-its-data]
        hint: it was removed from its cluster, or had another address; if the cluster works, run `runner leave`
        ");
    }
}
