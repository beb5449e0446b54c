//! Tests of recordings: a run's questions to its plugins are recorded, and a replay gives the same answers.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, HttpResponse, Space};
use runner_config::grants::Grants;
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::message::testing::WithoutFlags;
use runner_core::policy::call_facts::CallFacts;
use runner_core::terms::{Mode, Step};
use runner_devkit::recording::{self, FileRecorder, Recording};
use runner_harness::{Finished, Node, Scratch, Spawned, Tls, compiled_cache, compiled_plugins, guest, newest};
use runner_host::{Loading, PluginConfig, PluginSource, Plugins, StandalonePlugin};
use serde_json::{Value, json};

/// The longest time for a join: the machine may be busy with other tests, and a Python guest may have to be compiled
/// first.
const SOON: Duration = Duration::from_secs(300);

const SECRET: &str = "https://hooks.example/s/T0k3n-9f8e7d6c";

/// A policy whose plugin repeats the change in a warning, and refuses every removal.
const ECHO_POLICY: &str = r#"apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: echo}
spec:
  plugins:
  - source: CEL_RULES
    operations: [join, remove]
    settings:
      checks:
      - expression: "false"
        severity: warning
        messageExpression: >-
          [change.operation, change.run, change.labels.ticket, change.votersAfter.map(v, v.name).join("+")].join(" ")
      - {expression: 'change.operation != "remove"', message: nobody leaves}
"#;

async fn done(command: Command) -> Finished {
    Spawned::start(command).finish(SOON).await.expect_code(0)
}

/// Starts a cluster, and joins a second member that these plugins judge. Returns that member's node.
async fn join(scratch: &Scratch, plugins: &[PathBuf]) -> Node {
    let first = Node::plan(scratch, "n1", &newest(), Tls::On);
    let endpoint = done(first.init()).await.stdout.trim().to_owned();
    let node = Node::plan(scratch, "n2", &first.binary, Tls::On).with_ca_of(&first.pki_dir);
    let mut command = node.join(&[endpoint]);
    for plugin in plugins {
        command.arg("--plugins").arg(plugin);
    }
    command.args(["--label", "ticket=0042"]);
    done(command).await;
    node
}

async fn replay(node: &Node, args: &[&str]) -> Finished {
    // The subcommand consists of two words, and its options come after both.
    let mut command = Command::new(runner_harness::runner_bin());
    command.env("RUNNER_CACHE_DIR", compiled_cache());
    command.args(["plugin", "replay", "--output", "json", "--state-dir"]).arg(&node.state_dir).args(args);
    Spawned::start(command).finish(SOON).await
}

async fn assert_scenarios_pass(plugin: &str, folder: &Path) {
    let mut command = Command::new(runner_harness::runner_bin());
    command.env("RUNNER_CACHE_DIR", compiled_cache());
    command.args(["plugin", "test"]).arg(guest(plugin)).arg(folder.join(format!("{plugin}.yaml")));
    done(command).await;
}

fn json(finished: &Finished) -> Value {
    serde_json::from_str(&finished.stdout).unwrap_or_else(|e| panic!("{e}: {}\n{}", finished.stdout, finished.stderr))
}

fn recording_of(node: &Node) -> PathBuf {
    let files = fs::read_dir(node.state_dir.join(&node.name)).expect("the state folder").flatten().map(|e| e.path());
    let is = |p: &PathBuf| p.extension().is_some_and(|e| e == "jsonl");
    files.into_iter().find(is).expect("the run is recorded")
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_real_join_comes_out_the_same() {
    let scratch = Scratch::new();
    let names = ["version-window", "steady-sync", "run-summary", "js-caught-up", "python-health-check-plugin"];
    // The last plugin imports WASI. Its clock and randomness come from the recording too.
    let mut plugins: Vec<PathBuf> =
        names.iter().chain(&["rust-wasip2-health-check-plugin"]).map(|name| guest(name)).collect();
    let policy = scratch.write("echo.yaml", ECHO_POLICY.replace("CEL_RULES", &guest("cel-rules").display().to_string()));
    plugins.push(policy.clone());
    let node = join(&scratch, &plugins).await;
    let mode = fs::metadata(recording_of(&node)).expect("it is there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    let same = replay(&node, &["n2"]).await.expect_code(0);
    let report = json(&same);
    assert_eq!(report["missing"], json!([]));
    let asked = report["plugins"].as_array().expect("plugins");
    assert_eq!(asked.len(), plugins.len(), "{report:#}");
    for plugin in asked {
        assert!(plugin["calls"].as_u64() > Some(0) && plugin["differences"] == json!([]), "{report:#}");
    }
    let list = json(&replay(&node, &[]).await.expect_code(0));
    assert_eq!((list[0]["member"].as_str(), &list[0]["run"]), (Some("n2"), &report["run"]));
    // The recorded questions can be turned into scenarios.
    let scenarios = scratch.join("scenarios");
    let written = ["n2", "--scenarios", scenarios.to_str().expect("a path that is text")];
    replay(&node, &written).await.expect_code(0);
    for name in names.into_iter().chain(["cel-rules"]) {
        assert_scenarios_pass(name, &scenarios).await;
    }
    let exported = fs::read_to_string(scenarios.join("cel-rules.yaml")).expect("it was written");
    assert!(exported.contains(" 0042 n1+n2"), "{exported}");
    // The run can also be named by the beginning of its id.
    let id = report["run"].as_str().expect("an id");
    replay(&node, &[&id[..8]]).await.expect_code(0);
    let unknown = replay(&node, &["nobody"]).await.expect_code(2);
    assert!(unknown.stderr.contains("there is no recorded run nobody"), "{}", unknown.stderr);

    // A removal has no folder of its own, and is found by its member all the same.
    let mut removal = node.command("remove");
    removal.args(["n1", "--yes", "--label", "ticket=43", "--endpoints", &node.client_url()]);
    removal.arg("--pki-dir").arg(&node.pki_dir).arg("--plugins").arg(&policy);
    Spawned::start(removal).finish(SOON).await.expect_code(11);
    assert_eq!(json(&replay(&node, &[]).await.expect_code(0))[1]["member"], "n1");
    replay(&node, &["n1"]).await.expect_code(0);
    let scenarios = scratch.join("removal");
    replay(&node, &["n1", "--scenarios", scenarios.to_str().expect("a path that is text")]).await.expect_code(0);
    assert_scenarios_pass("cel-rules", &scenarios).await;
    let exported = fs::read_to_string(scenarios.join("cel-rules.yaml")).expect("it was written");
    assert!(exported.contains("leaving: n1") && exported.contains(" 43 n2"), "{exported}");
}

#[tokio::test]
async fn a_changed_component_is_seen() {
    let scratch = Scratch::new();
    let component = scratch.join("steady-sync.wasm");
    fs::copy(guest("steady-sync"), &component).expect("it can be copied");
    let node = join(&scratch, std::slice::from_ref(&component)).await;
    // A custom section of two bytes changes the digest, but not the code.
    let mut bytes = fs::read(&component).expect("it is there");
    bytes.extend([0, 2, 1, b'x']);
    fs::write(&component, bytes).expect("it can be written");

    let refused = replay(&node, &["n2"]).await.expect_code(2);
    assert!(refused.stderr.contains("the component of steady-sync has changed"), "{}", refused.stderr);
    assert!(refused.stderr.contains("--plugin steady-sync=FILE"), "{}", refused.stderr);

    let tried = format!("steady-sync={}", component.display());
    let report = json(&replay(&node, &["n2", "--plugin", &tried]).await.expect_code(0));
    assert_ne!(report["plugins"][0]["digest"], report["plugins"][0]["recordedDigest"]);
    // This is another plugin, which does not even have the role.
    let other = format!("steady-sync={}", guest("version-window").display());
    let report = json(&replay(&node, &["n2", "--plugin", &other]).await.expect_code(3));
    assert!(report["plugins"][0]["differences"].as_array().is_some_and(|d| !d.is_empty()), "{report:#}");
    let stray = replay(&node, &["n2", "--plugin", "steady=x.wasm"]).await.expect_code(2);
    assert!(stray.stderr.contains("the run had no plugin steady"), "{}", stray.stderr);
}

/// Capabilities with a secret, and with a server that repeats what it is sent.
struct World;

#[async_trait]
impl CapabilityProvider for World {
    async fn answer(
        &self,
        _plugin: &str,
        _grants: &Grants,
        ask: &HostRequest,
        _limit: usize,
    ) -> Result<HostResponse, HostError> {
        match ask {
            HostRequest::Random { len } => Ok(HostResponse::Bytes(vec![7; *len as usize])),
            HostRequest::Memory => Ok(HostResponse::Space(Space { total: 8 << 30, available: 1 << 30 })),
            HostRequest::Secret { .. } => Ok(HostResponse::Secret(SECRET.to_owned())),
            HostRequest::Http(request) => {
                let body = format!("you asked {} for {}", request.url, String::from_utf8_lossy(&request.body));
                Ok(HostResponse::Http(HttpResponse { status: 200, headers: Vec::new(), body: body.into_bytes() }))
            }
            _ => Err(HostError::new("unavailable", "not in this world")),
        }
    }
}

#[derive(Default)]
struct Seen(Mutex<Vec<String>>);

impl EventSink<Message> for Seen {
    fn emit(&self, event: Event<Message>) {
        let event = event.render(&WithoutFlags);
        self.0.lock().unwrap().push(serde_json::to_string(&event).unwrap());
    }
}

fn asker(ask: Value) -> PluginConfig {
    let grants = json!({
        "random": true,
        "probes": { "memory": true },
        "secrets": { "hook": { "env": "NOT_READ_HERE" } },
        "http": [{ "hosts": ["hooks.example"], "methods": ["POST"] }],
    });
    PluginConfig {
        settings: ask,
        grants: serde_json::from_value(grants).expect("grants"),
        ..PluginConfig::new(PluginSource { path: guest("asker"), name: None })
    }
}

/// Notifies the `asker` guest of an event. Returns the recording, and the text of all events and of the recording's
/// file.
async fn record(folder: &Path, settings: Value) -> (Recording, String) {
    let file = folder.join("decisions.jsonl");
    let recorder = Arc::new(FileRecorder::start(&file, "a-run").expect("it can be written"));
    let seen = Arc::new(Seen::default());
    let (configs, cache) = (vec![asker(settings)], compiled_plugins());
    let loading = Loading { recorder: Some(recorder.clone()), ..Loading::new(cache, Arc::new(World), seen.clone()) };
    let plugins = Plugins::load(configs, loading);
    plugins.ready().await.expect("it can be loaded");
    plugins
        .notify(Mode::Enforce, &CallFacts::default(), &[Event::now(EventKind::StepStarted { step: Step::Sync })], None)
        .await;
    assert_eq!(recorder.finish(SOON), None);
    let said = seen.0.lock().unwrap().join("\n");
    (recording::read(&file).expect("it can be read"), said + &fs::read_to_string(&file).expect("it is text"))
}

#[tokio::test]
async fn a_secret_is_not_in_the_recording_and_its_call_comes_out_the_same_without_it() {
    let scratch = Scratch::new();
    let asks = json!({ "ask": ["random", "memory", "secret", "http"], "fail": true });
    let (recording, written) = record(scratch.path(), asks).await;
    for part in [SECRET, "T0k3n", "9f8e7d6c"] {
        assert!(!written.contains(part), "{part} is in\n{written}");
    }
    assert!(written.contains("[secret hook]"), "{written}");

    let plugin = StandalonePlugin::load(&guest("asker"), None, None).expect("a component");
    assert_eq!(recording.calls.len(), 2, "its settings, and the notification");
    assert_eq!(recording.calls[1].asked.len(), 4);
    for call in &recording.calls {
        let again = recording::replay(&plugin, call).await.expect("it can be asked");
        assert_eq!(again.differences, Vec::<String>::new());
    }
}

#[tokio::test]
async fn what_does_not_follow_from_the_recording_is_discovered() {
    let scratch = Scratch::new();
    let (mut recording, _) = record(scratch.path(), json!({ "ask": ["memory"], "fail": true })).await;
    let plugin = StandalonePlugin::load(&guest("asker"), None, None).expect("a component");
    let call = recording.calls.last_mut().expect("a call");
    // Without this answer, the size of the memory seems to have come from elsewhere than from runner.
    call.asked.clear();
    let again = recording::replay(&plugin, call).await.expect("it can be asked");
    assert!(again.differences[0].starts_with("asked now, but not in the run: "), "{:?}", again.differences);
    assert!(again.differences[1].starts_with("in the run: "), "{:?}", again.differences);
}
