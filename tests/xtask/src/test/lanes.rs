//! Runs test programs in parallel, and shows their outputs one after the other.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    sync::{
        Mutex, PoisonError,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, anyhow, bail};

use super::program::{Built, Program};
use crate::{context::Context, say, scratch};

/// The patient program. It only computes, in virtual time, and needs no guests: it starts first, and uses the time that
/// the others leave.
const PATIENT: &str = "-p runner-simulated --test simulated";

/// The programs that take longest, longest first. If one of them started last, it would still run when all others have
/// ended.
const LONG: [&str; 5] = [
    "-p runner-e2e --test engine",
    "-p runner-e2e --test plugins",
    "-p runner-e2e --test hosts",
    "-p runner-chaos --test hosts",
    "-p runner-chaos --test oracle",
];

/// How many programs run at once besides the patient one. When that has ended, another program takes its place.
const LANES: usize = 2;

/// How often the output of a running program is read.
const LOOK: Duration = Duration::from_millis(100);

/// How many of a program's panics are repeated at the end, how many lines of each, and how many characters of each line. An
/// assertion that compares two values has three lines; the values may be whole outputs.
const PANICS: usize = 5;
const PANIC_LINES: usize = 9;
const PANIC_COLUMNS: usize = 500;

/// What all runs share.
struct Lanes<'a> {
    context: &'a Context,
    /// The runner that the tests start.
    runner: PathBuf,
    threads: &'a str,
    /// The folder for the programs' outputs.
    outputs: PathBuf,
}

/// A program that was started, or that could not be started.
struct Running {
    choice: String,
    output: PathBuf,
    end: Receiver<Result<End>>,
}

struct End {
    status: ExitStatus,
    took: Duration,
}

/// A program whose tests did not all pass.
struct Failed {
    /// The command that runs it again, and what failed.
    again: String,
    /// See [`panics`].
    panics: String,
}

impl Failed {
    fn because(choice: &str, error: &anyhow::Error) -> Self {
        Self { again: format!("cargo xtask test {choice}   # {error:#}"), panics: String::new() }
    }
}

/// Runs all programs, each with `threads` tests at once. All but the patient one start when `ready` is done. The error
/// names the programs that failed, and the command that runs each again.
///
/// Each program's output is written to `out` as a whole, and kept in a file.
pub(super) fn run(
    context: &Context,
    built: Built,
    threads: &str,
    out: &mut dyn Write,
    ready: impl FnOnce(&Path) -> Result<()> + Send,
) -> Result<()> {
    let outputs = context.logs().join("tests");
    scratch::remove(&outputs)?;
    fs::create_dir_all(&outputs).with_context(|| format!("failed to create {}", outputs.display()))?;
    let lanes = &Lanes { context, runner: built.runner, threads, outputs };
    let (patient, others): (Vec<_>, Vec<_>) = built.programs.into_iter().partition(|program| program.choice == PATIENT);
    let start = Instant::now();
    let ((started, running), (begun, patiently_running)) = (mpsc::channel(), mpsc::channel());
    let (ready_ones, queue) = mpsc::channel();
    let queue = &Mutex::new(queue);
    // Waits until the next program is ready, or until it is certain that none will be.
    let next = &|| queue.lock().unwrap_or_else(PoisonError::into_inner).recv().ok();
    let failed = thread::scope(|scope| {
        scope.spawn(move || {
            lanes.run_each(patient, true, &begun);
            lanes.run_each(std::iter::from_fn(next), false, &begun);
        });
        let others = scope.spawn(move || {
            ready(&lanes.runner).inspect_err(say::failure)?;
            in_order(others).into_iter().try_for_each(|program| ready_ones.send(program))?;
            drop(ready_ones);
            thread::scope(|scope| {
                for _ in 0..LANES {
                    scope.spawn(|| lanes.run_each(std::iter::from_fn(next), false, &started));
                }
            });
            anyhow::Ok(())
        });
        let mut failed = Vec::new();
        // The patient program's lane is shown last, because it ends late.
        for program in running.into_iter().chain(patiently_running) {
            match show(&program, out) {
                Ok(again) => failed.extend(again),
                Err(error) => failed.push(Failed::because(&program.choice, &error)),
            }
        }
        // If the other programs could not start, the earlier failures are still shown.
        if let Err(error) = others.join().map_err(|_| anyhow!("running the tests panicked")).flatten() {
            failed.push(Failed::because("", &error));
        }
        failed
    });
    let took = say::duration(start.elapsed());
    if failed.is_empty() {
        say::line(&format!("tests: all passed in {took}; what they said is in {}", lanes.outputs.display()));
        return Ok(());
    }
    let (again, panics): (Vec<_>, Vec<_>) = failed.into_iter().map(|failed| (failed.again, failed.panics)).unzip();
    bail!("some tests failed in {took}:{}\nto run them again:\n  {}", panics.concat(), again.join("\n  "))
}

/// Puts the long programs first.
fn in_order(mut programs: Vec<Program>) -> Vec<Program> {
    programs.sort_by_key(|program| LONG.iter().position(|long| *long == program.choice).unwrap_or(LONG.len()));
    programs
}

impl Lanes<'_> {
    fn run_each(&self, programs: impl IntoIterator<Item = Program>, patient: bool, started: &Sender<Running>) {
        for program in programs {
            let output = self.outputs.join(format!("{}.log", program.name()));
            let file = File::create(&output).with_context(|| format!("failed to write {}", output.display()));
            let (ended, end) = mpsc::channel();
            // Sending fails only if the receiver has panicked: it shows programs until no sender is left.
            let _ = started.send(Running { choice: program.choice.clone(), output, end });
            let _ = ended.send(file.and_then(|file| self.run_one(&program, patient, file)));
        }
    }

    fn run_one(&self, program: &Program, patient: bool, output: File) -> Result<End> {
        let start = Instant::now();
        let mut command = program.command(self.context, patient);
        command.stdin(Stdio::null()).stderr(output.try_clone()?).stdout(output);
        command.env("RUST_TEST_THREADS", self.threads);
        // If `RUNNER_BIN` is already set, the caller wants to test that runner.
        if std::env::var_os("RUNNER_BIN").is_none() {
            command.env("RUNNER_BIN", &self.runner);
        }
        let status = command.status().with_context(|| format!("failed to start {}", program.choice))?;
        Ok(End { status, took: start.elapsed() })
    }
}

/// Shows the output of a program as it comes, until the program ends.
fn show(program: &Running, out: &mut dyn Write) -> Result<Option<Failed>> {
    let choice = &program.choice;
    say::line(&format!("{choice} ..."));
    let mut said = File::open(&program.output).with_context(|| format!("failed to read {}", program.output.display()))?;
    let end = loop {
        match program.end.recv_timeout(LOOK) {
            Ok(end) => break end?,
            Err(RecvTimeoutError::Timeout) => drop(io::copy(&mut said, out)?),
            Err(RecvTimeoutError::Disconnected) => bail!("running {choice} panicked"),
        }
    };
    io::copy(&mut said, out)?;
    let took = say::duration(end.took);
    if end.status.success() {
        say::line(&format!("{choice}: passed in {took}"));
        return Ok(None);
    }
    say::line(&format!("{choice}: FAILED in {took} ({})", end.status));
    let output = fs::read(&program.output).unwrap_or_default();
    let output = String::from_utf8_lossy(&output);
    let again = format!("cargo xtask test {choice}   # {}", failed_tests(&output).join(", "));
    Ok(Some(Failed { again, panics: panics(&output) }))
}

/// The names of the failed tests in libtest's output.
fn failed_tests(output: &str) -> Vec<String> {
    let names = output.lines().filter_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"));
    names.map(str::to_owned).collect()
}

/// The last panics in libtest's output, each on lines of its own. Whoever sees only the end of a long log learns from them
/// what went wrong.
fn panics(output: &str) -> String {
    let mut panics: Vec<String> = Vec::new();
    let mut left = 0;
    for line in output.lines() {
        if line.starts_with("thread '") && line.contains(" panicked at ") {
            panics.push(String::new());
            left = PANIC_LINES;
        } else if line.starts_with("note: ") || line.starts_with("failures:") || line.starts_with("---- ") {
            left = 0;
        }
        if let Some(panic) = panics.last_mut().filter(|_| left > 0 && !line.is_empty()) {
            panic.push_str("\n  ");
            panic.extend(line.chars().take(PANIC_COLUMNS));
            left -= 1;
        }
    }
    panics.split_off(panics.len().saturating_sub(PANICS)).concat()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use serde_json::json;

    use super::*;
    use crate::scratch::Scratch;

    /// Runs shell scripts as test programs, in a separate target folder.
    fn run_scripts(
        name: &str,
        scripts: &[(&str, &str, &str)],
        ready: impl FnOnce() -> Result<()> + Send,
    ) -> (Result<()>, String) {
        let folder = Scratch::new(&std::env::temp_dir(), &format!("xtask-lanes-{name}-{}", std::process::id())).unwrap();
        let mut messages = vec![json!({ "reason": "build-finished", "success": true }).to_string()];
        let mut built = |package: &str, program: &str, test: bool, script: &str| {
            let file = folder.path().join(format!("{package}-{program}"));
            fs::write(&file, format!("#!/bin/sh\n{script}\n")).unwrap();
            fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
            let message = json!({
                "package_id": format!("path+file:///x#{package}@0.1.0"), "manifest_path": folder.path().join("Cargo.toml"),
                "target": { "kind": ["test"], "name": program }, "profile": { "test": test }, "executable": file,
            });
            messages.push(message.to_string());
        };
        built("runner", "runner", false, "");
        scripts.iter().for_each(|(package, program, script)| built(package, program, true, script));
        let mut context = Context::load().unwrap();
        context.tools = folder.path().join("tools");
        let (built, mut out) = (Built::read(&messages.join("\n")).unwrap(), Vec::new());
        let ended = run(&context, built, "3", &mut out, |_| ready());
        (ended, String::from_utf8(out).unwrap())
    }

    #[test]
    fn whatever_fails_is_named_and_hides_nothing() {
        let scripts = [
            ("runner-simulated", "simulated", "sleep 0.3; echo 'test slow::one ... FAILED'; exit 101"),
            ("good", "tests", "echo $CARGO_PKG_NAME with $RUST_TEST_THREADS"),
            (
                "bad",
                "tests",
                r#"echo 'test deep::two ... FAILED'; echo 'test deep::three ... ok'
                   printf "thread 'deep::two' (7) panicked at a.rs:1:2:\\nan error\\nnote: run with\\n\\nfailures:\\n"; exit 101"#,
            ),
            ("killed", "tests", "kill -9 $$"),
        ];
        let (ended, said) = run_scripts("fails", &scripts, || Ok(()));
        let error = ended.unwrap_err().to_string();
        assert!(said.contains("good with 3\n") && said.contains("deep::three ... ok"), "{said}");
        let why = "\n  thread 'deep::two' (7) panicked at a.rs:1:2:\n  an error\nto run them again:";
        for named in ["simulated   # slow::one", why, "-p bad --test tests   # deep::two\n", "-p killed --test tests"] {
            assert!(error.contains(named), "{named}: {error}");
        }
        assert!(!error.contains("good"), "{error}");
    }

    #[test]
    fn guests_that_cannot_be_built_hide_no_failure_and_are_no_success() {
        let scripts = [("runner-simulated", "simulated", "exit 1"), ("good", "tests", "echo never")];
        let (ended, said) = run_scripts("guests", &scripts, || bail!("no zig"));
        let error = ended.unwrap_err().to_string();
        assert!(error.contains("no zig") && error.contains("simulated") && !said.contains("never"), "{error} {said}");
    }

    /// The first two scripts wait for the third, which can only run in the lane of the patient program.
    #[test]
    fn the_place_of_the_patient_one_is_taken() {
        let waits =
            r#"cd "$(dirname "$0")"; n=0; until [ -e third ]; do n=$((n + 1)); [ $n -lt 2400 ] || exit 1; sleep 0.05; done"#;
        let scripts = [
            ("runner-simulated", "simulated", "sleep 0.3"),
            ("one", "tests", waits),
            ("two", "tests", waits),
            ("three", "tests", r#"cd "$(dirname "$0")"; : > third"#),
        ];
        run_scripts("place", &scripts, || Ok(())).0.unwrap();
    }

    #[test]
    fn all_that_pass_are_a_success() {
        let (ended, _) = run_scripts("passes", &[("good", "tests", ":"), ("runner-simulated", "simulated", ":")], || Ok(()));
        ended.unwrap();
    }
}
