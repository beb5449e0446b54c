//! Two old members come back after a recovery, and then the recovered node goes down.

use runner_core::code::Code;
use runner_harness::{EtcdBinary, SOON, Scratch, Spawned, at_once, eventually, minors_of_tier, newest};

use super::assert_works;
use crate::installed::machine::{Kind, Machine};

const REFUSAL_OF_ETCD: &str = "member and proxy directories exist";

struct Scene {
    old: [Machine; 2],
    recovered: Machine,
    _services: Vec<Spawned>,
}

/// runner's units need no service.
async fn fence_two(scratch: &Scratch, etcd: &EtcdBinary, kind: Kind) -> Scene {
    let first = Machine::found(scratch, etcd, kind).await;
    let second = first.add(scratch, "second", kind).await;
    let recovered = first.add(scratch, "third", Kind::Unit).await;
    let old = [first, second];
    let with_service = old.iter().filter(|_| kind == Kind::Pod);
    let services = with_service.map(|machine| Spawned::start(machine.command("fence", &[]))).collect();
    for machine in &old {
        machine.power_off().await;
    }
    recovered.await_finding("quorum-lost").await;
    recovered.type_line("runner recover").await.expect(0);

    // One at a time, so that they never have a quorum.
    for machine in &old {
        machine.power_on();
        let is_fenced = async || machine.node.data_dir.join("proxy").exists().then_some(()).ok_or("no tombstone");
        eventually("the fence", SOON, is_fenced).await;
    }
    Scene { old, recovered, _services: services }
}

async fn assert_stay_stopped(old: &[Machine]) {
    for machine in old {
        machine.power_off().await;
        let before = machine.log().matches(REFUSAL_OF_ETCD).count();
        machine.power_on();
        let has_refused = async || (machine.log().matches(REFUSAL_OF_ETCD).count() > before).then_some(()).ok_or("not yet");
        eventually("etcd's refusal", SOON, has_refused).await;
    }
}

async fn await_data(machine: &Machine) {
    let read = async || anyhow::Ok(machine.node.client().await.get("written-before", None).await?);
    assert_eq!(eventually("a read", SOON, read).await.count(), 1);
}

async fn undo_a_drill(etcd: EtcdBinary, kind: Kind) {
    let scratch = Scratch::new();
    let scene = fence_two(&scratch, &etcd, kind).await;
    let Scene { old: [first, second], recovered, .. } = &scene;

    recovered.power_off().await;
    assert_stay_stopped(&scene.old).await;
    Spawned::start(first.command("start", &[])).finish(SOON).await.expect_refusal(Code::MemberFenced);
    let status = first.await_finding("member-fenced").await;
    let unfence = status.find_command("runner start --unfence");

    recovered.power_on();
    await_data(recovered).await;
    let refused = first.type_line(unfence).await.expect(10);
    assert!(first.node.data_dir.join("proxy").exists());
    recovered.type_line(refused.find_command("runner leave --give-up-recovery")).await.expect(0);

    // The lines about the removal are still in the logs.
    for machine in [first, second] {
        machine.type_line("runner start --unfence --start-timeout=1s").await.expect(0);
    }
    for machine in [first, second] {
        await_data(machine).await;
    }
    first.write_key().await;
}

#[tokio::test]
async fn fenced_units_stay_stopped_until_the_printed_commands_undo_the_recovery() {
    undo_a_drill(newest(), Kind::Unit).await;
}

#[tokio::test]
async fn fenced_pods_stay_stopped_until_the_printed_commands_undo_the_recovery() {
    undo_a_drill(newest(), Kind::Pod).await;
}

#[test]
#[ignore = "cargo xtask test --full"]
fn every_etcd_stays_fenced() {
    for kind in [Kind::Unit, Kind::Pod] {
        at_once(minors_of_tier(), async |etcd| undo_a_drill(etcd, kind).await);
    }
}

#[tokio::test]
async fn a_fence_does_not_stop_the_next_member_of_its_node() {
    let scratch = Scratch::new();
    let scene = fence_two(&scratch, &newest(), Kind::Pod).await;
    let Scene { old: [first, second], recovered, .. } = &scene;
    for machine in [first, second] {
        machine.type_line(&format!("runner leave --endpoints {}", recovered.node.client_url())).await.expect(0);
        Spawned::start(machine.join(recovered)).finish(SOON).await.expect_code(0);
    }
    let killed = first.kill_etcd().await;
    first.wait_for_successor(&killed).await;
    assert_works(&[first, second, recovered]).await;
}

#[tokio::test]
async fn a_refused_start_is_remembered() {
    let scratch = Scratch::new();
    let old = Machine::found(&scratch, &newest(), Kind::Process).await;
    let recovered = old.add(&scratch, "second", Kind::Process).await;
    old.power_off().await;
    recovered.await_finding("quorum-lost").await;
    recovered.type_line("runner recover").await.expect(0);
    let start = async || Spawned::start(old.command("start", &[])).finish(SOON).await;

    start().await.expect_refusal(Code::RecoveredWithoutMember);
    recovered.power_off().await;
    start().await.expect_refusal(Code::MemberFenced);
}
