//! The old members whose nodes nobody has cleaned since a recovery.
//!
//! The fence holds only while an old member reaches a recovered one, so the cluster must know who is left. A recovery's record lists
//! the old members and never changes. A further key takes one of them off that list.

use futures::future::join_all;

use super::outsiders::describe_leave;
use super::{Cause, Fact, OriginsError, RecoveryClient};
use crate::cluster::{Class, Member, MemberId, MemberList, Reason, Result};
use crate::code::Code;
use crate::message::Message;
use crate::terms::Severity;
use crate::text::{one_line, quote_for_shell};
use crate::{Failure, Problem, message, runner};

const MAX_SHOWN_CHARS: usize = 200;

/// What a working cluster knows of its old members.
#[derive(Clone, Debug, Default)]
pub struct OldMembers {
    endpoint: String,
    /// The cluster's own members. They are read only if there are entries.
    current: MemberList,
    entries: Vec<Entry>,
    /// The ids of the recoveries that have left members behind.
    runs: Vec<String>,
    /// The highest revision with which a recovery has begun, and the number of recoveries. Both rise without a clock.
    progress: (u64, usize),
}

#[derive(Clone, Debug)]
struct Entry {
    /// The key that takes it off the list.
    key: String,
    run: String,
    quorum: usize,
    member: Member,
}

/// An etcd at an old member's address.
#[derive(Clone, Debug)]
pub struct Returnee {
    /// The old member that had the address.
    pub member: Member,
    /// Whether that etcd has the old cluster's id, or lists the old member.
    pub is_old: Fact,
}

impl OldMembers {
    /// Each key here takes one old member off the list. Its name has the recovery's id and the member's address.
    pub const KEY_PREFIX: &str = "/runner.dev/cleaned-nodes/";

    /// Reads the list at an endpoint that has a quorum.
    pub async fn read(cluster: &dyn RecoveryClient, endpoint: &str) -> Result<Self, OriginsError> {
        let mut old = Self { endpoint: endpoint.to_owned(), ..Self::default() };
        for origin in cluster.read_origins(endpoint).await? {
            old.progress = (old.progress.0.max(origin.bumped_revision), old.progress.1 + 1);
            let Some(left) = origin.separation.left_behind else { continue };
            old.runs.push(origin.run.clone());
            for member in left.members {
                let key = format!("{}{}/{}", Self::KEY_PREFIX, origin.run, get_address(&member));
                old.entries.push(Entry { key, run: origin.run.clone(), quorum: left.quorum, member });
            }
        }
        if !old.entries.is_empty() {
            let cleaned = cluster.list_cleaned(endpoint).await?;
            old.entries.retain(|entry| !cleaned.contains(&entry.key));
            old.current = cluster.member_list(endpoint).await?;
        }
        Ok(old)
    }

    /// Reads the list at the first of one cluster's endpoints that tells it.
    pub async fn read_first(cluster: &dyn RecoveryClient, endpoints: &[String]) -> Result<Self, OriginsError> {
        let mut result = Ok(Self::default());
        for endpoint in endpoints {
            result = Self::read(cluster, endpoint).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// Says what a command has left out because the list cannot be read.
    pub fn describe_unread(error: &OriginsError) -> String {
        format!("not checked whether a recovery has left old members behind: {error}")
    }

    /// Reads the list at all endpoints, and returns that of the latest recovery, or else `known`. An endpoint may lead to the old
    /// cluster, which knows of nobody.
    pub async fn read_latest(cluster: &dyn RecoveryClient, endpoints: &[String], known: Option<Self>) -> Option<Self> {
        let last = known.iter().map(|old| &old.endpoint).filter(|url| !endpoints.contains(url));
        let lists = join_all(last.chain(endpoints).map(|url| Self::read(cluster, url))).await;
        known.into_iter().chain(lists.into_iter().flatten()).max_by_key(|old| old.progress)
    }

    /// Whether this recovery has left members behind, and all of them have been taken off.
    pub fn has_cleaned_all(&self, run: &str) -> bool {
        self.runs.iter().any(|own| own == run) && self.list_entries().all(|entry| entry.run != run)
    }

    /// Returns the warning for a removal, which may take away the last address at which the old members find the fence.
    pub fn warn_of_removal(&self) -> Option<Message> {
        let cause = self.explain(&[], &[]).pop()?;
        Some(message!("{}; they stop only while a member answers at an address that they know", cause.message))
    }

    /// Lists the old members that are left, one for each address.
    pub fn list(&self) -> Vec<&Member> {
        let mut members: Vec<_> = self.list_entries().map(|entry| &entry.member).rev().collect();
        members.sort_by_key(|member| get_address(member));
        members.dedup_by_key(|member| get_address(member));
        members
    }

    /// Returns the old member with this name, id or URL, if there is one. Fails if that member itself answers. Warns if something
    /// at its address does not say what it is.
    pub async fn choose_gone(
        &self,
        cluster: &dyn RecoveryClient,
        who: &str,
        warn: impl Fn(&str),
    ) -> Result<Option<&Member>, Failure> {
        let mut meant = self.list();
        meant.retain(|old| who == old.name || who == name_for_removal(old) || list_urls(old).any(|url| url == who));
        match meant[..] {
            _ if who.is_empty() => Ok(None),
            [] => Ok(None),
            [member] => match self.look_at(cluster, member).await {
                None | Some(Fact::No) => Ok(Some(member)),
                Some(Fact::Yes) => Err(self.refuse_running(member)),
                Some(Fact::Unknown) => {
                    warn(&describe_stranger(member, Fact::Unknown));
                    Ok(Some(member))
                }
            },
            _ => {
                let labels: Vec<_> = meant.into_iter().map(describe_old).collect();
                let text = format!("several old members are called {who}: {}", labels.join(", "));
                Err(Failure::bad_input(text).hint("give the URL"))
            }
        }
    }

    /// Takes the members at this node's addresses off the list.
    pub async fn take_off(&self, cluster: &dyn RecoveryClient, node: &Member) -> Result<()> {
        self.mark(cluster, |old| (old.id == node.id && old.id != MemberId(0)) || shares_address(old, node)).await
    }

    /// Takes off the old members whose addresses the cluster's own members have, so that they stay off when those members leave.
    /// A failure only brings back a warning.
    pub async fn take_off_succeeded(&self, cluster: &dyn RecoveryClient) {
        let _ = self.mark(cluster, |member| self.has_successor(member)).await;
    }

    /// Returns the addresses of old members at which an etcd runs.
    pub async fn find_running(&self, cluster: &dyn RecoveryClient) -> Vec<Returnee> {
        let asked = self
            .list()
            .into_iter()
            .map(async |member| Some(Returnee { is_old: self.look_at(cluster, member).await?, member: member.clone() }));
        let mut running: Vec<_> = join_all(asked).await.into_iter().flatten().collect();
        // A new member may have begun to join at such an address.
        if !running.is_empty()
            && let Ok(latest) = cluster.member_list(&self.endpoint).await
        {
            running.retain(|found| !latest.members.iter().any(|member| shares_address(&found.member, member)));
        }
        running
    }

    /// Returns the findings about the old members. Of those in `explained`, another finding says that they run.
    pub(super) fn explain(&self, running: &[Returnee], explained: &[MemberId]) -> Vec<Cause> {
        let mut causes = Vec::new();
        for Returnee { member, is_old } in running.iter().filter(|found| !explained.contains(&found.member.id)) {
            let mut cause = Cause::new(Severity::Error, Code::OldMemberRuns, describe_stranger(member, *is_old));
            if *is_old == Fact::Yes {
                let Problem { message, hints } = self.refuse_running(member).problem;
                (cause.message, cause.next_steps) = (message, hints);
            } else {
                cause = cause.then("find out whose that machine is now, and keep this cluster's clients away from it").then(
                    message!(
                        "if the old member's data is permanently lost, take it off the list: {}",
                        describe_removal(member)
                    ),
                );
            }
            causes.push(cause);
        }

        // The steps below are for the old nodes, and such an address may be somebody else's machine by now.
        let is_doubtful = |old: &Member| running.iter().any(|found| found.member == *old && found.is_old != Fact::Yes);
        let entries: Vec<_> = self.list_entries().collect();
        for group in entries.chunk_by(|one, other| one.run == other.run) {
            let voters: Vec<_> = group.iter().map(|entry| &entry.member).filter(|old| is_known_voter(old)).collect();
            if voters.len() >= group[0].quorum.max(1) {
                let mut cause = self.explain_quorum(&voters);
                if voters.iter().copied().any(is_doubtful) {
                    cause.next_steps.remove(0);
                }
                causes.push(cause);
            }
        }
        causes
    }

    fn list_entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(|entry| !self.has_successor(&entry.member))
    }

    /// A member that was only added may be waiting beside the old data.
    fn has_successor(&self, old: &Member) -> bool {
        self.current.members.iter().any(|member| member.started() && shares_address(old, member))
    }

    async fn mark(&self, cluster: &dyn RecoveryClient, is_cleaned: impl Fn(&Member) -> bool) -> Result<()> {
        for entry in self.entries.iter().filter(|entry| is_cleaned(&entry.member)) {
            cluster.mark_cleaned(&self.endpoint, &entry.key).await?;
        }
        Ok(())
    }

    /// Returns `None` if nothing runs at the member's addresses, and otherwise whether that is an old member.
    async fn look_at(&self, cluster: &dyn RecoveryClient, old: &Member) -> Option<Fact> {
        let at_peer_ports = old.peer_urls.iter().map(async |url| {
            cluster.listens(url).await.then_some(())?;
            let list = cluster.peer_members(url).await.ok();
            Some(list.map(|list| list.cluster_id == self.current.cluster_id || list.get(old.id).is_some()).into())
        });
        // A firewall may close the peer port, and a client URL may be a virtual address that leads to this cluster.
        let at_client_ports = old.client_urls.iter().map(async |url| match cluster.status(url).await {
            Ok(status) if self.current.get(status.member_id).is_some() => None,
            Ok(status) => Some((status.cluster_id == self.current.cluster_id || status.member_id == old.id).into()),
            Err(error) => (error.class() == Class::Fatal && !old.peer_urls.is_empty()).then_some(Fact::Unknown),
        });
        let (of_peers, of_clients) = futures::join!(join_all(at_peer_ports), join_all(at_client_ports));
        let answers: Vec<Fact> = of_peers.into_iter().chain(of_clients).flatten().collect();
        [Fact::Yes, Fact::No, Fact::Unknown].into_iter().find(|fact| answers.contains(fact))
    }

    fn refuse_running(&self, member: &Member) -> Failure {
        let text = format!("an etcd runs at the address of {}, which a recovery has left behind", describe_old(member));
        Failure::refusal(Code::OldMemberRuns, text)
            .hint(message!("run {} on that node", describe_leave(&self.endpoint)))
            .hint("until then, keep all clients away from that address, because they could see other data there")
    }

    fn explain_quorum(&self, voters: &[&Member]) -> Cause {
        let name = |old: &&Member| if old.started() { old.label() } else { describe_old(old) };
        let mut names: Vec<_> = voters.iter().map(name).collect();
        names.sort();
        let names = names.join(", ");
        let message =
            format!("since a recovery, nobody has cleaned the nodes of {names}, which could form a second cluster");
        let removals: Vec<_> = voters.iter().map(|old| message!("{} for {}", describe_removal(old), name(old))).collect();
        Cause::new(Severity::Warning, Code::OldMembersLeft, message)
            .then(message!("power on one of those nodes at a time, and run {} there", describe_leave(&self.endpoint)))
            .then(message!(
                "only if a node's data is permanently lost, take it off the list: {}",
                Message::join(&removals, ", ")
            ))
    }
}

/// Returns the finding for a list that cannot be read, unless the next look may well succeed.
pub(super) fn explain_unread(error: &OriginsError) -> Option<Cause> {
    let is_lasting = match error {
        OriginsError::Later(_) => true,
        OriginsError::Unreadable(error) => matches!(error.reason, Reason::PermissionDenied | Reason::Other),
    };
    is_lasting.then(|| Cause::new(Severity::Info, Code::OldMembersUnknown, OldMembers::describe_unread(error)))
}

/// Describes what answers at an old member's address, if that is not known to be the old member.
fn describe_stranger(member: &Member, is_old: Fact) -> String {
    let place = format!("the address of {}, which a recovery has left behind", describe_old(member));
    match is_old {
        Fact::No => format!("an etcd of another cluster runs at {place}"),
        Fact::Yes | Fact::Unknown => {
            format!("something answers at {place}; runner cannot tell whether that is the old member")
        }
    }
}

/// Returns an old member's name with its address.
pub fn describe_old(member: &Member) -> String {
    let address = one_line(get_address(member), MAX_SHOWN_CHARS);
    if member.started() && !member.peer_urls.is_empty() { format!("{} ({address})", member.label()) } else { address }
}

/// A member of the new cluster may have the old member's name.
fn name_for_removal(member: &Member) -> String {
    if member.id == MemberId(0) { get_address(member).to_owned() } else { member.id.to_string() }
}

fn describe_removal(member: &Member) -> Message {
    runner!(Remove, quote_for_shell(&name_for_removal(member))).into()
}

fn is_known_voter(member: &Member) -> bool {
    member.voter() && !member.peer_urls.is_empty()
}

fn list_urls(member: &Member) -> impl Iterator<Item = &String> {
    member.peer_urls.iter().chain(&member.client_urls)
}

fn get_address(member: &Member) -> &str {
    list_urls(member).next().map_or("", String::as_str)
}

/// Client URLs count only where nothing else is known: members on different machines may all advertise a loopback address.
fn shares_address(old: &Member, other: &Member) -> bool {
    let as_list = MemberList { cluster_id: 0, members: vec![other.clone()] };
    as_list.using_peer_url(&old.peer_urls).is_some()
        || (old.peer_urls.is_empty() && old.client_urls.iter().any(|url| other.client_urls.contains(url)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::testing::Plain as _;

    #[test]
    fn the_words_are_pinned() {
        let make_entry = |number: u64| {
            let (name, peer_urls) = (format!("m{number}"), vec![format!("http://m{number}:2380")]);
            let member = Member { id: MemberId(number), name, peer_urls, client_urls: Vec::new(), learner: false };
            Entry { key: String::new(), run: "RUN".to_owned(), quorum: 2, member }
        };
        let old =
            OldMembers { endpoint: "URL".to_owned(), entries: Vec::from([0, 2].map(make_entry)), ..OldMembers::default() };
        let explain = |is_old| old.explain(&[Returnee { member: make_entry(2).member, is_old }], &[]);
        let causes = [Fact::Yes, Fact::No, Fact::Unknown].map(explain).concat();
        let lines = causes
            .into_iter()
            .flat_map(|it| [format!("{} [{}]", it.message.plain(), it.code)].into_iter().chain(it.next_steps.plain()));
        insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"), @r"
        an etcd runs at the address of m2 (http://m2:2380), which a recovery has left behind [old-member-runs]
        run `runner leave --endpoints=URL` on that node
        until then, keep all clients away from that address, because they could see other data there
        since a recovery, nobody has cleaned the nodes of m0, m2, which could form a second cluster [old-members-left]
        power on one of those nodes at a time, and run `runner leave --endpoints=URL` there
        only if a node's data is permanently lost, take it off the list: `runner remove http://m0:2380` for m0, `runner remove 2` for m2
        an etcd of another cluster runs at the address of m2 (http://m2:2380), which a recovery has left behind [old-member-runs]
        find out whose that machine is now, and keep this cluster's clients away from it
        if the old member's data is permanently lost, take it off the list: `runner remove 2`
        since a recovery, nobody has cleaned the nodes of m0, m2, which could form a second cluster [old-members-left]
        only if a node's data is permanently lost, take it off the list: `runner remove http://m0:2380` for m0, `runner remove 2` for m2
        something answers at the address of m2 (http://m2:2380), which a recovery has left behind; runner cannot tell whether that is the old member [old-member-runs]
        find out whose that machine is now, and keep this cluster's clients away from it
        if the old member's data is permanently lost, take it off the list: `runner remove 2`
        since a recovery, nobody has cleaned the nodes of m0, m2, which could form a second cluster [old-members-left]
        only if a node's data is permanently lost, take it off the list: `runner remove http://m0:2380` for m0, `runner remove 2` for m2
        ");
    }
}
