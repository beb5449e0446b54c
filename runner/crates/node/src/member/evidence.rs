//! Finds this node's members. A running process counts first, then the ids in the data, then what would start etcd. A journal outweighs
//! none of these. It adds the connection, and it says which member a state folder is about.

use runner_core::pipeline::Failure;
use runner_launch::foreign::{
    DEFAULT_PEER_URL, Described, Launch, Starter, find_processes, find_starters, read_config_file,
};
use runner_launch::{ProcessConfig, StaticPodConfig, is_sealed, resolved};

use super::moved_data::follow_unit;
use super::node_member::{NodeMember, StartedBy, list_labels};
use super::supervisor::Supervisor;
use crate::defaults::Defaults;
use crate::host::Host;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::Connection;
use crate::state::StateDir;

/// The members that a command may be about.
#[derive(Default)]
pub(crate) struct Evidence {
    pub(crate) members: Vec<NodeMember>,
    /// A sentence for each starter that was passed over, although it may start an etcd.
    pub(crate) warnings: Vec<String>,
    /// The same for those that matter only if no member is found.
    doubts: Vec<String>,
    /// Why a journal or a starter of etcd cannot be read. Its member may be the one that is meant.
    unreadable: Vec<Failure>,
    /// Says that the state folder's member has left, and names the other members of this node.
    pub(crate) stranger: Option<Failure>,
}

/// An etcd's options, with what starts it.
struct Sighting {
    described: Described,
    launcher: ChosenLauncher,
    started_by: StartedBy,
    is_running: bool,
    is_off: bool,
}

impl Evidence {
    /// Finds the members that have this name, or all. Changes nothing, and takes no lock.
    pub(crate) async fn collect(folder: &StateDir, name: Option<&str>, connection: Connection<'_>, host: &dyn Host) -> Self {
        let is_meant = |other: &String| name.is_none_or(|name| name == other);
        let mut evidence = Self::default();
        for name in folder.installed_members().into_iter().filter(is_meant) {
            match NodeMember::from_journal(folder.member(&name)) {
                Ok(member) => evidence.members.extend(member),
                Err(failure) => evidence.unreadable.push(failure),
            }
        }
        for member in &mut evidence.members {
            evidence.unreadable.extend(follow_unit(member, host).await.err());
        }
        let is_proved = |member: &NodeMember| match &member.config.launcher {
            _ if member.started_by != StartedBy::Runner => false,
            ChosenLauncher::Process(_) => true,
            launcher => launcher.own_path().is_some(),
        };
        if !evidence.members.is_empty() && evidence.members.iter().all(is_proved) {
            return evidence;
        }

        let has_broken_journal = !evidence.unreadable.is_empty();
        let mut found = evidence.look(folder, connection, host.defaults()).await;
        let mut unmatched = Vec::new();
        for recorded in std::mem::take(&mut evidence.members) {
            let is_own = matches!(recorded.started_by, StartedBy::Runner | StartedBy::Operator);
            match found.iter().position(|member| member.continues(&recorded)) {
                Some(at) if !is_proved(&recorded) && found[at].outweighs(is_own) => found[at].learn_from(recorded),
                _ => unmatched.push(recorded),
            }
        }
        found.retain(|member| is_meant(&member.plan.name) && (unmatched.is_empty() || !member.runs.is_empty()));
        // A starter that is not understood matters only if nothing says which member is meant.
        if !has_broken_journal && (name.is_some() || !unmatched.is_empty() || found.iter().any(NodeMember::is_recorded)) {
            evidence.unreadable.clear();
        }
        let former: Vec<_> = folder.former_members().into_iter().filter(is_meant).collect();
        let is_known =
            |member: &NodeMember| !member.runs.is_empty() || former.iter().any(|name| has_succeeded(member, folder, name));
        if !former.is_empty() && !found.is_empty() && !found.iter().any(is_known) {
            evidence.stranger = Some(explain_stranger(folder, &former, &std::mem::take(&mut found)));
        }
        evidence.members = [unmatched, found].concat();
        evidence
    }

    /// Finds the members that need no journal to be known, also those that have lost their data.
    pub(crate) async fn look(
        &mut self,
        folder: &StateDir,
        connection: Connection<'_>,
        defaults: &Defaults,
    ) -> Vec<NodeMember> {
        let mut sightings = self.collect_sightings(defaults).await;
        // A starter that only fails at the seal starts no member.
        sightings.retain(|sighting| !is_sealed(&sighting.described.member.data_dir));
        let running: Vec<_> =
            sightings.iter().filter(|it| it.is_running).map(|it| it.described.member.data_dir.clone()).collect();

        let mut ranked = Vec::new();
        for Sighting { described, launcher, started_by, is_off, .. } in sightings {
            // A container engine runs its unit's etcd outside of that unit.
            let is_running = running.contains(&described.member.data_dir);
            let member = NodeMember::from_options(described, (launcher, started_by), folder, connection, defaults);
            let (is_stray, has_starter) = match member.started_by {
                StartedBy::Process(_) => (member.identity.is_none(), false),
                StartedBy::Nothing => (member.identity.is_none() || member.is_data_in_use().await, false),
                _ => (is_off && member.identity.is_none(), true),
            };
            let rank = (member.supervisor().is_none(), !is_running, member.identity.is_none(), !has_starter, is_off);
            ranked.extend((!is_stray).then_some((rank, is_running, member)));
        }
        ranked.sort_by_key(|(rank, ..)| *rank);

        let has_configured = ranked.iter().any(|(.., member)| !member.has_default_address());
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let mut members: Vec<NodeMember> = Vec::new();
        for (_, is_running, member) in ranked {
            // A package that was installed for its etcdctl, or a developer's etcd.
            let is_idle_package = !is_running && [&host, "default"].contains(&&*member.plan.name);
            if has_configured
                && member.has_default_address()
                && (is_idle_package || matches!(member.started_by, StartedBy::Process(_)))
            {
                self.warnings.push(format!("passed over {}, which has etcd's default address", member.label()));
            } else if !members.iter().any(|other| other.overlaps(&member)) {
                members.push(member);
            }
        }
        members.sort_by(|one, other| one.plan.name.cmp(&other.plan.name));
        members
    }

    async fn collect_sightings(&mut self, defaults: &Defaults) -> Vec<Sighting> {
        let mut sightings = Vec::new();
        let without_launcher = |described: Described, started_by, is_running| {
            let launcher = ChosenLauncher::Process(ProcessConfig { member: described.member.clone(), ..Default::default() });
            Sighting { described, launcher, started_by, is_running, is_off: false }
        };
        for (supervisor, file) in Supervisor::find_all(&defaults.data_dir) {
            match read_config_file(&file) {
                Ok(described) => sightings.push(without_launcher(described, StartedBy::Supervisor(supervisor), false)),
                Err(problem) => self.pass_over(supervisor.program, &problem.message, true),
            }
        }

        // A journal may lead to a unit of any name, and to a kubelet with another folder.
        let (mut kubelet, mut units) = (defaults.locate_kubelet(), Vec::new());
        for member in &self.members {
            match &member.config.launcher {
                ChosenLauncher::StaticPod(pod) => kubelet.clone_from(pod),
                ChosenLauncher::ForeignUnit(config) => units.push(config.unit.clone()),
                _ => {}
            }
        }
        for Starter { label, member, is_running, is_off, .. } in find_starters(&kubelet, &units).await {
            let (launcher, described) = match member {
                Ok((Launch::Pod(config), described)) => (ChosenLauncher::StaticPod(config), described),
                Ok((Launch::Unit(config), described)) => (ChosenLauncher::ForeignUnit(config), described),
                // A journal knows what the unit's script started while it ran.
                Err(unread)
                    if !unread.is_etcd
                        && let Some(member) = self.members.iter_mut().find(|member| member.has_unit(&label)) =>
                {
                    member.started_by = StartedBy::Tool(label);
                    continue;
                }
                Err(unread) => {
                    self.pass_over(&label, &unread.reason, unread.is_etcd && !is_off);
                    continue;
                }
            };
            sightings.push(Sighting { described, launcher, started_by: StartedBy::Tool(label), is_running, is_off });
        }

        // An etcd at another port may be a developer's.
        let (port, usual_data) = (format!(":{}", defaults.client_port), resolved(&defaults.data_dir));
        for (pid, described) in find_processes() {
            if described.member.data_dir == usual_data
                || described.spec.client_urls.iter().any(|url| url.trim_end_matches('/').ends_with(&port))
            {
                sightings.push(without_launcher(described, StartedBy::Process(pid), true));
            }
        }
        // Data whose manifest was moved away. The kubelet may still hold its pod.
        let described = Described::of_data(usual_data);
        let launcher = ChosenLauncher::StaticPod(StaticPodConfig { member: described.member.clone(), ..kubelet });
        sightings.push(Sighting { described, launcher, started_by: StartedBy::Nothing, is_running: false, is_off: true });
        sightings
    }

    fn pass_over(&mut self, starter: &str, reason: &str, is_etcd: bool) {
        let text = format!("cannot tell what {starter} starts: {reason}");
        if is_etcd {
            self.unreadable.push(Failure::bad_input(text.clone()).hint(
                "fix that, or take away what nobody needs; if this command is about another member of this node, give its --name",
            ));
        }
        if is_etcd { &mut self.warnings } else { &mut self.doubts }.push(text);
    }

    /// Returns the member for a command that changes it, or `None` if there is none. Guesses none of several.
    pub(crate) fn choose(&mut self) -> Result<Option<NodeMember>, Failure> {
        if let Some(failure) = self.unreadable.first().filter(|_| self.stranger.is_none()) {
            return Err(failure.clone());
        }
        let labels = list_labels(&self.members);
        match self.members.as_slice() {
            [one, other, ..] if one.plan.name == other.plan.name => Err(Failure::bad_input(format!(
                "members of this node share a name: {labels}"
            ))
            .hint("for the one that is not in use, take away its manifest or mask its unit, and move its data aside")),
            [_, _, ..] => {
                Err(Failure::bad_input(format!("this node has several members: {labels}")).hint("choose one with --name"))
            }
            _ => Ok(self.members.pop()),
        }
    }

    /// Names what was not understood, in a failure to find a member or its starter.
    pub(crate) fn explain(&self, mut failure: Failure) -> Failure {
        failure.hints.splice(..0, self.list_doubts().cloned());
        failure
    }

    /// Returns a sentence for each starter that was passed over.
    pub(crate) fn list_doubts(&self) -> impl Iterator<Item = &String> {
        self.warnings.iter().chain(&self.doubts)
    }

    pub(crate) fn has_doubts(&self) -> bool {
        self.list_doubts().next().is_some()
    }
}

impl NodeMember {
    /// Whether this tells more than a journal does. Of runner's own member, only another tool's starter does.
    fn outweighs(&self, is_own: bool) -> bool {
        match self.started_by {
            StartedBy::Tool(_) => self.config.launcher.own_path().is_none() || !is_own,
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

    fn has_unit(&self, name: &str) -> bool {
        matches!(&self.config.launcher, ChosenLauncher::ForeignUnit(config) if config.unit == name)
    }

    async fn is_data_in_use(&self) -> bool {
        match self.config.launcher.installation() {
            Some(installation) => installation.is_data_in_use().await,
            None => false,
        }
    }
}

/// Whether the member has the data directory of the one that has left under this name: its tool has added the node again.
fn has_succeeded(member: &NodeMember, folder: &StateDir, name: &str) -> bool {
    let config = folder.member(name).read_last_left().and_then(|run| RunConfig::of_state(&run).ok());
    config.is_some_and(|(_, config)| config.launcher.data_dir().map(resolved) == member.data_dir())
}

fn explain_stranger(folder: &StateDir, former: &[String], others: &[NodeMember]) -> Failure {
    let text = format!("the member in {} has left, and is not {}", folder.path.display(), list_labels(others));
    let flag =
        if others.iter().any(|other| former.contains(&other.plan.name)) { "another --state-dir" } else { "its --name" };
    Failure::bad_input(text).hint(format!("only if you mean that other member, give {flag}"))
}
