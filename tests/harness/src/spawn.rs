//! The runner itself, as a process.

use std::io::{Read, Write as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use runner_core::code::Code;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::{eventually, runner_bin};

/// How often the output of a running runner is checked: much more often than once per step.
const LOOK: Duration = Duration::from_millis(1);

/// A running runner. Killed when dropped.
pub struct Spawned {
    child: Child,
    stdout: Stream,
    stderr: Stream,
}

/// The result of a runner that has ended.
#[derive(Debug)]
pub struct Finished {
    /// Its exit status.
    pub status: ExitStatus,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

/// One of the output streams, read as the output arrives.
struct Stream {
    bytes: Arc<Mutex<Vec<u8>>>,
    reader: Option<JoinHandle<()>>,
}

/// Starts the built runner with these arguments and no input. To set the environment or the folder, use
/// [`Spawned::start`].
pub fn spawn_runner<A: AsRef<std::ffi::OsStr>>(args: impl IntoIterator<Item = A>) -> Spawned {
    let mut command = Command::new(runner_bin());
    command.args(args);
    Spawned::start(command)
}

/// Makes a command see a system that trusts no CA, like a minimal installation.
pub fn trust_no_ca(command: &mut Command) {
    command.env("SSL_CERT_FILE", "/nonexistent").env("SSL_CERT_DIR", "/nonexistent");
}

impl Spawned {
    /// Starts a prepared command. Its output is read as it arrives, so that the process never blocks on it.
    pub fn start(mut command: Command) -> Self {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap_or_else(|e| panic!("{command:?} does not start: {e}"));
        let stdout = Stream::of(child.stdout.take());
        let stderr = Stream::of(child.stderr.take());
        Self { child, stdout, stderr }
    }

    /// Its process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends it a signal.
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it was not waited for yet");
    }

    /// Whether it has ended, by itself or by a signal.
    pub fn ended(&mut self) -> bool {
        self.child.try_wait().expect("a child of ours").is_some()
    }

    /// The events on standard output so far, for a run with `--output json`.
    pub fn events(&self) -> Vec<Value> {
        events(&self.stdout.text()).collect()
    }

    /// What it has written to standard error so far.
    pub fn stderr(&self) -> String {
        self.stderr.text()
    }

    /// Waits for an event of this kind (and of this step, unless `step` is empty) on standard output. Panics with the
    /// whole output if the runner ends first, or if `bound` passes. Polls every millisecond, so that the test can act
    /// on the runner right after the event.
    pub async fn event(&mut self, kind: &str, step: &str, bound: Duration) -> Value {
        self.event_that(&format!("{kind} {step}"), bound, |e| e["kind"] == kind && (step.is_empty() || e["step"] == step))
            .await
    }

    /// Like [`event`](Self::event), for the first event that `fits`.
    pub async fn event_that(&mut self, what: &str, bound: Duration, fits: impl Fn(&Value) -> bool) -> Value {
        let start = Instant::now();
        loop {
            // Check this before reading the output, so that the last output before the end is seen.
            let ended = self.child.try_wait().expect("a child of ours").is_some();
            if ended {
                self.stdout.end();
            }
            let text = self.stdout.text();
            let found = events(&text).find(&fits);
            if let Some(event) = found {
                return event;
            }
            let stderr = self.stderr.text();
            assert!(!ended, "ended without {what}\n--- stdout\n{text}\n--- stderr\n{stderr}");
            assert!(start.elapsed() < bound, "no {what}\n--- stdout\n{text}\n--- stderr\n{stderr}");
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Waits for its end. Panics, and kills it, after `bound`.
    pub async fn finish(mut self, bound: Duration) -> Finished {
        let ask = async || self.child.try_wait().map_err(|e| e.to_string())?.ok_or_else(|| "it still runs".to_owned());
        let status = eventually("the runner to end", bound, ask).await;
        self.stdout.end();
        self.stderr.end();
        Finished { status, stdout: self.stdout.text(), stderr: self.stderr.text() }
    }

    /// Sends SIGKILL and waits for the end of the process.
    pub fn kill(mut self) -> Finished {
        self.child.kill().expect("it was not waited for yet");
        let status = self.child.wait().expect("a child of ours");
        self.stdout.end();
        self.stderr.end();
        Finished { status, stdout: self.stdout.text(), stderr: self.stderr.text() }
    }
}

impl Drop for Spawned {
    fn drop(&mut self) {
        // A test that has waited in vain for an effect says nothing about the cause.
        if std::thread::panicking() {
            let _ = writeln!(std::io::stderr(), "--- stderr of a runner that the test had started\n{}", self.stderr.text());
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Finished {
    /// Returns the id in each `runner remove` that stderr advises.
    pub fn list_advised_removals(&self) -> Vec<u64> {
        let commands = self.stderr.split("`runner remove ").skip(1);
        let ids = commands.filter_map(|rest| rest.split(|c: char| !c.is_ascii_hexdigit()).next());
        ids.filter_map(|id| u64::from_str_radix(id, 16).ok()).collect()
    }

    /// The exit code, or `None` if a signal ended it.
    pub fn code(&self) -> Option<i32> {
        self.status.code()
    }

    /// Panics with the whole output unless the exit code is this one.
    pub fn expect_code(self, code: i32) -> Self {
        assert_eq!(self.code(), Some(code), "\n--- stdout\n{}\n--- stderr\n{}", self.stdout, self.stderr);
        self
    }

    /// Panics with the whole output unless the command has refused with this code, in its text or in its JSON.
    #[track_caller]
    pub fn expect_refusal(self, code: Code) -> Self {
        let is_in_json = self.events().last().is_some_and(|last| last["code"] == code.name());
        let has_code = is_in_json || self.stderr.contains(&format!("[{}]", code.name()));
        assert!(has_code, "no {code:?}\n--- stdout\n{}\n--- stderr\n{}", self.stdout, self.stderr);
        self.expect_code(10)
    }

    /// Whether a message has a command of runner that begins with these words.
    pub fn suggests(&self, words: &str) -> bool {
        self.stderr.contains(&format!("`runner {words}"))
    }

    /// The events on standard output, for a run with `--output json`.
    pub fn events(&self) -> Vec<Value> {
        events(&self.stdout).collect()
    }

    /// The events of this kind.
    pub fn events_of(&self, kind: &str) -> Vec<Value> {
        events(&self.stdout).filter(|e| e["kind"] == kind).collect()
    }

    /// Returns the time from the first event of this kind that `fits` to the end of a step, or `None` if no event fits.
    /// Panics if the step did not end after it.
    pub fn to_the_end_of(&self, step: &str, kind: &str, fits: impl Fn(&Value) -> bool) -> Option<Duration> {
        let first = |kind: &str, fits: &dyn Fn(&Value) -> bool| {
            let event = self.events_of(kind).into_iter().find(|event| fits(event))?;
            Some(event["at"].as_str()?.parse::<Timestamp>().expect("a time"))
        };
        let ended = first("step-finished", &|event| event["step"] == step).expect("the step has ended");
        Some(ended.duration_since(first(kind, &fits)?).try_into().expect("it is before the end"))
    }
}

impl Stream {
    fn of(from: Option<impl Read + Send + 'static>) -> Self {
        let bytes = Arc::<Mutex<Vec<u8>>>::default();
        let ours = Arc::clone(&bytes);
        let reader = from.map(|mut from| {
            std::thread::spawn(move || {
                let mut piece = [0; 8192];
                while let Ok(n @ 1..) = from.read(&mut piece) {
                    ours.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(&piece[..n]);
                }
            })
        });
        Self { bytes, reader }
    }

    fn text(&self) -> String {
        let text = String::from_utf8_lossy(&self.bytes.lock().unwrap_or_else(PoisonError::into_inner)).into_owned();
        // runner marks the commands in its messages with these characters, so every test finds an output that forgets to render them.
        assert!(!text.contains(|c| ('\u{fdd0}'..='\u{fdef}').contains(&c)), "a command is not rendered in:\n{text}");
        text
    }

    /// Waits until all output is read. Call it only after the process has ended.
    fn end(&mut self) {
        if let Some(reader) = self.reader.take() {
            let _ = reader.join();
        }
    }
}

/// Parses all complete lines that are JSON.
fn events(text: &str) -> impl Iterator<Item = Value> + '_ {
    text.split_inclusive('\n').filter(|line| line.ends_with('\n')).filter_map(|line| serde_json::from_str(line).ok())
}
