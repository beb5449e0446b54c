use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use runner_core::code::Code;
use runner_core::message::testing::Plain as _;

use super::*;

const PAGE: &str = "docs/reference/troubleshooting.md";
const PAGE_HEAD: &str = "\
# Troubleshooting

Start with `runner status`. It needs no quorum, and ends with the next step. With `-v`, it prints the steps for each problem.

Each finding has a code in square brackets, such as `[quorum-at-risk]`, and so do most refusals. If a message has no code, look up the exit
status. The installed program has the same texts:

```sh
runner explain quorum-at-risk
runner explain 16
runner explain 'cluster ID mismatch'
```

Your own rules and plugins choose their own codes. This page is generated from
[the program's explanations](../../runner/src/cli/commands/explain/codes.toml).
";

const SKIPPED_PATHS: [&str; 4] = ["tests", "simulat", "fixture.rs", "devkit"];
/// A file with one of these may make findings, so each of its strings in kebab-case counts as a code.
const SIGNS_OF_FINDINGS: [&str; 6] = ["Finding", "Cause::", "Blocker", "warn(", "warn_once(", "fn code("];
/// The strings in those files that are no codes, such as flags and steps.
const OTHER_WORDS: &str = "content-type healthcheck-client is rolled-back run-started start-member";
/// What stands before a code of one word.
const CODE_OPENINGS: [&str; 7] = [
    "code:",
    "Finding::info(",
    "Finding::warning(",
    "Finding::error(",
    "Severity::Info,",
    "Severity::Warning,",
    "Severity::Error,",
];

fn find_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read_sources(path: &str) -> Vec<String> {
    let Ok(entries) = fs::read_dir(find_root().join(path)) else {
        let text = if Path::new(path).extension().is_some_and(|extension| extension == "rs") {
            fs::read_to_string(find_root().join(path)).unwrap()
        } else {
            String::new()
        };
        let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().map(str::trim);
        return vec![lines.filter(|line| !line.starts_with("//") && !line.starts_with("#[")).collect()];
    };
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let names = names.filter(|name| !SKIPPED_PATHS.iter().any(|skipped| name.contains(skipped)));
    names.flat_map(|name| read_sources(&format!("{path}/{name}"))).collect()
}

/// Returns the code of the built-in plugins, whose codes are strings.
fn read_plugins() -> Vec<String> {
    let components = fs::read_dir(find_root().join("plugins/builtin")).unwrap().map(|entry| entry.unwrap().path());
    let plugins = components.map(|path| format!("plugins/{}/src", path.file_stem().unwrap().display()));
    plugins.chain(["plugins/facts/src".to_owned()]).flat_map(|path| read_sources(&path)).collect()
}

fn find_codes(source: &str) -> Vec<&str> {
    if !SIGNS_OF_FINDINGS.iter().any(|sign| source.contains(sign)) {
        return Vec::new();
    }
    let is_word = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_lowercase());
    let pieces: Vec<&str> = source.split('"').collect();
    let words = pieces.windows(2).filter(|pair| pair[1].split('-').all(is_word));
    let codes =
        words.filter(|pair| pair[1].contains('-') || CODE_OPENINGS.iter().any(|end| pair[0].trim_end().ends_with(end)));
    codes.map(|pair| pair[1]).filter(|word| !OTHER_WORDS.split_whitespace().any(|other| other == *word)).collect()
}

#[test]
fn every_code_has_an_explanation_and_none_is_left_over() {
    let (sources, mut all) = (read_plugins(), list_explanations("runner"));
    all.retain(|entry| entry.topic != ETCD_TOPIC);
    let explained: BTreeSet<&str> = all.iter().map(|entry| entry.code.as_str()).collect();
    assert_eq!(explained.len(), all.len(), "a code has two entries");

    let own = Code::ALL.iter().map(|code| code.name());
    let used: BTreeSet<&str> = sources.iter().flat_map(|source| find_codes(source)).chain(own).collect();
    let missing: Vec<_> = used.difference(&explained).collect();
    assert!(missing.is_empty(), "add these to codes.toml, or to OTHER_WORDS if they are no codes: {missing:?}");
    // The rule engines have their own names as default codes.
    let unused: Vec<_> = explained.difference(&used).filter(|code| code.parse::<u8>().is_err()).collect();
    assert_eq!(unused, [&"cel", &"rego"]);

    let product = [read_sources("runner/src"), read_sources("runner/crates")].concat();
    for code in Code::ALL {
        assert!(product.iter().any(|source| source.contains(&format!("Code::{code:?}"))), "nothing reports {code}");
    }
}

/// A `Failure` is released with open fields, so only this keeps a guard from making a refusal without the type that demands a code.
#[test]
fn the_code_of_recover_start_and_leave_refuses_only_with_a_refusal() {
    let of_core = ["diagnosis", "pipeline/backup.rs", "pipeline/leave.rs", "pipeline/removal", "pipeline/start.rs"];
    let of_steps = ["backup", "discover", "policy", "remove"].map(|step| format!("pipeline/steps/{step}.rs"));
    let of_core =
        of_core.map(str::to_owned).into_iter().chain(of_steps).map(|path| format!("runner/crates/core/src/{path}"));
    let of_commands = ["leave", "recover", "remove", "start"].map(|name| format!("runner/src/cli/commands/{name}.rs"));
    let of_crates = ["node/src", "recovery/src", "kubeadm/src/node_files", "kubeadm/src/shim", "kubeadm/src/successor"];
    for path in of_core.chain(of_commands).chain(of_crates.map(|path| format!("runner/crates/{path}"))) {
        assert!(read_sources(&path).iter().all(|source| !source.contains("CheckRefused")), "{path}: use Refusal::new");
    }
}

#[test]
fn a_new_code_is_found_in_the_source() {
    assert_eq!(find_codes(r#"warn(run, "disk-on-fire", "it burns"); note(Severity::Info, "hot")"#), ["disk-on-fire", "hot"]);
}

#[test]
fn all_details_belong_to_a_code_and_are_printed() {
    let all = list_explanations("runner");
    for (code, paragraphs) in toml_edit::Document::parse(include_str!("details.toml")).unwrap().iter() {
        let printed = render_one(find(&all, code).unwrap());
        let last = paragraphs.as_array().unwrap().iter().last().unwrap().as_str().unwrap();
        assert!(printed.replace(char::is_whitespace, "").ends_with(&last.replace(char::is_whitespace, "")), "{code}");
    }
}

#[test]
fn every_exit_status_has_an_explanation() {
    let all = list_explanations("runner");
    let in_help = crate::cli::EXIT_STATUS.lines().filter_map(|line| line.split_whitespace().next()?.parse::<u8>().ok());
    for status in in_help.chain(Outcome::ALL.iter().map(|outcome| outcome.exit_status())) {
        assert!(find(&all, &status.to_string()).is_ok(), "{status}");
    }
}

#[test]
fn a_code_is_found_as_a_run_prints_it() {
    let all = list_explanations("acme");
    assert_eq!(find(&all, r#"{"level":"warn","msg":"request cluster ID mismatch"}"#).unwrap().code, "cluster ID mismatch");
    assert_eq!(find(&all, "stuck").unwrap().code, "16");
    insta::assert_snapshot!(render_one(find(&all, "[No-Quorum]").unwrap()), @r"
    no-quorum: Too few voters are healthy, so no member can be added, promoted or
    removed.

    What to do: Run `acme status`. It tells whether the voters are down, or only out
    of this machine's reach.
    ");
    assert_eq!(find(&all, "no-qourum").unwrap_err().hints[0], "did you mean no-quorum?".into());
    for unknown in ["", "99", "my-own-rule", "\u{1b}[2J"] {
        let failure = find(&all, unknown).unwrap_err();
        assert!(failure.hints.len() == 1 && !failure.message.plain().contains('\u{1b}'), "{failure:?}");
    }
}

#[test]
fn the_troubleshooting_page_is_current() {
    let mut page = PAGE_HEAD.to_owned();
    for entries in list_explanations("runner").chunk_by(|a, b| a.topic == b.topic) {
        write!(page, "\n## {}\n\n| code | what it means | what to do |\n| --- | --- | --- |\n", entries[0].topic).unwrap();
        for Explanation { code, meaning, next_step, .. } in entries {
            writeln!(page, "| `{code}` | {meaning} | {next_step} |").unwrap();
        }
        for Explanation { code, details, .. } in entries.iter().filter(|entry| !entry.details.is_empty()) {
            write!(page, "\n### Details of `{code}`\n\n{}\n", details.join("\n\n")).unwrap();
        }
    }
    if std::env::var_os("RUNNER_BLESS").is_some() {
        fs::write(find_root().join(PAGE), &page).unwrap();
    }
    let committed = fs::read_to_string(find_root().join(PAGE)).unwrap_or_default();
    assert!(committed == page, "{PAGE} is out of date: run this test with RUNNER_BLESS=1");
}
