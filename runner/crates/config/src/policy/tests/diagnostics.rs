//! The message for every mistake, with its place.

use runner_core::message::testing::Plain as _;

use super::*;
use crate::policy::MAX_SIZE;

/// Returns the error as the operator sees it: the sentence, and a line for each hint.
fn said(text: impl AsRef<[u8]>) -> String {
    let diagnostic = read(text).expect_err("it is wrong");
    let hints: String = diagnostic.hints.plain().iter().map(|hint| format!("\nhint: {hint}")).collect();
    format!("{diagnostic}{hints}")
}

fn plugin(keys: &str) -> String {
    spec(&format!("  plugins:\n  - source: a.wasm\n  - source: b.wasm\n    {keys}\n"))
}

macro_rules! says {
    ($text:expr, @$snapshot:literal) => { insta::assert_snapshot!(said($text), @$snapshot) };
}

#[test]
fn unknown_keys_and_the_nearest() {
    says!(plugin("setings: {}"), @r"
    policy.yaml:9:5: spec.plugins[1].setings: unknown key `setings`
    hint: did you mean `settings`? expected one of name, source, digest, settings, grants, limits, failurePolicy, mode, order, waivers, operations, notifyOn, metrics
    ");
    says!(plugin("failure_policy: Fail"), @r"
    policy.yaml:9:5: spec.plugins[1].failure_policy: unknown key `failure_policy`
    hint: did you mean `failurePolicy`? expected one of name, source, digest, settings, grants, limits, failurePolicy, mode, order, waivers, operations, notifyOn, metrics
    ");
    says!(plugin("banana: 1"), @r"
    policy.yaml:9:5: spec.plugins[1].banana: unknown key `banana`
    hint: expected one of name, source, digest, settings, grants, limits, failurePolicy, mode, order, waivers, operations, notifyOn, metrics
    ");
    says!(plugin("grants: {htpp: []}"), @r"
    policy.yaml:9:14: spec.plugins[1].grants.htpp: unknown key `htpp`
    hint: did you mean `http`? expected one of random, http, kubernetes, probes, etcd, secrets
    ");
    says!(plugin("grants: {http: [{hosts: [a], method: [GET]}]}"), @r"
    policy.yaml:9:34: spec.plugins[1].grants.http[0].method: unknown key `method`
    hint: did you mean `methods`? expected one of hosts, methods, ports, plain, privateNetworks, caFile, certFile, keyFile, proxy, proxyCredentials
    ");
    says!(plugin("limits: {memry: 1Mi}"), @r"
    policy.yaml:9:14: spec.plugins[1].limits.memry: unknown key `memry`
    hint: did you mean `memory`? expected one of cpu, wall, memory, bytes
    ");
    says!(plugin("grants: {secrets: {hook: {fille: a}}}"), @r"
    policy.yaml:9:30: spec.plugins[1].grants.secrets.hook: unknown value `fille`
    hint: did you mean `file`? expected one of file, env, kubernetes
    ");
    says!(spec("  plugin: []\n"), @r"
    policy.yaml:6:3: spec.plugin: unknown key `plugin`
    hint: did you mean `plugins`? expected one of plugins, gate, timeouts, onApprovalTimeout, staleLearner, silentLearner, seed, backup, watch
    ");
    says!(spec("  timeouts: {learner: 5m}\n"), @r"
    policy.yaml:6:14: spec.timeouts.learner: unknown key `learner`
    hint: did you mean `learnerSlot`? expected one of discover, lock, learnerSlot, add, start, stall, approval, promote, verify, announce, undo
    ");
    says!(HEAD.replace("spec:", "labels: {}\nspec: {}"), @r"
    policy.yaml:5:1: labels: unknown key `labels`
    hint: expected one of apiVersion, kind, metadata, spec
    ");
}

#[test]
fn wrong_values() {
    says!(plugin("mode: monitor"), @r"
    policy.yaml:9:11: spec.plugins[1].mode: unknown value `monitor`
    hint: did you mean `Monitor`? expected one of Enforce, Monitor
    ");
    says!(plugin("failurePolicy: Retry"), @r"
    policy.yaml:9:20: spec.plugins[1].failurePolicy: unknown value `Retry`
    hint: expected one of Fail, Ignore
    ");
    says!(plugin("order: first"), @r#"policy.yaml:9:12: spec.plugins[1].order: expected a whole number, found string "first""#);
    says!(plugin("settings: [1]"), @"policy.yaml:9:15: spec.plugins[1].settings: expected a mapping, found a list");
    says!(plugin("grants:"), @r"
    policy.yaml:9:11: spec.plugins[1].grants: expected a mapping, found nothing
    hint: give it a value, or remove the key
    ");
    says!(plugin("grants: {random: yes}"), @r#"policy.yaml:9:22: spec.plugins[1].grants.random: expected true or false, found string "yes""#);
    says!(plugin("grants: {http: {}}"), @"policy.yaml:9:20: spec.plugins[1].grants.http: expected a list, found a mapping");
    says!(plugin("grants: {http: [{hosts: [a], ports: [99999]}]}"), @"policy.yaml:9:42: spec.plugins[1].grants.http[0].ports[0]: expected a whole number from 0 to 65535, found `99999`");
    says!(plugin("grants: {http: [{hosts: [a], privateNetworks: [10.0.0.0/99]}]}"), @"policy.yaml:9:52: spec.plugins[1].grants.http[0].privateNetworks[0]: invalid IP address syntax");
    says!(plugin("limits: {cpu: 5}"), @r#"policy.yaml:9:19: spec.plugins[1].limits.cpu: "5" has a number without a unit; write a duration such as `500ms`, `90s` or `1h30m`"#);
    says!(plugin("limits: [1s]"), @"policy.yaml:9:13: spec.plugins[1].limits: expected a mapping, found a list");
    says!(plugin("limits: {cpu: fast}"), @r#"policy.yaml:9:19: spec.plugins[1].limits.cpu: "fast" is not a duration; write a duration such as `500ms`, `90s` or `1h30m`"#);
    says!(plugin("limits: {memory: 128MB}"), @r#"policy.yaml:9:22: spec.plugins[1].limits.memory: "128MB" is not an amount of bytes; write it as `128Mi`, `64Ki` or a number"#);
    says!(plugin("limits: {memory: -1}"), @"policy.yaml:9:22: spec.plugins[1].limits.memory: expected an amount of bytes such as `128Mi` or a number, found `-1`");
    says!(plugin("limits: {memory: 0}"), @"policy.yaml:9:13: spec.plugins[1].limits: the plugin cannot run with a limit of zero");
    says!(plugin("digest: sha256:123"), @r#"policy.yaml:9:13: spec.plugins[1].digest: "sha256:123" is not a digest: write `sha256:` and 64 hexadecimal digits"#);
    says!(plugin("name: a b"), @r#"policy.yaml:9:11: spec.plugins[1].name: "a b" is not a name: use letters, digits, `-`, `_` and `.`, at most 80 of them"#);
    says!(plugin("name: 7"), @r"
    policy.yaml:9:11: spec.plugins[1].name: expected a string, found `7`
    hint: put it in quotes
    ");
    says!(plugin("waivers: [{code: x, reason: ' '}]"), @"policy.yaml:9:33: spec.plugins[1].waivers[0].reason: the reason is empty: runner shows it to operators, so say why");
    says!(plugin("waivers: [{code: x}]"), @"policy.yaml:9:15: spec.plugins[1].waivers[0]: `reason` is missing");
    says!(plugin("waivers: [{code: x, reason: r, until: tomorrow}]"), @r#"policy.yaml:9:43: spec.plugins[1].waivers[0].until: "tomorrow" is not a date or timestamp: write `2026-12-31` or `2026-12-31T18:00:00Z`"#);
    says!(spec("  gate: {maxLag: -1}\n"), @"policy.yaml:6:18: spec.gate.maxLag: expected a non-negative whole number, found `-1`");
    says!(spec("  gate: {interval: 1ms}\n"), @"policy.yaml:6:20: spec.gate.interval: the interval must be at least 10ms: each sample sends two requests to the cluster");
    says!(spec("  watch: {all: true, replaceLost: 9m}\n"), @"policy.yaml:6:35: spec.watch.replaceLost: the time must be at least 10m: a node may only be rebooting");
    says!(spec("  watch: {removeUnstarted: 1s}\n"), @"policy.yaml:6:28: spec.watch.removeUnstarted: the time must be at least 10m: a node may have to pull etcd's image first");
    says!(spec("  watch: {voters: 0}\n"), @"policy.yaml:6:19: spec.watch.voters: there must be at least one voter");
    says!(spec("  timeouts: {add: 0s}\n"), @"policy.yaml:6:19: spec.timeouts.add: the timeout must be greater than zero");
    says!(spec("  onApprovalTimeout: Promote\n"), @r"
    policy.yaml:6:22: spec.onApprovalTimeout: unknown value `Promote`
    hint: expected one of Undo, Leave
    ");
    says!(spec("  plugins: {source: a.wasm}\n"), @"policy.yaml:6:12: spec.plugins: expected a list, found a mapping");
    says!(spec("  plugins: [{name: a}]\n"), @"policy.yaml:6:13: spec.plugins[0]: `source` is missing");
    says!(spec("  plugins: [{source: 'https://example.com/a.wasm'}]\n"), @"policy.yaml:6:22: spec.plugins[0].source: `https://` is not a source: use a path, or `oci://registry/repository:tag`");
    says!(spec("  plugins: [a.wasm]\n"), @r#"policy.yaml:6:13: spec.plugins[0]: expected a mapping, found string "a.wasm""#);
    says!(spec("  plugins: [{source: a.wasm, name: p}, {source: b.wasm, name: p}]\n"), @r"
    policy.yaml:6:63: spec.plugins[1].name: p is already the name of spec.plugins[0]
    hint: give each plugin its own name: verdicts and flags refer to plugins by name
    ");
    says!(HEAD, @r"
    policy.yaml:5:5: spec: expected a mapping, found nothing
    hint: give it a value, or remove the key
    ");
    says!(HEAD.replace("  name: prod\n", "  nmae: prod\n"), @r"
    policy.yaml:4:3: metadata.nmae: unknown key `nmae`
    hint: did you mean `name`?
    ");
}

#[test]
fn documents() {
    says!("", @r"
    policy.yaml: contains no documents
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("# only a comment\n", @r"
    policy.yaml: contains no documents
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("hello\n", @r"
    policy.yaml:1:1: this document is not a mapping
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("- a\n- b\n", @r"
    policy.yaml:1:1: this document is not a mapping
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("kind: JoinPolicy\n", @r"
    policy.yaml:1:1: this document has no `apiVersion`
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("apiVersion: v1\nmetadata: {}\n", @r"
    policy.yaml:1:1: this document has no `kind`
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!("apiVersion: v1\nkind: ConfigMap\n---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n", @r"
    policy.yaml: contains no JoinPolicy, only ConfigMap, InitConfiguration
    hint: a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`
    ");
    says!(format!("{HEAD}  plugins: []\n---\n{HEAD}  plugins: []\n"), @r"
    policy.yaml:8:1: a second JoinPolicy; the first begins on line 1
    hint: keep one JoinPolicy per file: put the plugins of both into one list
    ");
    says!(HEAD.replace("v1alpha1", "v1"), @r"
    policy.yaml:1:13: this runner does not support `runner.dev/v1`
    hint: it supports `runner.dev/v1alpha1`
    ");
    says!(HEAD.replace("JoinPolicy", "JoinPolcy"), @r"
    policy.yaml:2:7: unknown kind `JoinPolcy`
    hint: did you mean `JoinPolicy`?
    ");
    says!(HEAD.replace("runner.dev", "runner.io"), @r"
    policy.yaml:1:13: runner does not support a JoinPolicy of `runner.io/v1alpha1`
    hint: did you mean `runner.dev/v1alpha1`?
    ");
}

#[test]
fn texts_that_are_no_yaml() {
    says!(spec("\tplugins: []\n"), @r"
    policy.yaml:6:2: not valid YAML: tabs disallowed within this context (block indentation)
    hint: YAML does not allow tabs for indentation: use spaces
    ");
    says!(spec("  plugins:\n\t- source: a\n"), @r"
    policy.yaml:7:2: not valid YAML: tabs disallowed within this context (block indentation)
    hint: YAML does not allow tabs for indentation: use spaces
    ");
    says!(spec("  plugins: [\n"), @"policy.yaml:6:12: not valid YAML: unclosed bracket '['");
    says!(spec("  gate: {maxLag: 1}\n  gate: {maxLag: 2}\n"), @"policy.yaml:7:3: the key `gate` is given twice");
    says!(plugin("source: c.wasm"), @"policy.yaml:9:5: the key `source` is given twice");
    says!(spec("  plugins: *nobody\n"), @"policy.yaml:6:12: not valid YAML: no anchor of this name is defined before the alias");
    says!(spec("  name: 'open\n"), @"policy.yaml:6:9: not valid YAML: unclosed quote");
    says!([HEAD.as_bytes(), b"  plugins: \xff\xfe\n"].concat(), @r"
    policy.yaml:6:12: is not valid UTF-8
    hint: save it as UTF-8
    ");
    says!(b"\xff\xfea\0p\0i\0", @r"
    policy.yaml:1:1: is not valid UTF-8
    hint: save it as UTF-8
    ");
}

#[test]
fn too_much() {
    let mut bomb = "a: &a [x, x, x, x, x, x, x, x, x]\n".to_owned();
    for (name, before) in ('b'..='j').zip('a'..) {
        let uses = vec![format!("*{before}"); 9].join(", ");
        bomb.push_str(&format!("{name}: &{name} [{uses}]\n"));
    }
    says!(bomb, @"policy.yaml:5:12: its aliases expand to more values than a policy may have");
    says!(spec(&format!("  plugins: {}{}\n", "[".repeat(100), "]".repeat(100))), @"policy.yaml:6:74: it is nested more than 64 levels deep");
    says!(spec(&format!("  plugins: [{}]\n", "1,".repeat(60_000))), @"policy.yaml:6:99987: it has more than 50000 values, the limit for a policy");
    says!(vec![b'#'; MAX_SIZE as usize + 1], @r"
    policy.yaml: is larger than 1 MiB, the limit for a policy
    hint: check that this is the right file
    ");
    says!("--- {}\n".repeat(200), @"policy.yaml:101:1: it has more than 100 documents, the limit for a policy");
}

#[test]
fn files_that_are_none() {
    let folder = tempfile::tempdir().unwrap();
    let said = |path: &Path| {
        let text = PolicyFile::read(path).unwrap_err().to_string();
        text.replace(&folder.path().display().to_string(), "FOLDER")
    };
    insta::assert_snapshot!(said(folder.path()), @"FOLDER: is not a file");
    insta::assert_snapshot!(said(&folder.path().join("gone.yaml")), @"FOLDER/gone.yaml: cannot be read: No such file or directory (os error 2)");
    insta::assert_snapshot!(said(Path::new("/dev/zero")), @"/dev/zero: is not a file");
}

#[test]
fn mistakes_in_metrics() {
    says!(plugin("metric: {}"), @r"
    policy.yaml:9:5: spec.plugins[1].metric: unknown key `metric`
    hint: did you mean `metrics`? expected one of name, source, digest, settings, grants, limits, failurePolicy, mode, order, waivers, operations, notifyOn, metrics
    ");
    says!(plugin("metrics: [etcd_server_has_leader]"), @r"
    policy.yaml:9:14: spec.plugins[1].metrics: expected a mapping, found a list
    ");
    says!(plugin("metrics: {m: {quantile: 0.5}}"), @r"
    policy.yaml:9:18: spec.plugins[1].metrics.m: `series` is missing
    ");
    says!(plugin("metrics: {m: {series: 'a{b=c}'}}"), @r#"
    policy.yaml:9:27: spec.plugins[1].metrics.m.series: "a{b=c}" is not a metric's name; write only the name, and labels under `labels`
    "#);
    says!(plugin("metrics: {m: {series: a_bucket}}"), @r"
    policy.yaml:9:27: spec.plugins[1].metrics.m.series: write a histogram's name without `_bucket`: a
    ");
    says!(plugin("metrics: {m: {series: a, quantile: 99}}"), @r"
    policy.yaml:9:40: spec.plugins[1].metrics.m.quantile: must be above 0 and at most 1; the 99th percentile is 0.99
    ");
    says!(plugin("metrics: {m: {series: a, window: 1h}}"), @r"
    policy.yaml:9:38: spec.plugins[1].metrics.m.window: must be between 1s and 10m
    ");
}

#[test]
fn the_number_of_entries_is_limited() {
    let with_entries = |count| spec(&format!("  plugins:\n{}", "  - source: a.wasm\n".repeat(count)));
    assert!(read(with_entries(250)).is_ok());
    says!(with_entries(251), @r"
    policy.yaml:7:5: spec.plugins: 251 entries are more than the 250 that a policy can have
    hint: one entry of CEL or Rego can have many rules
    ");
}
