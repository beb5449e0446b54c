//! A watcher's machine is suspended while another watcher takes over.

use std::time::Duration;

use runner_core::pipeline::Operation;
use runner_core::terms::Outcome;
use runner_core::workflow::Initiator;
use runner_simulated::world::{VERSIONS, virtually};
use runner_simulated::{Incident, Moment, Op};
use tokio::sync::Notify;

use crate::watch::{in_place_of_a_lost_one, wanted, watch_and_replace};

/// Two of five voters are lost. A watcher's machine is suspended while it puts a learner in the place of one of them; another
/// watcher puts the learner in the place of the other. Then the first one goes on, as if it still held the lock.
#[test]
fn a_watcher_that_was_suspended_harms_nobody() {
    let mut others = 0;
    for version in VERSIONS {
        for k in 1.. {
            let moment = if k % 2 == 0 { Moment::Before } else { Moment::After };
            let first = in_place_of_a_lost_one(version, 5, 2);
            let simulation = first.simulation.clone();
            let mut second = first.beside("run-3");
            let name = simulation.voter(4);
            let member = simulation.members().members.into_iter().find(|member| member.name == name).expect("it is there");
            second.choose_promotion(Some(member), Initiator::Watcher { max_voters: 5 });
            let call = simulation.calls() + k;
            let suspended = simulation.suspend_at(call, moment, Duration::from_secs(20 * 60));
            let over = Notify::new();
            let (ended, other) = virtually(async {
                let goes_first = async {
                    let ended = first.run(Operation::Join).await;
                    over.notify_one();
                    ended
                };
                let takes_over = async {
                    tokio::select! {
                        () = suspended.reached() => {}
                        () = over.notified() => return None,
                    }
                    simulation.incident(Incident::LockLost);
                    Some(second.run(Operation::Join).await)
                };
                tokio::join!(goes_first, takes_over)
            });
            let context = format!("{version}, suspended {moment:?} call {k}: {ended:?}, the other: {other:?}");
            // A removal that was decided before cannot be called back: etcd has no condition for it.
            let sent = simulation.trace().iter().any(|made| made.number == call && made.op == Op::Remove);
            let (removed, voters) = (simulation.removed().len(), simulation.members().voters().count());
            assert!(removed == 1 || (removed == 2 && sent), "{context}: {removed} gone\n{}", first.story());
            // Who was suspended for so long may give up, and leaves the rest to the next watcher.
            let gave_up = ended.outcome != Outcome::Joined && simulation.members().learners().count() == 1;
            assert_eq!(voters, 6 - removed - usize::from(gave_up), "{context}\n{}", first.story());
            if gave_up {
                let (said, promoted) = virtually(watch_and_replace(&mut second, wanted(5), Duration::from_secs(10 * 60)));
                assert!(promoted && simulation.removed().len() == 1, "{context}: {said:#?}\n{}", second.story());
            }
            assert!(simulation.quorum_lost().is_zero(), "{context}\n{}", first.story());
            let Some(other) = other else {
                assert!(k > 20, "{context}: too few calls");
                break;
            };
            others += usize::from(other.outcome == Outcome::Joined);
        }
    }
    assert!(others > 20, "{others}");
}
