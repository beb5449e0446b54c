//! Chooses this node's members from the evidence. A running process counts first, then the ids in the data, then what would start
//! etcd. A journal outweighs none of these. It adds the connection, and it says which member a state folder is about.

use std::path::PathBuf;

use runner_launch::foreign::DEFAULT_PEER_URL;

use super::node_member::{NodeMember, StartedBy};
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;

#[cfg(test)]
mod tests;

/// A member as one process, unit, manifest or data directory shows it.
pub(super) struct Candidate {
    pub(super) member: NodeMember,
    pub(super) is_running: bool,
    /// Whether nothing starts it at a boot.
    pub(super) is_off: bool,
}

/// A member that has a journal in the state folder, and has left or has never joined.
pub(super) struct GoneMember {
    pub(super) name: String,
    pub(super) data_dir: Option<PathBuf>,
}

/// The members on this node, as a command with one state folder sees them.
pub(super) struct Choice {
    /// Those that the command may be about.
    pub(super) members: Vec<NodeMember>,
    /// Those that it is not about, because the state folder belongs to a member that is gone.
    pub(super) strangers: Vec<NodeMember>,
}

/// Of several candidates for one member, the highest describes the member. The fields count in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    has_supervisor: bool,
    is_running: bool,
    has_data: bool,
    has_starter: bool,
    is_enabled: bool,
}

/// Returns one description of each member, and then the etcds that are passed over because they are hardly members.
pub(super) fn select(mut candidates: Vec<Candidate>, host_name: &str) -> (Vec<NodeMember>, Vec<NodeMember>) {
    // A container engine runs its unit's etcd outside of that unit.
    let running: Vec<_> = candidates.iter().filter(|it| it.is_running).map(|it| it.member.data_dir()).collect();
    for candidate in &mut candidates {
        candidate.is_running = running.contains(&candidate.member.data_dir());
    }
    candidates.retain(|candidate| {
        let rank = candidate.rank();
        rank.has_data || (rank.has_starter && rank.is_enabled)
    });
    candidates.sort_by_key(|candidate| std::cmp::Reverse(candidate.rank()));

    let has_configured = candidates.iter().any(|candidate| !candidate.member.has_default_address());
    let (mut members, mut passed_over) = (Vec::<NodeMember>::new(), Vec::new());
    for Candidate { member, is_running, .. } in candidates {
        // A package that was installed for its etcdctl, or a developer's etcd.
        let is_idle_package = !is_running && [host_name, "default"].contains(&&*member.plan.name);
        let is_loose_process = matches!(member.started_by, StartedBy::Process(_));
        if has_configured && member.has_default_address() && (is_idle_package || is_loose_process) {
            passed_over.push(member);
        } else if !members.iter().any(|other| other.overlaps(&member)) {
            members.push(member);
        }
    }
    members.sort_by(|one, other| one.plan.name.cmp(&other.plan.name));
    (members, passed_over)
}

/// Combines the members in the journals with those that were `found` without one. `name` is the one that the operator has given.
pub(super) fn match_journals(
    recorded: Vec<NodeMember>,
    mut found: Vec<NodeMember>,
    gone: &[GoneMember],
    name: Option<&str>,
) -> Choice {
    let mut members = Vec::new();
    for recorded in recorded {
        match found.iter_mut().find(|member| member.continues(&recorded)) {
            Some(member) if member.outweighs(&recorded) => member.learn_from(recorded),
            _ => members.push(recorded),
        }
    }
    found.retain(|member| name.is_none_or(|name| name == member.plan.name));
    if !members.is_empty() {
        found.retain(|member| !member.runs.is_empty());
    }

    // With the same data directory, another tool has added the node again.
    let is_known =
        |member: &NodeMember| !member.runs.is_empty() || gone.iter().any(|gone| gone.data_dir == member.data_dir());
    if gone.is_empty() || found.iter().any(is_known) {
        members.append(&mut found);
    }
    Choice { members, strangers: found }
}

impl Candidate {
    fn rank(&self) -> Rank {
        Rank {
            has_supervisor: self.member.supervisor().is_some(),
            is_running: self.is_running,
            has_data: self.member.identity.is_some(),
            has_starter: !matches!(self.member.started_by, StartedBy::Process(_) | StartedBy::Nothing),
            is_enabled: !self.is_off,
        }
    }
}

impl NodeMember {
    /// Whether runner starts the member of this journal, so that no other evidence is needed.
    pub(super) fn has_own_starter(&self) -> bool {
        self.started_by == StartedBy::Runner
            && (self.has_own_file || matches!(self.config.launcher, ChosenLauncher::Process(_)))
    }

    /// Whether this is the member of that journal, or its successor. Names do not tell: two clusters on a node may share them.
    fn continues(&self, recorded: &Self) -> bool {
        let has_same_starter = match (&self.config.launcher, &recorded.config.launcher) {
            (ChosenLauncher::ForeignUnit(now), ChosenLauncher::ForeignUnit(then)) => now.unit == then.unit,
            (ChosenLauncher::StaticPod(_), ChosenLauncher::StaticPod(_)) => self.plan.peer_urls == recorded.plan.peer_urls,
            _ => false,
        };
        has_same_starter || self.identity == recorded.identity || self.data_dir() == recorded.data_dir()
    }

    /// Adds what only a journal knows: the connection, the policy, and the members of the past.
    fn learn_from(&mut self, recorded: Self) {
        let (mut trust, launcher) = (self.config.trust.clone(), self.config.launcher.clone());
        match recorded.config.trust {
            stored if stored.insecure == trust.insecure && stored.lost().is_none() => trust = stored,
            stored => trust.user = trust.user.or(stored.user),
        }
        self.config.trust = trust.clone();
        if recorded.plan.name == self.plan.name {
            self.identity = self.identity.or(recorded.identity);
            self.runs = recorded.runs;
        }
        if self.is_recorded() {
            self.config = MemberSetup { trust, launcher, is_adopted: true, ..recorded.config };
            self.plan.endpoints.extend(recorded.plan.endpoints);
        }
    }

    /// Whether this tells more than the journal does. Of runner's own member, only another tool's starter does.
    fn outweighs(&self, recorded: &Self) -> bool {
        let is_own = matches!(recorded.started_by, StartedBy::Runner | StartedBy::Operator);
        match self.started_by {
            _ if recorded.has_own_starter() => false,
            StartedBy::Tool(_) => !self.has_own_file || !is_own,
            StartedBy::Supervisor(_) => true,
            StartedBy::Process(_) => !is_own,
            StartedBy::Runner | StartedBy::Operator | StartedBy::Nothing => false,
        }
    }

    /// Whether both have the same data, ids or address. A further starter or a copy of the data is no further member.
    fn overlaps(&self, other: &Self) -> bool {
        self.data_dir() == other.data_dir()
            || (self.identity.is_some() && self.identity == other.identity)
            || self.plan.peer_urls.iter().any(|url| other.plan.peer_urls.contains(url))
    }

    fn has_default_address(&self) -> bool {
        self.plan.peer_urls == [DEFAULT_PEER_URL]
    }
}
