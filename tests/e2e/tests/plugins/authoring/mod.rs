//! Tests of `runner plugin new` and `runner plugin build` as an author uses them: with the languages' own tools,
//! without a network.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use runner_harness::{compiled_cache, guest, require_part, runner_bin, target_dir};
use tempfile::TempDir;

pub(crate) mod call_facts;
mod habits;
mod javascript;
mod manual;
mod outputs;
mod python;
mod python_packages;
mod typescript;

/// A folder for one test's projects.
struct Place(TempDir);

impl Place {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs `runner plugin …` in the folder, with the tools of the set-up before those of the system.
    fn runner(&self, arguments: &[&str]) -> Output {
        self.command(arguments).env("PATH", join_tool_paths()).output().unwrap()
    }

    /// Runs a project's unit tests.
    fn npm_test(&self, name: &str) -> Output {
        let mut npm = Command::new("npm");
        npm.args(["test", "--no-update-notifier", "--", "--test-reporter=tap"]).current_dir(self.path(name));
        npm.env("PATH", join_tool_paths()).output().unwrap()
    }

    /// Runs `runner plugin …` as on a machine without any tool.
    fn runner_without_tools(&self, arguments: &[&str]) -> Output {
        let empty = self.path("no-tools");
        fs::create_dir_all(&empty).unwrap();
        self.command(arguments).env("PATH", empty).output().unwrap()
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(runner_bin());
        command.arg("plugin").args(arguments).current_dir(self.0.path());
        // The tests share what was built: cargo's dependencies and compiled plugins.
        command.env("CARGO_TARGET_DIR", target_dir().join("examples"));
        command.env("RUNNER_CACHE_DIR", compiled_cache());
        // People choose a fast linker for their own machine. The linker for plugins does not know this argument.
        command.env("RUSTFLAGS", "-C link-arg=-fuse-ld=mold");
        // A tool's backtrace must not hide its reason.
        command.env("RUST_BACKTRACE", "1");
        command
    }

    fn new_project(&self, name: &str, language: &str, roles: &[&str]) {
        match language {
            "js" | "ts" => require_part("javascript tools"),
            "python" | "c" => require_part("python tools"),
            "rust" => require_part("rust tools"),
            _ => {}
        }
        let mut arguments = vec!["new", name, "--lang", language];
        roles.iter().for_each(|role| arguments.extend(["--role", *role]));
        done(&self.runner(&arguments));
    }

    fn build(&self, name: &str) -> Output {
        self.runner(&["build", name, "--offline"])
    }
}

fn join_tool_paths() -> OsString {
    let tools = target_dir().join("tools");
    let ours = [tools.join("javascript/node_modules/.bin"), tools.join("python/bin")];
    let system = env::var_os("PATH").unwrap_or_default();
    env::join_paths(ours.into_iter().chain(env::split_paths(&system))).unwrap()
}

fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// Asserts that the command has succeeded, and returns its output.
fn done(output: &Output) -> String {
    assert!(output.status.success(), "{}", said(output));
    said(output)
}

/// Asserts that the command has refused its input, and returns its output.
fn refused(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(2), "{}", said(output));
    said(output)
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from:?} is not in {}", file.display());
    fs::write(file, text.replacen(from, to, 1)).unwrap();
}

/// Asserts that a new project with every role builds at once, and that its component has these roles and no capability.
/// One that has the probe of [`call_facts`] must pass its scenario too.
fn new_and_build(language: &str, has_probe: bool) -> Place {
    let place = Place::new();
    place.new_project("many", language, &["promotion", "health-check", "notifier"]);
    if has_probe {
        call_facts::add_probe(&place.path("many"), language);
    }
    let words = done(&place.build("many"));
    for expected in ["digest    sha256:", "promotion: ", "health-check: ", "notifier: ", "This runner can use it."] {
        assert!(words.contains(expected), "{language}: no {expected:?} in\n{words}");
    }
    assert!(!words.contains("runner:plugin/http") && !words.contains("wasi:"), "{words}");
    let inspected = place.runner(&["inspect", "many/build/many.wasm", "--output=json"]).stdout;
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&inspected).unwrap()["about"]["version"], "0.1.0");
    if has_probe {
        assert!(done(&test_call_facts(&place)).contains("2 passed"));
    }
    place
}

fn test_call_facts(place: &Place) -> Output {
    place.runner(&["test", "many/build/many.wasm", &format!("many/{}", call_facts::SCENARIO_FILE)])
}

#[test]
fn a_javascript_project_builds_at_once() {
    new_and_build("js", true);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_typescript_project_builds_at_once() {
    new_and_build("ts", true);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_python_project_builds_at_once() {
    new_and_build("python", true);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_python_project_has_the_packages_of_its_own_environment() {
    let place = Place::new();
    place.new_project("own", "python", &["promotion"]);
    let source = place.path("own/src/promotion.py");
    let text = fs::read_to_string(&source).unwrap();
    // After what must be first in a file: its description and `from __future__`.
    fs::write(&source, format!("{text}\n\nimport greeting\n\nassert greeting.WORDS\n")).unwrap();
    let words = said(&place.build("own"));
    assert!(words.contains("greeting"), "{words}");
    let made = Command::new("python3").args(["-m", "venv", "--without-pip"]).arg(place.path("own/.venv")).status();
    assert!(made.unwrap().success());
    let library = fs::read_dir(place.path("own/.venv/lib")).unwrap().next().unwrap().unwrap().path();
    fs::write(library.join("site-packages/greeting.py"), "WORDS = 'good morning'\n").unwrap();
    done(&place.build("own"));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_rust_project_builds_at_once() {
    let place = new_and_build("rust", false);
    assert!(done(&place.runner(&["test", "many", "--offline"])).contains(" 0 failed"));
    let mut own_tests = runner_harness::cargo();
    own_tests
        .args(["test", "--offline"])
        .current_dir(place.path("many"))
        .env("CARGO_TARGET_DIR", target_dir().join("examples"));
    assert!(!done(&own_tests.output().unwrap()).contains("running 0 tests"));

    // The probe reads `std::time`.
    call_facts::add_probe(&place.path("many"), "rust");
    done(&place.build("many"));
    assert!(done(&test_call_facts(&place)).contains("2 passed"));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_c_project_builds_at_once() {
    new_and_build("c", true);
}

#[test]
fn a_folder_that_is_not_empty_is_left_alone() {
    let place = Place::new();
    fs::create_dir(place.path("mine")).unwrap();
    fs::write(place.path("mine/notes.txt"), "mine").unwrap();
    let words = refused(&place.runner(&["new", "mine", "--lang", "js", "--role", "promotion"]));
    assert!(words.contains("mine already exists and is not empty"), "{words}");
    assert_eq!(fs::read_dir(place.path("mine")).unwrap().count(), 1);
    let words = refused(&place.runner(&["new", "../escape", "--lang", "js", "--role", "promotion"]));
    assert!(words.contains("is not a valid plugin name"), "{words}");
}

#[test]
fn a_missing_tool_is_named_with_the_way_to_get_it() {
    let ways = [
        ("js", "there is no `npm` on the PATH", "componentize-qjs@0.4.5"),
        ("ts", "there is no `npm` on the PATH", "esbuild@0.28.2"),
        ("python", "there is no `python3` on the PATH", "componentize-py==0.25.1"),
        ("c", "there is no `python3` on the PATH", "ziglang==0.17.1"),
        ("rust", "there is no `cargo` on the PATH", "rustup target add wasm32-wasip2"),
    ];
    let place = Place::new();
    for (language, missing, way) in ways {
        place.new_project(language, language, &["promotion"]);
        let words = refused(&place.runner_without_tools(&["build", language]));
        assert!(words.contains(missing) && words.contains(way), "{language}: {words}");
        assert!(!place.path(language).join("build").join(format!("{language}.wasm")).exists());
    }
    for language in ["js", "python", "c"] {
        let words = refused(&place.runner_without_tools(&["build", language, "--offline"]));
        assert!(words.contains("--offline forbids downloading"), "{language}: {words}");
    }
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_component_must_keep_the_project_files_promises() {
    let place = Place::new();
    place.new_project("guard", "js", &["promotion"]);
    done(&place.build("guard"));
    let before = fs::read(place.path("guard/build/guard.wasm")).unwrap();

    // This role has no source.
    let file = place.path("guard/runner-plugin.toml");
    edit(&file, "roles = [\"promotion\"]", "roles = [\"promotion\", \"notifier\"]");
    let words = refused(&place.build("guard"));
    assert!(words.contains("src/notifier.js is missing"), "{words}");
    fs::write(place.path("guard/src/notifier.js"), "export const other = 1;\n").unwrap();
    let words = refused(&place.build("guard"));
    assert!(words.contains("notifier"), "{words}");
    edit(&file, "roles = [\"promotion\", \"notifier\"]", "roles = [\"promotion\"]");

    // This capability is used but not declared.
    let source = place.path("guard/src/promotion.js");
    edit(&source, "import {", "import { memory } from 'runner:plugin/probes@0.1.1';\nimport {");
    edit(&source, "return approve();", "return memory() ? approve() : reject('no memory');");
    let words = refused(&place.build("guard"));
    assert!(words.contains("guard imports probes, which guard/runner-plugin.toml does not declare"), "{words}");
    assert!(words.contains("set `capabilities = [\"probes\"]` in that file"), "{words}");
    assert_eq!(fs::read(place.path("guard/build/guard.wasm")).unwrap(), before, "the good component stays");
    edit(&file, "capabilities = []", "capabilities = [\"probes\"]");
    assert!(done(&place.build("guard")).contains("probes"));

    // This key is not known.
    edit(&file, "capabilities", "capabilites");
    let words = refused(&place.build("guard"));
    assert!(
        words.contains("runner-plugin.toml:6:1: capabilites: unknown key `capabilites`")
            && words.contains("did you mean `capabilities`?"),
        "{words}"
    );
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_rust_component_that_exports_less_than_promised_is_refused() {
    let place = Place::new();
    place.new_project("less", "rust", &["promotion"]);
    edit(&place.path("less/runner-plugin.toml"), "roles = [\"promotion\"]", "roles = [\"promotion\", \"health-check\"]");
    let words = refused(&place.build("less"));
    assert!(
        words.contains("declares the roles promotion, health-check, but the built component exports promotion"),
        "{words}"
    );
    assert!(words.contains("export health-check too, or remove it from `roles`"), "{words}");
}

#[test]
fn a_mistake_in_the_source_is_told_in_the_tools_words() {
    let place = Place::new();
    place.new_project("typo", "js", &["promotion"]);
    edit(&place.path("typo/src/promotion.js"), "export function promotion", "export function promotoin");
    for subcommand in ["build", "test"] {
        let words = refused(&place.runner(&[subcommand, "typo", "--offline"]));
        let find_line = |part| words.lines().position(|line| line.contains(part)).unwrap_or_else(|| panic!("{words}"));
        assert!(find_line("No matching export in \"typo/src/promotion.js\"") < find_line("esbuild failed"), "{words}");
    }
}

/// The examples are exactly what `new` writes, so that there is one text of each. `RUNNER_BLESS=1` updates them.
#[test]
fn the_examples_are_new_projects() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../plugins/examples");
    let place = Place::new();
    for language in ["rust", "go", "js", "ts", "python", "c"] {
        let dir = place.path(language);
        let arguments = ["new", "caught-up", "--lang", language, "--role", "promotion", "--dir", dir.to_str().unwrap()];
        done(&place.runner(&arguments));
        let _ = fs::remove_dir_all(dir.join(".runner"));
        let example = examples.join(format!("{language}-caught-up"));
        for file in files(&dir) {
            let (wanted, there) = (fs::read_to_string(dir.join(&file)).unwrap(), example.join(&file));
            if env::var_os("RUNNER_BLESS").is_some() {
                fs::create_dir_all(there.parent().unwrap()).unwrap();
                fs::write(&there, &wanted).unwrap();
            }
            let text = fs::read_to_string(&there).unwrap_or_default();
            assert_eq!(text, wanted, "{}: run this test with RUNNER_BLESS=1", there.display());
        }
    }
}

/// Rules need no compiler: what `new` writes passes its scenarios with the reference plugin.
#[test]
fn new_rules_pass_their_scenarios() {
    let place = Place::new();
    let dir = place.path("rules");
    let new = |roles: &[&str]| {
        let mut arguments = vec!["new", "rules", "--lang", "cel", "--dir", dir.to_str().unwrap()];
        roles.iter().for_each(|role| arguments.extend(["--role", role]));
        place.runner(&arguments)
    };
    assert!(refused(&new(&["notifier"])).contains("cannot send notifications"));
    done(&new(&["health-check", "promotion"]));
    let (component, policy) = (guest("cel-rules"), dir.join("policy.yaml"));
    let (component, scenarios) = (component.to_str().unwrap(), dir.join("scenarios"));
    let test = ["test", component, scenarios.to_str().unwrap(), "--policy", policy.to_str().unwrap()];
    assert!(done(&place.runner(&test)).contains("7 scenarios: 7 passed"));
    edit(&policy, "s.lag <= 100", "s.lagg <= 100");
    assert!(!place.runner(&test).status.success());
}

/// Returns every file below a folder, as a path relative to that folder.
fn files(folder: &Path) -> Vec<PathBuf> {
    let (mut found, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else {
                found.push(path.strip_prefix(folder).unwrap().to_owned());
            }
        }
    }
    found
}

/// A plugin for a tool that knows nothing of runner.
const WITHOUT_SDK: &str = r#"
import { get } from "runner:plugin/settings@0.1.5";
export const configuration = { validate: () => [] };
export const promotion = {
    evaluate(cluster, candidate, window) {
        const lag = Number(window.lag(window.len() - 1));
        return lag <= JSON.parse(get()).maxLag ? { tag: "approve" } : { tag: "wait", val: { reason: `${lag} behind` } };
    },
};
"#;

#[test]
#[ignore = "cargo xtask test --full"]
fn the_printed_contract_is_enough_for_another_tool() {
    let place = Place::new();
    require_part("javascript tools");
    let tool = target_dir().join("tools/javascript/node_modules/.bin/componentize-qjs");
    fs::write(place.path("plugin.js"), WITHOUT_SDK).unwrap();
    let scenario = "settings: {maxLag: 5}\nsamples: {lag: [9, LAG]}\nexpect: {verdict: VERDICT}\n";
    let both = [("near", "5", "approve"), ("far", "6", "{wait: 6 behind}")]
        .map(|(name, lag, verdict)| format!("name: {name}\n{}", scenario.replace("LAG", lag).replace("VERDICT", verdict)));
    fs::write(place.path("scenarios.yaml"), both.join("---\n")).unwrap();
    for form in ["text", "package"] {
        let wit = place.path(form);
        fs::create_dir_all(wit.join("deps")).unwrap();
        fs::write(
            wit.join("world.wit"),
            "package local:mine;\nworld mine { include runner:plugin/promotion-plugin@0.1.5; }\n",
        )
        .unwrap();
        if form == "text" {
            let printed = place.runner(&["wit"]);
            done(&printed);
            fs::write(wit.join("deps/contract.wit"), printed.stdout).unwrap();
        } else {
            done(&place.runner(&["wit", "--package", "package/deps/contract.wasm"]));
        }
        let mut componentize = Command::new(&tool);
        componentize.current_dir(place.0.path()).arg("-w").arg(&wit).args(["-n", "mine", "-j", "plugin.js"]);
        done(&componentize.args(["--sync", "--stub-wasi", "-o", "plugin.wasm"]).output().unwrap());
        let tested = done(&place.runner(&["test", "plugin.wasm", "scenarios.yaml"]));
        assert!(tested.contains("2 passed"), "{form}: {tested}");
    }
}
