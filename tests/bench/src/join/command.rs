//! Measures the real `runner join` as a process, with every check and the reference plugins.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use jiff::Timestamp;
use serde_json::Value;

use super::cost::cpu_ms;
use super::resident::Spare;
use super::site::Site;
use super::{Bench, Contender, Measured, millis};

/// How often the runner's memory is read. The value is the kernel's own maximum, so only the last moments can be
/// missed.
const LOOK: Duration = Duration::from_millis(5);

/// The shortest wait for the data, in seconds, whose figures say something: the kernel counts processor time in steps of
/// 10 ms, and an estimate needs some progress.
const LONG: f64 = 2.0;

/// A runner that has ended.
struct Ended {
    events: Vec<Value>,
    command: f64,
    peak_resident: Option<u64>,
    processor: Option<f64>,
}

/// Runs the command to its end, and then reads through the new member. Gives away the spare memory as soon as the
/// database is copied.
pub(crate) async fn join(
    site: &Site,
    bench: &Bench,
    contender: Contender,
    cache: &Path,
    spare: Option<Spare>,
) -> Result<Measured> {
    let mut command = arguments(site, bench, contender, cache);
    let began = Instant::now();
    let ended = tokio::task::spawn_blocking(move || run(&mut command, spare)).await??;
    site.read_on_newcomer().await?;
    let command_and_read = millis(began);
    let since = |begin: Timestamp, end: Timestamp| end.duration_since(begin).as_secs_f64() * 1000.0;
    let add = at(&ended.events, "step-started", "add-learner")?;
    // The step `verify` ends with a linearizable read through the new member.
    let read = at(&ended.events, "step-finished", "verify")?;
    Ok(Measured {
        voter: since(add, at(&ended.events, "step-finished", "promote")?),
        read: since(add, read),
        start_to_read: since(at(&ended.events, "step-started", "start-member")?, read),
        command: Some(ended.command),
        command_and_read,
        compared: waited_for_comparison(&ended.events),
        steps: steps(&ended.events),
        peak_resident: ended.peak_resident,
        processor: ended.processor,
        estimate_off: estimate_off(&ended.events),
        ..Measured::default()
    })
}

fn arguments(site: &Site, bench: &Bench, contender: Contender, cache: &Path) -> Command {
    let newcomer = &site.newcomer;
    let mut command = Command::new(&bench.runner);
    command.args(["join", "--output", "json", "--name", &newcomer.name]);
    command.args(["--peer-url", &newcomer.peer_url, "--client-url", &newcomer.client_url]);
    command.args(["--metrics-url", &newcomer.metrics_url, "--endpoints", &site.cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(site.cluster.scratch.join("pki"));
    command.arg("--data-dir").arg(&newcomer.data_dir);
    command.arg("--state-dir").arg(site.cluster.scratch.join("state"));
    command.arg("--etcd").arg(&newcomer.binary.path);
    command.env("RUNNER_CACHE_DIR", cache);
    command.args(["--seed", if contender.copies() { "always" } else { "never" }]);
    if contender == Contender::CopyChecked {
        command.arg("--etcd-arg=--feature-gates=InitialCorruptCheck=true");
    }
    if contender == Contender::CopyBare {
        command.args(["--stability", "0s"]);
    } else {
        command.arg("--plugins").args(&bench.plugins);
    }
    command
}

fn run(command: &mut Command, mut spare: Option<Spare>) -> Result<Ended> {
    let began = Instant::now();
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let pid = child.id();
    let copied = |line: &str| line.contains(r#""kind":"step-finished""#) && line.contains(r#""step":"copy""#);
    let (seen, marks) = mpsc::channel();
    let on_line = move |line: &str| {
        drop(spare.take_if(|_| copied(line)));
        let begins = line.contains(r#""kind":"step-started""#) && line.contains(r#""step":"sync""#);
        let comes = line.contains(r#""kind":"sync-progress""#) && !line.contains(r#""etaMs":null"#);
        if begins || comes {
            // Nobody listens any more if the command has failed.
            let _ = seen.send((Instant::now(), cpu_ms(pid)));
        }
    };
    let (stdout, stderr) = (reader(child.stdout.take(), on_line), reader(child.stderr.take(), |_| ()));
    let memory = std::thread::spawn(move || {
        let mut peak = None;
        while let Some(now) = peak_resident(pid) {
            peak = Some(now);
            std::thread::sleep(LOOK);
        }
        peak
    });
    let status = child.wait()?;
    let command = millis(began);
    let (stdout, stderr) = (text(stdout), text(stderr));
    if !status.success() {
        bail!("runner join failed ({status})\n{stdout}\n{stderr}");
    }
    let events = stdout.lines().map(serde_json::from_str).collect::<Result<_, _>>().context("its events are JSON lines")?;
    Ok(Ended {
        events,
        command,
        peak_resident: memory.join().ok().flatten(),
        processor: share(&marks.iter().collect::<Vec<_>>()),
    })
}

/// Returns the processor time between the first and the last mark, in percent of the time between them.
fn share(marks: &[(Instant, Result<f64>)]) -> Option<f64> {
    let ((began, Ok(before)), (ended, Ok(after))) = (marks.first()?, marks.last()?) else { return None };
    let seconds = (*ended - *began).as_secs_f64();
    (seconds >= LONG).then(|| (after - before) / 10.0 / seconds)
}

/// Returns by how much the run's estimates of when the data will be there were wrong at most, from the first quarter of that time
/// on, in percent of the whole of it.
fn estimate_off(events: &[Value]) -> Option<f64> {
    let begin = at(events, "step-started", "sync").ok()?;
    let progress = events.iter().filter(|event| event["kind"] == "sync-progress");
    let seen: Vec<_> = progress
        .filter_map(|event| Some((event["at"].as_str()?.parse::<Timestamp>().ok()?, event["etaMs"].as_f64())))
        .collect();
    // There is no estimate any more once the data is there.
    let end = seen.get(seen.iter().rposition(|(_, left)| left.is_some())? + 1)?.0;
    let whole = end.duration_since(begin).as_secs_f64();
    let off = seen.into_iter().filter_map(|(at, left)| {
        let truth = end.duration_since(at).as_secs_f64();
        (truth <= 0.75 * whole).then_some((left? / 1000.0 - truth).abs() / whole * 100.0)
    });
    off.max_by(f64::total_cmp).filter(|_| whole >= LONG)
}

/// Returns `VmHWM` in bytes, or `None` once the process has released its memory.
fn peak_resident(pid: u32) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.trim().strip_suffix(" kB")?.parse::<u64>().ok().map(|kilobytes| kilobytes * 1024)
}

fn at(events: &[Value], kind: &str, step: &str) -> Result<Timestamp> {
    let event = events.iter().find(|e| e["kind"] == kind && e["step"] == step);
    let at = event.and_then(|e| e["at"].as_str()).with_context(|| format!("no {kind} of {step} among the events"))?;
    Ok(at.parse()?)
}

/// Returns the time from the first wait for the comparison of the data until its end, in milliseconds.
fn waited_for_comparison(events: &[Value]) -> Option<f64> {
    let at = |event: &Value| event["at"].as_str()?.parse::<Timestamp>().ok();
    let waits = |e: &&Value| e["kind"] == "waiting" && e["reason"].as_str().is_some_and(|r| r.starts_with("comparing all"));
    let end = events.iter().find(|e| e["kind"] == "data-compared")?;
    Some(at(end)?.duration_since(at(events.iter().find(waits)?)?).as_secs_f64() * 1000.0)
}

/// Returns how long each step took, in milliseconds between its two events.
fn steps(events: &[Value]) -> BTreeMap<String, f64> {
    let finished = events.iter().filter(|e| e["kind"] == "step-finished").filter_map(|e| e["step"].as_str());
    let took = finished.filter_map(|step| {
        let (start, end) = (at(events, "step-started", step).ok()?, at(events, "step-finished", step).ok()?);
        Some((step.to_owned(), end.duration_since(start).as_secs_f64() * 1000.0))
    });
    took.collect()
}

fn reader(from: Option<impl Read + Send + 'static>, mut on_line: impl FnMut(&str) + Send + 'static) -> JoinHandle<String> {
    std::thread::spawn(move || {
        let lines = from.map(|from| BufReader::new(from).lines()).into_iter().flatten().map_while(Result::ok);
        lines.inspect(|line| on_line(line)).map(|line| line + "\n").collect()
    })
}

fn text(reader: JoinHandle<String>) -> String {
    reader.join().unwrap_or_default()
}
