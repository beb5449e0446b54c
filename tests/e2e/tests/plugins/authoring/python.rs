//! Tests the Python SDK's capabilities, in a component and outside of one.

use std::fs;
use std::process::Command;

use super::{Place, done, edit, refused};

const SOURCE: &str = r#"from runner_plugin import finding, http, secrets

SETTINGS = {"wrong": {"default": False}}


def health_check(cluster, newcomer, settings):
    token = secrets.get("token")
    answer = http.post("https://a.example", json={"é": 1}, headers={"x-key": token if settings["wrong"] else token.reveal()})
    return [finding("info", "said", f"{answer.json()} {answer.headers['via']}")]
"#;

const SCENARIOS: &str = r#"
name: JSON and headers go both ways
hostCalls:
- {ask: {secret: {name: token}}, reply: {secret: T0k3n}}
- ask: {http: {method: POST, json: {é: 1}, headers: {x-key: T0k3n, content-type: application/json}}}
  reply: {http: {status: 201, json: [é], headers: [{name: via, value: a}, {name: via, value: b}]}}
expect: {findings: [{message: "['é'] a, b"}]}
---
name: an error page is no answer
hostCalls: [{ask: secret, reply: {secret: T0k3n}}, {ask: http, reply: {http: {status: 503, json: []}}}]
expect: {error: "*status 503*(health_check.py, line 9)"}
---
name: nor is a text
hostCalls: [{ask: secret, reply: {secret: T0k3n}}, {ask: http, reply: {http: {status: 200, body: hello}}}]
expect: {error: "*the answer is not JSON*(health_check.py, line 9)"}
---
name: a refusal becomes the error
hostCalls: [{ask: secret, refused: {kind: denied, message: not yours}}]
expect: {error: "denied: not yours"}
---
name: a wrong type does not trap
settings: {wrong: true}
hostCalls: [{ask: secret, reply: {secret: T0k3n}}]
expect: {error: "*must be strings*(health_check.py, line 8)"}
"#;

const NATIVE: &str = "from runner_plugin import Failure, http, secrets
for call in (http.get, secrets.get):
    try:
        call('x')
    except Failure as failure:
        print(failure.kind)";

#[test]
#[ignore = "cargo xtask test --full"]
fn http_and_secrets_work_once_they_are_declared() {
    let place = Place::new();
    place.new_project("asks", "python", &["health-check"]);
    fs::write(place.path("asks/src/health_check.py"), SOURCE).unwrap();
    fs::write(place.path("asks/scenarios/health-check.yaml"), SCENARIOS).unwrap();
    let words = refused(&place.build("asks"));
    assert!(words.contains("asks imports http, secrets, which"), "{words}");

    edit(&place.path("asks/runner-plugin.toml"), "capabilities = []", r#"capabilities = ["http", "secrets"]"#);
    assert!(done(&place.runner(&["test", "asks"])).contains("5 passed, 0 failed"));

    let native = Command::new("python3").args(["-c", NATIVE]).env("PYTHONPATH", place.path("asks/.runner/sdk")).output();
    assert_eq!(done(&native.unwrap()), "unavailable\nunavailable\n");
}
