//! Compares the built-in plugin with the real OPA (`tests/opa`). The standard tier compares it with recorded answers of OPA.
//!
//! One kind of difference is meant: the plugin also refuses where a negation, or an `in`, reads an absent value.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_core::message::testing::WithoutFlags;
use runner_devkit::scenario;
use runner_harness::{Scratch, compiled_cache, repository, require_part, target_dir};
use runner_host::StandalonePlugin;
use serde_json::{Value, json};

use super::generator::make_rules;
use crate::dice::Dice;

const CLUSTERS: u64 = 48;
const RECORDED_SEEDS: Range<u64> = 0..400;
/// 10,000 generated cases are compared in four tests. As one test, they come too close to the time limit on a busy machine.
const CASES_PER_QUARTER: u64 = 2_500;

/// Calls whose results must be OPA's. A failure must be one in both.
const CALLS: &str = include_str!("calls.txt");

/// How the remedy of a refusal begins that OPA does not have.
const ABSENCE_REMEDY: &str = " (remedy: the rule applies because `";

/// The results of `deny`, or `None` for an error.
type Answer = Option<BTreeSet<String>>;

struct Case {
    rules: String,
    facts: Value,
}

fn list_cases(seeds: Range<u64>) -> Vec<Case> {
    let facts = |number: u64| Dice(number % CLUSTERS).make_facts();
    let calls = CALLS.lines().map(|call| Case { rules: format!("deny contains json.marshal({call})"), facts: facts(0) });
    calls.chain(seeds.map(|seed| Case { rules: make_rules(&mut Dice(!seed)), facts: facts(seed) })).collect()
}

pub(crate) fn load_plugin() -> StandalonePlugin {
    // Another component shows that the cases find a fault.
    let path = std::env::var_os("RUNNER_REGO_COMPONENT").map_or_else(|| "builtin:rego".into(), PathBuf::from);
    StandalonePlugin::load(&path, None, Some(&compiled_cache())).unwrap()
}

/// A rule's mistake, such as a field that a participant lacks, would keep a scenario from asking. A real run asks all the same.
fn hide_mistakes(rules: &str) -> String {
    let alias = if rules.contains("input.") { "\nfacts := json.unmarshal(json.marshal(input))" } else { "" };
    format!("package etcd\n{}{alias}", rules.replace("input.", "facts."))
}

async fn ask_runner(plugin: &StandalonePlugin, case: &Case) -> Answer {
    let mut scenario = case.facts.clone();
    scenario["name"] = "case".into();
    scenario["settings"] = json!({ "modules": [hide_mistakes(&case.rules)] });
    scenario["expect"] = json!({ "findings": [] });
    let scenario = scenario::of_bytes(Path::new("case.yaml"), scenario.to_string().as_bytes()).unwrap().remove(0);
    let report = scenario::play(&scenario, "case.yaml", plugin, &WithoutFlags).await;
    let lines = report.differences.iter().flat_map(|difference| &difference.got);
    lines.map(|line| Some(line.split_once("error rego: ")?.1.to_owned())).collect()
}

/// The plugin tells which input it makes of a scenario's facts, in pieces that fit into a finding.
pub(crate) async fn read_input(plugin: &StandalonePlugin, facts: &Value) -> Value {
    let rules = "text := hex.encode(json.marshal(input))\n\
        deny contains sprintf(\"%03d%s\", [i, substring(text, i * 400, 400)]) if some i in numbers.range(0, 30)";
    let pieces = ask_runner(plugin, &Case { rules: rules.to_owned(), facts: facts.clone() }).await.unwrap();
    let digits: String = pieces.iter().map(|piece| &piece[3..]).collect();
    let bytes: Vec<u8> =
        (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect();
    serde_json::from_slice(&bytes).unwrap()
}

async fn ask_opa(plugin: &StandalonePlugin, cases: &[Case]) -> Vec<Answer> {
    let judge = target_dir().join("tools/opa/judge");

    let (mut lines, mut inputs) = (String::new(), std::collections::HashMap::new());
    for Case { rules, facts } in cases {
        if let std::collections::hash_map::Entry::Vacant(entry) = inputs.entry(facts.to_string()) {
            entry.insert(read_input(plugin, facts).await);
        }
        lines += &format!("{}\n", json!({ "module": hide_mistakes(rules), "input": inputs[&facts.to_string()] }));
    }
    let scratch = Scratch::new();
    let judged = Command::new(judge).stdin(fs::File::open(scratch.write("cases.jsonl", lines)).unwrap()).output().unwrap();
    assert!(judged.status.success(), "{}", String::from_utf8_lossy(&judged.stderr));
    read_answers(&String::from_utf8(judged.stdout).unwrap())
}

fn read_answers(lines: &str) -> Vec<Answer> {
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn locate_recording() -> PathBuf {
    repository().join("tests/opa/answers.jsonl")
}

async fn assert_same(plugin: &StandalonePlugin, cases: &[Case], answers: &[Answer]) {
    assert_eq!(cases.len(), answers.len());
    let (mut differences, mut stricter_cases) = (Vec::new(), 0);
    for (case, expected) in cases.iter().zip(answers) {
        // A finding's message has no space at its end.
        let expected = expected.as_ref().map(|texts| texts.iter().map(|text| text.trim_end().to_owned()).collect());
        let mut got = ask_runner(plugin, case).await;
        let is_for_absence = |text: &String| text.contains(ABSENCE_REMEDY);
        if let Some(results) = got.as_mut().filter(|results| results.iter().any(is_for_absence)) {
            assert!(case.rules.contains("not ") || case.rules.contains(") == false"), "{}", case.rules);
            results.retain(|text| !is_for_absence(text));
            stricter_cases += 1;
        }
        differences.extend((got != expected).then(|| format!("{}\nOPA: {expected:?}\nrunner: {got:?}", case.rules)));
    }
    let refusals = answers.iter().flatten().filter(|results| !results.is_empty()).count();
    assert!(
        refusals > cases.len() / 3 && answers.iter().flatten().count() > cases.len() * 9 / 10,
        "the cases test too little"
    );
    assert!((1..cases.len() / 10).contains(&stricter_cases), "{stricter_cases} cases are stricter than OPA");
    assert!(
        differences.is_empty(),
        "{} cases differ:\n{}",
        differences.len(),
        differences[..differences.len().min(40)].join("\n\n")
    );
}

#[tokio::test]
async fn it_gives_the_recorded_answers_of_opa() {
    let answers = read_answers(&fs::read_to_string(locate_recording()).unwrap());
    assert_same(&load_plugin(), &list_cases(RECORDED_SEEDS), &answers).await;
}

async fn compare_with_the_real_opa(quarter: u64) {
    require_part("opa");
    let plugin = load_plugin();
    let cases = list_cases(quarter * CASES_PER_QUARTER..(quarter + 1) * CASES_PER_QUARTER);
    let answers = ask_opa(&plugin, &cases).await;

    if quarter == 0 {
        let recorded = &answers[..list_cases(RECORDED_SEEDS).len()];
        if std::env::var_os("RUNNER_BLESS").is_some() {
            fs::write(locate_recording(), recorded.iter().map(|answer| format!("{}\n", json!(answer))).collect::<String>())
                .unwrap();
        }
        let stored = read_answers(&fs::read_to_string(locate_recording()).unwrap());
        assert!(stored == recorded, "run this test with RUNNER_BLESS=1");
    }
    assert_same(&plugin, &cases, &answers).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_first_quarter_has_the_answers_of_the_real_opa() {
    compare_with_the_real_opa(0).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_second_quarter_has_the_answers_of_the_real_opa() {
    compare_with_the_real_opa(1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_third_quarter_has_the_answers_of_the_real_opa() {
    compare_with_the_real_opa(2).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_fourth_quarter_has_the_answers_of_the_real_opa() {
    compare_with_the_real_opa(3).await;
}

#[tokio::test]
async fn an_absent_field_erases_no_objection() {
    let plugin = load_plugin();
    let ask = async |rules: &str, facts: Value| {
        Vec::from_iter(ask_runner(&plugin, &Case { rules: rules.to_owned(), facts }).await.unwrap())
    };
    let sick = r#"sick(m) if not m.reachable
        sick(m) if count(m.problems) > 0
        deny contains sprintf("%s (%s)", [m.name, m.version]) if { some m in input.cluster.members; sick(m) }"#;
    for position in 0..3 {
        let alarmed = json!({"name": "cp-2", "version": "3.6.5", "problems": ["alarm NOSPACE"]});
        let mut members = vec![json!({"name": "cp-1"}), alarmed];
        members.insert(position, json!({"name": "cp-3", "reachable": false}));
        assert_eq!(ask(sick, json!({"cluster": {"members": members}})).await, ["cp-2 (3.6.5)"]);
    }

    let zoneless = r#"zone(v) := v.labels.zone if v.labels
        else := "none"
        deny contains "no zone" if { some v in input.change.votersAfter; zone(v) == "none" }"#;
    assert_eq!(ask(zoneless, json!({})).await, ["no zone"]);
}
