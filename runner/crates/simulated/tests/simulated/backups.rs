//! The backup that a policy asks for: it is there before the members change, and not made in vain.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::BackupSource;
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::ports::{Backup, Backups, JoinLock as _, Tell};
use runner_core::terms::Outcome;
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Moment, Simulation};
use tokio::time::sleep;

use crate::watch::standing_by;

/// Backups that take a while, and are used again for this long.
struct Kept {
    simulation: Simulation,
    takes: Duration,
    max_age: Duration,
    made: Mutex<Vec<Duration>>,
}

#[async_trait]
impl Backups for Kept {
    async fn preflight(&self, _: u64, _: &BackupSource) -> Result<(), Problem> {
        Ok(())
    }

    async fn make(&self, _: u64, _: &BackupSource, _: Tell<'_>) -> Result<Backup, Problem> {
        let last = self.made.lock().unwrap().last().copied();
        let age = last.map(|at| self.simulation.elapsed() - at).filter(|age| *age <= self.max_age);
        if age.is_none() {
            sleep(self.takes).await;
            self.made.lock().unwrap().push(self.simulation.elapsed());
        }
        Ok(Backup { file: PathBuf::from("backup.db"), bytes: 1, age })
    }
}

/// Backups on a disk that is broken.
struct Broken;

#[async_trait]
impl Backups for Broken {
    async fn preflight(&self, _: u64, _: &BackupSource) -> Result<(), Problem> {
        Err(Problem::new("the disk is broken"))
    }

    async fn make(&self, _: u64, _: &BackupSource, _: Tell<'_>) -> Result<Backup, Problem> {
        Err(Problem::new("the disk is broken"))
    }
}

fn careful(world: &mut World, takes: Duration) -> Arc<Kept> {
    let (simulation, max_age) = (world.simulation.clone(), Duration::from_secs(600));
    let kept = Arc::new(Kept { simulation, takes, max_age, made: Mutex::default() });
    world.with_backups(kept.clone());
    kept
}

#[test]
fn it_is_there_before_the_members_change_wherever_the_runner_dies() {
    for version in VERSIONS {
        for k in 1.. {
            let mut world = World::of(version, 3, Faults::none());
            let kept = careful(&mut world, Duration::from_secs(1));
            let ended = virtually(world.run_until_crash(Operation::Join, k, Moment::After));
            if ended.is_none() {
                virtually(world.run(Operation::Resume));
            }
            let (made, changes) = (kept.made.lock().unwrap().clone(), world.simulation.mutations());
            let context = format!("{version}, killed after call {k}: {made:?}, {changes:?}");
            assert!(changes.len() >= 2 && made.len() == 1 && made[0] <= changes[0].at, "{context}\n{}", world.story());
            if ended.is_some() {
                assert!(k > 20, "{context}: too few calls");
                break;
            }
        }
    }
}

/// Another node joins for half an hour.
#[test]
fn it_is_made_again_if_it_became_too_old_in_the_queue() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let (kept, other) = (careful(&mut world, Duration::ZERO), world.simulation.lock("another run", "node-9"));
    let endpoint = world.simulation.endpoints()[0].clone();
    let ended = virtually(async {
        assert_eq!(other.try_acquire(&endpoint).await.expect("it answers"), None);
        let ends = async {
            for _ in 0..25 * 6 {
                sleep(Duration::from_secs(10)).await;
                other.held(&endpoint).await.expect("it answers");
            }
            other.release(&endpoint).await.expect("it answers");
        };
        tokio::join!(world.run(Operation::Join), ends).0
    });
    assert_eq!(ended.outcome, Outcome::Joined, "{ended:?}");
    let (made, added) = (kept.made.lock().unwrap().clone(), world.simulation.mutations()[0].at);
    assert!(made.len() == 2 && added - made[1] < Duration::from_secs(60), "{made:?}, {added:?}");
}

#[test]
fn it_is_made_again_if_it_became_too_old_during_the_wait_for_an_approval() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    world.plan_mut().limits.timeouts.approval = Duration::from_secs(7200);
    let kept = careful(&mut world, Duration::from_secs(30));
    let wait = Verdict::Wait { reason: "the ticket is open".to_owned(), retry_after: Some(Duration::from_secs(3600)) };
    world.verdicts().promotion.lock().unwrap().push(wait);

    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);

    let (made, promoted) = (kept.made.lock().unwrap().clone(), world.simulation.mutations()[1].at);
    assert!(made.len() == 2 && promoted - made[1] < Duration::from_secs(10), "{made:?}, {promoted:?}");
}

/// A command that is run again on a node that votes already changes nothing, and needs no backup.
#[test]
fn none_is_needed_where_nothing_changes() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    world.forget_the_run();
    world.with_backups(Arc::new(Broken));
    world.plan_mut().run = "run-2".to_owned();
    let ended = virtually(world.run(Operation::Join));
    assert_eq!(ended.outcome, Outcome::Joined, "{ended:?}");
}

/// A watcher may ask the plugins for months.
#[test]
fn none_is_made_for_a_learner_that_is_refused() {
    let mut world = standing_by(VERSIONS[3]);
    let kept = careful(&mut world, Duration::from_secs(30));
    for run in 2..5 {
        world.forget_the_run();
        world.plan_mut().run = format!("run-{run}");
        let refuses = run < 4;
        if refuses {
            world.verdicts().promotion.lock().unwrap().push(Verdict::Reject { reason: "no".to_owned() });
        }
        let ended = virtually(world.run(Operation::Join));
        let expected = if refuses { Outcome::PluginRefused } else { Outcome::Joined };
        assert_eq!(ended.outcome, expected, "{ended:?}");
        assert_eq!(kept.made.lock().unwrap().len(), usize::from(!refuses));
    }
}
