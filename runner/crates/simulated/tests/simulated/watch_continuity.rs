//! A running watcher stays with the cluster that it has watched.

use std::sync::Mutex;
use std::time::Duration;

use runner_core::cluster::AlarmKind;
use runner_core::pipeline::{Look, Watcher};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident};
use tokio::time::sleep;

use crate::watch::wanted;

struct Trial {
    world: World,
    watcher: Watcher,
    said: Mutex<Vec<String>>,
    pause: Duration,
}

impl Trial {
    fn new(version: &str, voters: usize) -> Self {
        let world = World::of(version, voters, Faults::none());
        let watcher = Watcher::new(wanted(3), world.simulation.endpoints());
        // A single voter that is founded again has the same member list, so only the renewal of the mark shows the difference.
        let pause = Duration::from_secs(if voters == 1 { 5 * 60 } else { 30 });
        Self { world, watcher, said: Mutex::default(), pause }
    }

    /// Returns `None` if the watcher refuses what it finds after the incidents.
    async fn count_voters_after(&mut self, incidents: impl IntoIterator<Item = Incident>) -> Option<usize> {
        incidents.into_iter().for_each(|incident| self.world.simulation.incident(incident));
        sleep(self.pause).await;
        let (cluster, lock) = (self.world.cluster(), self.world.simulation.lock("watcher", "watcher"));
        let look = self.watcher.observe(&*cluster, &*lock, &|text| self.said.lock().unwrap().push(text)).await;
        matches!(look, Look::Nothing).then(|| self.watcher.list().voters().count())
    }
}

#[test]
fn a_cluster_that_was_founded_again_is_not_followed_with_any_number_of_voters() {
    for (version, voters) in VERSIONS.into_iter().flat_map(|version| [1, 2, 3].map(|voters| (version, voters))) {
        let mut trial = Trial::new(version, voters);
        let first = trial.world.simulation.voter(1);
        let second = (voters == 3).then(|| trial.world.simulation.voter(2));
        let supervise = |founds| Incident::Supervise { node: first.clone(), founds };

        virtually(async {
            assert_eq!(trial.count_voters_after([supervise(true)]).await, Some(voters), "{version}");
            let outage = [Some(Incident::Wipe(first.clone())), second.clone().map(Incident::Crash)];
            assert_eq!(trial.count_voters_after(outage.into_iter().flatten()).await, None, "{version}, {voters} voters");
            assert_eq!(trial.count_voters_after([]).await, None, "{version}, {voters} voters");

            let Some(second) = second else { return };
            let repair = [supervise(false), Incident::Wipe(first.clone()), Incident::Restart(second)];
            assert_eq!(trial.count_voters_after(repair).await, Some(3), "{version}");
        });
    }
}

/// `--force-new-cluster` keeps the mark, and removes the other voters without an entry in the history.
#[test]
fn the_mark_counts_only_while_most_voters_stay() {
    for (before, after, is_followed) in [(3, 2, true), (5, 3, true), (2, 1, false), (3, 1, false), (4, 2, false)] {
        let mut trial = Trial::new(VERSIONS[3], before);
        virtually(async {
            assert_eq!(trial.count_voters_after([]).await, Some(before));
            let (cluster, endpoint) = (trial.world.cluster(), trial.watcher.endpoints()[0].clone());
            let others = trial.watcher.list().voters().filter(|voter| !voter.client_urls.contains(&endpoint));
            for voter in others.take(before - after) {
                cluster.remove(&endpoint, voter.id).await.unwrap();
            }
            assert_eq!(trial.count_voters_after([]).await, is_followed.then_some(after), "{before} to {after}");
        });
    }
}

#[test]
fn a_full_database_is_watched_with_one_warning_and_known_by_its_voters() {
    let mut trial = Trial::new(VERSIONS[3], 3);
    let first = trial.world.simulation.voter(1);
    virtually(async {
        assert_eq!(trial.count_voters_after([Incident::Alarm(first.clone(), AlarmKind::Nospace)]).await, Some(3));
        let third = trial.watcher.list().voters().find(|voter| voter.name != first).unwrap().id;
        trial.world.cluster().remove(&trial.watcher.endpoints()[0], third).await.unwrap();
        assert_eq!(trial.count_voters_after([Incident::Supervise { node: first.clone(), founds: true }]).await, Some(2));
        assert_eq!(trial.said.lock().unwrap().len(), 1);
        assert_eq!(trial.count_voters_after([Incident::Wipe(first)]).await, None);
    });
}
