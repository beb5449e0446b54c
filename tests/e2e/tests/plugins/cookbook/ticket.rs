//! The recipe for approval by ticket, with a mock of the ticket system.

use runner_harness::{MockServer, Reply, SOON, Spawned, Stage, Tls, newest};
use serde_json::json;

use super::commands::{expect_refusal, run, start};
use super::page::{NETWORK, write_policy, write_secret};

const TOKEN: &str = "only-for-tests";
const JOIN: [&str; 3] = ["join", "--label", "ticket=CHG0012345"];

fn describe_ticket(state: &str) -> Reply {
    Reply::new(200, json!({ "state": state }).to_string())
}

async fn wait_for_verdict(join: &mut Spawned, reason: &str) {
    let is_wait = |event: &serde_json::Value| event["kind"] == "plugin-verdict" && event["verdict"] == "wait";
    join.event_that(reason, SOON, |event| is_wait(event) && event["reason"].as_str().unwrap().contains(reason)).await;
}

#[tokio::test]
async fn a_learner_waits_for_its_ticket_and_is_undone_or_promoted() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let tickets = MockServer::start(scratch.path(), Reply::new(404, "no such ticket")).await;
    let replacements = [("8443", &*tickets.port.to_string()), ("tickets.example.com", "127.0.0.1"), NETWORK];
    let policy = write_policy(scratch, "Approval by ticket", &replacements);
    write_secret(scratch, "ticket-token", TOKEN);

    expect_refusal(run(&stage, &policy, &["check"]).await, "no-ticket");
    expect_refusal(run(&stage, &policy, &JOIN).await, "unknown-ticket");
    let asked = tickets.requests(404);
    assert_eq!(asked.len(), 1);
    assert_eq!(asked[0].target, "/api/changes/CHG0012345");
    assert_eq!(asked[0].header("authorization"), format!("Bearer {TOKEN}"));

    tickets.reply(describe_ticket("rejected"));
    expect_refusal(run(&stage, &policy, &JOIN).await, "rejected-ticket");

    tickets.reply(describe_ticket("open"));
    let mut join = start(&stage, &policy, &JOIN);
    wait_for_verdict(&mut join, "the ticket is not approved yet").await;
    tickets.reply(describe_ticket("rejected"));
    let rejected = join.finish(SOON).await.expect_code(11);
    assert!(rejected.stdout.contains("the ticket is rejected"), "{}", rejected.stdout);
    stage.assert_baseline().await;

    tickets.reply(describe_ticket("open"));
    let mut join = start(&stage, &policy, &JOIN);
    wait_for_verdict(&mut join, "the ticket is not approved yet").await;
    tickets.reply(Reply::new(503, "maintenance"));
    wait_for_verdict(&mut join, "the server answered 503").await;
    assert!(stage.list().await.contains(&(stage.node.peer_url(), true)), "it is still a learner");

    tickets.reply(describe_ticket("approved"));
    join.finish(SOON).await.expect_code(0);
    stage.assert_joined().await;

    let remove = ["remove", &stage.node.name, "--yes", "--label", "ticket=CHG0012345"];
    tickets.reply(describe_ticket("open"));
    expect_refusal(run(&stage, &policy, &remove).await, "open-ticket");
    tickets.reply(describe_ticket("approved"));
    run(&stage, &policy, &remove).await.expect_code(0);
}
