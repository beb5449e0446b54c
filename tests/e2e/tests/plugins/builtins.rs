//! The reference plugins in the program, used without any file of the checkout.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{Finished, SOON, Scratch, Spawned, Stage, Tls, compiled_cache, newest, repository, runner_bin};
use runner_host::Builtin;
use serde_json::{Value, json};

async fn run_in(scratch: &Scratch, line: &str) -> Finished {
    let mut command = Command::new(runner_bin());
    command.args(line.split(' ')).current_dir(scratch.path()).env("RUNNER_CACHE_DIR", compiled_cache());
    Spawned::start(command).finish(SOON).await
}

fn write_policy(scratch: &Scratch, plugins: &str) -> String {
    let head = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: p}\nspec:\n  plugins:";
    let entries: String = plugins.lines().flat_map(|line| ["\n    ", line]).collect();
    scratch.write("policy.yaml", format!("{head}{entries}\n")).display().to_string()
}

#[tokio::test]
async fn each_is_listed_shows_its_settings_and_accepts_its_example() {
    let scratch = Scratch::new();
    let listed = run_in(&scratch, "plugin list --builtin -o json").await.expect_code(0).stdout;
    let listed: Vec<Value> = serde_json::from_str(&listed).unwrap();
    let committed = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../plugins/builtin")).unwrap();
    assert_eq!(listed.len(), committed.count());
    assert!(run_in(&scratch, "plugin list --store none").await.stderr.contains("builtin:cel-rules"));

    for builtin in Builtin::all() {
        let example = builtin.manual.split("```").nth(1).unwrap().strip_prefix("yaml").unwrap();
        write_policy(&scratch, example);
        run_in(&scratch, "policy check policy.yaml").await.expect_code(0);
        let shown = run_in(&scratch, &format!("plugin inspect {} --policy policy.yaml", builtin.source()))
            .await
            .expect_code(0)
            .stdout;
        assert!(shown.contains("\nSettings:\n") && shown.contains("This runner can use it."), "{shown}");
    }
}

#[tokio::test]
async fn a_wrong_name_or_a_missing_grant_is_refused_with_a_way_on() {
    let scratch = Scratch::new();
    for (source, expected) in [
        ("builtin:cel", "the built-in plugins are cel-rules, "),
        ("cel-rules", "write builtin:cel-rules"),
        ("builtin:webhook", "imports what it was not granted"),
    ] {
        write_policy(&scratch, &format!("- source: {source}"));
        let said = run_in(&scratch, "policy check policy.yaml").await.expect_code(2).stderr;
        assert!(said.contains(expected), "{said}");
    }
    let said = run_in(&scratch, "plugin add cel-rules --store store").await.expect_code(2).stderr;
    assert!(said.contains("write builtin:cel-rules"), "{said}");
    let said = run_in(&scratch, "demo --etcd ./none").await.expect_code(2).stderr;
    assert!(said.contains("apt-get download etcd-server"), "{said}");
}

#[tokio::test]
async fn new_rules_pass_their_tests_and_a_profile_needs_no_digest() {
    let scratch = Scratch::new();
    run_in(&scratch, "plugin new reserve --lang cel --role health-check").await.expect_code(0);
    assert!(run_in(&scratch, "plugin test reserve").await.expect_code(0).stdout.contains("5 passed, 0 failed"));

    scratch
        .write("p.toml", "apiVersion = 'runner.dev/v1alpha1'\nname = 'p'\n[[plugins]]\nsource = 'builtin:version-window'\n");
    write_policy(&scratch, "- {source: 'builtin:version-window', mode: Monitor}");
    let said = run_in(&scratch, "policy check policy.yaml --profile p.toml").await.expect_code(2).stderr;
    assert!(said.contains("cannot be only monitored"), "{said}");
}

#[tokio::test]
async fn a_rule_refuses_a_join_and_another_allows_it() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let rule = |name: &str| json!({ "checks": [{ "expression": format!("newcomer.name == '{name}'"), "message": "not expected" }] });
    let policy =
        write_policy(&stage.cluster.scratch, &format!("- source: builtin:cel-rules\n  settings: {}", rule("other")));
    let mut join = stage.node.join_for_people(&stage.cluster.endpoints());
    join.args(["--plugins", &policy]);
    let said = Spawned::start(join).finish(SOON).await.expect_code(11).stderr;
    assert_eq!(said.matches("not expected").count(), 2, "as the finding and in the last line: {said}");
    stage.assert_baseline().await;

    stage
        .joined_with(&["--plugins=builtin:cel-rules", &format!("--plugin-settings=cel-rules={}", rule("new"))])
        .await
        .expect_code(0);
    stage.assert_joined().await;
}

/// Returns the digest that each built-in plugin had in each release, with the plugin's name.
fn list_released_digests() -> Vec<(String, String)> {
    let releases = fs::read_dir(repository().join("tests/released")).unwrap().map(|entry| entry.unwrap().path());
    let text: String = releases.filter_map(|release| fs::read_to_string(release.join("builtins.sha256")).ok()).collect();
    let pairs = text.lines().map(|line| line.split_once("  ").unwrap());
    pairs.map(|(digest, name)| (format!("sha256:{digest}"), name.to_owned())).collect()
}

#[tokio::test]
async fn the_digest_of_every_release_loads_with_a_warning_and_no_other_digest_does() {
    let (scratch, released) = (Scratch::new(), list_released_digests());
    assert!(released.len() >= 36, "{released:?}");
    for (digest, name) in &released {
        let builtin = Builtin::find(Path::new(&format!("builtin:{name}"))).unwrap();
        let example = builtin.manual.split("```").nth(1).unwrap().strip_prefix("yaml").unwrap();
        let source = format!("source: {}\n", builtin.source());
        write_policy(&scratch, &example.replacen(&source, &format!("{source}  digest: {digest}\n"), 1));
        let checked = run_in(&scratch, "policy check policy.yaml -o json").await.expect_code(0).stdout;
        let checked: Value = serde_json::from_str(&checked).unwrap();
        let warnings = checked["warnings"].as_array().unwrap().iter().filter(|it| it.as_str().unwrap().contains(digest));
        assert_eq!(warnings.count(), usize::from(*digest != builtin.component.digest()), "{checked:#}");
    }

    let (of_another_plugin, _) = released.iter().find(|(_, name)| name == "webhook").unwrap();
    write_policy(&scratch, &format!("- {{source: 'builtin:steady-sync', digest: '{of_another_plugin}'}}"));
    run_in(&scratch, "policy check policy.yaml").await.expect_code(2);
}

#[tokio::test]
async fn a_profile_and_a_policy_with_an_earlier_releases_digests_are_enforced() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let find_earlier = |name: &str| {
        let today = Builtin::find(Path::new(&format!("builtin:{name}"))).unwrap().component.digest();
        list_released_digests().into_iter().find(|(digest, other)| other == name && *digest != today).unwrap().0
    };
    let mandatory = format!("[[plugins]]\nsource = 'builtin:version-window'\ndigest = '{}'", find_earlier("version-window"));
    let profile = scratch.write("p.toml", format!("apiVersion = 'runner.dev/v1alpha1'\nname = 'p'\n{mandatory}\n"));
    let rules = json!({
        "source": "builtin:cel-rules", "digest": find_earlier("cel-rules"),
        "settings": { "checks": [{ "expression": "has(change.labels.ticket)" }] },
    });
    let policy = write_policy(scratch, &format!("- {{source: 'builtin:version-window'}}\n- {rules}"));
    let flags = ["--profile", profile.to_str().unwrap(), "--policy", &policy];

    stage.joined_with(&flags).await.expect_code(11);
    let joined = stage.joined_with(&[&flags[..], &["--label=ticket=1"]].concat()).await.expect_code(0);
    let warnings = joined.events_of("finding").into_iter().filter(|finding| finding["code"] == "builtin-upgraded");
    assert_eq!(warnings.count(), 2, "{joined:?}");
}

/// Writes a copy of runner in which this plugin differs by one letter of a source file's name.
fn write_upgrade(scratch: &Scratch, builtin: &Builtin) -> PathBuf {
    let find = |haystack: &[u8], needle: &[u8]| memchr::memmem::find(haystack, needle).expect("it is embedded");
    let mut program = fs::read(runner_bin()).unwrap();
    let letter = find(&program, builtin.component.0) + find(builtin.component.0, b"/src/") + 1;
    program[letter] = b'S';
    let draft = scratch.write("draft", program);
    fs::set_permissions(&draft, fs::Permissions::from_mode(0o755)).unwrap();
    // Another test's child may inherit a file that this process writes, which then cannot be run.
    assert!(Command::new("cp").arg(draft).arg(scratch.join("upgraded")).status().unwrap().success());
    scratch.join("upgraded")
}

#[tokio::test]
async fn a_run_is_resumed_and_replayed_after_an_upgrade_has_changed_its_pinned_plugin() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let builtin = Builtin::find(Path::new("builtin:steady-sync")).unwrap();
    let upgraded = write_upgrade(&stage.cluster.scratch, builtin);
    let run_upgraded = async |arguments: &[&str]| {
        let mut command = Command::new(&upgraded);
        command
            .args(arguments)
            .arg("--output=json")
            .env("RUNNER_STATE_DIR", &stage.node.state_dir)
            .env("RUNNER_CACHE_DIR", compiled_cache());
        Spawned::start(command).finish(SOON).await.expect_code(0)
    };
    let digest = builtin.component.digest();
    assert!(!run_upgraded(&["plugin", "list", "--builtin"]).await.stdout.contains(&digest));

    // The run keeps the component that it has loaded, whichever release the policy has pinned.
    let (pinned, _) = list_released_digests().into_iter().find(|(it, name)| name == builtin.name && *it != digest).unwrap();
    let entry = format!("- source: builtin:steady-sync\n  digest: {pinned}\n  settings: {{forMs: 3000}}");
    let mut join = stage.command();
    join.args(["--plugins", &write_policy(&stage.cluster.scratch, &entry)]);
    let mut join = Spawned::start(join);
    join.event("step-started", "sync", SOON).await;
    join.kill();

    assert_eq!(run_upgraded(&["resume"]).await.events_of("plugin-loaded")[0]["digest"], digest);
    stage.assert_joined().await;
    run_upgraded(&["plugin", "replay", "new"]).await;
}
