//! Real etcd and runner on several hosts, which are cut off, slowed down and killed while independent clients read and
//! write.
//!
//! A seed determines one run: a cluster of 1, 3 or 5 voters; joins, a replacement, a removal and a standby for the watcher,
//! alone or at the same time; and one to three faults. When the faults are over, every change must be completed by
//! runner's own commands.
//!
//! Two faults are not possible on these hosts. One host's clock cannot jump, because all hosts share one kernel, which
//! has one clock; the pipeline's own clock jumps in the tests over the simulated cluster. Single packets cannot be lost
//! or delayed, because `netem` is not in every kernel; the launcher's and the adapter's tests cover what a proxy does
//! to a stream.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use futures::future::join3;

use crate::tally::{Tally, Violation};
use hurt::Hurts;
use play::Play;
use report::{Report, describe_timeline};
use schedule::Schedule;
use site::Site;
use witness::Witness;

pub use outcome::Limits;
pub use report::Operations;

mod caller;
mod clients;
mod commands;
mod history;
mod hurt;
mod joiner;
mod judge;
mod outcome;
mod planned;
mod play;
mod report;
mod schedule;
mod site;
mod witness;

/// How many runs are made at the same time. Each waits most of its time, and the load on the machine should not become
/// a fault.
const AT_ONCE: u64 = 3;

/// How long the clients continue after the last change.
const AFTERMATH: Duration = Duration::from_secs(1);

/// Runs schedules until the time is up or this many `runs` have been made; `None` sets no limit. Seeds count up from
/// `seed`. Prints a line for each run to stderr.
///
/// The caller must be allowed to create networks: it must be root, or the root of a user namespace.
#[expect(clippy::print_stderr, reason = "a run of minutes says how it goes")]
pub fn run(until: Instant, runs: Option<u64>, seed: u64, limits: Limits, tally: &mut Tally) -> Operations {
    let next = Arc::new(AtomicU64::new(0));
    let (tell, told) = mpsc::channel();
    for _ in 0..AT_ONCE.min(runs.unwrap_or(AT_ONCE)) {
        let (next, tell) = (Arc::clone(&next), tell.clone());
        std::thread::spawn(move || {
            while Instant::now() < until {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if runs.is_some_and(|runs| number >= runs) || tell.send(alone(seed + number, limits)).is_err() {
                    break;
                }
            }
        });
    }
    drop(tell);

    let mut operations = Operations::default();
    for (schedule, report) in told {
        let seed = schedule.seed;
        let known_violations = tally.violations.len();
        match report {
            Ok(report) => {
                let Report { end, took, longest, writes, .. } = &report;
                eprintln!("  seed {seed}: {end}, {took:.1?}, {writes} writes, longest pause {longest:.1?} ({schedule})");
                count(&schedule, report, tally, &mut operations);
            }
            Err(what) => tally.violations.push(Violation { seed, what: format!("{what}\n({schedule})") }),
        }
        for violation in &tally.violations[known_violations..] {
            eprintln!("  seed {seed} VIOLATED: {}", violation.what);
        }
    }
    operations
}

fn count(schedule: &Schedule, report: Report, tally: &mut Tally, operations: &mut Operations) {
    tally.ended(report.end);
    report.faults.into_iter().for_each(|fault| tally.fault(fault));
    for (invariant, seen) in report.looks {
        tally.look(invariant, schedule.seed, seen.map_err(|what| format!("{what}\n{}({schedule})", report.timeline)));
    }
    *tally.invariants.entry("no list that should not be".to_owned()).or_default() += report.lists;
    operations.add(report.operations);
}

/// Makes one run on its own thread, because a network belongs to a thread.
fn alone(seed: u64, limits: Limits) -> (Schedule, Result<Report, String>) {
    let schedule = Schedule::of_seed(seed);
    let ours = schedule.clone();
    let runs = std::thread::spawn(move || -> anyhow::Result<Report> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(one(&ours, limits))
    });
    let report = match runs.join() {
        Ok(Ok(report)) => Ok(report),
        Ok(Err(error)) => Err(format!("the run could not be brought to its end: {error:#}")),
        Err(panic) => Err(format!("the run panicked: {}", words(&*panic))),
    };
    (schedule, report)
}

fn words(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without words")
}

async fn one(schedule: &Schedule, limits: Limits) -> anyhow::Result<Report> {
    let site = Site::start(schedule).await?;
    let began = Instant::now();
    let witness = Witness::new();
    let hurts = Hurts::default();
    let play = Play::new(&site, &hurts);
    let is_over = Cell::new(false);
    let changes = async {
        let played = play.run().await;
        tokio::time::sleep(AFTERMATH).await;
        is_over.set(true);
        played
    };
    let (played, watched, history) = join3(changes, witness.watch(&site, &is_over), clients::record(&site, &is_over)).await;

    let timeline = describe_timeline(&site, &hurts, &witness, began);
    let explain = |error: anyhow::Error| anyhow::anyhow!("{error:#}\n{}", timeline.trim_end());
    let history = played.and(watched).and(history).map_err(explain)?;
    let mut looks = play.looks.take();
    looks.extend(outcome::judge(&site, &hurts, &witness, limits).await.map_err(explain)?);
    looks.extend(history::judge(schedule.seed, &history));

    let when = if play.further_calls.get() == 0 { "during the faults" } else { "after the faults" };
    let faults = hurts.happened.borrow().iter().map(|fault| fault.hurt.kind()).collect();
    Ok(Report {
        end: format!("{}: done {when}", schedule.theme.name()),
        faults,
        looks,
        operations: Operations::count(&site, &history),
        lists: witness.lists.get(),
        writes: witness.keys().len(),
        longest: witness.longest(),
        took: began.elapsed(),
        timeline,
    })
}
