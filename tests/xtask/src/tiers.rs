//! Checks that every test is in a tier of `cargo xtask test`, or that another command runs it.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};

use crate::{context::Context, go_tests, linters, test::FULL_TIER_REASON};

/// The reasons that `#[ignore = "…"]` may give, each with the beginning of the paths whose tests that command runs.
const COMMANDS: [(&str, &str); 8] = [
    (FULL_TIER_REASON, ""),
    ("cargo xtask node", "tests/e2e/tests/real_node/"),
    ("needs Chromium: cargo xtask browser", "tests/e2e/tests/engine/history/browser.rs"),
    ("cargo xtask cosign", "tests/e2e/tests/supply/"),
    (
        "waits ten minutes: cargo xtask test -p runner-e2e --test supply by_itself -- --ignored",
        "tests/e2e/tests/supply/signed_policies/outage.rs",
    ),
    ("tests/released/record.sh", "tests/e2e/tests/engine/released/record"),
    ("tests/released/record.sh", "tests/e2e/tests/hosts/static_pod_hosts/kubeadm/released.rs"),
    ("the other test starts it as a process of its own", "tests/e2e/tests/hosts/network.rs"),
];

/// The templates of new projects, and the example that equals one. The tests of `runner plugin new` run their tests.
const PROJECT_FOLDERS: [&str; 3] =
    ["runner/crates/devkit/templates/go/", "runner/crates/devkit/templates/rust/", "plugins/examples/rust-caught-up/"];

/// It holds on both architectures that runner supports.
const ALWAYS_TRUE_CONDITION: &str = "#[cfg(target_endian = \"little\")]";

/// The text of each source file, by its path from the workspace's root.
type Sources = BTreeMap<PathBuf, String>;

/// Searches all files that git tracks or would add.
pub(crate) fn check(context: &Context) -> Result<()> {
    let mut sources = Sources::new();
    for file in linters::list_files(context)? {
        if [".rs", ".go", ".py", ".js", ".mjs", ".ts"].iter().any(|extension| file.ends_with(extension)) {
            let text = fs::read_to_string(context.source(&file)).with_context(|| format!("failed to read {file}"))?;
            sources.insert(file.into(), text);
        }
    }
    let roots: Vec<&Path> = context.tested_roots.iter().filter_map(|root| root.strip_prefix(&context.root).ok()).collect();
    let problems = find_problems(&sources, &roots);
    ensure!(
        problems.is_empty(),
        "no command runs these tests:\n  {}\nhint: a slow test gets #[ignore = \"{FULL_TIER_REASON}\"]; \
         tests/xtask/src/tiers.rs lists the other commands",
        problems.join("\n  ")
    );
    Ok(())
}

fn find_problems(sources: &Sources, roots: &[&Path]) -> Vec<String> {
    let mut problems = Vec::new();
    for (path, text) in sources.iter().filter(|(path, _)| !PROJECT_FOLDERS.iter().any(|folder| path.starts_with(folder))) {
        let file = path.display().to_string();
        if !file.ends_with(".rs") {
            if linters::is_named_as_test(&file) && !go_tests::runs(path) {
                problems.push(format!("{file}: no command runs the tests of this language here"));
            }
            continue;
        }
        let lines: Vec<&str> = text.lines().map(str::trim).collect();
        if lines.iter().any(|line| is_test_attribute(line)) && !is_compiled(path, sources, roots) {
            problems.push(format!("{file}: no test program has this module; is `mod` missing, or is `test = false` set?"));
        }
        for (index, line) in lines.iter().enumerate() {
            if (line.starts_with("#[ignore") && !names_its_command(line, &file)) || is_conditional_test(&lines[index..]) {
                problems.push(format!("{file}:{}: {line}", index + 1));
            }
        }
    }
    problems
}

fn is_test_attribute(line: &str) -> bool {
    line.starts_with("#[test]") || line.starts_with("#[tokio::test")
}

fn names_its_command(attribute: &str, file: &str) -> bool {
    COMMANDS.iter().any(|(reason, place)| attribute == format!("#[ignore = \"{reason}\"]") && file.starts_with(place))
}

/// Whether these lines begin with the attributes of a test that a `cfg` can switch off.
fn is_conditional_test(lines: &[&str]) -> bool {
    let is_condition = |line: &str| line.starts_with("#[cfg") && line != ALWAYS_TRUE_CONDITION;
    let mut later = lines[1..].iter().take_while(|line| line.starts_with("#["));
    (is_condition(lines[0]) && later.clone().any(|line| is_test_attribute(line)))
        || (is_test_attribute(lines[0]) && later.any(|line| is_condition(line)))
}

/// Whether a chain of `mod` declarations leads from the first file of a test program to this file.
fn is_compiled(file: &Path, sources: &Sources, roots: &[&Path]) -> bool {
    if roots.contains(&file) {
        return true;
    }
    let module = if file.ends_with("mod.rs") { file.parent().unwrap_or(file) } else { file };
    let (Some(folder), Some(name)) = (module.parent(), module.file_stem()) else { return false };
    let declaration = format!("mod {};", name.display());
    let declares = |text: &String| text.lines().any(|line| line.ends_with(&declaration) && !line.trim().starts_with("//"));
    let roots_beside = roots.iter().filter(|root| root.parent() == Some(folder)).map(|root| root.to_path_buf());
    let mut parents = [folder.join("mod.rs"), folder.with_extension("rs")].into_iter().chain(roots_beside);
    parents.any(|parent| sources.get(&parent).is_some_and(declares) && is_compiled(&parent, sources, roots))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEST: &str = "#[test]\nfn proves() {}";

    fn find(files: &[(&str, &str)]) -> Vec<String> {
        let sources = files.iter().map(|(path, text)| (PathBuf::from(path), (*text).to_owned())).collect();
        let problems = find_problems(&sources, &[Path::new("a/lib.rs")]);
        problems.iter().map(|problem| problem.split(": ").next().unwrap().to_owned()).collect()
    }

    #[test]
    fn a_test_needs_a_chain_of_modules_from_a_test_program() {
        let files = [
            ("a/lib.rs", "mod flat;\npub mod deep;\n// mod commented;"),
            ("a/flat.rs", "mod inner;"),
            ("a/flat/inner.rs", TEST),
            ("a/deep/mod.rs", "#[cfg(test)]\nmod tests;"),
            ("a/deep/tests.rs", TEST),
            ("a/commented.rs", TEST),
            ("a/lost/mod.rs", "mod inner;"),
            ("a/lost/inner.rs", TEST),
            ("silenced/lib.rs", TEST),
        ];
        assert_eq!(find(&files), ["a/commented.rs", "a/lost/inner.rs", "silenced/lib.rs"]);
    }

    #[test]
    fn an_ignored_test_names_a_command_that_runs_its_file() {
        assert_eq!(find(&[("a/lib.rs", &format!("#[ignore = \"{FULL_TIER_REASON}\"]\n{TEST}"))]), [""; 0]);
        for attribute in [
            "#[ignore]",
            "#[ignore = \"flaky\"]",
            "#[ignore = \"cargo xtask node\"]",
            "#[cfg(feature = \"slow\")]",
            "#[cfg_attr(unix, ignore)]",
        ] {
            assert_eq!(find(&[("a/lib.rs", &format!("{attribute}\n{TEST}"))]), ["a/lib.rs:1"], "{attribute}");
            assert_eq!(find(&[("a/lib.rs", &format!("#[test]\n{attribute}\nfn proves() {{}}"))]).len(), 1, "{attribute}");
        }
    }

    #[test]
    fn tests_in_other_languages_count_too() {
        let files = [("plugins/sdk-go/a_test.go", ""), ("tests/porcupine/a_test.go", ""), ("plugins/sdk-js/a.test.js", "")];
        assert_eq!(find(&files), ["plugins/sdk-js/a.test.js", "tests/porcupine/a_test.go"]);
    }
}
