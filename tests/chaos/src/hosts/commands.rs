//! The command lines of runner.

use std::process::Command;

use super::caller::{Caller, Operation};
use super::joiner::Joiner;
use super::site::Site;

/// Limits that soon end a run that cannot succeed.
const LIMITS: [&str; 8] =
    ["--start-timeout", "30s", "--stall-timeout", "15s", "--lock-timeout", "2m", "--learner-timeout", "1m"];

const COMMON: [&str; 4] = ["--kubernetes", "off", "--output", "json"];

/// Returns the command that begins the joiner's run: `runner join` or `runner replace`.
pub(super) fn begin(site: &Site, joiner: &Joiner) -> Command {
    let replaced = joiner.entry.replaced();
    let mut command = joiner.caller.node.joining(if replaced.is_some() { "replace" } else { "join" }, &site.endpoints());
    command.args(COMMON).args(LIMITS);
    if let Some(departure) = replaced {
        command.args([site.voters[departure.voter].name(), "--yes", "--if-present"]);
    }
    if joiner.first_operation() == Operation::JoinStandby {
        command.arg("--standby");
    }
    command
}

/// Returns a command that works from the joiner's journal: `runner resume`, `rollback` or `start`.
pub(super) fn go_on(joiner: &Joiner, operation: Operation) -> Command {
    let mut command = joiner.caller.node.command(operation.name());
    command.args(["--output", "json"]);
    command
}

/// Returns `runner remove` for this member.
pub(super) fn remove(site: &Site, caller: &Caller, member: &str) -> Command {
    let mut command = connect(site, caller, "remove");
    command.args([member, "--yes", "--if-present"]);
    command
}

/// Returns `runner watch` for all learners, so it also meets those of other nodes' joins.
pub(super) fn watch(site: &Site, caller: &Caller) -> Command {
    let mut command = connect(site, caller, "watch");
    command.args(["--all", "--voters", &site.schedule.final_voters().to_string()]).args(LIMITS);
    command
}

fn connect(site: &Site, caller: &Caller, subcommand: &str) -> Command {
    let mut command = caller.node.command(subcommand);
    command.args(COMMON).args(["--endpoints", &site.endpoints().join(",")]);
    match site.client_files() {
        Some(files) => command.arg("--cacert").arg(&files.ca).arg("--cert").arg(&files.cert).arg("--key").arg(&files.key),
        None => command.arg("--insecure"),
    };
    command
}
