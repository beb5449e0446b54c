//! The rules of `mistakes.txt`, which cannot work, and their neighbours, which can.

use std::path::Path;

use runner_core::message::testing::WithoutFlags;
use runner_devkit::scenario;
use runner_host::StandalonePlugin;
use serde_json::{Value, json};

use super::like_opa::load_plugin;

/// Returns how the problems with these modules differ from the expected ones.
async fn compare(plugin: &StandalonePlugin, rules: &str, problems: Value) -> Vec<String> {
    let modules = Vec::from_iter(format!("etcd\n{rules}").split("\npackage ").map(|module| format!("package {module}")));
    let data = json!({
        "strict": true, "frozen": "yes", "exempt": "no", "names": ["cp-1", "cp-2"], "operations": ["join", "removal"],
        "limits": {"size": "6Gi", "voters": 5, "reserve": 0}, "windows": [{"active": "on"}, {"active": false}],
        "teams": {"a": ["cp-1"]},
    });
    let settings = json!({ "modules": modules, "package": "etcd", "data": data });
    let scenario = json!({ "name": "case", "settings": settings, "expect": { "problems": problems } });
    let scenario = scenario::of_bytes(Path::new("case.yaml"), scenario.to_string().as_bytes()).unwrap().remove(0);
    let differences = scenario::play(&scenario, "case.yaml", plugin, &WithoutFlags).await.differences;
    differences.iter().map(|difference| format!("{rules}\nexpected {problems}\ngot {:#?}", difference.got)).collect()
}

fn expect_mistake(part: &str) -> Value {
    let (kind, part) = part.strip_prefix("doubt: ").map_or(("mistake", part), |part| ("doubt", part));
    json!({ "message": format!("a {kind}: line *{part}*") })
}

#[tokio::test]
async fn each_rule_has_its_one_mistake_or_none() {
    let (plugin, mut differences) = (load_plugin(), Vec::new());
    let blocks = Vec::from_iter(include_str!("mistakes.txt").split("\n\n").filter(|block| !block.starts_with('#')));
    for (rules, expected) in blocks.iter().map(|block| block.trim().rsplit_once("\n=> ").unwrap()) {
        let problems = Value::from_iter((expected != "none").then(|| expect_mistake(expected)));
        differences.extend(compare(&plugin, rules, problems).await);
    }
    assert!(blocks.len() > 70 && differences.is_empty(), "{}", differences.join("\n\n"));
}

/// More problems than the host's limit, or a search without end, would keep a run from loading the plugin.
#[tokio::test]
async fn neither_many_mistakes_nor_long_chains_stop_the_load() {
    let plugin = load_plugin();
    let many = "deny if input.change.votersAfter < 3\n".repeat(300);
    assert_eq!(compare(&plugin, &many, vec![expect_mistake("count("); rule_facts::MAX_MISTAKES].into()).await, [""; 0]);

    let calls: String = (0..60).map(|n| format!("f{n}(x) if {{ f{0}(x); f{0}(x) }}\n", n + 1)).collect();
    let aliases: String = (0..300).map(|n| format!("r{n} := [r{}]\n", n + 1)).collect();
    let rules = format!("{calls}f60(x) if x\n{aliases}r300 := input.now\ndeny if f0(r0)");
    assert_eq!(compare(&plugin, &rules, json!([])).await, [""; 0]);
}
