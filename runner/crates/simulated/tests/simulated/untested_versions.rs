//! An etcd that is newer than the tested ones works, with a warning.

use std::time::Duration;

use runner_core::event::EventKind;
use runner_core::pipeline::Operation;
use runner_core::terms::Outcome;
use runner_core::workflow::RemovalCondition;
use runner_simulated::Faults;
use runner_simulated::world::{World, virtually};

use crate::watch::{standing_by, wanted, watch_and_replace};

fn count_warnings(world: &World) -> usize {
    let is_warning = |kind: &EventKind| matches!(kind, EventKind::Finding { code, .. } if code == "version-untested");
    world.events().iter().filter(|event| is_warning(&event.kind)).count()
}

#[test]
fn join_promotion_and_removal_each_warn_once() {
    for (version, each) in [("3.7.5", 0), ("3.8.0", 1)] {
        let mut world = standing_by(version);
        assert_eq!(count_warnings(&world), each);

        world.forget_the_run();
        let before = count_warnings(&world);
        virtually(world.run(Operation::Join));
        assert_eq!(world.simulation.members().voters().count(), 4);
        assert_eq!(count_warnings(&world) - before, each);

        world = World::of(version, 3, Faults::none());
        let member = world.simulation.members().voters().last().cloned().expect("there are three");
        world.choose_removal(member, RemovalCondition::Always);
        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Removed);
        assert_eq!(count_warnings(&world), each);
    }
}

#[test]
fn the_watcher_warns_once_and_promotes() {
    let mut world = standing_by("3.8.0");
    let (said, promoted) = virtually(watch_and_replace(&mut world, wanted(4), Duration::from_secs(600)));
    assert!(promoted);
    assert_eq!(said.iter().filter(|line| line.contains("etcd 3.8.0 is not tested")).count(), 1, "{said:?}");
}

#[test]
fn a_join_works() {
    assert_eq!(virtually(World::of("3.8.0", 3, Faults::none()).run(Operation::Join)).outcome, Outcome::Joined);
}
