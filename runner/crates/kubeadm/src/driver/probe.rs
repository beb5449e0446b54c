//! Asks a kubeadm that is newer than the known ones whether its join has the same phases.

use std::path::Path;

use runner_core::Failure;

use super::phases::{ETCD_IN_CONTROL_PLANE_JOIN, Known, LISTED_BY_NEWEST};
use super::program::{ask, run};

const INVALID_PHASE: &str = "no-such-phase";

/// kubeadm validates its configuration before the names of phases. It uses none of these values.
const PLACEHOLDER_ARGUMENTS: [&str; 5] = [
    "--node-name=probe",
    "--cri-socket=unix:///none",
    "--token=000000.0000000000000000",
    "--discovery-token-unsafe-skip-ca-verification",
    "127.0.0.1:1",
];

/// Returns the first difference from the phases of the newest known version.
pub(super) async fn find_difference(program: &Path, newest: Known) -> Result<Option<String>, Failure> {
    let help = ask(program, &["join", "--help"]).await?;
    if let Some(difference) = compare_listed(&parse_help(&help)) {
        return Ok(Some(difference));
    }

    // The help omits hidden phases. kubeadm stops at the first name to skip that it does not know,
    // before any phase. All phases are named, so that none would run even if it did not stop.
    let skip = format!("--skip-phases={},{ETCD_IN_CONTROL_PLANE_JOIN},{INVALID_PHASE}", newest.phases().join(","));
    let output = run(program, &[&["join", skip.as_str()], PLACEHOLDER_ARGUMENTS.as_slice()].concat()).await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let refused = errors.split_once("invalid phase name: ").and_then(|(_, rest)| rest.split_whitespace().next());
    Ok(match refused {
        Some(ETCD_IN_CONTROL_PLANE_JOIN) => None,
        Some(INVALID_PHASE) => Some(format!("it has the hidden phase {ETCD_IN_CONTROL_PLANE_JOIN}")),
        Some(phase) => Some(format!("it has no phase {phase}")),
        None => Some(format!("asked to skip an unknown phase, it answers {:?}", errors.trim())),
    })
}

/// Returns the phases in the help's fenced block. An inner one is written `outer/inner`.
fn parse_help(help: &str) -> Vec<String> {
    let mut blocks = help.split("```").skip(1).step_by(2);
    let block = blocks.find(|block| LISTED_BY_NEWEST.iter().any(|phase| block.contains(phase))).unwrap_or_default();
    let mut phases = Vec::new();
    let mut outer = "";
    for name in block.lines().filter_map(|line| line.split_whitespace().next()) {
        if name.starts_with('/') {
            phases.push(format!("{outer}{name}"));
        } else {
            outer = name;
            phases.push(name.to_owned());
        }
    }
    phases
}

fn compare_listed(listed: &[String]) -> Option<String> {
    if listed.is_empty() {
        return Some("`kubeadm join --help` lists no phases".to_owned());
    }
    if let Some(new) = listed.iter().find(|phase| !LISTED_BY_NEWEST.contains(&phase.as_str())) {
        return Some(format!("it has the new phase {new}"));
    }
    if let Some(missing) = LISTED_BY_NEWEST.iter().find(|known| listed.iter().all(|phase| phase != *known)) {
        return Some(format!("it has no phase {missing}"));
    }
    let (early, expected) = listed.iter().zip(LISTED_BY_NEWEST).find(|(phase, known)| phase.as_str() != *known)?;
    Some(format!("it runs the phase {early} before {expected}"))
}
