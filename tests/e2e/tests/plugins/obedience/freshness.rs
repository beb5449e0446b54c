//! The decision is fresh when the voters change.

use runner_harness::{MockServer, Reply, SOON, Spawned, Stage, Tls, newest};

use super::{FREEZE, assert_says, run, start, write_policy};

/// Waits for the word `approved` from a server, and refuses at the word `frozen`.
fn ask_server(server: &MockServer) -> String {
    let port = server.port;
    let common = format!(
        "source: builtin:cel-rules
    grants: {{http: [{{hosts: [127.0.0.1], ports: [{port}], caFile: ca.crt, privateNetworks: [127.0.0.1/32]}}]}}
    settings:
      requests: [{{name: office, url: 'https://127.0.0.1:{port}/'}}]"
    );
    format!(
        "
  - name: ticket
    {common}
      promotion: [{{expression: responses.office.json.approved, message: the ticket is open}}]
  - name: calendar
    {common}
      checks: [{{expression: '!responses.office.json.frozen', message: the members are frozen}}]
  - name: no-learner
    source: builtin:cel-rules
    settings: {{checks: [{{expression: 'cluster.members.size() == 1'}}]}}"
    )
}

fn answer(approved: bool, frozen: bool) -> Reply {
    Reply::new(200, serde_json::json!({ "approved": approved, "frozen": frozen }).to_string())
}

async fn wait_for_ticket(run: &mut Spawned) {
    run.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;
}

#[tokio::test]
async fn a_freeze_that_begins_or_is_written_during_the_wait_for_a_ticket_stops_the_promotion() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let office = MockServer::start(scratch.path(), answer(false, false)).await;
    let policy = write_policy(scratch, "ticket", &ask_server(&office));

    let mut replace = start(&stage, Some(&policy), &["replace", "m1", "--yes"]);
    wait_for_ticket(&mut replace).await;
    office.reply(answer(true, true));
    let refused = replace.finish(SOON).await.expect_code(11);
    assert_says(&refused, "calendar: the members are frozen");
    let approvals = refused.events_of("plugin-verdict").into_iter().filter(|event| event["verdict"] == "approve");
    assert_eq!(approvals.map(|event| event["plugin"].clone()).collect::<Vec<_>>(), ["ticket"]);
    stage.assert_baseline().await;

    office.reply(answer(false, false));
    let mut join = start(&stage, Some(&policy), &["join"]);
    wait_for_ticket(&mut join).await;
    write_policy(scratch, "ticket", &(ask_server(&office) + FREEZE));
    office.reply(answer(true, false));
    assert_says(&join.finish(SOON).await.expect_code(11), "freeze: the members are frozen");
    stage.assert_baseline().await;

    // The run's own learner does not count against a rule that the cluster met before.
    office.reply(answer(false, false));
    write_policy(scratch, "ticket", &ask_server(&office));
    let mut join = start(&stage, Some(&policy), &["join"]);
    wait_for_ticket(&mut join).await;
    let backups = scratch.join("backups");
    let stricter = format!("\n  backup: {{folder: {}}}\n  gate: {{maxLag: 7}}", backups.display());
    write_policy(scratch, "ticket", &(ask_server(&office) + &stricter));
    office.reply(answer(true, false));
    join.finish(SOON).await.expect_code(0);
    assert_eq!(std::fs::read_dir(backups).unwrap().count(), 1);
    assert!(stage.node.records().iter().any(|record| record["gate"]["maxLag"] == 7));
}

#[tokio::test]
async fn a_resumed_run_obeys_its_old_policy_and_todays_unless_it_is_overridden() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let office = MockServer::start(scratch.path(), answer(false, false)).await;
    let rest = "\n  onApprovalTimeout: Leave\n  timeouts: {approval: 100ms}";
    let policy = write_policy(scratch, "ticket", &(ask_server(&office) + rest));
    run(&stage, Some(&policy), &["join"]).await.expect_code(16);

    write_policy(scratch, "ticket", " []");
    run(&stage, None, &["resume"]).await.expect_code(16);
    write_policy(scratch, "ticket", " [[");
    assert_says(&run(&stage, None, &["resume"]).await.expect_code(2), "the run stays as it is");
    write_policy(scratch, "ticket", FREEZE);
    office.reply(answer(true, false));
    assert_says(&run(&stage, None, &["resume"]).await.expect_code(11), "the members are frozen");

    let reason = " INC-1: `runner status` said so ";
    run(&stage, None, &["resume", "--override-policy", reason]).await.expect_code(0);
    let records = stage.node.records();
    let overridden = records.iter().find(|record| record["overrideReason"] == reason).unwrap();
    assert!(overridden["findings"].to_string().contains(reason), "{overridden:#}");
    assert_eq!(records.iter().filter(|record| record["run"] == overridden["run"]).count(), 4, "each part keeps its record");
}
