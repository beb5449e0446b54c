//! Tests with users' files that are far too large, have invisible characters, or do not run.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;

use runner_harness::{SOON, Spawned, runner_bin};

use crate::store::Place;

/// Runs a shell line that must fail, in which `runner` has little memory. Returns what it printed.
async fn fail(place: &Place, line: &str) -> String {
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("ulimit -d 1000000; {}", line.replacen("runner", "\"$0\"", 1))).arg(runner_bin());
    command.current_dir(place.path("")).env("HOME", place.path(""));
    for variable in ["RUNNER_PLUGIN_DIR", "RUNNER_CACHE_DIR", "RUNNER_STATE_DIR"] {
        command.env(variable, place.path(variable));
    }
    let ended = Spawned::start(command).finish(SOON).await;
    assert!(matches!(ended.code(), Some(2 | 13)), "{line}\n{}", ended.stderr);
    ended.stdout + &ended.stderr
}

const KUBECONFIG: &str = "current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n\
    clusters: [{name: c, cluster: {certificate-authority: huge}}]\n";
const POLICY: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: p}\n";

/// Ends before it connects to anything, as it has no endpoints.
const CHECK: &str = "runner check --name m --advertise-address 127.0.0.1 --insecure --launcher external";

#[tokio::test]
async fn a_huge_file_is_refused_by_its_size() {
    let place = Place::new();
    File::create(place.path("huge")).unwrap().set_len(4 << 30).unwrap();
    fs::write(place.path("kubeconfig"), KUBECONFIG).unwrap();
    place.copy("c-caught-up", "gate.wasm");
    for line in [
        "runner plugin add ./huge",
        "runner plugin unbundle huge",
        "runner plugin add gate.wasm --key huge",
        "runner plugin replay huge",
        &format!("{CHECK} --kubernetes off --plugins gate.wasm --plugin-settings gate=@huge"),
        &format!("{CHECK} --kubeconfig huge"),
        &format!("{CHECK} --kubeconfig kubeconfig"),
        &format!("KUBECONFIG=kubeconfig:huge {CHECK}"),
    ] {
        let said = fail(&place, line).await;
        assert!(said.contains("is 4.0 GiB; the limit is"), "{line}\n{said}");
    }
    let said = fail(&place, &format!("KUBECONFIG=/dev/zero {CHECK}")).await;
    assert!(said.contains("it is a device"), "{said}");
}

#[tokio::test]
async fn an_invisible_character_in_a_key_or_a_value_is_shown() {
    let place = Place::new();
    // `§` stands for the character.
    for text in [format!("{POLICY}spec:\n  plugins§: []\n"), POLICY.replace("v1alpha1", "v1§alpha1")] {
        for (character, shown) in [("\u{a0}", "<U+00A0>"), ("\u{200b}", "<U+200B>")] {
            fs::write(place.path("f"), text.replace('§', character)).unwrap();
            let said = fail(&place, "runner policy check f").await;
            assert!(said.contains(shown), "{text}\n{said}");
        }
    }
}

#[tokio::test]
async fn a_harmless_invisible_character_is_not_blamed() {
    let place = Place::new();
    fs::write(place.path("f"), format!("# a\u{a0}comment\n{POLICY}spec: {{}}\n")).unwrap();
    place.done(&["policy", "check", "f"]).await;
    fs::write(place.path("f"), format!("# a\u{a0}comment\n{POLICY}spek: {{}}\n")).unwrap();
    assert!(place.refused(&["policy", "check", "f"]).await.contains("unknown key `spek`"));
}

#[tokio::test]
async fn a_tool_that_does_not_run_keeps_its_lines_and_gets_a_remedy() {
    let place = Place::new();
    place.done(&["plugin", "new", "gate", "--lang", "js", "--role", "promotion"]).await;
    let tools = place.path("gate/node_modules/.bin");
    fs::create_dir_all(&tools).unwrap();
    fs::write(format!("{tools}/package.json"), r#"{"name": "esbuild"}"#).unwrap();
    fs::write(format!("{tools}/node"), "#!/bin/sh\necho 'another platform'; echo 'at main.js'; exit 1\n").unwrap();
    fs::set_permissions(format!("{tools}/node"), Permissions::from_mode(0o755)).unwrap();
    for tool in ["esbuild", "componentize-qjs"] {
        symlink("node", format!("{tools}/{tool}")).unwrap();
    }

    let said = fail(&place, "PATH=gate/node_modules/.bin runner plugin build gate --offline").await;
    assert!(said.contains("another platform\nat main.js\n"), "{said}");
    assert!(said.contains("run `rm -r ") && said.contains("gate/node_modules"), "{said}");
}
