//! A running watcher follows its policy file.

use std::sync::Mutex;

use runner_core::Failure;
use runner_core::terms::Outcome;
use runner_simulated::watch::watch_with_file;
use runner_simulated::world::{VERSIONS, virtually};
use runner_watch::WatchEvent;
use tokio::time::sleep;

use crate::watch::standing_by;
use crate::watch_continuity::{MINUTE, want_voters};

#[test]
fn a_higher_number_of_voters_applies_without_a_restart() {
    let mut world = standing_by(VERSIONS[3]);
    let (simulation, file) = (world.simulation.clone(), Mutex::new(Ok(want_voters(3))));
    let edit = async {
        sleep(MINUTE).await;
        *file.lock().unwrap() = Ok(want_voters(4));
        simulation.members().voters().count()
    };

    let (log, voters_before) = virtually(async { tokio::join!(watch_with_file(&mut world, &file, None, 2 * MINUTE), edit) });

    assert_eq!((voters_before, log.has_promoted()), (3, true), "{log:#?}");
    assert!(log.events.contains(&WatchEvent::WantedVoters(4)), "{log:#?}");
}

#[test]
fn a_broken_file_raises_an_alert_until_it_is_fixed() {
    let mut world = standing_by(VERSIONS[3]);
    let file = Mutex::new(Ok(want_voters(3)));
    let edit = async {
        for content in [Err(Failure::bad_input("a typo")), Ok(want_voters(3))] {
            sleep(MINUTE).await;
            *file.lock().unwrap() = content;
        }
    };

    let (log, ()) = virtually(async { tokio::join!(watch_with_file(&mut world, &file, None, 3 * MINUTE), edit) });

    let alerts = [Outcome::CheckRefused, Outcome::Accepted].map(|outcome| ("policy".to_owned(), outcome));
    assert_eq!(log.alerts, alerts, "{log:#?}");
    let blocked = Vec::from_iter(log.events.into_iter().filter(|event| matches!(event, WatchEvent::BlockedByPolicy(_))));
    assert_eq!(blocked, [true, false].map(WatchEvent::BlockedByPolicy));
}
