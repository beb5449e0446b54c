//! Tests that a TypeScript build checks types, and that projects of earlier releases still build.

use std::fs;

use super::{Place, done, refused};

/// A check that compares methods, one on each line from the third to the fifth.
const UNCALLED: &str = "import { finding, type HealthCheck } from 'runner-plugin';
export const healthCheck: HealthCheck = ({ cluster, newcomer }) => {
  if (cluster.members.length >= 3) return [finding('error', 'full', 'three are enough')];
  if (newcomer.name === 'x') return [finding('error', 'name', 'not this one')];
  if (cluster.leader.name === 'cp-1') return [finding('error', 'leader', 'not now')];
  return [];
};
";

/// The files that releases without the check wrote.
const EARLIER: [(&str, &str); 2] = [
    (
        "package.json",
        r#"{"name": "old", "type": "module", "devDependencies": {"componentize-qjs": "0.4.5", "esbuild": "0.28.2"}}"#,
    ),
    (
        "tsconfig.json",
        r#"{
  "compilerOptions": {
    "target": "es2023", "module": "esnext", "moduleResolution": "bundler", "strict": true, "noEmit": true,
    "paths": { "runner-plugin": ["./.runner/sdk/index.d.ts"] }
  },
  "include": ["src", ".runner/sdk/contract.d.ts"]
}"#,
    ),
];

fn assert_names_each_mistake(words: &str) {
    for line in 3..=5 {
        assert!(words.contains(&format!("src/health-check.ts({line},7): error")), "line {line}: {words}");
    }
    assert_eq!(words.matches("error TS").count(), 3, "{words}");
}

#[test]
fn a_method_that_is_not_called_fails_the_build() {
    let place = Place::new();
    place.new_project("new", "ts", &["health-check"]);
    fs::write(place.path("new/src/health-check.ts"), UNCALLED).unwrap();

    let words = refused(&place.build("new"));
    assert_names_each_mistake(&words);
    assert!(words.contains("call the fact"), "{words}");
    assert!(!place.path("new/build/new.wasm").exists());
}

#[test]
#[ignore = "cargo xtask test --full"]
fn an_earlier_project_builds_with_a_warning() {
    let place = Place::new();
    place.new_project("old", "ts", &["health-check"]);
    for (file, text) in EARLIER.into_iter().chain([("src/health-check.ts", UNCALLED)]) {
        fs::write(place.path("old").join(file), text).unwrap();
    }
    let words = done(&place.build("old"));
    assert_names_each_mistake(&words);
    assert!(words.contains("warning: old has wrong types") && words.contains("checkTypes"), "{words}");

    // Such a project has only the tools that its release installed.
    let (tools, own) = (runner_harness::target_dir().join("tools/javascript/node_modules/.bin"), place.path("bin"));
    fs::create_dir(&own).unwrap();
    let system = std::env::var_os("PATH").unwrap();
    let node = std::env::split_paths(&system).map(|folder| folder.join("node")).find(|file| file.is_file()).unwrap();
    for tool in [node, tools.join("esbuild"), tools.join("componentize-qjs")] {
        std::os::unix::fs::symlink(&tool, own.join(tool.file_name().unwrap())).unwrap();
    }
    let words = done(&place.command(&["build", "old", "--offline"]).env("PATH", own).output().unwrap());
    assert!(words.contains("warning: the types of old are not checked"), "{words}");
}
