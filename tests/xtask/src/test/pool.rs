//! Runs tests side by side, each in a process of its own and with its output in a file.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use super::{
    Arguments, census,
    costs::Costs,
    queue::{MIN_MEMBERS, Queue},
    quick::END_TO_END_PACKAGES,
    report,
    selection::Test,
};
use crate::{context::Context, parts::Parts, process};

/// How many etcd processes run at once for each core, unless `RUST_TEST_THREADS` gives a number of tests. With more, an
/// etcd gets too little time to answer within runner's limits.
const MEMBERS_PER_CORE: usize = 10;

/// The time after which a test counts as hung, and is killed.
const TEST_TIMEOUT: Duration = Duration::from_mins(30);

/// The packages whose tests only compute, in virtual time. They get half of the cores while tests with real servers run, and
/// all cores afterwards.
const SIMULATED_PACKAGES: [&str; 1] = ["runner-simulated"];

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
    /// The highest number of its etcd processes. They are counted only for `--record`.
    pub(super) members: usize,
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
pub(super) fn run(
    context: &Context,
    arguments: &Arguments,
    tests: Vec<Test>,
    costs: &Costs,
    ready: &Parts,
    logs: &Path,
) -> Vec<Ended> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let given: Option<usize> = std::env::var("RUST_TEST_THREADS").ok().and_then(|text| text.parse().ok());
    let room = given.filter(|count| *count > 0).map_or(cores * MEMBERS_PER_CORE, |count| count * MIN_MEMBERS);
    let (simulated, real) = tests.into_iter().partition(|test| test.belongs_to(&SIMULATED_PACKAGES));
    let real = Queue::new(real, costs, room);
    let simulated = Queue::new(simulated, costs, cores * MIN_MEMBERS);

    let all_ended = Mutex::new(Vec::new());
    let run_and_report = |test| {
        let ended = run_one(context, arguments, test, ready, logs);
        report::print_result(&ended, arguments.has_option(&["--nocapture", "--no-capture"]));
        all_ended.lock().unwrap_or_else(PoisonError::into_inner).push(ended);
    };
    let work_side_by_side = |queue: &Queue, workers: usize| {
        thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(|| queue.work(run_and_report));
            }
        });
    };
    thread::scope(|scope| {
        scope.spawn(|| work_side_by_side(&simulated, cores / 2));
        work_side_by_side(&real, room / MIN_MEMBERS);
        work_side_by_side(&simulated, cores - cores / 2);
    });
    all_ended.into_inner().unwrap_or_else(PoisonError::into_inner)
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

    let run = |command: &mut Command| process::quiet(command, Stdio::null(), &log, TEST_TIMEOUT);
    let start = Instant::now();
    let (status, members) = if arguments.record {
        let list = log.with_extension("folders");
        census::count_during(&list, || run(command.env(census::LIST_VARIABLE, &list)))
    } else {
        (run(&mut command), 0)
    };
    let took = start.elapsed();
    let output = String::from_utf8_lossy(&fs::read(&log).unwrap_or_default()).into_owned();
    Ended { outcome: judge(&test, status, &output, !arguments.filters.is_empty()), took, members, test, log }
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
