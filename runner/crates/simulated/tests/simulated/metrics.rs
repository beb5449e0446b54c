//! When a run reads the members' metrics.

use std::collections::BTreeMap;
use std::time::Duration;

use runner_core::cluster::metrics::{MetricQuery, Series};
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::terms::Outcome;
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Op};

const WAIT_SECONDS: u64 = 30;

/// Joins with a promotion plugin that asks for one long pause.
fn join(names_series: bool) -> World {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let wait = Verdict::Wait { reason: "later".to_owned(), retry_after: Some(Duration::from_secs(WAIT_SECONDS)) };
    world.verdicts().promotion.lock().unwrap().push(wait);
    if names_series {
        let series = Series { name: "applied".to_owned(), labels: BTreeMap::new() };
        let query = MetricQuery { series, window: Duration::from_secs(10), quantile: None, is_awaited: true };
        world.verdicts().metrics.lock().unwrap().insert("applied".to_owned(), query);
    }
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    world
}

#[test]
fn each_member_is_read_once_a_second_during_a_pause() {
    let world = join(true);
    let rounds = world.simulation.count(Op::ReadSeries) as u64 / 4;
    assert!((WAIT_SECONDS - 3..=WAIT_SECONDS + 3).contains(&rounds), "{rounds}");

    let context = world.verdicts().context.lock().unwrap().clone();
    let rates = context.metrics["applied"].values().filter_map(|measured| measured.as_ref().ok()?.rate);
    assert_eq!(rates.count(), 4, "{context:?}");
}

#[test]
fn no_member_is_read_unless_a_series_is_named() {
    assert_eq!(join(false).simulation.count(Op::ReadSeries), 0);
}
