//! An operator who does what runner prints. Where a hint has a condition, the operator looks whether it holds.
//!
//! The operator goes by codes, commands, flags and the names of members, and never by the words around them.

use std::sync::Arc;
use std::time::Duration;

use runner_core::Failure;
use runner_core::cluster::MemberList;
use runner_core::code::Code;
use runner_core::diagnosis::{Diagnosis, Known, diagnose};
use runner_core::message::Message;
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Interrupt, RunLimits, RunPlan};
use runner_core::ports::Identity;
use runner_core::terms::{Outcome, Step};
use tokio::sync::Notify;

use super::client::Client;
use super::node::{HICCUP, SimulatedNode};
use super::world::{Process, World, make_member};
use crate::{Clues, GivenPrograms, LocalMember, Proposal, Recovery, RecoveryHost, RecoveryJournal, Request, Snapshot};

const BUMP: u64 = 1_000_000_000;
const MAX_COMMANDS: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    OwnData,
    Snapshot,
}

pub(super) struct Operator {
    world: World,
    host: usize,
    request: Request,
}

struct Unheard;

impl RecoveryHost for Unheard {
    fn begin_step(&self, _: Step, _: &str) {}

    fn warn(&self, _: &Message) {}

    fn record_member(&self, _: &Recovery, _: Identity, _: MemberList) -> Result<(), Failure> {
        Ok(())
    }
}

/// Returns the words after `runner` of each command in a text.
fn list_commands(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').filter_map(|piece| piece.strip_prefix("runner "))
}

/// Returns the hosts whose members a text names.
fn list_hosts(text: &str) -> impl Iterator<Item = usize> {
    text.split([' ', ',', ':']).filter_map(|word| word.strip_prefix('m')?.parse().ok())
}

/// Returns the hosts that are named in the hints with this command.
fn list_hosts_for<'a>(command: &str, hints: impl IntoIterator<Item = &'a Message>) -> Vec<usize> {
    let with_command =
        hints.into_iter().map(Message::plain).filter(|hint| list_commands(hint).any(|words| words == command));
    with_command.flat_map(|hint| list_hosts(&hint).collect::<Vec<_>>()).collect()
}

/// Returns the hosts for which the hints offer `--ignore-member`.
fn list_ignorable(hints: &[String]) -> Vec<usize> {
    let values = hints.iter().flat_map(|hint| hint.split("--ignore-member ").skip(1));
    values.filter_map(|rest| list_hosts(rest.split(' ').next()?).next()).collect()
}

fn make_request(snapshot: Option<&str>) -> Request {
    Request {
        snapshot: snapshot.map(|path| Snapshot::describe(path.into(), BUMP)),
        revision_bump: BUMP,
        ..Request::default()
    }
}

impl Operator {
    pub(super) fn new(world: &World, host: usize, source: Source) -> Self {
        let mut request = make_request((source == Source::Snapshot).then_some("/backup.db"));
        if !world.lock().has_etcdutl {
            request.revision_bump = 0;
        }
        Self { world: world.clone(), host, request }
    }

    pub(super) fn give_up_newer_data(&mut self) {
        self.request.ignores_newer = true;
    }

    /// Goes to the node that `status` names, unless this operator wants to restore a snapshot.
    pub(super) async fn ask_status_first(&mut self) {
        if self.request.snapshot.is_none() && !self.request.ignores_newer {
            self.host = self.find_named_survivor().await.unwrap_or(self.host);
        }
    }

    pub(super) async fn find_named_survivor(&self) -> Option<usize> {
        let diagnosis = self.ask_status(self.host).await?;
        let steps = diagnosis.causes.iter().flat_map(|cause| &cause.next_steps);
        list_hosts_for("recover", steps).into_iter().find(|_| diagnosis.newest.is_some())
    }

    /// Runs commands until runner leaves nothing to do. Fails if a refusal has no way on, or leads in a circle.
    pub(super) async fn work(&mut self) -> Result<(), String> {
        let mut refused = Vec::new();
        for _ in 0..MAX_COMMANDS {
            let kill = Arc::new(Notify::new());
            let ended = tokio::select! {
                ended = self.recover(&kill) => ended,
                () = kill.notified() => {
                    self.world.lock().hosts[self.host].claim = None;
                    self.world.lock().story.push("  killed".to_owned());
                    continue;
                }
            };
            let Err(failure) = ended else { return Ok(()) };
            let text = format!("{}; {}", failure.write_headline().plain(), failure.hints.plain().join("; "));
            self.world.lock().story.push(format!("  m{}: {text}", self.host));
            let refusal = (self.host, self.request.clone(), text.clone());
            if refused.contains(&refusal) {
                return Err("the hints lead in a circle".to_owned());
            }
            refused.push(refusal);
            if !self.follow(&failure).await? {
                return Ok(());
            }
        }
        Err("the hints do not end".to_owned())
    }

    /// Returns whether there is a further `runner recover` to run.
    async fn follow(&mut self, error: &Failure) -> Result<bool, String> {
        let no_way_on = || "a refusal has no way on".to_owned();
        let hints = error.hints.plain();
        let commands: Vec<_> = hints.iter().flat_map(|hint| list_commands(hint)).collect();
        let Some(code) = error.code() else {
            return match error.outcome {
                _ if error.message.plain().contains(HICCUP) || commands.contains(&"resume") => Ok(true),
                Outcome::BadInput if RecoveryJournal::lock(&self.world.make_state_folder(self.host)).is_err() => Ok(false),
                _ => self.restore_as_suggested(&commands).map(|()| true).ok_or_else(no_way_on),
            };
        };
        let ignorable = list_ignorable(&error.hints.plain());
        if ignorable.iter().any(|host| self.world.lock().find_cluster(*host).is_some()) {
            return Ok(false);
        }

        let other_survivor = list_hosts_for("recover", &error.hints).first().copied();
        match code {
            Code::ClusterHasQuorum | Code::OtherClusterHasQuorum | Code::SnapshotSourceWorks | Code::RecoveryUnderWay => {
                return Ok(false);
            }
            // Members that are a quorum find each other at once here.
            Code::MajorityLeft => {
                if commands.contains(&"start") {
                    self.world.lock().start(self.host);
                }
                return Ok(false);
            }
            Code::NewerDataElsewhere | Code::SnapshotLacksWrites | Code::SurvivorHasPrecedence => match other_survivor {
                Some(host) => (self.host, self.request) = (host, make_request(None)),
                None if commands.contains(&"recover") => self.request.snapshot = None,
                None if commands.contains(&"snapshot") => return Ok(false),
                None => return Err(no_way_on()),
            },
            Code::SurvivorIsCorrupt | Code::SurvivorIsLearner | Code::SurvivorDataUnusable | Code::SurvivorNotInItsData => {
                self.restore_as_suggested(&commands).ok_or_else(no_way_on)?;
            }
            Code::DataNotComparable => self.choose_survivor(list_hosts_for("status", &error.hints)).await?,
            Code::MemberUnaskable if !ignorable.is_empty() => {
                self.request.ignored_members.extend(ignorable.iter().map(|host| format!("m{host}")));
            }
            _ => return Err(no_way_on()),
        }
        Ok(true)
    }

    fn restore_as_suggested(&mut self, commands: &[&str]) -> Option<()> {
        match commands.iter().find_map(|words| words.strip_prefix("recover --snapshot "))? {
            "FILE" => self.request = make_request(Some("/backup.db")),
            path => self.request.snapshot = make_request(Some(path)).snapshot,
        }
        Some(())
    }

    /// Compares the revisions that runner shows on this host and on the `others`.
    async fn choose_survivor(&mut self, others: Vec<usize>) -> Result<(), String> {
        let own = match (&self.request.snapshot, self.world.lock()) {
            (Some(snapshot), state) if snapshot.path.ends_with("backup.db") => state.snapshot.clone(),
            (_, state) => state.hosts[self.host].data.clone(),
        };
        let mut best = (own.ok_or("there is no data to compare")?.revision, self.host);
        for host in others {
            let Some(data) = self.world.lock().hosts[host].data.clone() else { continue };
            let causes = self.ask_status(host).await.into_iter().flat_map(|diagnosis| diagnosis.causes);
            let mut texts = causes.flat_map(|cause| [cause.message].into_iter().chain(cause.next_steps));
            // A recovery may have begun or ended meanwhile, which the next command tells.
            if data.revision > best.0 && texts.any(|text| text.plain().contains(&data.position().to_string())) {
                best = (data.revision, host);
            }
        }
        if best.1 != self.host {
            (self.host, self.request) = (best.1, make_request(None));
        }
        self.request.survivor = Some(format!("m{}", self.host));
        Ok(())
    }

    pub(super) async fn ask_status(&self, host: usize) -> Option<Diagnosis> {
        let data = self.world.lock().hosts[host].data.clone()?;
        let is_serving = self.world.lock().hosts[host].process == Process::Serving;
        let known = Known {
            endpoints: if is_serving { make_member(host, 0, false).client_urls } else { Vec::new() },
            own: Some(data.id),
            holdings: Some(data.describe(false)),
            list: Some(MemberList { cluster_id: data.cluster_id, members: data.members }),
            ..Known::default()
        };
        let diagnosis = diagnose(&Client { world: self.world.clone(), host }, &known).await;
        let lines: Vec<_> = diagnosis
            .causes
            .iter()
            .flat_map(|cause| [&cause.message].into_iter().chain(&cause.next_steps))
            .cloned()
            .collect();
        self.world.lock().story.push(format!("m{host}: status: {}", lines.plain().join("; ")));
        Some(diagnosis)
    }

    /// Does what `runner recover --yes` does.
    async fn recover(&self, kill: &Arc<Notify>) -> Result<(), Failure> {
        let (world, host) = (&self.world, self.host);
        let number = {
            let mut state = world.lock();
            state.story.push(format!("m{host}: recover {:?}", self.request));
            state.commands += 1;
            state.commands
        };
        let folder = world.make_state_folder(host);
        let journal = RecoveryJournal::lock(&folder)?;
        let local = LocalMember {
            plan: make_plan(host, number),
            node: Box::new(SimulatedNode { world: world.clone(), host, kill: Arc::clone(kill) }),
            cluster: Arc::new(Client { world: world.clone(), host }),
            client_name: None,
        };
        let mut recovery = match Recovery::find_unfinished(&folder)? {
            Some(unfinished) => unfinished,
            None => {
                // A founder's journal lists only itself.
                let clues = Clues { remembered: vec![make_member(host, 0, false)], ..Clues::default() };
                let proposal =
                    Proposal::make(&local, self.request.clone(), GivenPrograms::default(), &clues, &journal).await?;
                self.accept(&proposal.warnings.join("\n"));
                proposal.accept(&local, &journal, serde_json::Value::Null).await?
            }
        };
        crate::run(&local, &journal, &mut recovery, Duration::from_secs(60), &Interrupt::default(), &Unheard).await
    }

    fn accept(&self, risks: &str) {
        let mut state = self.world.lock();
        state.was_warned_of_gap |= risks.contains("there is no fence");
        state.was_warned_of_revisions |= risks.contains("revisions may go back");
        let is_given_up =
            |host: &usize| self.request.ignores_newer || self.request.ignored_members.contains(&format!("m{host}"));
        let given_up = (0..state.hosts.len()).filter(is_given_up);
        state.given_up.extend(given_up);
    }
}

/// Returns the plan as a recovery's journal keeps it.
pub(crate) fn encode_plan(plan: &RunPlan) -> serde_json::Value {
    runner_core::pipeline::stored_plan::serialize(plan, serde_json::value::Serializer).unwrap()
}

pub(crate) fn make_plan(host: usize, number: usize) -> RunPlan {
    let member = make_member(host, 0, false);
    RunPlan {
        run: format!("run-{number:03}"),
        peer_urls: member.peer_urls,
        client_urls: member.client_urls,
        ..RunPlan::new(member.name, Vec::new(), RunLimits::default())
    }
}
