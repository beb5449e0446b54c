//! Joins, resumes, leaves and watches as the commands do.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::time::Duration;

use runner_config::policy::{HumanDuration, Watch};
use runner_core::Failure;
use runner_core::pipeline::{Interrupt, RunLimits, RunPlan};
use runner_core::terms::{Outcome, RunKind};
use runner_core::workflow::{Join, JoinRole};
use runner_launch::ExternalConfig;
use runner_policy::effective::WatchFlags;
use runner_policy::resumption::GivenPolicy;
use runner_simulated::world::{NODE, virtually};
use runner_simulated::{Incident, Moment, MutationKind};
use runner_watch::WatchEvent;
use tokio::time::sleep;

use super::TestHost;
use crate::host::Host as _;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::request::change::ChangeRequest;
use crate::request::kubernetes::KubernetesRequest;
use crate::request::trust::Plain;
use crate::state::StateDir;
use crate::workflows::join::Prepared;
use crate::workflows::leave::{self, LeaveRequest, Parting};
use crate::workflows::resume::{self, WhichRun};
use crate::workflows::watch::WatchedCluster;

fn locate_state(host: &TestHost) -> StateDir {
    StateDir::locate(None, host.defaults()).unwrap()
}

fn make_request(endpoints: Vec<String>) -> ChangeRequest {
    let mut request = ChangeRequest::default();
    request.cluster.endpoints = endpoints;
    request.cluster.trust.plain = Plain { peers: true, clients: true };
    request.cluster.kubernetes = KubernetesRequest::only(None);
    request
}

/// The member's launcher is external, so that the node has no process, unit or manifest of its own.
fn prepare_join(host: &TestHost, role: JoinRole) -> Prepared {
    let simulation = &host.simulation;
    let trust = make_request(Vec::new()).cluster.trust.trust(host.defaults());
    let launcher = ExternalConfig { data_dir: host.defaults().data_dir.clone(), ..ExternalConfig::default() };
    Prepared {
        plan: RunPlan {
            peer_urls: vec![simulation.peer_url(NODE)],
            client_urls: vec![simulation.client_url(NODE)],
            ..RunPlan::new(NODE.to_owned(), simulation.endpoints(), RunLimits::default())
        },
        join: Join { role, replaces: None },
        setup: MemberSetup::of(trust, ChosenLauncher::External(launcher)),
        state: locate_state(host).member(NODE),
        passed_flags: Vec::new(),
    }
}

fn list_voters(host: &TestHost) -> Vec<String> {
    host.simulation.members().voters().map(|voter| voter.name.clone()).collect()
}

fn has_vote(host: &TestHost) -> bool {
    list_voters(host).contains(&NODE.to_owned())
}

async fn join(host: &TestHost) {
    assert_eq!(prepare_join(host, JoinRole::Voter).execute(host).await, Ok(Outcome::Joined));
}

/// Names no endpoint, so the node's journal has to lead to the cluster.
async fn leave(host: &TestHost, yes: bool) -> Result<Outcome, Failure> {
    let change = make_request(Vec::new());
    let name = Some(NODE.to_owned());
    leave::run(LeaveRequest { change, name, parting: Parting::Removal, ignores_newer: false, yes, is_dry_run: false }, host)
        .await
}

#[test]
fn a_killed_join_is_resumed_from_its_journal() {
    let whole = TestHost::new();
    virtually(join(&whole));

    // The first call already follows the journal's first record.
    for call in (1..whole.simulation.calls()).step_by(9) {
        let host = TestHost::new();
        let which = WhichRun { folder: locate_state(&host), name: None, endpoints: Vec::new(), ignores_api_endpoint: false };
        let policy = GivenPolicy { files: Vec::new(), override_reason: None };

        let resumed = virtually(async {
            host.simulation.run_until_crash(call, Moment::After, join(&host)).await;
            if !which.folder.member(NODE).may_have_unfinished_run() {
                return None;
            }
            Some(resume::run(&which, Some(policy), &host).await)
        });

        assert!(matches!(resumed, None | Some(Ok(Outcome::Joined))), "killed in call {call}: {resumed:?}");
        assert!(has_vote(&host), "killed in call {call}");
        assert_eq!(host.simulation.harms(), Vec::<String>::new(), "killed in call {call}");
    }
}

#[test]
fn a_join_that_could_not_be_resumed_does_not_begin() {
    let host = TestHost::new();
    let mut prepared = prepare_join(&host, JoinRole::Voter);
    prepared.setup.run.kubeconfig = Some(host.folder.path().join(OsStr::from_bytes(b"caf\xe9.conf")));

    let ended = virtually(prepared.execute(&host));

    assert_eq!(ended.map_err(|failure| failure.outcome), Err(Outcome::BadInput));
    assert!(host.simulation.mutations().is_empty());
}

#[test]
fn a_node_leaves_only_with_consent_and_then_once() {
    let host = TestHost::new();
    virtually(async {
        join(&host).await;

        assert_eq!(leave(&host, false).await.map_err(|failure| failure.outcome), Err(Outcome::BadInput));
        assert!(has_vote(&host));

        assert_eq!(leave(&host, true).await, Ok(Outcome::Removed));
        assert_eq!(host.simulation.members(), host.simulation.baseline());
        assert_eq!(locate_state(&host).former_members(), [NODE]);

        assert_eq!(leave(&host, true).await, Ok(Outcome::Removed));
    });
    assert_eq!(host.simulation.removed().len(), 1);
    assert_eq!(host.simulation.quorum_lost(), Duration::ZERO);
}

#[test]
fn a_node_stays_if_the_other_voters_have_no_quorum_without_it() {
    let host = TestHost::new();
    virtually(async {
        join(&host).await;
        for voter in [2, 3] {
            host.simulation.incident(Incident::Crash(host.simulation.voter(voter)));
        }

        assert_eq!(leave(&host, true).await.map_err(|failure| failure.outcome), Err(Outcome::Unreachable));
    });
    assert!(has_vote(&host));
    assert!(locate_state(&host).former_members().is_empty());
}

#[test]
fn a_watcher_gives_a_lost_voters_place_to_the_standby() {
    let patience = Duration::from_secs(10 * 60);
    let host = TestHost::new();
    let lost = host.simulation.voter(2);
    let mut request = make_request(host.simulation.endpoints());
    let watch = Watch { all: Some(true), replace_lost: Some(HumanDuration(patience)), ..Watch::default() };
    request.policy.watch = Some(WatchFlags { watch, defers: false });
    let cluster = WatchedCluster::new(request.prepare(&host).unwrap(), &host).unwrap();

    let crashed_at = virtually(async {
        assert_eq!(prepare_join(&host, JoinRole::Standby).execute(&host).await, Ok(Outcome::StandingBy));
        host.simulation.incident(Incident::Crash(lost.clone()));
        let crashed_at = host.simulation.elapsed();

        let stop = Interrupt::default();
        let stop_later = async {
            sleep(patience + Duration::from_secs(60)).await;
            stop.undo.cancel();
        };
        let (ended, ()) = tokio::join!(cluster.watch(&stop, &host, &host), stop_later);
        assert_eq!(ended, Ok(()));
        crashed_at
    });

    assert!(host.watch_events.lock().contains(&WatchEvent::RunEnded(RunKind::Promote, Outcome::Joined)));
    assert!(has_vote(&host) && !list_voters(&host).contains(&lost));
    let removal = host.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Removed).unwrap();
    assert!(removal.at - crashed_at >= patience);
    assert_eq!(host.simulation.quorum_lost(), Duration::ZERO);
}
