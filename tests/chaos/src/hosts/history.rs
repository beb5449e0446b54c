//! The clients' history: its check by Porcupine, and the damage that the check must notice.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, bail};
use runner_harness::target_dir;
use serde_json::{Value, json};

use super::judge::Look;

/// One request of a client. No value is written twice, and the empty one stands for a missing key.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) client: usize,
    /// The member that it was sent to.
    pub(super) member: String,
    pub(super) key: &'static str,
    pub(super) action: Action,
    pub(super) called: Duration,
    /// Without an answer, it may take effect at any later time, or never.
    pub(super) answer: Option<Answer>,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    Read,
    Write { value: String },
    Swap { expected: String, value: String },
}

#[derive(Clone, Debug)]
pub(super) struct Answer {
    pub(super) returned: Duration,
    /// The key's value before the request.
    pub(super) found: String,
    pub(super) has_written: bool,
}

/// What Porcupine says. Only a search that has ended gives one of the first two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Linearizable,
    NotLinearizable,
    Unknown,
}

/// Checks that Porcupine accepts the history, and that it rejects two damaged copies.
pub(super) fn judge(seed: u64, history: &[Request]) -> Vec<Look> {
    let expect = |name: &str, history: Option<&[Request]>, wanted| {
        let history = history.ok_or("the history has no request to damage")?;
        expect_verdict(&format!("{seed}-{name}"), history, wanted).map_err(|error| format!("{error:#}"))
    };
    let stale = make_read_stale(history);
    let lost = lose_write(history);
    vec![
        ("the clients' history is linearizable", expect("real", Some(history), Verdict::Linearizable)),
        ("a stale read on purpose is rejected", expect("stale-read", stale.as_deref(), Verdict::NotLinearizable)),
        ("a lost write on purpose is rejected", expect("lost-write", lost.as_deref(), Verdict::NotLinearizable)),
    ]
}

/// Runs the checker. The history's file is kept if the verdict is another one.
fn expect_verdict(name: &str, history: &[Request], wanted: Verdict) -> anyhow::Result<()> {
    let folder = target_dir().join("tmp/histories");
    fs::create_dir_all(&folder).with_context(|| format!("failed to create {}", folder.display()))?;
    let file = folder.join(format!("{name}-{}.jsonl", std::process::id()));
    let lines: String = history.iter().map(|request| format!("{}\n", request.to_json())).collect();
    fs::write(&file, lines).with_context(|| format!("failed to write {}", file.display()))?;

    runner_harness::require_part("porcupine");
    let checker = target_dir().join("tools/porcupine/check-history");
    let output = Command::new(&checker).arg(&file).output();
    let output = output.with_context(|| format!("failed to start {}: run `cargo xtask setup`", checker.display()))?;
    let verdict = match String::from_utf8_lossy(&output.stdout).trim() {
        "Ok" => Verdict::Linearizable,
        "Illegal" => Verdict::NotLinearizable,
        "Unknown" => Verdict::Unknown,
        _ => bail!("the checker failed on {}: {}", file.display(), String::from_utf8_lossy(&output.stderr)),
    };
    if verdict != wanted {
        bail!("Porcupine says {verdict:?}; the history is kept in {}", file.display());
    }
    fs::remove_file(&file).with_context(|| format!("failed to remove {}", file.display()))
}

/// Returns a copy in which one read finds a value that was overwritten before the read began.
fn make_read_stale(history: &[Request]) -> Option<Vec<Request>> {
    let (index, overwritten) = from_the_middle(history).find_map(|(index, read)| {
        if !matches!(read.action, Action::Read) || read.answer.is_none() {
            return None;
        }
        let write = history.iter().rfind(|write| write.has_written() && write.precedes(read))?;
        Some((index, write.answer.as_ref()?.found.clone()))
    })?;
    let mut damaged = history.to_vec();
    damaged[index].answer.as_mut()?.found = overwritten;
    Some(damaged)
}

/// Returns a copy in which an acknowledged write has no effect: whoever found its value finds the one before.
fn lose_write(history: &[Request]) -> Option<Vec<Request>> {
    let (_, write) = from_the_middle(history).find(|(_, write)| {
        let is_found_by =
            |later: &Request| later.answer.as_ref().map(|answer| answer.found.as_str()) == write.action.value();
        write.has_written() && history.iter().any(|later| write.precedes(later) && is_found_by(later))
    })?;
    let lost = write.action.value()?;
    let before = &write.answer.as_ref()?.found;

    let mut damaged = history.to_vec();
    for request in &mut damaged {
        let expected = match &mut request.action {
            Action::Swap { expected, .. } => Some(expected),
            Action::Read | Action::Write { .. } => None,
        };
        let found = request.answer.as_mut().map(|answer| &mut answer.found);
        for value in expected.into_iter().chain(found).filter(|value| value.as_str() == lost) {
            value.clone_from(before);
        }
    }
    Some(damaged)
}

/// Returns all requests with their indexes, beginning in the middle, where the faults are.
fn from_the_middle(history: &[Request]) -> impl Iterator<Item = (usize, &Request)> {
    history.iter().enumerate().cycle().skip(history.len() / 2).take(history.len())
}

impl Request {
    fn has_written(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.has_written)
    }

    /// Whether it has the same key, and was answered before the other one was sent.
    fn precedes(&self, other: &Self) -> bool {
        self.key == other.key && self.answer.as_ref().is_some_and(|answer| answer.returned < other.called)
    }

    /// Returns its line in the checker's input.
    fn to_json(&self) -> Value {
        let expected = match &self.action {
            Action::Swap { expected, .. } => Some(expected),
            Action::Read | Action::Write { .. } => None,
        };
        let nanoseconds = |time: Duration| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        let answer = self.answer.as_ref().map(
            |answer| json!({ "returned": nanoseconds(answer.returned), "found": answer.found, "hasWritten": answer.has_written }),
        );
        json!({
            "client": self.client,
            "member": self.member,
            "key": self.key,
            "action": self.action.name(),
            "expected": expected,
            "value": self.action.value(),
            "called": nanoseconds(self.called),
            "answer": answer,
        })
    }
}

impl Action {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write { .. } => "write",
            Self::Swap { .. } => "swap",
        }
    }

    /// Returns the value that it writes.
    pub(super) fn value(&self) -> Option<&str> {
        match self {
            Self::Read => None,
            Self::Write { value } | Self::Swap { value, .. } => Some(value),
        }
    }
}
