//! A Python build has the code that the project names, whichever tool installs the project's packages.

use std::fs;
use std::process::Command;

use super::{Place, done, edit, join_tool_paths, refused};

const LIBRARY: &str = "[project]\nname = 'site-rules'\nversion = '1.0'\ndescription = 'Rules'\n
[build-system]\nrequires = ['flit_core']\nbuild-backend = 'flit_core.buildapi'\n";

const SOURCE: &str = "import site_rules\nfrom runner_plugin import finding\n
def health_check(cluster, newcomer, settings):\n    return [finding('info', 'rules', site_rules.WORD)]\n";

/// Makes the plugin `p` and the library `rules` beside it.
fn make_projects(files: &[(&str, &str)]) -> Place {
    let place = Place::new();
    place.new_project("p", "python", &["health-check"]);
    fs::create_dir(place.path("rules")).unwrap();
    let library = [("rules/pyproject.toml", LIBRARY)];
    let sources = [("rules/site_rules.py", "WORD = 'old'\n"), ("p/src/health_check.py", SOURCE)];
    for (name, text) in library.iter().chain(&sources).chain(files) {
        fs::write(place.path(name), text).unwrap();
    }
    fs::write(place.path("p/scenarios/health-check.yaml"), "name: a word\nexpect: {findings: [{message: old}]}\n").unwrap();
    place
}

fn install_tool(place: &Place, requirement: &str) {
    done(&Command::new("python3").args(["-m", "venv"]).arg(place.path("tool")).output().unwrap());
    done(&Command::new(place.path("tool/bin/pip")).args(["install", "--quiet", requirement]).output().unwrap());
}

fn assert_follows_the_library(place: &Place) {
    let mut path = join_tool_paths();
    path.push(format!(":{}", place.path("tool/bin").display()));
    let test = || done(&place.command(&["test", "p"]).env("PATH", &path).output().unwrap());
    test();
    edit(&place.path("rules/site_rules.py"), "old", "new");
    edit(&place.path("p/scenarios/health-check.yaml"), "old", "new");
    test();
}

#[test]
#[ignore = "cargo xtask test --full"]
fn pip_follows_a_nested_file_to_an_edited_library() {
    assert_follows_the_library(&make_projects(&[("p/requirements.txt", "-r base.txt\n"), ("p/base.txt", "../rules\n")]));
}

#[test]
#[ignore = "cargo xtask test --full"]
fn pip_installs_what_pyproject_names() {
    let place = make_projects(&[]);
    let text = format!(
        "[project]\nname = 'p'\nversion = '1'\ndependencies = ['site-rules @ file://{}']\n",
        place.path("rules").display()
    );
    fs::write(place.path("p/pyproject.toml"), text).unwrap();
    assert_follows_the_library(&place);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn uv_takes_a_package_from_its_workspace() {
    let project = "[project]\nname = 'p'\nversion = '1'\ndependencies = ['site-rules>=1']\n
[tool.uv.sources]\nsite-rules = {workspace = true}\n";
    let place = make_projects(&[
        ("pyproject.toml", "[tool.uv.workspace]\nmembers = ['p', 'rules']\n"),
        ("p/pyproject.toml", project),
    ]);
    let of_tests = runner_harness::target_dir().join("tools/python/bin");
    assert!(refused(&place.command(&["build", "p"]).env("PATH", of_tests).output().unwrap()).contains("install uv"));

    install_tool(&place, "uv");
    assert_follows_the_library(&place);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn poetry_installs_its_own_table() {
    let project = "[tool.poetry]\npackage-mode = false\n
[tool.poetry.dependencies]\npython = '>=3.10'\nsite-rules = {path = '../rules'}\n";
    let place = make_projects(&[("p/pyproject.toml", project)]);
    install_tool(&place, "poetry");
    assert_follows_the_library(&place);
}
