//! Reads a policy from the cookbook, and writes it with its files for a test.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use runner_harness::{Scratch, repository};

/// The most lines that a policy of the cookbook may have.
const MAX_LINES: usize = 25;

/// The private network of the page's servers, and that of the tests' servers.
pub(super) const NETWORK: (&str, &str) = ("10.20.0.0/16", "127.0.0.1/32");

/// Returns the policy below this heading. Panics unless it is short, and has built-in plugins only.
fn read_policy(heading: &str) -> String {
    let page = fs::read_to_string(repository().join("docs/guides/cookbook.md")).unwrap();
    let section = page.split("\n## ").find(|section| section.lines().next() == Some(heading)).expect("the section");
    let policy = section.split("```").find_map(|block| block.strip_prefix("yaml\n")).expect("a policy");

    assert!(policy.lines().count() <= MAX_LINES, "{policy}");
    let sources: Vec<&str> = policy.split("source: ").skip(1).collect();
    assert!(!sources.is_empty() && sources.iter().all(|source| source.starts_with("builtin:")), "{policy}");
    policy.to_owned()
}

/// Writes the policy below this heading to `policy.yaml`, with each of these texts replaced.
pub(super) fn write_policy(scratch: &Scratch, heading: &str, replacements: &[(&str, &str)]) -> PathBuf {
    let mut policy = read_policy(heading);
    for (printed, own) in replacements {
        assert!(policy.contains(printed), "no {printed} in\n{policy}");
        policy = policy.replace(printed, own);
    }
    assert!(!policy.contains(".com"), "the test would leave this machine:\n{policy}");
    scratch.write("policy.yaml", policy)
}

/// Writes a secret beside the policy.
pub(super) fn write_secret(scratch: &Scratch, name: &str, text: &str) {
    fs::set_permissions(scratch.write(name, text), fs::Permissions::from_mode(0o600)).unwrap();
}
