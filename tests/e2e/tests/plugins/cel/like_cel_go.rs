//! Compares the built-in plugin with the real cel-go and Kubernetes' libraries (`tests/cel-go`). The standard tier compares it with
//! their recorded answers.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_core::message::testing::WithoutFlags;
use runner_devkit::scenario;
use runner_harness::{Scratch, compiled_cache, repository, require_part, target_dir};
use runner_host::StandalonePlugin;
use serde_json::{Value, json};

use super::generator::make_rule;
use crate::dice::Dice;
use crate::rego::like_opa;

const CLUSTERS: u64 = 48;
const RECORDED_SEEDS: Range<u64> = 0..300;
/// 10,000 generated cases are compared in four tests. As one test, they come too close to the time limit on a busy machine.
const CASES_PER_QUARTER: u64 = 2_500;

/// Each function of Kubernetes' libraries, and the corners of the others. A line is true, or fails in both.
const CALLS: &str = include_str!("calls.txt");

/// Whether the rule holds, or `None` if it is refused or fails.
type Answer = Option<bool>;

struct Case {
    rule: String,
    cluster: u64,
}

fn list_cases(seeds: Range<u64>) -> Vec<Case> {
    let calls = CALLS.lines().map(|call| Case { rule: call.to_owned(), cluster: 0 });
    calls.chain(seeds.map(|seed| Case { rule: make_rule(&mut Dice(!seed)), cluster: seed % CLUSTERS })).collect()
}

fn load_plugin() -> StandalonePlugin {
    // Another component shows that the cases find a fault.
    let path = std::env::var_os("RUNNER_CEL_COMPONENT").map_or_else(|| "builtin:cel-rules".into(), PathBuf::from);
    StandalonePlugin::load(&path, None, Some(&compiled_cache())).unwrap()
}

/// Returns how the outcome differs from "no findings".
async fn play(plugin: &StandalonePlugin, case: &Case) -> Vec<String> {
    let mut scenario = Dice(case.cluster).make_facts();
    scenario["name"] = "case".into();
    scenario["settings"] = json!({ "checks": [{ "expression": case.rule, "message": "false" }] });
    scenario["expect"] = json!({ "findings": [] });
    let scenario = scenario::of_bytes(Path::new("case.yaml"), scenario.to_string().as_bytes()).unwrap().remove(0);
    scenario::play(&scenario, "case.yaml", plugin, &WithoutFlags)
        .await
        .differences
        .into_iter()
        .flat_map(|difference| difference.got)
        .collect()
}

async fn ask_cel_go(cases: &[Case]) -> Vec<Answer> {
    let judge = target_dir().join("tools/cel-go/judge");

    // Both plugins make the same facts of a scenario, and Rego can print them.
    let (rego, mut facts) = (like_opa::load_plugin(), Vec::<Value>::new());
    for cluster in 0..CLUSTERS {
        facts.push(like_opa::read_input(&rego, &Dice(cluster).make_facts()).await);
    }
    let line = |case: &Case| json!({ "expression": case.rule, "facts": facts[case.cluster as usize] }).to_string();
    let scratch = Scratch::new();
    let lines = scratch.write("cases.jsonl", Vec::from_iter(cases.iter().map(line)).join("\n"));
    let judged = Command::new(judge).stdin(fs::File::open(lines).unwrap()).output().unwrap();
    assert!(judged.status.success(), "{}", String::from_utf8_lossy(&judged.stderr));
    read_answers(&String::from_utf8(judged.stdout).unwrap())
}

fn read_answers(lines: &str) -> Vec<Answer> {
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn locate_recording() -> PathBuf {
    repository().join("tests/cel-go/answers.jsonl")
}

async fn assert_same(cases: &[Case], answers: &[Answer]) {
    assert_eq!(cases.len(), answers.len());
    let (plugin, mut differences) = (load_plugin(), Vec::new());
    for (case, expected) in cases.iter().zip(answers) {
        let outcome = play(&plugin, case).await;
        let got = outcome.first().map_or(Some(true), |line| line.ends_with("error cel: false").then_some(false));
        let kind = if got == Some(true) { "ALLOWED" } else { "differs" };
        differences
            .extend((got != *expected).then(|| format!("{kind}: {}\ncel-go: {expected:?}\nrunner: {outcome:?}", case.rule)));
    }
    differences.sort();
    assert!(
        differences.is_empty(),
        "{} cases differ:\n{}",
        differences.len(),
        differences[..differences.len().min(40)].join("\n\n")
    );

    let (calls, generated) = answers.split_at(CALLS.lines().count());
    assert!(!calls.contains(&Some(false)), "a call is to be true, or to fail");
    for kind in [Some(true), Some(false), None] {
        assert!(generated.iter().filter(|answer| **answer == kind).count() > generated.len() / 8, "too few are {kind:?}");
    }
}

#[tokio::test]
async fn it_gives_the_recorded_answers_of_cel_go() {
    assert_same(&list_cases(RECORDED_SEEDS), &read_answers(&fs::read_to_string(locate_recording()).unwrap())).await;
}

async fn compare_with_the_real_cel_go(quarter: u64) {
    require_part("cel-go");
    let cases = list_cases(quarter * CASES_PER_QUARTER..(quarter + 1) * CASES_PER_QUARTER);
    let answers = ask_cel_go(&cases).await;

    if quarter == 0 {
        let recorded = &answers[..list_cases(RECORDED_SEEDS).len()];
        if std::env::var_os("RUNNER_BLESS").is_some() {
            fs::write(locate_recording(), recorded.iter().map(|answer| format!("{}\n", json!(answer))).collect::<String>())
                .unwrap();
        }
        let stored = read_answers(&fs::read_to_string(locate_recording()).unwrap());
        assert!(stored == recorded, "run this test with RUNNER_BLESS=1");
    }
    assert_same(&cases, &answers).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_first_quarter_has_the_answers_of_the_real_cel_go() {
    compare_with_the_real_cel_go(0).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_second_quarter_has_the_answers_of_the_real_cel_go() {
    compare_with_the_real_cel_go(1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_third_quarter_has_the_answers_of_the_real_cel_go() {
    compare_with_the_real_cel_go(2).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_fourth_quarter_has_the_answers_of_the_real_cel_go() {
    compare_with_the_real_cel_go(3).await;
}

/// The component has less stack than a native test.
#[tokio::test]
async fn a_deep_expression_works_or_names_its_limit() {
    let plugin = load_plugin();
    type Make = fn(usize) -> String;
    let shapes: [(Make, usize); 6] = [
        (|depth| "1 + ".repeat(depth) + "1 > 0", 245),
        (|depth| format!("'a'{} != ''", ".trim()".repeat(depth)), 245),
        (|depth| "false ? false : ".repeat(depth) + "true", 245),
        (|depth| format!("{}true{}", "(".repeat(depth), ")".repeat(depth)), 96),
        (|depth| format!("{}1{} != []", "[".repeat(depth), "]".repeat(depth)), 96),
        (|depth| format!("{}true{}", "[1].all(x, ".repeat(depth), ")".repeat(depth)), 95),
    ];
    for (make, depth) in shapes {
        assert_eq!(play(&plugin, &Case { rule: make(depth), cluster: 0 }).await, [""; 0], "{}", make(1));
        let refusal = play(&plugin, &Case { rule: make(1_000), cluster: 0 }).await.concat();
        assert!(refusal.contains("checks[0].expression") && refusal.contains("move a part into `variables`"), "{refusal}");
    }
}
