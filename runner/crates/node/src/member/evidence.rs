//! Collects the evidence about this node's members: journals, processes, data, units and manifests. `choice` says what follows.

use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message};
use runner_launch::foreign::{Described, Launch, Starter, read_config_file};
use runner_launch::{ProcessConfig, StaticPodConfig, is_sealed, resolved};

use super::choice::{self, Candidate, Choice, GoneMember};
use super::moved_data::follow_unit;
use super::node_member::{NodeMember, StartedBy, list_labels};
use super::supervisor::Supervisor;
use crate::connection::trust::Connection;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::StateDir;

/// The members that a command may be about.
#[derive(Default)]
pub(crate) struct Evidence {
    pub(crate) members: Vec<NodeMember>,
    /// A sentence for each starter that was passed over, although it may start an etcd.
    pub(crate) warnings: Vec<Message>,
    /// The same for those that matter only if no member is found.
    doubts: Vec<Message>,
    /// The enabled units among those, which runner can read once their etcd runs.
    stopped_units: Vec<String>,
    /// Why a journal or a starter of etcd cannot be read. Its member may be the one that is meant.
    unreadable: Vec<Failure>,
    /// Says that the state folder's member is gone, and names the other members of this node.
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
        let mut recorded = Vec::new();
        for name in folder.installed_members().into_iter().filter(is_meant) {
            match NodeMember::from_journal(folder.member(&name)) {
                Ok(member) => recorded.extend(member),
                Err(failure) => evidence.unreadable.push(failure),
            }
        }
        for member in &mut recorded {
            evidence.unreadable.extend(follow_unit(member, host).await.err());
        }
        if !recorded.is_empty() && recorded.iter().all(NodeMember::has_own_starter) {
            evidence.members = recorded;
            return evidence;
        }

        let has_broken_journal = !evidence.unreadable.is_empty();
        let found = evidence.find_unrecorded(folder, &mut recorded, connection, host).await;
        let former: Vec<_> = folder.list_gone_members().into_iter().filter(|(name, _)| is_meant(name)).collect();
        let describe_former = |(name, run)| {
            let config = MemberSetup::of_state(&run).ok();
            GoneMember { name, data_dir: config.and_then(|(_, config)| config.launcher.data_dir().map(resolved)) }
        };
        let former: Vec<_> = former.into_iter().map(describe_former).collect();

        let Choice { members, strangers } = choice::match_journals(recorded, found, &former, name);
        // A starter that is not understood matters only if nothing says which member is meant.
        if !has_broken_journal && (name.is_some() || members.iter().any(NodeMember::is_recorded)) {
            evidence.unreadable.clear();
        }
        if !strangers.is_empty() {
            evidence.stranger = Some(explain_stranger(folder, &former, &strangers));
        }
        evidence.members = members;
        evidence
    }

    /// Finds the members that need no journal to be known, also those that have lost their data. The `recorded` members may lead to
    /// further units and manifests.
    pub(crate) async fn find_unrecorded(
        &mut self,
        folder: &StateDir,
        recorded: &mut [NodeMember],
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Vec<NodeMember> {
        let defaults = host.defaults();
        let mut candidates = Vec::new();
        for Sighting { described, launcher, started_by, is_running, is_off } in self.collect_sightings(recorded, host).await
        {
            // A starter that only fails at the seal starts no member.
            if is_sealed(&described.member.data_dir) {
                continue;
            }
            let member = NodeMember::from_options(described, (launcher, started_by), folder, connection, defaults);
            // An etcd that uses data without a starter is a sighting of its own.
            if member.started_by == StartedBy::Nothing
                && member.identity.is_some()
                && let Some(installation) = member.installation()
                && installation.is_data_in_use().await
            {
                continue;
            }
            candidates.push(Candidate { member, is_running, is_off });
        }
        let (members, passed_over) = choice::select(candidates, &rustix::system::uname().nodename().to_string_lossy());
        for member in passed_over {
            self.warnings.push(message!("passed over {}, which has etcd's default address", member.label()));
        }
        members
    }

    async fn collect_sightings(&mut self, recorded: &mut [NodeMember], host: &dyn Host) -> Vec<Sighting> {
        let (defaults, backend) = (host.defaults(), host.get_backend());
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
        for member in &*recorded {
            match &member.config.launcher {
                ChosenLauncher::StaticPod(pod) => kubelet.clone_from(pod),
                ChosenLauncher::ForeignUnit(config) => units.push(config.unit.clone()),
                _ => {}
            }
        }
        for Starter { label, member, is_running, is_off, .. } in backend.find_starters(&kubelet, &units).await {
            let (launcher, described) = match member {
                Ok((Launch::Pod(config), described)) => (ChosenLauncher::StaticPod(config), described),
                Ok((Launch::Unit(config), described)) => (ChosenLauncher::ForeignUnit(config), described),
                // A journal knows what the unit's script started while it ran.
                Err(unread)
                    if !unread.is_etcd
                        && let Some(member) = recorded.iter_mut().find(|member| member.has_unit(&label)) =>
                {
                    member.started_by = StartedBy::Tool(label);
                    continue;
                }
                Err(unread) => {
                    self.pass_over(&label, &unread.reason, unread.is_etcd && !is_off);
                    // A disabled unit may be that of a member that must stay down.
                    if label.ends_with(".service") && !unread.is_etcd && !is_off {
                        self.stopped_units.push(label);
                    }
                    continue;
                }
            };
            sightings.push(Sighting { described, launcher, started_by: StartedBy::Tool(label), is_running, is_off });
        }

        // An etcd at another port may be a developer's.
        let (port, usual_data) = (format!(":{}", defaults.client_port), resolved(&defaults.data_dir));
        for (pid, described) in backend.find_processes() {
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

    fn pass_over(&mut self, starter: &str, reason: impl Into<Message>, is_etcd: bool) {
        let reason = reason.into();
        let text = message!("cannot tell what {starter} starts: {}", reason);
        if is_etcd {
            self.unreadable.push(Failure::bad_input(text.clone()).hint(
                "fix that, or take away what nobody needs; if this command is about another member of this node, pass its --name",
            ));
            self.warnings.push(text);
        } else {
            self.doubts.push(text);
        }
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
        let starts = self.stopped_units.iter().map(|unit| {
            let start = format!("`systemctl start {}`", quote_for_shell(unit));
            message!("if {unit} starts this node's member, and the data is still there, run {start}; then run the same command again")
        });
        failure.hints.splice(..0, self.list_doubts().cloned().chain(starts));
        failure
    }

    /// Returns a sentence for each starter that was passed over.
    pub(crate) fn list_doubts(&self) -> impl Iterator<Item = &Message> {
        self.warnings.iter().chain(&self.doubts)
    }

    /// Fails if nothing that runner can read starts a member, and a stopped unit may do so.
    pub(crate) fn check_no_unit_is_stopped(&self, members: &[NodeMember]) -> Result<(), Failure> {
        if self.stopped_units.is_empty() || members.iter().any(|member| member.started_by != StartedBy::Nothing) {
            return Ok(());
        }
        Err(self.explain(Failure::bad_input("runner finds no etcd that runs on this node")).hint("or pass --endpoints"))
    }

    pub(crate) fn has_doubts(&self) -> bool {
        self.list_doubts().next().is_some()
    }
}

impl NodeMember {
    fn has_unit(&self, name: &str) -> bool {
        matches!(&self.config.launcher, ChosenLauncher::ForeignUnit(config) if config.unit == name)
    }
}

fn explain_stranger(folder: &StateDir, gone: &[GoneMember], others: &[NodeMember]) -> Failure {
    let text =
        format!("the member in {} has left or has never joined, and is not {}", folder.path.display(), list_labels(others));
    let has_same_name = others.iter().any(|other| gone.iter().any(|gone| gone.name == other.plan.name));
    let flag = if has_same_name { "another --state-dir" } else { "its --name" };
    Failure::bad_input(text).hint(format!("only if you mean that other member, give {flag}"))
}
