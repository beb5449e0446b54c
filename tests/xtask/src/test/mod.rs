//! `cargo xtask test`: builds the tests, sets up what they need, and runs each in a process of its own.

mod arguments;
mod building;
mod census;
mod costs;
mod pool;
mod program;
mod queue;
mod quick;
mod report;
mod selection;

use std::{collections::BTreeSet, time::Instant};

use anyhow::{Result, bail, ensure};

pub(crate) use self::{arguments::Arguments, selection::FULL_TIER_REASON};
use self::{
    arguments::Tier,
    building::Building,
    costs::Costs,
    pool::{Ended, Outcome},
    selection::Test,
};
use crate::{
    bindings,
    context::Context,
    go_tests, guests,
    parts::{self, Parts},
    say, scratch, setup,
};

/// What the standard tier sets up beside the compilation, with all Rust guests of the workspace. A part that is
/// missing here costs only time: the tests that ask for the part run again when it is ready.
const STANDARD_PARTS: [&str; 11] = [
    parts::SERVICES,
    "etcd 3.4",
    "etcd 3.5",
    "etcd 3.6",
    "etcd 3.7",
    "guest c-caught-up",
    "guest go-caught-up",
    "guest go-stress",
    "guest js-caught-up",
    "guest js-health-check-plugin",
    "guest js-notifier-plugin",
];

/// Runs a tier, or those of its tests that the arguments choose.
pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<()> {
    let is_whole_tier = arguments.is_whole_tier();
    let tier = arguments.tier();
    let mut parts = match tier {
        _ if !is_whole_tier => Parts::with_tools([]),
        Tier::Quick => Parts::with_tools(quick::PARTS),
        Tier::Standard => {
            let rust_guests: Vec<_> = context.rust_guests.iter().map(|guest| format!("guest {}", guest.package)).collect();
            Parts::with_tools(STANDARD_PARTS.into_iter().chain(rust_guests.iter().map(String::as_str)))
        }
        Tier::Full => Parts::All,
    };

    let mut building = Building::start(context, &arguments.list_build_flags())?;
    setup::obtain(context, &parts)?.require_all()?;
    building.check()?;
    if is_whole_tier && tier != Tier::Quick {
        bindings::check(context)?;
        go_tests::run(context)?;
        building.check()?;
    }
    guests::without_runner(context, &parts)?;
    let programs = building.finish()?;
    guests::by_runner(context, &parts)?;

    let selection = selection::select(context, &programs, arguments)?;
    // A failed test of the quick tier is run again by its name, on a machine that may have only the demo's etcd.
    if !is_whole_tier && tier != Tier::Full && selection.tests.iter().all(quick::is_listed) {
        parts = Parts::with_tools(quick::PARTS);
        setup::obtain(context, &parts)?.require_all()?;
        guests::build(context, &parts)?;
    }
    if let Some(path) = std::env::var_os("RUNNER_BIN") {
        say::line(&format!("testing {}, which RUNNER_BIN names", path.display()));
    }
    let logs = context.logs().join("tests");
    scratch::remove(&logs)?;
    let costs_file = context.source(costs::FILE);
    let mut costs = Costs::read(&costs_file)?;
    let start = Instant::now();
    let run_round = |tests, parts: &Parts| pool::run(context, arguments, tests, &costs, parts, &logs);
    let ended = run_in_rounds(selection.tests, parts, run_round, |parts| {
        ensure!(tier != Tier::Quick, "a test of the quick tier may need only what the demo needs; hint: {}", quick::HINT);
        setup::obtain(context, parts)?.require_all()?;
        guests::build(context, parts)
    });
    if arguments.record {
        costs.update(&ended);
        if is_whole_tier && tier == Tier::Full {
            costs.keep_only(&ended);
        }
        costs.write(&costs_file)?;
    }
    report::conclude(&ended, &selection.left_out, start.elapsed(), arguments)
}

/// Runs the tests. Those that ask for a part of the set-up run again after `provide` has made it ready.
fn run_in_rounds(
    mut tests: Vec<Test>,
    mut ready: Parts,
    run_round: impl Fn(Vec<Test>, &Parts) -> Vec<Ended>,
    provide: impl Fn(&Parts) -> Result<()>,
) -> Vec<Ended> {
    let mut done = Vec::new();
    loop {
        let (waiting, finished): (Vec<_>, Vec<_>) =
            run_round(tests, &ready).into_iter().partition(|ended| !ended.needed_parts().is_empty());
        done.extend(finished);
        if waiting.is_empty() {
            return done;
        }
        let needed: BTreeSet<&str> = waiting.iter().flat_map(Ended::needed_parts).map(String::as_str).collect();
        match provide_missing(&needed, &ready, &provide) {
            Ok(provided) => ready.add(provided),
            Err(error) => {
                let fail = |ended| Ended { outcome: Outcome::Failed(format!("{error:#}")), ..ended };
                done.extend(waiting.into_iter().map(fail));
                return done;
            }
        }
        tests = waiting.into_iter().map(|ended| ended.test).collect();
    }
}

fn provide_missing(needed: &BTreeSet<&str>, ready: &Parts, provide: impl Fn(&Parts) -> Result<()>) -> Result<Parts> {
    let names = needed.iter().copied().collect::<Vec<_>>().join(", ");
    if needed.iter().all(|part| ready.has(part)) {
        bail!("the test asks for a part that is set up already: {names}");
    }
    let missing = Parts::with_tools(needed.iter().copied());
    say::timed(&format!("setting up what tests have asked for: {names}"), || provide(&missing))?;
    Ok(missing)
}

#[cfg(test)]
mod tests;
