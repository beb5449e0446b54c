//! The commonest outages. Each test pastes only what runner prints, and ends with a cluster that works.

mod fence;
mod guides;
mod terminal;

use std::fs;

use runner_harness::{Node, SOON, Scratch, Tls, assert_serves, eventually, newest};

use super::machine::{Kind, Machine, run};

/// etcd takes a snapshot after this many entries, and then needs a database that has reached that snapshot.
const FEW_ENTRIES: &str = "--etcd-arg=--snapshot-count=10";

async fn found(scratch: &Scratch, kind: Kind) -> Machine {
    found_with(scratch, kind, &[FEW_ENTRIES]).await
}

async fn found_with(scratch: &Scratch, kind: Kind, flags: &[&str]) -> Machine {
    let first = Machine::new(scratch, Node::plan(scratch, "cp-1", &newest(), Tls::On), kind);
    let mut init = first.init();
    init.args(flags);
    run(init, 0).await;
    first.write_key().await;
    first
}

async fn found_three(scratch: &Scratch) -> [Machine; 3] {
    let first = found(scratch, Kind::Unit).await;
    let second = first.add_with(scratch, "cp-2", Kind::Unit, &[FEW_ENTRIES]).await;
    let third = first.add_with(scratch, "cp-3", Kind::Unit, &[FEW_ENTRIES]).await;
    [first, second, third]
}

fn unpack(scratch: &Scratch, name: &str, voter: &Machine) -> Machine {
    Machine::new(scratch, Node::plan(scratch, name, &newest(), Tls::On).with_ca_of(&voter.node.pki_dir), Kind::Unit)
}

/// Leaves what a disk leaves that has lost its cache in a power cut: a database that is older than the log's last snapshot.
async fn damage(machine: &Machine) {
    let (database, old) = (machine.node.data_dir.join("member/snap/db"), machine.folder.join("old.db"));
    machine.type_line("runner snapshot save old.db").await.expect(0);
    for number in 0..40 {
        machine.node.client().await.put(format!("later-{number}"), "", None).await.unwrap();
    }
    machine.power_off().await;
    // A snapshot is a database with a checksum.
    let bytes = fs::read(old).unwrap();
    fs::write(database, &bytes[..bytes.len() - 32]).unwrap();
    machine.power_on();
}

async fn assert_works(machines: &[&Machine]) {
    for machine in machines {
        assert_serves(&machine.node).await;
        assert_eq!(machine.member_count().await, machines.len());
        eventually("no finding", SOON, async || {
            let status = machine.type_line("runner status --check").await;
            if status.code == 0 { Ok(()) } else { Err(status.text) }
        })
        .await;
    }
    machines[0].write_key().await;
}

#[tokio::test]
async fn one_dead_node_of_three() {
    let scratch = Scratch::new();
    let [first, second, third] = found_three(&scratch).await;
    third.power_off().await;

    let status = first.await_finding("member-down").await.pin_status("one-dead-node");
    let new = unpack(&scratch, "cp-4", &first);
    new.paste_join(status.find_command("runner replace")).await;
    assert_eq!(new.systemd.enabled().len(), 1);
    assert_works(&[&first, &second, &new]).await;
}

#[tokio::test]
async fn two_dead_nodes() {
    let scratch = Scratch::new();
    let [first, second, third] = found_three(&scratch).await;
    first.power_off().await;
    second.power_off().await;

    let status = third.await_finding("quorum-lost").await.expect(13).pin_status("two-dead-nodes");
    let recover = status.find_command("runner recover");
    let before = third.pids();
    third.type_line(&format!("{recover} --dry-run")).await.expect(0);
    assert_eq!(third.pids(), before);
    let recovered = third.type_line(recover).await.expect(0).pin_question("two-dead-nodes-question");
    assert!(!recovered.text.contains("warning"), "{}", recovered.text);

    for old in [&first, &second] {
        old.type_line(recovered.find_command("runner leave")).await.expect(0);
        old.paste_join(recovered.find_command("runner join")).await;
    }
    assert_works(&[&first, &second, &third]).await;
}

async fn recover_damaged_only_voter(kind: Kind, name: &str) {
    let scratch = Scratch::new();
    let only = found(&scratch, kind).await;
    damage(&only).await;
    let status = eventually("the logged cause", SOON, async || {
        let status = only.type_line("runner status").await;
        if status.text.contains("panic") { Ok(status) } else { Err(status.text) }
    });
    let status = status.await.expect(13).pin_status(name);

    let started = only.type_line(status.find_command("runner start")).await.expect(15);
    assert!(started.text.contains("panic"), "{}", started.text);
    let failed =
        only.type_line(status.find_command("runner recover")).await.expect(15).pin_question("damaged-only-voter-question");
    only.type_line(failed.find_command("runner recover"))
        .await
        .expect(0)
        .pin_question("damaged-only-voter-database-question");
    assert_works(&[&only]).await;
}

#[tokio::test]
async fn a_damaged_only_voter_in_a_unit() {
    recover_damaged_only_voter(Kind::Unit, "damaged-only-voter").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_damaged_only_voter_in_a_pod() {
    recover_damaged_only_voter(Kind::Pod, "damaged-only-pod").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_damaged_member_of_three() {
    let scratch = Scratch::new();
    let [first, second, third] = found_three(&scratch).await;
    damage(&third).await;

    // The member is down before etcd has come to its data.
    let status = third.await_status("etcd has exited").await.pin_status("damaged-member");
    third.type_line(status.find_command("runner start")).await.expect(15);
    let leave = status.find_command("runner leave");
    third.type_line(&format!("{leave} --dry-run")).await.expect(0);
    assert!(first.member_count().await == 3 && third.flags_path().exists());
    third.type_line(leave).await.expect(0);
    third.paste_join(status.find_command("runner join")).await;
    assert_works(&[&first, &second, &third]).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_restore_after_an_accidental_delete() {
    let scratch = Scratch::new();
    let [first, second, third] = found_three(&scratch).await;
    first.type_line("runner snapshot save backup.db").await.expect(0);
    first.node.client().await.delete("written-before", None).await.unwrap();

    let refused = first.type_line("runner recover --snapshot backup.db").await.expect(10);
    assert!(refused.text.contains("--ignore-newer"), "{}", refused.text);
    for other in [&second, &third] {
        other.type_line(refused.find_command("systemctl")).await.expect(0);
    }
    let restored = first.type_line("runner recover --snapshot backup.db --ignore-newer").await.expect(0);
    let restored = restored.pin_question("restore-question");
    first.await_finding("old-members-left").await.pin_status("restored");
    second.await_finding("writes-left-behind").await.pin_status("restored-old-node");

    // The old node finds the recovered cluster by itself, and counts the delete.
    let kept = second.type_line("runner leave").await.expect(10);
    assert!(kept.text.contains(" 1 write "), "{}", kept.text);
    for old in [&second, &third] {
        old.type_line(restored.find_command("runner leave")).await.expect(0);
        old.paste_join(restored.find_command("runner join")).await;
    }
    assert_works(&[&first, &second, &third]).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_replaced_node_returns() {
    let scratch = Scratch::new();
    let [first, second, third] = found_three(&scratch).await;
    third.power_off().await;
    let new = unpack(&scratch, "cp-4", &first);
    new.paste_join(first.await_finding("member-down").await.find_command("runner replace")).await;

    third.power_on();
    eventually("the removed member's end", SOON, async || third.log().contains("removed").then_some(()).ok_or("not yet"))
        .await;
    third.power_off().await;
    assert_ne!(third.type_line("runner start").await.code, 0);
    third.power_off().await;
    let status = third.await_finding("former-member").await.pin_status("replaced-node");
    third.type_line(status.find_command("runner leave")).await.expect(0);
    third.assert_clean();
    assert_works(&[&first, &second, &new]).await;

    // The question of a later recovery does not name the replaced member.
    second.power_off().await;
    new.power_off().await;
    first.await_finding("quorum-lost").await;
    first.type_answering("runner recover", "n").await.expect(2).pin_question("replaced-node-question");
}

#[tokio::test]
async fn a_policy_refuses_a_leave_before_the_question() {
    let scratch = Scratch::new();
    let first = found(&scratch, Kind::Unit).await;
    let second = first.add(&scratch, "cp-2", Kind::Unit).await;
    let policy = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: { name: freeze }\nspec:\n  plugins:\n    - name: freeze\n      \
        source: builtin:cel-rules\n      operations: [remove]\n      settings: { checks: [{ code: frozen, message: frozen, expression: 'false' }] }\n";
    fs::write(first.folder.join("freeze.yaml"), policy).unwrap();
    first.type_line("runner policy apply -f freeze.yaml").await.expect(0);
    assert!(first.type_line("runner policy list").await.expect(0).text.contains("freeze"));

    let refused = second.type_line("runner leave").await.expect(11);
    assert!(!["[y/N]", "time: ", "[no-policy]"].iter().any(|words| refused.text.contains(words)), "{}", refused.text);
    let verbose = second.type_line("runner leave --dry-run -v").await.expect(11);
    assert!(verbose.text.contains("time: "), "{}", verbose.text);
    assert_eq!(first.member_count().await, 2);
}

#[tokio::test]
async fn a_dry_run_of_init_and_of_join_changes_nothing() {
    let scratch = Scratch::new();
    let first = Machine::new(&scratch, Node::plan(&scratch, "cp-1", &newest(), Tls::On), Kind::Unit);
    let try_out = async |machine: &Machine, mut command: std::process::Command| {
        command.arg("--dry-run");
        run(command, 0).await;
        machine.assert_clean();
        assert!(!machine.node.pki_dir.join("etcd/server.crt").exists() && machine.node.journal().is_empty());
    };
    try_out(&first, first.init()).await;
    assert!(!first.node.pki_dir.exists());
    run(first.init(), 0).await;

    let second = unpack(&scratch, "cp-2", &first);
    try_out(&second, second.join(&first)).await;
    assert_eq!(first.member_count().await, 1);
    assert_eq!(first.type_line("runner version").await.text, first.type_line("runner --version").await.text);
}
