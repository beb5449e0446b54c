//! `init` and `leave` fail, or are killed, at each call on the node. The operator then runs the same command again.

use runner_harness::{Node, NodeFault, SOON, Scratch, Spawned, Struck, Tls, assert_serves, newest, strike, try_each_call};

use super::has_archive;
use super::machine::{Kind, Machine, run};

/// A fault ends with one of runner's own statuses and a message, or with a success that is true.
fn check_end(struck: &Struck) {
    match struck.code {
        None | Some(0) => {}
        Some(code) => assert!([2, 10, 13, 15, 16].contains(&code) && struck.stderr.contains("error"), "{struck:#?}"),
    }
}

async fn repeat(command: std::process::Command, struck: &Struck) {
    let again = Spawned::start(command).finish(SOON).await;
    assert_eq!(again.code(), Some(0), "{struck:#?}\n{}", again.stderr);
}

async fn found_with_fault(kind: Kind, fault: NodeFault, number: usize) -> bool {
    let scratch = Scratch::new();
    // The certificates are made in the same way for all launchers.
    let tls = if kind == Kind::Process { Tls::On } else { Tls::Off };
    let first = Machine::new(&scratch, Node::plan(&scratch, "first", &newest(), tls), kind);
    let struck = strike(first.init(), fault, number).await;
    if struck.call.is_none() {
        return false;
    }
    check_end(&struck);

    // A client may use the member as soon as it runs.
    let has_run = !first.pids().is_empty();
    if has_run {
        first.wait_for_successor(&[]).await;
        first.write_key().await;
    }
    if struck.code != Some(0) || struck.stderr.contains("until the same command has run again") {
        repeat(first.init(), &struck).await;
    }
    if !has_run {
        first.write_key().await;
    }

    assert!(kind == Kind::Process || first.flags().contains("existing"), "it can found another cluster: {struck:#?}");
    if kind == Kind::Unit {
        assert_eq!(first.systemd.enabled(), ["etcd.service"], "{struck:#?}");
    }
    first.power_off().await;
    first.kubelet.come_back();
    repeat(first.command("start", &[]), &struck).await;
    assert_serves(&first.node).await;
    true
}

async fn leave_with_fault(kind: Kind, fault: NodeFault, number: usize) -> bool {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    let second = first.add(&scratch, "second", kind).await;
    let struck = strike(second.leave(), fault, number).await;
    if struck.call.is_none() {
        return false;
    }
    check_end(&struck);

    // Of two voters, none may stop before its removal.
    assert_serves(&first.node).await;
    if first.member_count().await == 2 {
        assert!(struck.code != Some(0) && !second.pids().is_empty(), "{struck:#?}");
    }
    if struck.code != Some(0) {
        repeat(second.leave(), &struck).await;
    }

    second.assert_clean();
    assert_eq!(first.member_count().await, 1);
    assert!(has_archive(&second.node.data_dir), "{struck:#?}");
    repeat(second.leave(), &struck).await;
    run(second.command("start", &[]), 2).await;
    true
}

#[test]
#[ignore = "cargo xtask test --full"]
fn init_of_a_process() {
    try_each_call(async |fault, number| found_with_fault(Kind::Process, fault, number).await);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn init_of_a_pod() {
    try_each_call(async |fault, number| found_with_fault(Kind::Pod, fault, number).await);
}

#[test]
fn init_of_a_unit() {
    try_each_call(async |fault, number| found_with_fault(Kind::Unit, fault, number).await);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn leave_of_a_process() {
    try_each_call(async |fault, number| leave_with_fault(Kind::Process, fault, number).await);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn leave_of_a_pod() {
    try_each_call(async |fault, number| leave_with_fault(Kind::Pod, fault, number).await);
}

#[test]
fn leave_of_a_unit() {
    try_each_call(async |fault, number| leave_with_fault(Kind::Unit, fault, number).await);
}
