//! An operator who does what runner prints. Where a hint has a condition, the operator looks whether it holds.

use std::sync::Arc;
use std::time::Duration;

use runner_core::cluster::MemberList;
use runner_core::diagnosis::{Holdings, Known, diagnose};
use runner_core::pipeline::{Failure, Gate, Identity, Interrupt, JoinPlan, Timeouts};
use tokio::sync::Notify;

use super::client::Client;
use super::node::SimulatedNode;
use super::world::{Process, World, make_member};
use crate::{Clues, GivenPrograms, Host, LocalMember, Proposal, Recovery, RecoveryJournal, Request, Snapshot};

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

impl Host for Unheard {
    fn begin_step(&self, _: &'static str, _: &str) {}

    fn warn(&self, _: &str) {}

    fn record_member(&self, _: &Recovery, _: Identity, _: MemberList) -> Result<(), Failure> {
        Ok(())
    }
}

/// Returns the number after these words.
fn find_number(text: &str, words: &str) -> Option<u64> {
    text.split_once(words)?.1.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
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
        Self { world: world.clone(), host, request: make_request((source == Source::Snapshot).then_some("/backup.db")) }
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
        find_number(&self.ask_status(self.host).await, "`runner recover` on the node of m").map(|host| host as usize)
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
            let text = format!("{}; {}", failure.message, failure.hints.join("; "));
            self.world.lock().story.push(format!("  m{}: {text}", self.host));
            let refusal = (self.host, self.request.clone(), text.clone());
            if refused.contains(&refusal) {
                return Err("the hints lead in a circle".to_owned());
            }
            refused.push(refusal);
            if !self.follow(&text).await? {
                return Ok(());
            }
        }
        Err("the hints do not end".to_owned())
    }

    /// Returns whether there is a further `runner recover` to run.
    async fn follow(&mut self, text: &str) -> Result<bool, String> {
        let says = |words: &str| text.contains(words);
        let ignorable: Vec<_> =
            text.split("--ignore-member m").skip(1).filter_map(|rest| find_number(&format!("m{rest}"), "m")).collect();
        let is_any_working = ignorable.iter().any(|host| self.world.lock().find_cluster(*host as usize).is_some());
        if says("the disk has hiccuped") || says("`runner resume`") {
            return Ok(true);
        } else if says("has a quorum") || says("a recovery is under way") || says("another runner process") || is_any_working
        {
            return Ok(false);
        } else if says("`runner start` starts this node's member") {
            self.world.lock().start(self.host);
            return Ok(false);
        } else if says("which is a quorum") || says("leave the cluster as it is") {
            // Members that are a quorum find each other at once here.
            return Ok(false);
        } else if let Some(host) = find_number(text, "run `runner recover` on the node of m") {
            (self.host, self.request) = (host as usize, make_request(None));
        } else if says("run `runner recover` without --snapshot") {
            self.request.snapshot = None;
        } else if says("`runner recover --snapshot FILE`") {
            self.request = make_request(Some("/backup.db"));
        } else if let Some(host) = find_number(text, "run `runner recover --snapshot /m") {
            self.request.snapshot = make_request(Some(&format!("/m{host}/db"))).snapshot;
        } else if says("add --survivor NAME") {
            self.choose_survivor(text).await?;
        } else if !ignorable.is_empty() {
            self.request.ignored_members.extend(ignorable.iter().map(|host| format!("m{host}")));
        } else {
            return Err("a refusal has no way on".to_owned());
        }
        Ok(true)
    }

    async fn choose_survivor(&mut self, text: &str) -> Result<(), String> {
        let (before, _) = text.split_once(" may have more").unwrap();
        let (ours, names) = before.rsplit_once(", and ").unwrap();
        let mut best =
            (find_number(ours, "has data up to revision ").ok_or("this node's revision is not shown")?, self.host);
        for host in names.split(", ").map(|name| find_number(name, "m").unwrap() as usize) {
            let status = self.ask_status(host).await;
            // A recovery may have begun or ended meanwhile, which the next command tells.
            let revision = find_number(&status, "this node has data up to revision ").unwrap_or(0);
            if revision > best.0 {
                best = (revision, host);
            }
        }
        if best.1 != self.host {
            (self.host, self.request) = (best.1, make_request(None));
        }
        self.request.survivor = Some(format!("m{}", self.host));
        Ok(())
    }

    async fn ask_status(&self, host: usize) -> String {
        let Some(data) = self.world.lock().hosts[host].data.clone() else { return String::new() };
        let is_serving = self.world.lock().hosts[host].process == Process::Serving;
        let known = Known {
            endpoints: if is_serving { make_member(host, 0, false).client_urls } else { Vec::new() },
            own: Some(data.id),
            holdings: Some(Holdings { ids: vec![data.id], position: data.position(), ..Holdings::default() }),
            list: Some(MemberList { cluster_id: data.cluster_id, members: data.members }),
            ..Known::default()
        };
        let diagnosis = diagnose(&Client { world: self.world.clone(), host }, &known).await;
        let lines: Vec<_> =
            diagnosis.causes.into_iter().flat_map(|cause| [vec![cause.message], cause.next_steps].concat()).collect();
        self.world.lock().story.push(format!("m{host}: status: {}", lines.join("; ")));
        lines.join("; ")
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
                self.accept(&proposal.risks.join("\n"));
                proposal.accept(&local, &journal, serde_json::Value::Null).await?
            }
        };
        crate::run(&local, &journal, &mut recovery, Duration::from_secs(60), &Interrupt::default(), &Unheard).await
    }

    fn accept(&self, risks: &str) {
        let mut state = self.world.lock();
        state.was_warned_of_revisions |= risks.contains("revisions may go back");
        let is_given_up =
            |host: &usize| self.request.ignores_newer || self.request.ignored_members.contains(&format!("m{host}"));
        let given_up = (0..state.hosts.len()).filter(is_given_up);
        state.given_up.extend(given_up);
    }
}

fn make_plan(host: usize, number: usize) -> JoinPlan {
    let member = make_member(host, 0, false);
    let plan = serde_json::json!({
        "run": format!("run-{number:03}"), "name": member.name, "peerUrls": member.peer_urls, "clientUrls": member.client_urls,
        "endpoints": [], "gate": Gate::default(), "timeouts": Timeouts::default(), "staleLearner": "wait",
    });
    serde_json::from_value(plan).unwrap()
}
