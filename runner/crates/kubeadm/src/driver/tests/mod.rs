//! Compares the plans of each version with what the real kubeadm reports, and runs them with a stand-in for kubeadm.

use std::path::PathBuf;

use super::*;

mod driven;
mod plans;
mod real;

/// Returns a recorded output of the real kubeadm of this minor version.
fn kept(minor: u32, file: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("../../../tests/kubeadm/v1.{minor}/{file}"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn input<'a>(minor: u32, program: &'a str, skipped: &'a [String]) -> PlanInput<'a> {
    let known = Known::minor(minor).unwrap();
    PlanInput { program, known, config: "join.yaml", skipped_by_file: skipped, replaces: None, runner: &[] }
}

/// Returns the phases that a command line makes kubeadm skip.
fn skipped(line: &CommandLine) -> Vec<String> {
    let flag = line.words.iter().find_map(|word| word.strip_prefix("--skip-phases=")).unwrap_or_default();
    flag.split(',').map(str::to_owned).collect()
}
