//! Runs kubeadm's parts of the plan, passes on its output, and explains its errors.

use std::collections::VecDeque;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use runner_core::Failure;
use runner_core::terms::Outcome;
use runner_core::text::join_for_shell;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

use super::parts::Part;
use super::phases;
use super::plan::CommandLine;

/// How long kubeadm may take to exit after SIGTERM. It has no work of its own left to do then.
const LAST: Duration = Duration::from_secs(10);
/// How long to wait for the rest of its output after it has exited.
const LAST_WORDS: Duration = Duration::from_secs(2);
/// The beginning of the message with which kubeadm reports success.
const FAREWELL: &str = "This node has joined the cluster";
/// How many of its last lines are kept, to find the phase that failed.
const KEPT: usize = 50;

/// Runs kubeadm in a process group of its own, so that Ctrl-C at the terminal reaches only runner, which then decides.
pub struct Driver<'a> {
    /// Receives kubeadm's output, line by line.
    pub tell: &'a (dyn Fn(&str) + Sync),
    /// Ends the running command when it is cancelled.
    pub interrupt: CancellationToken,
}

/// Why a kubeadm command failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KubeadmError {
    /// It was interrupted.
    Interrupted,
    /// It exited with an error.
    Failed {
        /// The exit status, as the system describes it.
        status: String,
        /// The phase that failed, or `None` if kubeadm's output does not name it.
        phase: Option<String>,
        /// The last error message in its output, without the name of the phase.
        last: String,
    },
    /// It could not be started, or its exit status could not be read. The text says why.
    NotStarted(String),
}

impl Driver<'_> {
    /// Runs one of kubeadm's command lines to its end.
    ///
    /// # Errors
    ///
    /// Fails if the command is not successful. If the interrupt is cancelled, ends the command and fails.
    pub async fn run(&self, line: &CommandLine) -> Result<(), KubeadmError> {
        let Some((program, arguments)) = line.words.split_first() else { return Ok(()) };
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // kubeadm has its own certificates for etcd.
        command.env_remove("ETCDCTL_USER").env_remove("ETCDCTL_PASSWORD");
        let spawned = command.process_group(0).kill_on_drop(true).spawn();
        let mut child = spawned.map_err(|error| KubeadmError::NotStarted(format!("cannot run {program}: {error}")))?;
        let (out, err) = (child.stdout.take(), child.stderr.take());
        let whole = line.part == Part::Finish;
        let mut words = std::pin::pin!(async {
            let (out, err) = tokio::join!(self.pass_on(out, whole), self.pass_on(err, whole));
            if err.is_empty() { out } else { err }
        });
        let mut said = None;
        let status = loop {
            tokio::select! {
                status = child.wait() => break status,
                all = &mut words, if said.is_none() => said = Some(all),
                () = self.interrupt.cancelled() => {
                    end(&mut child).await;
                    return Err(KubeadmError::Interrupted);
                }
            }
        };
        // Processes that kubeadm has started may keep its output open forever.
        let words = match said {
            Some(words) => words,
            None => tokio::time::timeout(LAST_WORDS, words).await.unwrap_or_default(),
        };
        match status {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(failed(status, &words)),
            Err(error) => Err(KubeadmError::NotStarted(format!("cannot wait for {program}: {error}"))),
        }
    }

    /// Passes on the output, and returns its last lines. Unless `whole` is set, kubeadm's success message and
    /// everything after it is not passed on: kubeadm ends every part with the message that the node and a new etcd
    /// member have joined, which is not true yet.
    async fn pass_on(&self, from: Option<impl AsyncRead + Unpin>, whole: bool) -> VecDeque<String> {
        let mut kept = VecDeque::new();
        let mut farewell = false;
        let Some(from) = from else { return kept };
        let mut lines = BufReader::new(from);
        let mut line = Vec::new();
        while lines.read_until(b'\n', &mut line).await.is_ok_and(|read| read > 0) {
            let text = String::from_utf8_lossy(&line).trim_end().to_owned();
            line.clear();
            farewell |= !whole && text.starts_with(FAREWELL);
            if !farewell {
                (self.tell)(&text);
            }
            if kept.len() == KEPT {
                kept.pop_front();
            }
            kept.push_back(text);
        }
        kept
    }
}

/// Asks kubeadm and everything that it has started to exit, and kills them if kubeadm has not exited after 10 s.
async fn end(child: &mut Child) {
    let group = child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
    let signal = |signal| group.map(|group| kill_process_group(group, signal));
    // Not SIGINT, because processes that a shell starts in the background ignore it.
    let _ = signal(Signal::TERM);
    if tokio::time::timeout(LAST, child.wait()).await.is_err() {
        let _ = signal(Signal::KILL);
        let _ = child.wait().await;
    }
}

fn failed(status: ExitStatus, words: &VecDeque<String>) -> KubeadmError {
    let phase = words.iter().rev().find_map(|line| {
        let rest = line.split_once("error execution phase ")?.1;
        Some(rest.split([':', ' ']).next().unwrap_or_default().to_owned())
    });
    let said = |line: &&String| !line.trim().is_empty() && !line.starts_with("To see the stack trace");
    let last = words.iter().rev().find(said).map_or("it printed no error", String::as_str);
    // The phase is reported separately.
    let why = last.split_once("error execution phase ").and_then(|(_, rest)| rest.split_once(": "));
    let last = why.map_or(last, |(_, why)| why).to_owned();
    KubeadmError::Failed { status: status.to_string(), phase, last }
}

/// The warning against `kubeadm reset`, which removes a member's data, but removes the member from the cluster only if
/// the node is registered.
pub const DO_NOT_RESET: &str = "this node has an etcd manifest or etcd data, and its member may be a voter that the cluster counts on: do \
                                not `kubeadm reset` this node unless the member list on another control-plane node shows no \
                                voter with this node's peer URL (a voter that has never started has no name)";

impl KubeadmError {
    /// Returns the failure of a command: what happened, the current state, and what to run. `again` is the command that
    /// continues. `etcd_is_here` says whether the node has an etcd manifest or etcd data.
    pub fn explain(&self, line: &CommandLine, again: &str, etcd_is_here: bool) -> Failure {
        let (outcome, what) = match self {
            Self::Interrupted => (Outcome::Interrupted, "kubeadm was interrupted".to_owned()),
            // This phase runs before kubeadm writes anything.
            Self::Failed { status, phase: Some(phase), .. } if phase == phases::PREFLIGHT => {
                (Outcome::CheckRefused, format!("kubeadm's preflight checks failed ({status})"))
            }
            Self::Failed { status, phase: Some(phase), last } => {
                (Outcome::Stuck, format!("kubeadm failed in phase {phase} ({status}): {last}"))
            }
            Self::Failed { status, phase: None, last } => (Outcome::Stuck, format!("kubeadm failed ({status}): {last}")),
            Self::NotStarted(why) => (Outcome::BadInput, why.clone()),
        };
        let state = match line.part {
            Part::Prepare | Part::Check | Part::Kubelet | Part::Member if etcd_is_here => DO_NOT_RESET,
            Part::Prepare | Part::Check => {
                "neither the node nor its etcd member has joined; `kubeadm reset` removes what kubeadm has written"
            }
            Part::Kubelet | Part::Member => {
                "the etcd member has not joined; the kubelet may run and the node may be registered; `kubeadm reset` cleans up this node"
            }
            Part::Finish => {
                "the etcd member has joined and is a voter: do not remove it or its data; only kubeadm's last phases are missing"
            }
        };
        Failure::new(outcome, what)
            .hint(state)
            .hint(format!("after fixing the cause, run `{again}` to continue from here"))
            .hint(format!("the command was: {}", join_for_shell(&line.words)))
    }
}
