//! Every actor interferes at every call, while the runner is alive, dies and is resumed, or dies and is rolled back.

use std::ops::Range;
use std::sync::Mutex;
use std::time::Instant;

use runner_core::pipeline::Operation;
use runner_simulated::rude::{Actor, Replaces, Rude};

use crate::tier::read_sample_step;

/// Clusters on both sides of each change of etcd's rules, in every size: version, voters, voters that are down, and whom
/// the newcomer replaces.
const CLUSTERS: [(&str, usize, usize, Option<Replaces>); 19] = [
    ("3.5.35", 1, 0, None),
    ("3.5.35", 3, 0, None),
    ("3.4.23", 1, 0, None),
    ("3.4.23", 2, 0, None),
    ("3.5.29", 4, 0, None),
    ("3.5.30", 4, 1, None),
    ("3.6.10", 3, 0, None),
    ("3.6.11", 5, 1, None),
    ("3.6.16", 1, 0, None),
    ("3.7.3", 1, 0, None),
    ("3.7.3", 2, 0, None),
    ("3.7.3", 5, 0, None),
    ("3.7.3", 3, 0, None),
    ("3.5.35", 3, 0, Some(Replaces::Lost)),
    ("3.7.3", 5, 0, Some(Replaces::Lost)),
    ("3.6.16", 5, 1, Some(Replaces::Lost)),
    ("3.5.35", 3, 0, Some(Replaces::Running)),
    ("3.7.3", 5, 0, Some(Replaces::Running)),
    ("3.7.3", 1, 0, Some(Replaces::Running)),
];

#[test]
fn nobody_is_harmed_whoever_meddles_at_any_call() {
    meddle_with(0..2);
}

#[test]
fn nobody_is_harmed_whoever_meddles_under_older_rules() {
    meddle_with(2..7);
}

#[test]
fn nobody_is_harmed_whoever_meddles_under_newer_rules() {
    meddle_with(7..9);
}

#[test]
fn nobody_is_harmed_whoever_meddles_under_the_newest_rules() {
    meddle_with(9..13);
}

#[test]
fn nobody_is_harmed_whoever_meddles_with_a_replacement() {
    meddle_with(13..CLUSTERS.len());
}

/// Checks that every run in these `CLUSTERS` comes to its end, and harms nobody.
#[allow(clippy::print_stdout, reason = "the figure is shown with --nocapture")]
fn meddle_with(clusters: Range<usize>) {
    let mut schedules = Vec::new();
    for at in clusters {
        let (version, voters, down, replaces) = CLUSTERS[at];
        for busy in [true, false] {
            let of = |actor, call, dies| Rude { version, voters, down, busy, replaces, actor, call, dies };
            let calls = of(Actor::AddsALearner, u64::MAX, None).calls().expect("it joins where nobody meddles");
            for actor in Actor::ALL {
                // The first two clusters are tested at every call; the others share the calls among them.
                let step = match (at, replaces) {
                    (0..2, _) => 1,
                    (_, None) => 4,
                    (_, Some(_)) => 12,
                };
                for call in (1 + at as u64 % step..=calls + 2).step_by(step as usize) {
                    for dies in [None, Some(Operation::Resume), Some(Operation::Rollback)] {
                        schedules.push(of(actor, call, dies));
                    }
                }
            }
        }
    }
    let schedules: Vec<_> = schedules.into_iter().step_by(read_sample_step()).collect();
    let (began, wrong, next) = (Instant::now(), Mutex::new(Vec::new()), Mutex::new(schedules.iter()));
    let work = || {
        loop {
            let Some(schedule) = next.lock().unwrap().next() else { return };
            if let Err(what) = schedule.ends_well() {
                wrong.lock().unwrap().push(what);
            }
        }
    };
    std::thread::scope(|scope| {
        let threads = std::thread::available_parallelism().map_or(1, usize::from);
        (0..threads).for_each(|_| {
            scope.spawn(work);
        });
    });
    let took = began.elapsed();
    let rate = schedules.len() as f64 / took.as_secs_f64();
    println!("{} schedules with rude actors in {took:.0?}, {rate:.0} a second", schedules.len());
    let wrong = wrong.into_inner().unwrap();
    let mut kinds = std::collections::BTreeMap::new();
    for what in &wrong {
        let line = what.lines().next().unwrap_or_default();
        let kind = line.split_once("}: ").map_or(line, |(_, said)| said).chars().take(90).collect::<String>();
        kinds.entry(kind).or_insert((0, line)).0 += 1;
    }
    assert!(wrong.is_empty(), "{} of {} are wrong: {kinds:#?}\n\n{}", wrong.len(), schedules.len(), wrong[0]);
}
