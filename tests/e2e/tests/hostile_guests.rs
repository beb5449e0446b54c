//! Tests with plugins that misbehave, built with a real toolchain: each call ends as a typed fault and in bounded
//! memory, and the other plugins are still served.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use runner_config::capabilities::NoCapabilities;
use runner_config::grants::Grants;
use runner_core::cluster::MemberId;
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::message::testing::Plain as _;
use runner_core::message::testing::WithoutFlags;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::{PluginFault, Sample, Verdict};
use runner_core::terms::Step;
use runner_core::terms::{FailurePolicy, FaultKind, Mode};
use runner_harness::facts::{newcomer, view};
use runner_harness::guest;
use runner_host::{Limits, Loading, PluginConfig, PluginSource, Plugins};
use serde_json::json;

/// The limit for times that are not under test: a slow machine must not turn a fault into a timeout.
const HOUR: Duration = Duration::from_secs(3600);

/// The most by which the process may grow, in bytes: the guest's memory, what the guest sends at once, and the same
/// again for everything else.
const GROWTH: u64 = 160 << 20;

/// Makes the tests of this file run one after the other, because they measure the memory of the whole process.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

#[derive(Default)]
struct Seen(Mutex<Vec<EventKind>>);

impl EventSink<Message> for Seen {
    fn emit(&self, event: Event<Message>) {
        let event = event.render(&WithoutFlags);
        self.0.lock().unwrap().push(event.kind);
    }
}

impl Seen {
    fn log(&self) -> Vec<String> {
        let text = |e: &EventKind| match e {
            EventKind::PluginLog { message, .. } => Some(message.clone()),
            _ => None,
        };
        self.0.lock().unwrap().iter().filter_map(text).collect()
    }
}

fn window() -> Arc<[Sample]> {
    let sample = |i: u64| Sample {
        at: runner_core::clock::now(),
        leader_index: 1000 + i,
        applied_index: 1000,
        leader: Some(MemberId(1)),
        term: 2,
        reachable: true,
    };
    (0..3).map(sample).collect()
}

/// Returns grants for everything that can be granted. None of it helps a guest that misbehaves.
fn everything() -> Grants {
    let grants = json!({
        "random": true,
        "http": [{ "hosts": ["127.0.0.1"], "methods": ["GET", "POST"], "plain": true, "privateNetworks": ["0.0.0.0/0"] }],
        "kubernetes": [{ "apiVersion": "v1", "kind": "Secret", "namespaces": ["*"] }],
        "probes": { "fsync": ["/"], "diskSpace": ["/"], "memory": true, "members": true, "certificates": ["/"] },
        "etcd": { "status": true, "prefixes": ["/"] },
        "secrets": { "token": { "env": "CARGO_PKG_NAME" } },
    });
    serde_json::from_value(grants).unwrap()
}

/// Configures the hostile guest for one misdeed, with tight limits.
fn hostile(when: &str, misdeed: &str) -> PluginConfig {
    let limits = Limits {
        cpu: if misdeed == "loop" { Duration::from_millis(500) } else { HOUR },
        wall: HOUR,
        memory: 64 << 20,
        bytes: 4 << 20,
        ..Limits::default()
    };
    let settings = json!({ "when": when, "misdeed": misdeed });
    let source = PluginSource { path: guest("hostile"), name: None };
    PluginConfig { settings, limits, grants: everything(), ..PluginConfig::new(source) }
}

fn good() -> PluginConfig {
    PluginConfig { name: "good".into(), ..hostile("never", "nothing") }
}

/// Asks both plugins one question in this role. Returns the fault and the failure policy of the hostile one, and panics
/// if the good one failed.
async fn ask(plugins: &Plugins, role: &str) -> (PluginFault, FailurePolicy) {
    let mut answers: Vec<(String, Option<PluginFault>, FailurePolicy)> = match role {
        "check" => {
            let answers = plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await;
            answers.into_iter().map(|a| (a.plugin, a.result.err(), a.failure_policy)).collect()
        }
        "evaluate" => {
            let answers = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view(), MemberId(3), &window()).await;
            answers.into_iter().map(|a| (a.plugin, a.result.err(), a.failure_policy)).collect()
        }
        _ => {
            let answers = plugins
                .notify(
                    Mode::Enforce,
                    &CallFacts::default(),
                    &[Event::now(EventKind::StepStarted { step: Step::Sync })],
                    None,
                )
                .await;
            answers.into_iter().map(|a| (a.plugin, a.result.err(), a.failure_policy)).collect()
        }
    };
    let (name, fault, _) = answers.pop().expect("an answer of the good plugin");
    assert_eq!((name.as_str(), fault), ("good", None));
    let (name, fault, policy) = answers.pop().expect("an answer of the hostile plugin");
    assert_eq!(name, "hostile");
    (fault.unwrap_or_else(|| panic!("the misdeed in {role} passed")), policy)
}

/// Returns the peak resident memory of this process so far, in bytes.
fn peak_memory() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|l| l.strip_prefix("VmHWM:")).expect("VmHWM in /proc/self/status");
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() * 1024
}

#[tokio::test]
async fn every_misdeed_ends_as_its_own_fault_and_the_others_are_served() {
    use FaultKind::*;
    let _turn = TURN.lock().await;
    let cache = tempfile::tempdir().unwrap();
    let cache: PathBuf = cache.path().join("compiled");
    let cases = [
        ("check", "loop", Cpu, "used more than its 500ms of processor time"),
        ("check", "memory", Memory, "needed more than its 64 MiB of memory"),
        ("check", "recursion", Trap, "its call stack is exhausted"),
        ("check", "panic", Trap, "it reached `unreachable`"),
        ("check", "endless-log-flood", Bytes, "moved more than its 4 MiB"),
        ("check", "huge-log", Bytes, "moved more than its 4 MiB"),
        ("check", "not-utf8", Trap, "utf-8"),
        ("check", "error", Error, "I give up"),
        ("check", "many-findings", Bytes, "returned more than 256 findings"),
        ("check", "huge-finding", Bytes, "moved more than its 4 MiB"),
        ("check", "hoard", Handles, "kept more than its 10000 handles"),
        ("evaluate", "loop", Cpu, "used more than its 500ms of processor time"),
        ("evaluate", "no-such-sample", Trap, "asked for sample 3, counted from 0, but the window has only 3"),
        ("notify", "loop", Cpu, "used more than its 500ms of processor time"),
        ("notify", "memory", Memory, "needed more than its 64 MiB of memory"),
        ("notify", "panic", Trap, "it reached `unreachable`"),
    ];
    for (role, misdeed, kind, message) in cases {
        let before = peak_memory();
        let config = hostile(role, misdeed);
        let plugins = Plugins::load(
            vec![config, good()],
            Loading::new(Some(cache.clone()), Arc::new(NoCapabilities), Arc::new(Seen::default())),
        );
        plugins.ready().await.unwrap();
        // The second call shows that nothing is left of the first one.
        for _ in 0..2 {
            let (fault, policy) = ask(&plugins, role).await;
            assert_eq!(fault.kind, kind, "{role} {misdeed}: {}", fault.message);
            assert!(fault.message.contains(message), "{role} {misdeed}: {}", fault.message);
            let expected = if role == "notify" { FailurePolicy::Ignore } else { FailurePolicy::Fail };
            assert_eq!(policy, expected, "{role} {misdeed}");
        }
        // The plugin misbehaves only in that role, and works well in the others.
        if role != "evaluate" {
            let verdicts = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view(), MemberId(3), &window()).await;
            assert!(verdicts.iter().all(|a| a.result == Ok(Verdict::Approve)), "{role} {misdeed}: {verdicts:?}");
        }
        let grown = peak_memory().saturating_sub(before);
        assert!(grown < GROWTH, "{role} {misdeed}: the process grew by {} MiB", grown >> 20);
    }
}

#[tokio::test]
async fn a_misdeed_while_it_checks_its_settings_refuses_the_plugin() {
    let _turn = TURN.lock().await;
    let cases = [
        ("panic", "plugin `hostile` could not check its settings: it trapped: it reached `unreachable`"),
        ("loop", "plugin `hostile` could not check its settings: it used more than its 500ms of processor time"),
        ("memory", "plugin `hostile` could not check its settings: it needed more than its 64 MiB of memory"),
        ("huge-log", "plugin `hostile` could not check its settings: it moved more than its 4 MiB"),
        (
            "problems",
            "plugin `hostile` refuses its settings: `window.min`: is not what it should be; is not what it should be",
        ),
    ];
    for (misdeed, message) in cases {
        let configs = vec![hostile("validate", misdeed), good()];
        let error = Plugins::load(configs, Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
            .ready()
            .await
            .unwrap_err();
        assert!(error.message.plain().starts_with(message), "{}", error.message.plain());
    }
    let config = hostile("validate", "panic-with-a-word");
    let error = Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
        .ready()
        .await
        .unwrap_err();
    assert_eq!(error.hints.plain(), ["it logged: about to panic"]);
}

#[tokio::test]
async fn a_log_flood_is_cut_and_said_and_the_answer_counts() {
    let _turn = TURN.lock().await;
    let seen = Arc::new(Seen::default());
    let config = hostile("check", "log-flood");
    let plugins = Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), seen.clone()));
    let answer = plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await.remove(0);
    assert_eq!(answer.result, Ok(Vec::new()));
    assert!(answer.usage.host_calls > 20_000 && answer.usage.bytes_out > 100_000, "{:?}", answer.usage);
    let log = seen.log();
    assert_eq!(log.len(), 201);
    assert_eq!(log[200], "19800 more lines of this call are not shown: over the plugin's log budget");
}

#[tokio::test]
async fn what_a_guest_says_cannot_play_with_the_terminal() {
    let _turn = TURN.lock().await;
    let seen = Arc::new(Seen::default());
    let plugins =
        Plugins::load(vec![hostile("evaluate", "escape-log")], Loading::new(None, Arc::new(NoCapabilities), seen.clone()));
    plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view(), MemberId(3), &window()).await.remove(0).result.unwrap();
    assert_eq!(seen.log(), ["one", "runner: approved"]);

    let plugins =
        Plugins::load(vec![hostile("check", "escapes")], Loading::new(None, Arc::new(NoCapabilities), seen.clone()));
    let findings = plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await.remove(0).result.unwrap();
    assert_eq!(findings[0].message, "all is well ✔ promoted");

    let plugins = Plugins::load(vec![hostile("check", "error")], Loading::new(None, Arc::new(NoCapabilities), seen));
    let fault =
        plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await.remove(0).result.unwrap_err();
    assert_eq!(fault.message, "I give up");
}

#[tokio::test]
async fn a_panic_is_shown_with_what_was_said_before_it() {
    let _turn = TURN.lock().await;
    let plugins = Plugins::load(
        vec![hostile("evaluate", "panic-with-a-word")],
        Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())),
    );
    let fault = plugins
        .evaluate(Mode::Enforce, &CallFacts::default(), &view(), MemberId(3), &window())
        .await
        .remove(0)
        .result
        .unwrap_err();
    assert_eq!((fault.kind, fault.log), (FaultKind::Trap, vec!["about to panic".to_owned()]));
}

#[tokio::test]
async fn a_candidate_that_was_not_observed_is_not_approved() {
    let _turn = TURN.lock().await;
    let plugins = Plugins::load(vec![good()], Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())));
    let fault = plugins
        .evaluate(Mode::Enforce, &CallFacts::default(), &view(), MemberId(99), &window())
        .await
        .remove(0)
        .result
        .unwrap_err();
    assert_eq!(fault.message, "the candidate 63 is not in the observed member list");
}

/// A plugin that asks without end is stopped, whether its questions are granted or refused. Every question is kept for
/// the record, even one without any content, so their number is limited.
#[tokio::test]
async fn questions_without_end_are_ended_in_bounded_memory() {
    let _turn = TURN.lock().await;
    let mut refusing = everything();
    refusing.probes.as_mut().expect("granted").memory = false;
    for grants in [everything(), refusing] {
        let before = peak_memory();
        let settings = json!({ "ask": ["flood"] });
        let limits = Limits { cpu: HOUR, wall: HOUR, ..Limits::default() };
        let source = PluginSource { path: guest("asker"), name: None };
        let config = PluginConfig { settings, limits, grants, ..PluginConfig::new(source) };
        let plugins = Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())));
        let answers = plugins
            .notify(Mode::Enforce, &CallFacts::default(), &[Event::now(EventKind::StepStarted { step: Step::Sync })], None)
            .await;
        let fault = answers.into_iter().next().expect("one answer").result.unwrap_err();
        assert_eq!((fault.kind, fault.message.as_str()), (FaultKind::Bytes, "made more than 10000 capability requests"));
        let grown = peak_memory().saturating_sub(before);
        assert!(grown < GROWTH / 4, "the process grew by {} MiB", grown >> 20);
    }
}
