//! Tests that a plugin can use its language as usual: the HTTP client, output, the clock, UUIDs and dependencies.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{
    MockServer, Node, Reply, SOON, Scratch, Spawned, Stage, Tls, compiled_cache, guest, newest, repository, runner_bin,
};
use serde_json::{Value, json};

use super::{Place, done, edit, refused};

const SCENARIOS: &str = r#"
name: the request is sent, and output and the clock work
now: 2031-05-06T07:08:00Z
settings: {url: "https://tickets.example"}
grants: {http: [{hosts: [tickets.example], methods: [POST]}]}
hostCalls:
- ask: {http: {method: POST, url: "https://tickets.example/", headers: {content-type: application/json}, json: {node: newcomer}}}
  reply: {http: {status: 201, headers: {Via: mock}, json: {city: zürich}}}
expect:
  findings: [{message: 201 mock zürich}]
  log: ["info: printed in 2031", "warn: *logged"]
---
name: a request without an answer is an ordinary error
settings: {url: "https://tickets.example"}
grants: {http: [{hosts: [tickets.example], methods: [POST]}]}
hostCalls: [{ask: http, refused: {kind: timeout, message: no answer}}]
expect: {error: "*imeout*"}
"#;

fn find_source(name: &str) -> PathBuf {
    repository().join("tests/guests/habits").join(name)
}

fn declare(place: &Place, project: &str, capabilities: &str) {
    edit(&place.path(project).join("runner-plugin.toml"), "capabilities = []", &format!("capabilities = {capabilities}"));
}

/// A cluster of one member, and a second node that tries to join it.
struct Site {
    scratch: Scratch,
    endpoint: String,
    node: Node,
    server: MockServer,
    _first: Node,
}

impl Site {
    async fn start(reply: Reply) -> Self {
        let scratch = Scratch::new();
        let first = Node::plan(&scratch, "n1", &newest(), Tls::On);
        let endpoint = Spawned::start(first.init()).finish(SOON).await.expect_code(0).stdout.trim().to_owned();
        let node = Node::plan(&scratch, "n2", &first.binary, Tls::On).with_ca_of(&first.pki_dir);
        fs::create_dir(scratch.join("mock")).unwrap();
        let server = MockServer::start(&scratch.join("mock"), reply).await;
        Self { scratch, endpoint, node, server, _first: first }
    }

    fn grant_server(&self, method: &str) -> Value {
        let (port, ca) = (self.server.port, self.scratch.join("mock/ca.crt"));
        json!([{ "hosts": ["127.0.0.1"], "ports": [port], "methods": [method], "privateNetworks": ["127.0.0.1/32"], "caFile": ca }])
    }

    /// Joins under a policy with this one plugin, and returns what runner has printed.
    async fn join(&self, component: &Path, grants: Value, expected_status: i32) -> String {
        let settings = json!({ "url": format!("https://127.0.0.1:{}/api/", self.server.port) });
        let plugin = json!({ "source": component, "settings": settings, "grants": grants, "limits": { "cpu": "10s" } });
        let policy = json!({
            "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "habits" },
            "spec": { "plugins": [plugin] },
        });
        let mut command = self.node.join(std::slice::from_ref(&self.endpoint));
        command.arg("--plugins").arg(self.scratch.write("policy.yaml", policy.to_string())).env("SLACK_TOKEN", "xoxb-T0k3n");
        let finished = Spawned::start(command).finish(SOON).await.expect_code(expected_status);
        finished.stdout + &finished.stderr
    }

    async fn assert_replays(&self) {
        let mut command = Command::new(runner_bin());
        command.env("RUNNER_CACHE_DIR", compiled_cache());
        command.args(["plugin", "replay", "n2", "--output", "json", "--state-dir"]).arg(&self.node.state_dir);
        let report: Value = serde_json::from_str(&Spawned::start(command).finish(SOON).await.expect_code(0).stdout).unwrap();
        let plugin = &report["plugins"][0];
        assert!(plugin["calls"].as_u64() > Some(1) && plugin["differences"] == json!([]), "{report:#}");
    }
}

/// Builds the project `asks`. Its request must be denied, granted, recorded and replayed in real joins.
async fn assert_calls_a_server(place: &Place) {
    declare(place, "asks", r#"["http"]"#);
    fs::write(place.path("asks/scenarios/health-check.yaml"), SCENARIOS).unwrap();
    assert!(done(&place.runner(&["test", "asks", "--offline"])).contains("2 passed, 0 failed"));

    let site = Site::start(Reply::new(201, r#"{"city": "zürich"}"#).with_header("via", "mock")).await;
    let component = place.path("asks/build/asks.wasm");
    let denial = site.join(&component, json!({ "http": site.grant_server("GET") }), 12).await;
    assert!(denial.contains("methods: [POST]"), "{denial}");
    assert!(site.server.requests(201).is_empty());
    site.assert_replays().await;

    let joined = site.join(&component, json!({ "http": site.grant_server("POST") }), 0).await;
    assert!(joined.contains("201 mock zürich"), "{joined}");
    let requests = site.server.requests(201);
    assert_eq!(serde_json::from_slice::<Value>(&requests[0].body).unwrap(), json!({ "node": "n2" }));
    // The replay has to send the same identifier again, and to get the answer from the recording.
    assert_ne!(requests[0].header("x-request-id"), "");
    site.assert_replays().await;
    assert_eq!(site.server.requests(201).len(), requests.len());
}

#[tokio::test]
async fn typescript_calls_a_server_with_fetch() {
    let place = Place::new();
    place.new_project("asks", "ts", &["health-check"]);
    fs::copy(find_source("health-check.ts"), place.path("asks/src/health-check.ts")).unwrap();
    assert_calls_a_server(&place).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn go_calls_a_server_with_net_http() {
    let place = Place::new();
    place.new_project("asks", "go", &["health-check"]);
    fs::copy(find_source("go/health_check.go"), place.path("asks/health_check.go")).unwrap();
    assert_calls_a_server(&place).await;

    // A sleep becomes the delay of the next request.
    edit(&place.path("asks/health_check.go"), "log.Print(", "time.Sleep(time.Second)\nlog.Print(");
    let delayed =
        SCENARIOS.replace("headers: {content-type", "timeoutMs: 10000, headers: {runner-delay-ms: 1000, content-type");
    fs::write(place.path("asks/scenarios/health-check.yaml"), delayed).unwrap();
    done(&place.runner(&["test", "asks", "--offline"]));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn python_calls_a_server_with_urllib() {
    let place = Place::new();
    place.new_project("asks", "python", &["health-check"]);
    fs::copy(find_source("health_check.py"), place.path("asks/src/health_check.py")).unwrap();
    assert_calls_a_server(&place).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn rust_calls_a_server_with_wstd() {
    // The build of this guest has downloaded wstd.
    guest("wasi-http-client");
    let place = Place::new();
    place.new_project("asks", "rust", &["health-check"]);
    edit(
        &place.path("asks/Cargo.toml"),
        "[dependencies]\n",
        "[dependencies]\nserde_json = '1'\nwasip2 = '1'\nwstd = '0.6'\n",
    );
    fs::copy(find_source("health_check.rs"), place.path("asks/src/lib.rs")).unwrap();
    assert_calls_a_server(&place).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn go_posts_with_slacks_library() {
    let place = Place::new();
    place.new_project("tells", "go", &["notifier"]);
    declare(&place, "tells", r#"["http", "secrets"]"#);
    fs::remove_file(place.path("tells/notifier.go")).unwrap();
    for file in ["main.go", "go.mod", "go.sum"] {
        fs::copy(find_source("slack").join(file), place.path("tells").join(file)).unwrap();
    }
    done(&place.runner(&["build", "tells"]));

    let site = Site::start(Reply::new(200, r#"{"ok": true, "channel": "C123", "ts": "1.2"}"#)).await;
    let grants = json!({ "http": site.grant_server("POST"), "secrets": { "slack": { "env": "SLACK_TOKEN" } } });
    site.join(&place.path("tells/build/tells.wasm"), grants, 0).await;
    let requests = site.server.requests(200);
    assert_eq!((requests.len(), requests[0].path()), (1, "/api/chat.postMessage"));
    let form = String::from_utf8_lossy(&requests[0].body);
    assert!(form.contains("text=the+run+has+finished") && form.contains("xoxb-T0k3n"), "{form}");
    site.assert_replays().await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn go_logs_in_with_oauth2_and_leaves_no_credential() {
    let place = Place::new();
    place.new_project("asks", "go", &["health-check"]);
    declare(&place, "asks", r#"["http", "secrets"]"#);
    fs::remove_file(place.path("asks/health_check.go")).unwrap();
    for file in ["main.go", "go.mod", "go.sum"] {
        fs::copy(find_source("oauth").join(file), place.path("asks").join(file)).unwrap();
    }
    done(&place.runner(&["build", "asks"]));

    let ticket = Reply::new(200, r#"{"state": "open", "handle": "Zk3Qm9XvT1pLw8Rn"}"#);
    let site = Site::start(ticket.with_header("Set-Cookie", "id=c00kie-value; Secure")).await;
    let login = Reply::new(200, r#"{"access_token": "live-t0ken", "token_type": "Bearer", "expires_in": 300}"#);
    site.server.reply_once(login.with_header("Content-Type", "application/json"));
    let mut http = site.grant_server("GET");
    http[0]["methods"] = json!(["GET", "POST"]);
    let (component, grants) =
        (place.path("asks/build/asks.wasm"), json!({ "http": http, "secrets": { "client": { "env": "SLACK_TOKEN" } } }));
    assert!(site.join(&component, grants, 11).await.contains("the ticket is open"));
    let requests = site.server.requests(200);
    assert_eq!(requests[1].header("authorization"), "Bearer live-t0ken");
    site.assert_replays().await;

    let state = site.node.state_dir.to_str().unwrap();
    done(&place.runner(&["replay", "n2", "--state-dir", state, "--scenarios", "exported"]));
    done(&place.runner(&["test", component.to_str().unwrap(), "exported"]));
    let files = fs::read_dir(site.node.state_dir.join("n2")).unwrap().map(|entry| entry.unwrap().path());
    let kept: String = files.filter_map(|path| fs::read_to_string(path).ok()).collect();
    let exported = fs::read_to_string(place.path("exported/asks.yaml")).unwrap();
    let basic = requests[0].header("authorization");
    for credential in ["T0k3n", "live-t0ken", "c00kie", &basic["Basic ".len()..][..8]] {
        assert!(kept.contains("the ticket is open") && !kept.contains(credential), "{credential}: {kept}");
        assert!(!exported.contains(credential), "{credential}: {exported}");
    }
    assert!(!exported.contains("Zk3Qm9") && exported.contains("proof=*"), "{exported}");
}

/// Builds the project `draws`, whose finding has a random number.
async fn assert_draws_anew(place: &Place) {
    done(&place.build("draws"));
    let site = Site::start(Reply::new(200, "")).await;
    let mut drawn = Vec::new();
    for _ in 0..2 {
        let said = site.join(&place.path("draws/build/draws.wasm"), json!({}), 11).await;
        drawn.push(said.split('<').nth(1).unwrap().split_once('>').unwrap().0.to_owned());
        site.assert_replays().await;
    }
    assert_ne!(drawn[0], drawn[1]);
}

#[tokio::test]
async fn a_removal_skips_only_a_plugin_that_fails_for_lack_of_a_newcomer() {
    let place = Place::new();
    place.new_project("own", "js", &["health-check"]);
    let source = "export const settings = { fails: { default: false } };
export function healthCheck({ newcomer, settings }) {
  if (settings.fails || newcomer.peerUrls()[0].length === 0) throw new Error('broken');
  return [];
}";
    fs::write(place.path("own/src/health-check.js"), source).unwrap();
    done(&place.build("own"));

    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let remove = async |settings: &str| {
        let mut remove = stage.node.stateless("remove");
        remove.args(["m3", "--dry-run", "--insecure", "--endpoints", &stage.cluster.endpoints().join(",")]);
        remove.args(["--plugin-settings", settings, "--plugins"]).arg(place.path("own/build/own.wasm"));
        Spawned::start(remove).finish(SOON).await
    };
    assert!(remove("own={}").await.expect_code(0).stderr.contains("[not-judged]"));
    remove(r#"own={"fails": true}"#).await.expect_code(12);
}

#[tokio::test]
async fn math_random_is_fresh_in_javascript() {
    let place = Place::new();
    place.new_project("draws", "js", &["health-check"]);
    let source = "import { finding } from 'runner-plugin';\nexport const settings = { url: { default: '' } };
export const healthCheck = () => [finding('error', 'drawn', `<${Math.random()}>`)];";
    fs::write(place.path("draws/src/health-check.js"), source).unwrap();
    assert_draws_anew(&place).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn go_has_fresh_numbers_and_time_zones() {
    let place = Place::new();
    place.new_project("draws", "go", &["health-check"]);
    fs::copy(find_source("draws/health_check.go"), place.path("draws/health_check.go")).unwrap();
    assert_draws_anew(&place).await;
}

#[test]
#[ignore = "cargo xtask test --full"]
fn go_names_the_capability_that_is_not_declared() {
    let place = Place::new();
    place.new_project("asks", "go", &["health-check"]);
    fs::copy(find_source("go/health_check.go"), place.path("asks/health_check.go")).unwrap();
    let expect = |text: &str| {
        let scenario = format!("name: undeclared\nsettings: {{url: 'https://tickets.example'}}\nexpect: {text}\n");
        fs::write(place.path("asks/scenarios/health-check.yaml"), scenario).unwrap();
        done(&place.runner(&["test", "asks", "--offline"]));
    };
    expect(r#"{error: '*add "http" to the capabilities*'}"#);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn what_python_lacks_is_an_ordinary_exception() {
    let place = Place::new();
    place.new_project("tries", "python", &["health-check"]);
    declare(&place, "tries", r#"["http"]"#);
    // The build installs this.
    fs::write(place.path("tries/requirements.txt"), "requests==2.32.5\npython-dateutil==2.9.0.post0\n").unwrap();
    fs::copy(find_source("tries.py"), place.path("tries/src/health_check.py")).unwrap();
    fs::copy(find_source("tries.yaml"), place.path("tries/scenarios/health-check.yaml")).unwrap();
    assert!(done(&place.runner(&["test", "tries"])).contains(" 0 failed"));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn npm_installs_what_package_json_names() {
    let place = Place::new();
    place.new_project("own", "js", &["promotion"]);
    fs::create_dir(place.path("greeting")).unwrap();
    fs::write(place.path("greeting/package.json"), r#"{"name": "greeting", "version": "1.0.0"}"#).unwrap();
    fs::write(place.path("greeting/index.js"), "export const words = 'good morning';\n").unwrap();
    fs::write(place.path("own/package.json"), r#"{"dependencies": {"greeting": "file:../greeting"}}"#).unwrap();
    // A project of an earlier release may have an `await` at its top level.
    let import = "import { words } from 'greeting';\nconsole.log(await Promise.resolve(words));\nimport {";
    edit(&place.path("own/src/promotion.js"), "import {", import);
    assert!(refused(&place.build("own")).contains(r#"Could not resolve "greeting""#));
    assert!(done(&place.runner(&["test", "own", "-v"])).contains("good morning"));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn c_prints_to_the_log() {
    let place = Place::new();
    place.new_project("prints", "c", &["health-check"]);
    let source = place.path("prints/src/health_check.c");
    edit(&source, "*/\n", "*/\n#include <stdio.h>\n");
    let code = r#"(cluster, &members); printf("%d ", 1); puts("line"); fputs("logged\n", stderr);
        printf("file: %s", fopen("/etc/hosts", "r") ? "open" : "denied");"#;
    edit(&source, "(cluster, &members);", code);
    let scenario = "name: prints\nexpect: {findings: [], log: ['info: 1 line', 'warn: logged', 'info: file: denied']}\n";
    fs::write(place.path("prints/scenarios/health-check.yaml"), scenario).unwrap();
    assert!(done(&place.runner(&["test", "prints", "--offline"])).contains("1 passed"));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_typo_is_shown_with_its_file_and_line() {
    let place = Place::new();
    for (language, file, typo, form) in [
        ("rust", "src/lib.rs", "const A: u8 = misspelt;", "src/lib.rs:LINE:"),
        ("go", "promotion.go", "var a = misspelt", "promotion.go:LINE:"),
        ("js", "src/promotion.js", "misspelt const a = 1;", "src/promotion.js:LINE:"),
        ("ts", "src/promotion.ts", "const a = misspelt;", "src/promotion.ts(LINE,"),
        ("python", "src/promotion.py", "a = misspelt", "promotion.py\", line LINE"),
        ("c", "src/promotion.c", "int a = misspelt;", "src/promotion.c:LINE:"),
    ] {
        place.new_project(language, language, &["promotion"]);
        let source = place.path(language).join(file);
        let text = format!("{}{typo}\n", fs::read_to_string(&source).unwrap());
        fs::write(&source, &text).unwrap();
        let failed = place.build(language);
        let words = refused(&failed);
        assert!(words.contains(&form.replace("LINE", &text.lines().count().to_string())), "{language}: {words}");
        assert!(words.contains("misspelt"), "{language}: {words}");
        assert!(failed.stdout.is_empty() && !words.contains(r#""reason":"#) && !words.contains("node:internal"), "{words}");
    }
}
