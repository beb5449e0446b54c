//! Tests of one promotion criterion in every language: the same samples and settings give the same verdict, word for
//! word.

use std::sync::Arc;

use jiff::Timestamp;
use runner_config::capabilities::NoCapabilities;
use runner_core::Problem;
use runner_core::cluster::{ClusterError, Member, MemberId, MemberView, Reason, View};
use runner_core::event::NullSink;
use runner_core::message::testing::Plain as _;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::{Sample, Verdict};
use runner_core::terms::Mode;
use runner_harness::{compiled_plugins, find_guest, guest};
use runner_host::{Loading, PluginConfig, PluginSource, Plugins};
use serde_json::{Value, json};

/// Returns the examples: those that the set-up builds, and Go's if it was built.
fn examples() -> Vec<&'static str> {
    let mut all = vec!["rust-caught-up", "js-caught-up", "ts-caught-up", "python-caught-up", "c-caught-up"];
    if find_guest("go-caught-up").is_some() {
        all.push("go-caught-up");
    }
    all
}

async fn load(name: &str, settings: Value) -> Result<Plugins, Problem> {
    let config = PluginConfig { settings, ..PluginConfig::new(PluginSource { path: guest(name), name: None }) };
    let plugins =
        Plugins::load(vec![config], Loading::new(compiled_plugins(), Arc::new(NoCapabilities), Arc::new(NullSink)));
    plugins.ready().await.map(|()| plugins)
}

/// Returns a healthy sample for each of these lags, 100 ms apart.
fn samples(lags: &[u64]) -> Vec<Sample> {
    let one = |(i, lag): (usize, &u64)| Sample {
        at: Timestamp::from_millisecond(1_800_000_000_000 + 100 * i as i64).unwrap(),
        leader_index: 1_000_000,
        applied_index: 1_000_000 - lag,
        leader: Some(MemberId(1)),
        term: 2,
        reachable: true,
    };
    lags.iter().enumerate().map(one).collect()
}

fn changed(lags: &[u64], i: usize, change: impl FnOnce(&mut Sample)) -> Vec<Sample> {
    let mut window = samples(lags);
    change(&mut window[i]);
    window
}

fn wait(reason: &str) -> Verdict {
    Verdict::Wait { reason: reason.to_owned(), retry_after: Some(std::time::Duration::from_millis(500)) }
}

/// Returns settings and samples, with the verdict that every language must give.
fn cases() -> Vec<(Value, Vec<Sample>, Verdict)> {
    let none = || json!({});
    let reject = |text: &str| Verdict::Reject { reason: text.to_owned() };
    vec![
        (none(), samples(&[5000, 100, 7, 0, 3, 100]), Verdict::Approve),
        (json!({ "samples": 3, "maxLag": 0 }), samples(&[9, 0, 0, 0]), Verdict::Approve),
        (none(), samples(&[]), wait("0 of 5 samples")),
        (none(), samples(&[0, 0, 0]), wait("3 of 5 samples")),
        (json!({ "samples": 100 }), samples(&[0; 99]), wait("99 of 100 samples")),
        (none(), changed(&[0, 0, 900, 0, 0], 2, |s| s.reachable = false), wait("does not answer")),
        (none(), changed(&[0; 6], 0, |s| s.reachable = false), Verdict::Approve),
        (none(), samples(&[0, 900, 0, 101, 0]), wait("101 entries behind, at most 100 allowed")),
        (json!({ "maxLag": 101 }), samples(&[0, 900, 0, 101, 0]), wait("900 entries behind, at most 101 allowed")),
        (
            none(),
            changed(&[0, 0, 500, 0, 0], 3, |s| s.leader = Some(MemberId(2))),
            wait("500 entries behind, at most 100 allowed"),
        ),
        (none(), changed(&[0; 5], 0, |s| s.leader = Some(MemberId(2))), wait("the leader changed")),
        (none(), changed(&[0; 5], 4, |s| s.leader = None), wait("the leader changed")),
        (none(), changed(&[0; 6], 0, |s| s.leader = None), Verdict::Approve),
        (none(), changed(&[0; 5], 4, |s| s.term = 7), Verdict::Approve),
        (none(), changed(&[900, 900], 1, |s| (s.term, s.reachable) = (8, false)), reject("elections all the time: 6 terms")),
        // These lags do not fit into 32 bits.
        (
            json!({ "maxLag": 5_000_000_000_u64 }),
            big(5_000_000_001),
            wait("5000000001 entries behind, at most 5000000000 allowed"),
        ),
        (json!({ "maxLag": 5_000_000_000_u64 }), big(5_000_000_000), Verdict::Approve),
    ]
}

/// The same criterion as rules in CEL.
fn rules(settings: &Value) -> Value {
    let (max_lag, samples) = (settings["maxLag"].as_u64().unwrap_or(100), settings["samples"].as_u64().unwrap_or(5));
    let last = "window[window.size() - 1]";
    let newest = format!("window.newest({samples})");
    let far = format!("{newest}.filter(s, s.lag > {max_lag})");
    let terms = format!("{last}.term - window[0].term");
    let rule = |expression: String, message: String| json!({ "expression": expression, "messageExpression": message, "retryAfterMs": 500 });
    json!({ "promotion": [
        {
            "expression": format!("window.size() == 0 || {terms} <= 5"),
            "messageExpression": format!("'elections all the time: ' + string({terms}) + ' terms'"),
            "reject": true,
        },
        rule(format!("window.size() >= {samples}"), format!("string(window.size()) + ' of {samples} samples'")),
        rule(format!("{newest}.all(s, s.reachable)"), "'does not answer'".to_owned()),
        rule(
            format!("{far}.size() == 0"),
            format!("string({far}[{far}.size() - 1].lag) + ' entries behind, at most {max_lag} allowed'"),
        ),
        rule(format!("{newest}.all(s, has(s.leader) && s.leader == {last}.leader)"), "'the leader changed'".to_owned()),
    ]})
}

fn big(lag: u64) -> Vec<Sample> {
    let mut window = samples(&[0; 5]);
    window.iter_mut().for_each(|s| (s.leader_index, s.applied_index) = (1 << 50, (1 << 50) - lag));
    window
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn every_language_gives_the_same_verdicts() {
    let member = Member { id: MemberId(3), name: "cp-3".to_owned(), peer_urls: vec![], client_urls: vec![], learner: true };
    let silent = ClusterError { reason: Reason::NoLeader, message: "not asked".to_owned(), endpoint: String::new() };
    let view = Arc::new(View {
        cluster_id: 7,
        members: vec![MemberView { member, endpoint: None, status: Err(silent) }],
        leader: None,
        alarms: Vec::new(),
        observed_at: Timestamp::UNIX_EPOCH,
        silent: Vec::new(),
    });
    for name in examples().into_iter().chain(["cel-rules"]) {
        for (i, (settings, window, expected)) in cases().into_iter().enumerate() {
            let settings = if name == "cel-rules" { rules(&settings) } else { settings };
            let plugins = load(name, settings).await.unwrap_or_else(|e| panic!("{name}, case {i}: {e:?} {:?}", e.hints));
            let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view, MemberId(3), &window.into()).await;
            assert_eq!(answers[0].result, Ok(expected), "{name}, case {i}");
        }
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn every_language_refuses_the_same_settings() {
    let bad = [
        (json!({ "maxlag": 5 }), vec!["maxlag"]),
        (json!({ "maxLag": -1 }), vec!["maxLag"]),
        (json!({ "maxLag": "5" }), vec!["maxLag"]),
        (json!({ "maxLag": 1.5 }), vec!["maxLag"]),
        (json!({ "maxLag": null }), vec!["maxLag"]),
        (json!({ "maxLag": [1, { "a": "}" }] }), vec!["maxLag"]),
        (json!({ "samples": 1 }), vec!["samples"]),
        (json!({ "samples": 101 }), vec!["samples"]),
        (json!({ "samples": true }), vec!["samples"]),
    ];
    for name in examples() {
        for (settings, paths) in &bad {
            let Err(error) = load(name, settings.clone()).await else { panic!("{name} accepts {settings}") };
            for path in paths {
                let said = format!("{} {}", error.message.plain(), error.hints.plain().join(" "));
                assert!(said.contains(path), "{name}, {settings}: {said}");
            }
        }
    }
}
