//! Tests what the JavaScript SDK adds to the engine: globals, HTTP, checked arguments and stacks.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::{Place, done, said};

/// Builds `tests/guests/js/sdk`. Its web APIs must give the answers that Node.js gives.
#[test]
fn the_sdk_behaves_as_javascript_users_expect() {
    let guest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../guests/js/sdk");
    let place = Place::new();
    done(&place.runner(&["new", "sdk", "--lang", "js", "--role", "health-check", "--capability", "http"]));
    for file in ["src/health-check.js", "src/tasks.js", "src/web.js", "scenarios/health-check.yaml"] {
        fs::copy(guest.join(file), place.path("sdk").join(file)).unwrap();
    }
    let script = "import { tasks } from './src/tasks.js'; import { observe } from './src/web.js';
        console.log(JSON.stringify([...observe(), await tasks.order()]));";
    let node = Command::new("node").args(["--input-type=module", "-e", script]).current_dir(place.path("sdk")).output();
    fs::write(place.path("sdk/src/expected.json"), done(&node.unwrap())).unwrap();

    assert!(done(&place.runner(&["test", "sdk"])).contains(" 0 failed"));
}

/// Runs `tests/guests/js/sdk/fakes.js`, which tries the fakes on the sources of a new project.
#[test]
fn the_fakes_serve_the_unit_tests_of_every_role() {
    let place = Place::new();
    place.new_project("many", "js", &["promotion", "health-check", "notifier"]);
    let without_tests = place.npm_test("many");
    assert!(!without_tests.status.success() && said(&without_tests).contains("there is no test/*.test.js"));

    let test = Path::new(env!("CARGO_MANIFEST_DIR")).join("../guests/js/sdk/fakes.js");
    fs::create_dir(place.path("many/test")).unwrap();
    fs::copy(test, place.path("many/test/fakes.test.js")).unwrap();
    assert!(done(&place.npm_test("many")).contains("# pass 6"));
}
