//! A negation of an absent value refuses, unless the operation lacks that fact.

use std::path::Path;

use runner_core::message::testing::WithoutFlags;
use runner_devkit::scenario;
use runner_harness::{Finished, SOON, Spawned, Stage, Tls, newest};
use runner_host::StandalonePlugin;
use serde_json::{Value, json};

use super::like_opa::load_plugin;

const TICKET_RULES: &str = r#"
ticket := t if { some t in data.tickets; t.id == input.change.labels.ticket }
deny contains "no ticket" if not input.change.labels.ticket
deny contains "for another node" if not input.newcomer.name in ticket.nodes"#;

const ZONE_RULES: &str = r#"
zone := input.newcomer.labels.zone
deny contains "a wrong zone" if not zone in {"a", "b"}"#;

/// A scenario asks no rules with a mistake. So the second rule, which never applies, seems to test for each label.
const NEGATION: &str = r#"
deny if not zone in {"a"}
deny if {
  some key in numbers.range(1, 2); key > 2; name := sprintf("%d", [key])
  not input.newcomer.labels[name]; not input.change.labels[name]; not input.change.joining.labels[name]
  not input.change.leaving.labels[name]; not input.cluster.members[0].labels[name]
}"#;

/// The rules about a newcomer without a zone. Each refuses a join, and allows a removal.
const ABOUT_THE_NEWCOMER: [&str; 14] = [
    "zone := input.newcomer.labels.zone",
    "zone := input.change.joining.labels.zone",
    "zone := upper(labels.zone)\nlabels := input.newcomer.labels",
    "zone := z if { node := input.newcomer; z := node.labels.zone }",
    "zone := z if z = input.newcomer.labels.zone",
    "zone := input.newcomer.labels.zone\nzone := input.newcomer.labels.region",
    "zone := input.newcomer.labels.zone if input.newcomer.labels.zone\nelse := input.newcomer.labels.region",
    "zone := read(\"zone\")\nread(key) := input.newcomer.labels[key]",
    "zone := read(input.newcomer)\nread(node) := node.labels.zone",
    "zone := m.labels.zone if { some m in input.cluster.members; m.leader; m.name == input.newcomer.name }",
    "zone := \"a\" if { some url in input.newcomer.peerUrls; url == \"unix://a\" }",
    // Another rule has evaluated the helper before.
    "zone := input.newcomer.labels.zone\ndeny if zone == \"c\"",
    "zone := data.lib.zone\npackage lib\nzone := input.newcomer.labels.zone",
    "import data.lib\nzone := lib.zone\npackage lib\nimport input.newcomer\nzone := newcomer.labels.zone",
];

/// The rules that come to a fact which a join lacks, although something else is the cause of the absence.
const ABOUT_SOMETHING_ELSE: [&str; 6] = [
    "zone := input.change.labels.zone if not input.change.leaving",
    "zone := input.change.leaving.labels.zone\nzone := input.change.labels.zone",
    "zone := input.change.leaving.labels.zone if input.change.leaving\nelse := input.change.labels.zone",
    "zone := node.labels.zone\nnode := input.change.leaving if input.change.leaving\nelse := input.newcomer",
    "zone := object.get(input.change, \"leaving\", input.newcomer).labels.zone",
    "zone := read(1)\nread(_) := input.change.leaving.labels.zone\nread(_) := input.change.labels.zone",
];

/// Returns what the plugin reports about this change. The first package of the rules needs no head.
async fn ask(plugin: &StandalonePlugin, rules: &str, change: Value) -> Vec<String> {
    let modules = Vec::from_iter(format!("etcd\n{rules}").split("\npackage ").map(|module| format!("package {module}")));
    let settings = json!({ "modules": modules, "data": { "tickets": [{ "id": "CHG1", "nodes": ["cp-9"] }] } });
    let scenario = json!({ "name": "case", "settings": settings, "change": change, "expect": { "findings": [] } });
    let scenario = scenario::of_bytes(Path::new("case.yaml"), scenario.to_string().as_bytes()).unwrap().remove(0);
    let differences = scenario::play(&scenario, "case.yaml", plugin, &WithoutFlags).await.differences;
    differences.into_iter().flat_map(|difference| difference.got).collect()
}

/// Adds the negation to the first package.
fn add_negation(helpers: &str) -> String {
    match helpers.split_once("\npackage ") {
        Some((first, others)) => format!("{first}{NEGATION}\npackage {others}"),
        None => format!("{helpers}{NEGATION}"),
    }
}

fn is_refusal_for_absence(reported: &[String]) -> bool {
    matches!(reported, [one] if one.starts_with("error rego: ") && one.contains("is absent in"))
}

#[tokio::test]
async fn only_a_fact_that_the_operation_lacks_lets_a_negation_pass() {
    let (plugin, removal) = (load_plugin(), json!({ "operation": "remove", "leaving": "cp-3" }));
    for rules in ABOUT_THE_NEWCOMER.map(add_negation) {
        let joined = ask(&plugin, &rules, json!({})).await;
        assert!(is_refusal_for_absence(&joined), "{rules}\n{joined:?}");
        assert_eq!(ask(&plugin, &rules, removal.clone()).await, [""; 0], "{rules}");
    }
    for rules in ABOUT_SOMETHING_ELSE.map(add_negation) {
        let joined = ask(&plugin, &rules, json!({})).await;
        assert!(is_refusal_for_absence(&joined), "{rules}\n{joined:?}");
    }

    let rules = add_negation("zone := input.change.leaving.labels.zone");
    assert_eq!(ask(&plugin, &rules, json!({})).await, [""; 0]);
    assert!(is_refusal_for_absence(&ask(&plugin, &rules, removal).await));
}

#[tokio::test]
async fn the_advice_of_a_refusal_allows_the_absence_and_nothing_else() {
    let (plugin, label) = (load_plugin(), |ticket: &str| json!({ "labels": { "ticket": ticket } }));
    let refusal = ask(&plugin, TICKET_RULES, label("invented")).await.remove(0);
    let advice = refusal.split('`').nth(3).expect(&refusal);
    let followed = TICKET_RULES.replace(
        "not input.newcomer.name in ticket.nodes",
        &format!("{{ {advice}; not input.newcomer.name in ticket.nodes }}"),
    );
    assert_eq!(ask(&plugin, &followed, label("invented")).await, [""; 0]);
    assert_eq!(ask(&plugin, &followed, label("CHG1")).await, ["error rego: for another node"]);

    // The advice also ends the mistake that the check finds in a negated label.
    let optional = "deny if { _ = input.change.labels.ticket; not startswith(input.change.labels.ticket, \"CHG\") }";
    assert_eq!(ask(&plugin, optional, json!({})).await, [""; 0]);
    assert_eq!(ask(&plugin, optional, label("invented")).await, ["error rego: deny: true"]);
}

fn write_policy(stage: &Stage, rules: &str) -> String {
    let data = json!({ "tickets": [{ "id": "CHG1", "nodes": ["new"] }] });
    let settings = json!({ "modules": [format!("package etcd{rules}")], "data": data });
    let plugin = json!({ "source": "builtin:rego", "operations": ["join", "replace", "remove"], "settings": settings });
    let head = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: rules}";
    stage.cluster.scratch.write("policy.yaml", format!("{head}\nspec: {{plugins: [{plugin}]}}\n")).display().to_string()
}

async fn run(stage: &Stage, line: &[&str]) -> Finished {
    let mut command = stage.node.stateless(line[0]);
    command.args(&line[1..]).args(["--output=json", "--insecure", "--endpoints", &stage.cluster.endpoints().join(",")]);
    command.arg("--state-dir").arg(&stage.node.state_dir);
    Spawned::start(command).finish(SOON).await
}

#[tokio::test]
async fn an_invented_ticket_is_refused_and_a_real_one_joins() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_policy(&stage, TICKET_RULES);
    let refused = stage.joined_with(&["--policy", &policy, "--label=ticket=invented"]).await.expect_code(11);
    assert!(refused.events_of("finding").iter().any(|it| it["message"] == "for another node"), "{refused:?}");
    stage.assert_baseline().await;

    stage.joined_with(&["--policy", &policy, "--label=ticket=CHG1"]).await.expect_code(0);
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_rule_about_the_newcomer_shows_in_the_rehearsal_and_lets_a_dead_voter_go() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let rules = "\nowner := data.tickets[0].id if input.change.labels.ticket\ndeny if not startswith(owner, \"CHG\")";
    let applied = run(&stage, &["policy", "apply", &write_policy(&stage, rules), "--dry-run"]).await.expect_code(0);
    let applied: Value = serde_json::from_str(&applied.stdout).unwrap();
    let repairs = applied["rehearsal"]["repairs"].as_array().unwrap();
    assert!(repairs.len() == 3 && repairs.iter().all(|repair| repair["objection"].is_string()), "{applied:#}");

    let policy = write_policy(&stage, ZONE_RULES);
    stage.joined_with(&["--policy", &policy]).await.expect_code(11);
    stage.cluster.kill(2);
    let removed = run(&stage, &["remove", "m3", "--yes", "--policy", &policy]).await.expect_code(0);
    assert!(removed.events_of("plugin-verdict").iter().any(|it| it["verdict"] == "pass"), "{removed:?}");
    assert_eq!(stage.list().await.len(), 2);
}
