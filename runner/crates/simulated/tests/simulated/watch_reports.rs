//! What the watcher says about a lost voter, and how soon.

use std::time::Duration;

use runner_core::policy::Verdict;
use runner_core::policy::change::Occasion;
use runner_simulated::watch::{WatchLog, watch_until_promotion};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident};
use runner_watch::{Wanted, WatchSettings};
use tokio::time::{Instant, sleep_until};

use crate::watch::{standing_by, wanted};

/// How soon a lost voter must be reported, with the reason why it stays.
const REPORT_TIME: Duration = Duration::from_secs(15);

const GRACE_PERIOD: Duration = Duration::from_secs(10 * 60);

fn make_settings(replace_lost: Option<Duration>) -> WatchSettings {
    WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost }
}

fn crash(number: u8) -> Incident {
    Incident::Crash(format!("node-{number}"))
}

/// Watches for this long, with each incident at its time.
fn watch(world: &mut World, settings: WatchSettings, incidents: Vec<(Duration, Incident)>, duration: Duration) -> WatchLog {
    let simulation = world.simulation.clone();
    let causes = async {
        let began = Instant::now();
        for (time, incident) in incidents {
            sleep_until(began + time).await;
            simulation.incident(incident);
        }
    };
    virtually(async { tokio::join!(watch_until_promotion(world, settings, None, duration), causes) }).0
}

fn list_reasons<'a>(log: &'a WatchLog, voter: &str) -> Vec<&'a str> {
    let prefix = format!("{voter} is not replaced: ");
    log.said.iter().filter_map(|line| line.strip_prefix(&prefix)).collect()
}

fn assert_reported(log: &WatchLog, voter: &str, context: &str) {
    assert!(log.said.iter().any(|line| line.starts_with(&format!("{voter} is lost; "))), "{context}: {log:#?}");
    assert!(!list_reasons(log, voter).is_empty(), "{context}: {log:#?}");
}

/// A machine that is switched off refuses no connection, so every call to it takes its whole time. Neither such a voter
/// nor a notifier that hangs may delay the news of the next one. A simulated call takes up to 10 s, which is more than
/// the real client's timeouts for the member and for its witnesses together.
#[test]
fn lost_voter_is_reported_within_15_seconds_whenever_and_however_it_fails() {
    for (voters, victim) in [(3, 1), (3, 3), (5, 1), (5, 3)] {
        for (is_switched_off, is_second) in [(false, false), (true, false), (false, true), (true, true)] {
            for offset in (0..8_000).step_by(450) {
                let mut world = World::of(VERSIONS[3], voters, Faults::none());
                world.verdicts().triggers.lock().unwrap().notify_on = Some(vec![Occasion::Voters]);
                *world.verdicts().delivery_time.lock().unwrap() = Duration::from_secs(3600);
                let fails_at = Duration::from_millis(20_000 + offset);
                let mut incidents = Vec::new();
                let mut hidden = Vec::new();
                let failures = is_second.then_some((Duration::from_secs(1), 2)).into_iter().chain([(fails_at, victim)]);
                for (time, number) in failures {
                    hidden.extend(is_switched_off.then(|| format!("node-{number}")));
                    incidents.extend([(time, Incident::Hide(hidden.clone())), (time, crash(number))]);
                }

                let log = watch(&mut world, make_settings(Some(GRACE_PERIOD)), incidents, fails_at + REPORT_TIME);

                let context = format!("{voters} voters, at {fails_at:?}, off: {is_switched_off}, second: {is_second}");
                assert_reported(&log, &format!("node-{victim}"), &context);
            }
        }
    }
}

#[test]
fn watcher_that_starts_without_a_quorum_names_the_lost_voters() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    for incident in [crash(1), crash(2), Incident::Hide(vec!["node-1".to_owned()])] {
        world.simulation.incident(incident);
    }

    let log = watch(&mut world, make_settings(None), Vec::new(), REPORT_TIME);

    for voter in ["node-1", "node-2"] {
        assert_reported(&log, voter, "without a quorum");
        assert!(list_reasons(&log, voter).last().unwrap().contains("without a quorum"), "{log:#?}");
    }
}

#[test]
fn each_change_of_the_reason_is_reported_once_and_so_is_the_return() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let restart = |number: u8| Incident::Restart(format!("node-{number}"));
    let incidents = [(10, crash(3)), (70, crash(2)), (130, restart(2)), (190, restart(3))];
    let incidents = incidents.map(|(second, incident)| (Duration::from_secs(second), incident)).to_vec();

    let log = watch(&mut world, make_settings(None), incidents, Duration::from_secs(250));

    let not_enabled = "node-3 is not replaced: the watcher runs without --replace-lost; if the voter is permanently lost, \
                       `runner remove node-3` frees its place";
    assert_eq!(
        log.said.iter().filter(|line| line.starts_with("node-3 ")).collect::<Vec<_>>(),
        [
            "node-3 is lost; 2 of 3 voters answer",
            not_enabled,
            "node-3 is not replaced: no member can be changed without a quorum; `runner status` shows the way on",
            not_enabled,
            "node-3 is back; 3 of 3 voters answer",
        ]
    );
}

#[test]
fn reason_names_what_stands_in_the_way() {
    let too_early = "it has not been down for 10 m 00 s yet";
    let without_standby = || World::of(VERSIONS[3], 3, Faults::none());
    let with_standby = || standing_by(VERSIONS[3]);
    let refusing = with_standby();
    let refusal = Verdict::Reject { reason: "frozen".to_owned() };
    refusing.verdicts().promotion.lock().unwrap().extend(std::iter::repeat_n(refusal, 100));
    let with_dead_standby = with_standby();
    with_dead_standby.simulation.incident(Incident::CrashNewcomer);
    let excepting = |name: &str| Wanted { except: vec![name.parse().unwrap()], ..wanted(3) };

    let no_standby = "no learner that may get a vote stands by; join a node with --standby";
    let cases: [(World, Wanted, &[&str]); 6] = [
        (without_standby(), wanted(3), &[no_standby]),
        (with_standby(), excepting("newcomer"), &[no_standby]),
        (with_standby(), excepting("node-3"), &["it is among the exceptions"]),
        (with_standby(), wanted(1), &["the cluster has 3 voters, more than the 1 wanted"]),
        (with_dead_standby, wanted(3), &[too_early, "no learner is ready to take its place"]),
        (refusing, wanted(3), &[too_early, "the policy refuses the promotion of newcomer"]),
    ];
    for (mut world, wanted, expected) in cases {
        let settings = WatchSettings { wanted, ..make_settings(Some(GRACE_PERIOD)) };

        let log = watch(&mut world, settings, vec![(Duration::ZERO, crash(3))], GRACE_PERIOD + Duration::from_secs(120));

        // Whether a short promotion is seen while it runs depends on the moment of the probe.
        let mut reasons = list_reasons(&log, "node-3");
        reasons.retain(|reason| !reason.ends_with("under way"));
        assert_eq!(reasons, expected, "{log:#?}");
    }
}

#[test]
fn voter_that_is_back_within_eight_seconds_was_not_lost() {
    for offset in (0..4_000).step_by(450) {
        let mut world = World::of(VERSIONS[3], 3, Faults::none());
        let [stop, start] = [20_000, 27_000].map(|millis| Duration::from_millis(millis + offset));
        let incidents = vec![(stop, crash(3)), (start, Incident::Restart("node-3".to_owned()))];
        let log = watch(&mut world, make_settings(None), incidents, 4 * REPORT_TIME);
        assert_eq!(list_reasons(&log, "node-3"), [""; 0], "at {stop:?}");
    }
}
