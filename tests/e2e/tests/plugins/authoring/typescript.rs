//! Tests that a TypeScript build checks types.

use std::fs;

use super::{Place, refused};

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
fn the_types_of_an_earlier_project_are_checked_too() {
    let place = Place::new();
    place.new_project("old", "ts", &["health-check"]);
    for (file, text) in EARLIER.into_iter().chain([("src/health-check.ts", UNCALLED)]) {
        fs::write(place.path("old").join(file), text).unwrap();
    }
    assert_names_each_mistake(&refused(&place.build("old")));
}
