//! What a script reads when a command fails.

use std::process::Command;

use runner_core::code::Code;
use runner_harness::{Finished, Node, SOON, Scratch, Spawned, Stage, Tls, newest, runner_bin, running, spawn_runner};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::released::assert_is_event;

async fn run(mut command: Command, arguments: &[&str]) -> Finished {
    command.args(arguments).arg("--output=json");
    Spawned::start(command).finish(SOON).await
}

/// Fails unless stdout is one JSON document.
fn read_only_object(finished: &Finished) -> Value {
    serde_json::from_str(&finished.stdout).unwrap_or_else(|error| panic!("{error}: {finished:#?}"))
}

async fn run_suggested(arguments: &Value) -> Finished {
    let arguments: Vec<String> = serde_json::from_value(arguments.clone()).unwrap();
    assert_eq!(arguments[0], "runner");
    spawn_runner(&arguments[1..]).finish(SOON).await
}

#[tokio::test]
async fn a_refusal_has_its_code_and_commands_that_run_without_a_shell() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.node.state_dir = stage.cluster.scratch.join("it's a $(state) directory");
    stage.joined_with(&[]).await.expect_code(0);
    running::end(&stage.node.data_dir, Signal::TERM).await.unwrap();

    let refused = run(stage.node.command("recover"), &["--yes"]).await.expect_refusal(Code::MajorityLeft);
    let object = read_only_object(&refused);
    assert_eq!([&object["outcome"], &object["exitStatus"]], [&json!("check-refused"), &json!(10)], "{object}");
    assert!(refused.stderr.contains(&format!("{} [majority-left]", object["message"].as_str().unwrap())), "{refused:?}");
    run_suggested(&json!(["runner", "explain", object["code"]])).await.expect_code(0);
    run_suggested(&object["commands"][0]).await.expect_code(0);
    stage.assert_joined().await;

    // This refusal speaks of `recover`, which nobody may run here.
    let flags = ["--after-recovery", "--endpoints", &stage.cluster.members[0].client_url];
    let event = read_only_object(&run(stage.node.command("leave"), &flags).await.expect_refusal(Code::StillAMember));
    assert_is_event(&event);
    assert_eq!([&event["kind"], &event["changed"], &event["commands"]], [&json!("run-finished"), &json!(false), &json!([])]);

    stage.cluster.client().await.put("/runner.dev/required-policy", r#"{"policies":[]}"#, None).await.unwrap();
    let in_run = run(stage.node.command("leave"), &["--yes"]).await.expect_refusal(Code::PolicyRequired);
    let [finished] = &in_run.events_of("run-finished")[..] else { panic!("{in_run:#?}") };
    assert_is_event(finished);
    assert_eq!(finished["commands"][0], json!(["runner", "policy", "check", "FILE"]), "{finished}");
}

#[tokio::test]
async fn any_other_failure_has_its_outcome_as_its_code() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "a", &newest(), Tls::Off);
    let mut usage = Command::new(runner_bin());
    usage.arg("remove");
    let mut unreadable_profile = node.command("runs");
    unreadable_profile.arg("--profile").arg(scratch.join("absent.toml"));

    for (command, is_event) in [
        (node.command("start"), false),
        (node.command("recover"), false),
        (unreadable_profile, false),
        (node.command("leave"), true),
        (node.command("resume"), true),
        (usage, true),
    ] {
        let object = read_only_object(&run(command, &[]).await.expect_code(2));
        assert_eq!([&object["outcome"], &object["code"]], ["bad-input"; 2], "{object}");
        assert!(object["message"].is_string() && object["commands"].is_array(), "{object}");
        assert_eq!(object["kind"] == "run-finished", is_event, "{object}");
    }

    let status = run(node.command("status"), &["--insecure", "--endpoints", &node.client_url()]).await.expect_code(13);
    assert!(read_only_object(&status)["error"].is_string(), "{status:?}");
}

#[tokio::test]
async fn the_summary_of_a_check_counts_the_warnings_from_before_its_run() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let checked = run(stage.node.joining("check", &stage.cluster.endpoints()), &[]).await.expect_code(0);
    let early = checked.stderr.lines().filter(|line| line.starts_with("warning:")).count();
    let in_run = checked.events_of("finding").iter().filter(|finding| finding["severity"] == "warning").count();
    let step = checked.events_of("step-finished").into_iter().find(|step| step["step"] == "check").unwrap();
    assert!(
        early > 0 && step["summary"].as_str().unwrap().starts_with(&format!("{} warning", early + in_run)),
        "{checked:#?}"
    );
}
