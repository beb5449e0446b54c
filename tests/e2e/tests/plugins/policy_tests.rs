//! Tests of `runner policy test`, and of the JUnit files that it and `runner plugin test` write.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use runner_harness::{Finished, Scratch, Spawned, compiled_cache, guest, runner_bin};
use serde_json::{Value, json};

/// The longest time for a test: the machine may be busy with other tests.
const SOON: Duration = Duration::from_secs(300);

const HEADER: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: tested}\nspec:\n  plugins:\n";

const PLUGINS: &str = r#"
  - name: freeze
    source: builtin:maintenance-window
    operations: [join, remove]
    settings: {freezes: [{from: 2026-12-20, to: 2027-01-06, reason: year-end}]}
  - name: versions
    source: builtin:version-window
    settings: {minimum: 3.5.12}
    waivers: [{code: version-too-old, until: 2027-02-01, reason: the upgrade is under way}]
  - name: next-versions
    source: builtin:version-window
    mode: Monitor
    settings: {minimum: 3.6.0}
  - name: disk
    source: builtin:data-dir-fsync
    operations: [promote]
    grants: {probes: {fsync: [/var/lib/etcd]}}
  - name: other-disk
    source: builtin:data-dir-fsync
    operations: [promote]
    failurePolicy: Ignore
    settings: {directory: /not-granted}
    grants: {probes: {fsync: [/var/lib/etcd]}}
  - {name: quick, source: "builtin:steady-sync"}
  - {name: patient, source: "builtin:steady-sync", settings: {forMs: 10000, rejectAfterMs: 20000}}
"#;

const PASSING: &str = r#"
name: a monitored plugin has no say
expect: {decision: allowed, plugin: next-versions, code: version-too-old}
---
name: a freeze refuses a join
now: 2026-12-24T12:00:00Z
expect: {decision: refused, plugin: freeze, code: change-freeze, message: "*year-end*"}
---
name: and a removal
now: 2026-12-24T12:00:00Z
change: {operation: remove, leaving: cp-3}
expect: {decision: refused, plugin: freeze}
---
name: but no replacement
now: 2026-12-24T12:00:00Z
change: {operation: replace, leaving: cp-3, leavingIsLost: true}
expect: {decision: allowed}
---
name: and no override
now: 2026-12-24T12:00:00Z
change: {overrideReason: fire}
expect: {decision: allowed, plugin: freeze}
---
name: a waiver holds on its last day
now: 2027-02-01T23:59:59Z
newcomer: {version: 3.5.11}
expect: {decision: allowed, plugin: versions, code: version-too-old}
---
name: and not after it
now: 2027-02-02T00:00:00Z
newcomer: {version: 3.5.11}
expect: {decision: refused, plugin: versions, code: version-too-old}
---
name: a member's own fault does not stop its removal
now: 2027-03-01T00:00:00Z
cluster: {healthy: 3.5.16 x 2, members: [{name: old, version: 3.4.3}]}
change: {operation: remove, leaving: old}
expect: {decision: allowed}
---
name: nor does a member count that a replacement removes first
now: 2027-03-01T00:00:00Z
cluster: {healthy: 3.5.16 x 2, members: [{name: old, role: learner, version: 3.4.3}]}
change: {operation: replace, leaving: old}
expect: {decision: allowed}
---
name: a request outside the grants fails, which the policy ignores
change: {operation: promote}
hostCalls: [{ask: {fsync: {directory: /var/lib/etcd}}, reply: {latency: {p99Us: 900}}}]
expect: {decision: allowed, plugin: other-disk, code: plugin-failed}
---
name: a failure that is not ignored refuses
change: {operation: promote}
hostCalls: [{ask: fsync, refused: {kind: failed, message: no disk}}]
expect: {decision: refused, plugin: disk, code: plugin-failed, message: "*no disk*"}
---
name: one approval is not enough
samples: {lag: [0, 0, 0, 0, 0], every: 1s}
expect: {decision: waiting, plugin: patient}
---
name: a rejection outweighs a wait
samples: {lag: [0, 900, 900, 900], every: 10s}
expect: {decision: refused, plugin: patient}
"#;

const FAILING: &str = r#"
name: another decision
now: 2026-12-24T12:00:00Z
expect: {decision: allowed}
---
name: a waived finding is no reason for a refusal
now: 2026-12-24T12:00:00Z
newcomer: {version: 3.5.11}
expect: {decision: refused, code: version-too-old}
---
name: the code is another plugin's
now: 2026-12-24T12:00:00Z
expect: {decision: refused, plugin: versions, code: change-freeze}
---
name: a request without an answer
change: {operation: promote}
expect: {decision: refused}
"#;

/// Prints the test cases of a JUnit file as JSON. It is read by a parser that is not runner's.
const READ_JUNIT: &str = "import json, sys, xml.etree.ElementTree as tree
root = tree.parse(sys.argv[1]).getroot()
cases = [{'name': case.get('name'), **{child.tag: child.text for child in case}} for case in root.iter('testcase')]
print(json.dumps({**root.attrib, 'cases': cases}))";

async fn run_in(scratch: &Scratch, args: &[&str]) -> Finished {
    let mut command = Command::new(runner_bin());
    command.env("RUNNER_CACHE_DIR", compiled_cache()).current_dir(scratch.path()).args(args);
    Spawned::start(command).finish(SOON).await
}

fn read_junit(file: &Path) -> Value {
    let read = Command::new("python3").args(["-c", READ_JUNIT]).arg(file).output().expect("python3 runs");
    assert!(read.status.success(), "{}", String::from_utf8_lossy(&read.stderr));
    serde_json::from_slice(&read.stdout).expect("a JSON document")
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in\n{text}");
    }
}

#[tokio::test]
async fn a_policy_decides_as_in_a_run_and_a_wrong_expectation_fails() {
    let scratch = Scratch::new();
    scratch.write("policy.yaml", format!("{HEADER}{PLUGINS}"));
    fs::create_dir(scratch.join("scenarios")).expect("the scratch folder takes folders");
    scratch.write("scenarios/passing.yaml", PASSING);
    let passed = run_in(&scratch, &["policy", "test", "policy.yaml"]).await.expect_code(0);
    assert_has(&passed.stdout, &["13 scenarios: 13 passed, 0 failed"]);

    scratch.write("failing.yaml", FAILING);
    let args = ["policy", "test", "policy.yaml", "failing.yaml", "scenarios", "--junit", "reports/policy.xml"];
    let failed = run_in(&scratch, &args).await.expect_code(3);
    let lines = [
        "- expected  decision: allowed",
        "+ got       freeze [change-freeze] (error): ",
        "+ got       versions [version-too-old] (waived): ",
        "the decision has another reason than the expected one",
        "unexpected host call: fsync",
        "17 scenarios: 13 passed, 4 failed",
    ];
    assert_has(&failed.stdout, &lines);
    let junit = read_junit(&scratch.join("reports/policy.xml"));
    assert_eq!((&junit["tests"], &junit["failures"]), (&json!("17"), &json!("4")));
    assert_has(junit["cases"][0]["failure"].as_str().expect("a failure"), &lines[..2]);
    assert_eq!(junit["cases"][4], json!({ "name": "a monitored plugin has no say" }));
}

#[tokio::test]
async fn a_profiles_plugins_are_asked_and_cannot_be_overridden() {
    let scratch = Scratch::new();
    let write_profile = |more: &str| {
        let window = guest("version-window");
        let digest = runner_host::digest_of(&window).expect("a component");
        let text = format!(
            "apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n[[plugins]]\nname = \"window\"\nsource = \"{}\"\n\
             digest = \"{digest}\"\nsettings = {{ minimum = \"3.6.0\" }}\n{more}",
            window.display()
        );
        fs::set_permissions(scratch.write("profile.toml", text), Permissions::from_mode(0o644)).expect("our own file");
    };
    scratch.write("policy.yaml", format!("{HEADER}  - source: builtin:steady-sync\n"));
    scratch.write("fire.yaml", "name: fire\nchange: {overrideReason: fire}\nexpect: {decision: refused, plugin: window}\n");
    let args = ["policy", "test", "policy.yaml", "fire.yaml", "--profile", "profile.toml"];

    write_profile("");
    run_in(&scratch, &args).await.expect_code(0);
    write_profile("[[banned]]\nflag = \"--override-policy\"\nreason = \"call us\"\n");
    assert_has(&run_in(&scratch, &args).await.expect_code(2).stderr, &["is banned by the profile acme", "call us"]);
}

#[tokio::test]
async fn a_waiver_for_a_member_says_that_the_finding_names_none() {
    let scratch = Scratch::new();
    scratch.write("a.yaml", "name: a\nnow: 2026-12-24T12:00:00Z\nexpect: {decision: allowed}\n");
    let freeze = "source: 'builtin:maintenance-window', settings: {freezes: [{from: 2026-12-20, to: 2027-01-06}]}";
    let said = "it is for the member cp-1, but the finding names no member";
    for (waiver, code, is_said) in
        [("change-freeze, member: cp-1", 3, true), ("another, member: cp-1", 3, false), ("change-freeze", 0, false)]
    {
        scratch.write("policy.yaml", format!("{HEADER}  - {{{freeze}, waivers: [{{code: {waiver}, reason: r}}]}}\n"));
        let tested = run_in(&scratch, &["policy", "test", "policy.yaml", "a.yaml"]).await.expect_code(code);
        assert_eq!(tested.stdout.contains(said), is_said, "{waiver}: {}", tested.stdout);
    }
}

#[tokio::test]
async fn a_test_that_proves_nothing_is_an_error() {
    let scratch = Scratch::new();
    scratch.write("policy.yaml", format!("{HEADER}  - source: builtin:steady-sync\n"));
    scratch.write("wrong.yaml", format!("{HEADER}  - {{source: 'builtin:steady-sync', settings: {{samples: 0}}}}\n"));
    scratch.write("nothing.yaml", "name: a\nexpect: {}\n");
    scratch.write("verdict.yaml", "name: a\nexpect: {verdict: approve}\n");
    scratch.write("decision.yaml", "name: a\nexpect: {decision: refused}\n");
    scratch.write("long.yaml", "name: a\nsamples: {lag: [0, 0, 0], every: 5000y}\nexpect: {verdict: approve}\n");
    for (line, said) in [
        ("plugin test builtin:steady-sync long.yaml", "long.yaml:2:34: samples.every: the samples' times"),
        ("policy test policy.yaml", "there are no scenarios"),
        ("policy test policy.yaml nothing.yaml", "nothing.yaml:2:9: expect: a policy's scenario must expect a `decision`"),
        ("policy test policy.yaml verdict.yaml", "verdict.yaml:2:9: expect: a policy's scenario must expect a `decision`"),
        ("policy test policy.yaml decision.yaml -k b", "no scenario has \"b\""),
        ("policy test wrong.yaml decision.yaml", "samples"),
        ("plugin test builtin:steady-sync decision.yaml", "decision.yaml:2:20: expect.decision: only a whole policy"),
    ] {
        let args: Vec<&str> = line.split(' ').chain(["--junit", "report.xml"]).collect();
        assert_has(&run_in(&scratch, &args).await.expect_code(2).stderr, &[said]);
        let junit = read_junit(&scratch.join("report.xml"));
        assert_has(junit["cases"][0]["error"].as_str().expect("an error"), &[said]);
    }
}

#[tokio::test]
async fn text_stays_text_in_a_plugins_junit_file() {
    let scratch = Scratch::new();
    let scenario = r#"
name: "<b> & \"c\" ]]>\n\e[31m\0\uFFFF é"
settings: {ask: [memory]}
hostCalls: [{ask: memory, refused: {kind: failed, message: "</failure><x a='&amp;'>"}}]
expect: {told: true}
"#;
    scratch.write("odd.yaml", scenario);
    let asker = guest("asker").display().to_string();
    run_in(&scratch, &["plugin", "test", &asker, "odd.yaml", "--junit", "report.xml"]).await.expect_code(3);
    let case = &read_junit(&scratch.join("report.xml"))["cases"][0];
    assert_eq!(case["name"], "<b> & \"c\" ]]>\n\\u{1b}[31m\\u{0}\\u{ffff} é");
    assert_has(case["failure"].as_str().expect("a failure"), &["</failure><x a='&amp;'>"]);

    let unwritable = run_in(&scratch, &["plugin", "test", &asker, "odd.yaml", "--junit", "odd.yaml/report.xml"]).await;
    assert_has(&unwritable.expect_code(2).stderr, &["--junit: cannot write odd.yaml/report.xml"]);
}
