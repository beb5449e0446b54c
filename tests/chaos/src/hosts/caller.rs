//! A host on which runner is called, and all that it has reported there.

use std::cell::RefCell;
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use runner_harness::{Host, Node, Spawned};
use rustix::process::Signal;
use serde_json::Value;

/// The longest time for a call of runner, with the limits that it is given here. A call that takes longer hangs.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(240);

/// How often is checked whether a call has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What runner is called for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    Join,
    JoinStandby,
    Replace,
    Resume,
    Rollback,
    Start,
    Remove,
    Watch,
}

/// A call that has ended.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) operation: Operation,
    /// The exit status, or `None` if it was killed.
    pub(super) status: Option<i32>,
    pub(super) events: Vec<Value>,
    pub(super) stderr: String,
    pub(super) from: Instant,
    pub(super) to: Instant,
}

/// The host, with its calls.
pub(super) struct Caller {
    /// The call that is under way.
    running: RefCell<Option<Spawned>>,
    pub(super) calls: RefCell<Vec<Call>>,
    pub(super) host: Host,
    pub(super) node: Node,
}

impl Caller {
    pub(super) fn new(host: Host, node: Node) -> Self {
        Self { running: RefCell::default(), calls: RefCell::default(), host, node }
    }

    /// Runs a command on the host, and waits for its end. Fails if runner hangs or panics.
    pub(super) async fn call(&self, operation: Operation, command: &Command) -> anyhow::Result<Call> {
        let name = &self.host.name;
        let from = Instant::now();
        *self.running.borrow_mut() = Some(Spawned::start(self.host.command(command)));
        while !self.running.borrow_mut().as_mut().is_none_or(Spawned::ended) {
            if operation != Operation::Watch && from.elapsed() > CALL_TIMEOUT {
                bail!("{name}: runner hangs: it runs for {CALL_TIMEOUT:?}; last: {:?}", self.running_events().last());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }

        let ended = self.running.take().expect("only this function takes it");
        let finished = ended.finish(CALL_TIMEOUT).await;
        ensure!(!finished.stderr.contains("panicked at"), "{name}: runner panicked:\n{}", finished.stderr);
        let events = finished.events();
        let call = Call { operation, status: finished.code(), events, stderr: finished.stderr, from, to: Instant::now() };
        self.calls.borrow_mut().push(call.clone());
        Ok(call)
    }

    /// Sends a signal to the call that is under way. Returns whether there was one.
    pub(super) fn signal(&self, signal: Signal) -> bool {
        let mut running = self.running.borrow_mut();
        let Some(running) = running.as_mut() else { return false };
        if running.ended() {
            return false;
        }
        running.signal(signal);
        true
    }

    /// Counts the events of this kind and step in all calls, including the one that is under way.
    pub(super) fn count_events(&self, kind: &str, step: &str) -> usize {
        let running = self.running_events();
        let calls = self.calls.borrow();
        let events = calls.iter().flat_map(|call| &call.events).chain(&running);
        events.filter(|event| event["kind"] == kind && event["step"] == step).count()
    }

    /// Whether any call has begun this step in a run for this member.
    pub(super) fn has_begun(&self, step: &str, member: &str) -> bool {
        let running = self.running_events();
        let calls = self.calls.borrow();
        let mut runs = calls.iter().flat_map(Call::runs).chain(split_runs(&running));
        runs.any(|run| run[0]["member"] == member && run.iter().any(|event| event["step"] == step))
    }

    /// Whether the call that is under way has begun a run, and not ended it.
    pub(super) fn is_in_run(&self) -> bool {
        self.running_events().last().is_some_and(|event| event["kind"] != "run-finished")
    }

    /// Reads the records of all runs on this host.
    pub(super) fn read_records(&self) -> Vec<Value> {
        let folders = [self.node.name.as_str(), "promotions"].map(|folder| self.node.state_dir.join(folder));
        let files = folders.iter().flat_map(fs::read_dir).flatten().flatten();
        let records = files.filter(|file| file.file_name().to_string_lossy().starts_with("run-"));
        records.filter_map(|file| serde_json::from_slice(&fs::read(file.path()).ok()?).ok()).collect()
    }

    /// Returns what the call that is under way has said last, if there is one.
    pub(super) fn describe_running(&self) -> Option<String> {
        let stderr = self.running.borrow().as_ref()?.stderr();
        let events = self.running_events();
        let ends = events.iter().filter(|event| event["kind"] == "run-finished").chain(events.last());
        Some(format!("{} {}", ends.map(Value::to_string).collect::<Vec<_>>().join(" "), stderr.trim()))
    }

    fn running_events(&self) -> Vec<Value> {
        self.running.borrow().as_ref().map(Spawned::events).unwrap_or_default()
    }
}

impl Call {
    /// Returns the events of each run. Only the watcher makes several.
    pub(super) fn runs(&self) -> impl Iterator<Item = &[Value]> {
        split_runs(&self.events)
    }

    /// Returns how each run ended, or how the call did if it made none.
    pub(super) fn outcomes(&self) -> Vec<String> {
        let ends = self.events.iter().filter(|event| event["kind"] == "run-finished");
        let mut outcomes: Vec<_> = ends.filter_map(|event| event["outcome"].as_str().map(str::to_owned)).collect();
        match self.status {
            None => outcomes.push("killed".to_owned()),
            Some(status) if outcomes.is_empty() => outcomes.push(format!("exit status {status} without a run")),
            Some(_) => {}
        }
        outcomes
    }

    /// Returns what it said last, which helps to understand a violation.
    pub(super) fn describe(&self) -> String {
        let last = self.events.last().map(Value::to_string).unwrap_or_default();
        format!("{}: {} {last} {}", self.operation.name(), self.outcomes().join(", "), self.stderr.trim())
    }
}

fn split_runs(events: &[Value]) -> impl Iterator<Item = &[Value]> {
    events.chunk_by(|_, next| next["kind"] != "run-started").filter(|run| run[0]["kind"] == "run-started")
}

impl Operation {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Join => "join",
            Self::JoinStandby => "join --standby",
            Self::Replace => "replace",
            Self::Resume => "resume",
            Self::Rollback => "rollback",
            Self::Start => "start",
            Self::Remove => "remove",
            Self::Watch => "watch",
        }
    }
}
