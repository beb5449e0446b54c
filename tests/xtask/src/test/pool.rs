//! Runs tests side by side, each in a process of its own and with its output in a file.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Stdio,
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
    vec::IntoIter,
};

use super::{Arguments, quick::END_TO_END_PACKAGES, report, selection::Test};
use crate::{context::Context, parts::Parts, process};

/// How many tests run at once for each core, unless `RUST_TEST_THREADS` gives their number. Most tests wait for
/// etcd. With more, an etcd gets too little time to answer within runner's limits.
const TESTS_PER_CORE: usize = 3;

/// The time after which a test counts as hung, and is killed.
const TEST_TIMEOUT: Duration = Duration::from_mins(30);

/// The packages whose tests only compute, in virtual time. They get half of the cores while tests with real servers run, and
/// all cores afterwards.
const SIMULATED_PACKAGES: [&str; 1] = ["runner-simulated"];

/// The packages with long tests. They start first, so that none of them runs alone at the end.
const SLOW_PACKAGES: [&str; 3] = ["runner-bench", "runner-chaos", "runner-e2e"];

/// Each test of these modules keeps several clusters busy. They run after the other tests with real servers, one for each core:
/// with more at once, they come close to [`TEST_TIMEOUT`].
const BUSY_MODULES: [&str; 2] = ["existing::layouts::faults::", "installed::faults::"];

/// What `require_part` in the harness prints before the name of a part.
const NEED_PREFIX: &str = "this test needs the part <";

#[derive(Debug, PartialEq)]
pub(super) enum Outcome {
    Passed,
    /// With the panics, or another cause.
    Failed(String),
    /// The test has asked for these parts of the set-up.
    Needs(Vec<String>),
}

pub(super) struct Ended {
    pub(super) test: Test,
    pub(super) outcome: Outcome,
    pub(super) took: Duration,
    pub(super) log: PathBuf,
}

impl Ended {
    pub(super) fn needed_parts(&self) -> &[String] {
        match &self.outcome {
            Outcome::Needs(parts) => parts,
            Outcome::Passed | Outcome::Failed(_) => &[],
        }
    }
}

/// Runs all tests, and prints each result as it comes.
pub(super) fn run(context: &Context, arguments: &Arguments, tests: Vec<Test>, ready: &Parts, logs: &Path) -> Vec<Ended> {
    let (simulated, mut real): (Vec<_>, Vec<_>) = tests.into_iter().partition(|test| test.belongs_to(&SIMULATED_PACKAGES));
    let busy: Vec<_> = real.extract_if(.., |test| is_busy(test)).collect();
    real.sort_by_key(|test| matches!(test, Test::Single { .. }) && !test.belongs_to(&SLOW_PACKAGES));
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let given = std::env::var("RUST_TEST_THREADS").ok().and_then(|text| text.parse().ok());
    let at_once = given.filter(|count| *count > 0).unwrap_or(cores * TESTS_PER_CORE);

    let (real, simulated) = (Mutex::new(real.into_iter()), Mutex::new(simulated.into_iter()));
    let busy = Mutex::new(busy.into_iter());
    let all_ended = Mutex::new(Vec::new());
    let work = |queue: &Mutex<IntoIter<Test>>| {
        let take_next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
        while let Some(test) = take_next() {
            let ended = run_one(context, arguments, test, ready, logs);
            report::print_result(&ended, arguments.has_option(&["--nocapture", "--no-capture"]));
            all_ended.lock().unwrap_or_else(PoisonError::into_inner).push(ended);
        }
    };
    let work_side_by_side = |queue: &Mutex<IntoIter<Test>>, workers: usize| {
        thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(|| work(queue));
            }
        });
    };
    thread::scope(|scope| {
        scope.spawn(|| work_side_by_side(&simulated, cores / 2));
        work_side_by_side(&real, at_once);
        work_side_by_side(&busy, cores.min(at_once));
        work_side_by_side(&simulated, cores - cores / 2);
    });
    all_ended.into_inner().unwrap_or_else(PoisonError::into_inner)
}

fn is_busy(test: &Test) -> bool {
    matches!(test, Test::Single { name, .. } if BUSY_MODULES.iter().any(|module| name.starts_with(module)))
}

fn run_one(context: &Context, arguments: &Arguments, test: Test, ready: &Parts, logs: &Path) -> Ended {
    let mut command = test.prepare(context, arguments);
    command.env("RUNNER_TEST_TIER", if arguments.full || arguments.takes_ignored() { "full" } else { "standard" });
    match ready {
        Parts::All => command.env_remove("RUNNER_TEST_PARTS"),
        Parts::Only(names) => command.env("RUNNER_TEST_PARTS", Vec::from_iter(names.iter().cloned()).join(",")),
    };
    // The variable is also that of runner's flag `--etcd`, so unit tests of the command line would read it.
    if !test.belongs_to(&END_TO_END_PACKAGES) {
        command.env_remove("RUNNER_ETCD");
    }
    // If `RUNNER_BIN` is already set, the caller wants to test that runner.
    if std::env::var_os("RUNNER_BIN").is_none() {
        command.env("RUNNER_BIN", context.runner());
    }
    let words: Vec<_> = test.describe().split(' ').map(|word| word.trim_start_matches('-').replace("::", ".")).collect();
    let log = logs.join(format!("{}.log", words.join("-").trim_start_matches("p-")));

    let start = Instant::now();
    let status = process::quiet(&mut command, Stdio::null(), &log, TEST_TIMEOUT);
    let output = String::from_utf8_lossy(&fs::read(&log).unwrap_or_default()).into_owned();
    Ended { outcome: judge(&test, status, &output, !arguments.filters.is_empty()), took: start.elapsed(), test, log }
}

fn judge(test: &Test, status: anyhow::Result<()>, output: &str, is_filtered: bool) -> Outcome {
    // This comes before the status, because a test may expect a panic and take this one for it.
    let needs = output.split(NEED_PREFIX).skip(1).filter_map(|rest| rest.split_once('>')).map(|(part, _)| part.to_owned());
    let needs: Vec<_> = needs.collect();
    if !needs.is_empty() {
        return Outcome::Needs(needs);
    }
    match status {
        Ok(()) if matches!(test, Test::Documentation) && is_filtered && !output.contains("... ok") => {
            Outcome::Failed("no example in a doc comment matches".to_owned())
        }
        Ok(()) if matches!(test, Test::Documentation) || output.contains("test result: ok. 1 passed") => Outcome::Passed,
        Ok(()) => Outcome::Failed("the program exited with 0, but has not run the test to its end".to_owned()),
        Err(error) => Outcome::Failed(report::find_panics(output).unwrap_or_else(|| format!("{error:#}"))),
    }
}
