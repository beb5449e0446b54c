//! Pins every command that a message of the product can print, with the flags that the command inherits.

use std::collections::BTreeSet;
use std::fs;

use super::tests::parse;
use super::*;

/// Test code, and texts that are no messages.
const SKIPPED_PATHS: [&str; 6] = ["tests", "simulat", "fixture.rs", "printed_commands", "reference", "authoring/build/"];

fn read_sources(folder: &Path, sources: &mut Vec<String>) {
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let name = path.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap().to_string_lossy().into_owned();
        if SKIPPED_PATHS.iter().any(|skipped| name.contains(skipped)) && !name.ends_with("build/mod.rs") {
            continue;
        }
        if path.is_dir() {
            read_sources(&path, sources);
        } else if name.ends_with(".rs") {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().map(str::trim);
            sources.push(code.filter(|line| !line.starts_with("//")).collect::<Vec<_>>().join("\n").replace("\\\n", ""));
        }
    }
}

/// Replaces each argument of a format string with `X`.
fn fill(template: &str) -> String {
    template.split(['{', '}']).step_by(2).collect::<Vec<_>>().join("X")
}

fn list_commands(source: &str) -> Vec<String> {
    let starts = source.match_indices("`runner ").chain(source.match_indices("`etcdctl "));
    let commands = starts.filter_map(|(start, _)| {
        let end = start + 2 + source[start + 1..].find('`')?;
        Some(fill(&source[start..end]) + if source[end..].starts_with(" on ") { " on " } else { "" })
    });
    commands.collect()
}

#[test]
fn every_printed_command_keeps_its_flags() {
    let mut sources = Vec::new();
    read_sources(Path::new(env!("CARGO_MANIFEST_DIR")), &mut sources);
    let trust = Trust { insecure: false, ca: None, cert: None, key: None, user: None };
    let invocation = parse(&["acme", "join", "--policy=/p.yaml", "--endpoints=a", "--state-dir=/s", "--name=n"]);
    let invocation = invocation.for_run(&["a".to_owned()], &trust);

    let commands = sources.iter().flat_map(|source| list_commands(source));
    let printed = commands.map(|command| invocation.complete(&command).trim_end_matches(" on ").to_owned());
    let printed: BTreeSet<String> = printed.filter(|it| it.starts_with("`acme") || it.ends_with("=a`")).collect();
    insta::assert_snapshot!(Vec::from_iter(printed).join("\n"));
}
