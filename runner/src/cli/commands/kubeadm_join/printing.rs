//! The commands that `runner kubeadm-join` prints: the three of `--print`, and itself.

use runner_core::text::join_for_shell;
use runner_kubeadm::driver::{JoinSecrets, Plan};

use crate::cli::args::kubeadm_line::respell_verbosity;
use crate::cli::args::policy::spell_labels_variable;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Prints the three commands.
pub(super) fn print(plan: &Plan, standby: bool, secrets: &JoinSecrets, context: &Context) -> CommandResult {
    let text = match context.global.output {
        Output::Text => text(plan, standby),
        Output::Json => serde_json::json!({
            "commands": plan.lines.iter().map(|line| &line.words).collect::<Vec<_>>(),
        })
        .to_string(),
    };
    let variables = secrets.variable_names();
    if !variables.is_empty() {
        context.printer.say(&format!("secrets are not printed: set {} for these commands", variables.join(" and ")));
    }
    let _ = context.printer.data(&secrets.redact(&text));
    Ok(ExitStatus::Success)
}

fn text(plan: &Plan, standby: bool) -> String {
    let rest = if standby { "once the member has a vote: kubeadm's remaining phases" } else { "kubeadm's remaining phases" };
    let commands = plan.lines.iter().zip(["kubeadm's phases before etcd", "the etcd member", rest]).enumerate();
    commands
        .map(|(i, (line, what))| format!("# {}. {what}\n{}", i + 1, join_for_shell(&line.words)))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns this process's command line, with flags for its variables. The shell in which the line is pasted may lack those.
pub(super) fn typed_words(context: &Context) -> impl Iterator<Item = String> {
    let words = respell_verbosity(std::env::args_os()).into_iter().map(|word| word.to_string_lossy().into_owned());
    let words: Vec<String> = words.skip_while(|word| word != "kubeadm-join").collect();
    let untyped = context.renderer.list_untyped(&words);
    let labels = spell_labels_variable().filter(|flag| !words.contains(flag));
    words.into_iter().chain(untyped).chain(labels)
}

/// Returns the arguments after the subcommand.
pub(super) fn given(all: impl Iterator<Item = String>) -> impl Iterator<Item = String> {
    all.skip_while(|argument| argument != "kubeadm-join").skip(1)
}

/// Returns the options that belong to `runner join` or `runner replace`. Adds `--launcher=static-pod` if no launcher is
/// given.
pub(super) fn own_arguments(all: impl Iterator<Item = String>) -> Vec<String> {
    let mut own = Vec::new();
    let mut arguments = given(all);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--print" | "--dry-run" => {}
            "--kubeadm" | "--replace" => drop(arguments.next()),
            other if other.starts_with("--kubeadm=") || other.starts_with("--replace=") => {}
            _ => own.push(argument),
        }
    }
    if !own.iter().any(|argument| argument == "--launcher" || argument.starts_with("--launcher=")) {
        own.push("--launcher=static-pod".to_owned());
    }
    own
}

#[cfg(test)]
mod tests {
    use runner_kubeadm::driver::{Known, PlanInput};

    use super::*;

    #[test]
    fn the_three_commands() {
        let given = "/bin/runner -v kubeadm-join --kubeadm /k --config join.yaml --print --endpoints https://10.0.0.1:2379";
        let own = own_arguments(given.split(' ').map(str::to_owned));
        let known = Known::minor(33).unwrap();
        let input = PlanInput {
            program: "/k",
            known,
            config: "join.yaml",
            skipped_by_file: &["preflight".to_owned()],
            replaces: None,
            runner: &own,
        };
        insta::assert_snapshot!(text(&Plan::documented(&input), false), @r"
        # 1. kubeadm's phases before etcd
        /k join --config=join.yaml --skip-phases=check-etcd,etcd-join,kubelet-wait-bootstrap,control-plane-join,wait-control-plane,preflight
        # 2. the etcd member
        runner join --config join.yaml --endpoints https://10.0.0.1:2379 --launcher=static-pod
        # 3. kubeadm's remaining phases
        /k join --config=join.yaml --skip-phases=preflight,control-plane-prepare,check-etcd,kubelet-start,etcd-join,control-plane-join/etcd
        ");
        let given = "runner kubeadm-join --replace cp-2 -y --config join.yaml --print";
        let own = own_arguments(given.split(' ').map(str::to_owned));
        let lines = Plan::documented(&PlanInput { replaces: Some("cp-2"), runner: &own, ..input }).lines;
        assert_eq!(join_for_shell(&lines[1].words), "runner replace cp-2 -y --config join.yaml --launcher=static-pod");
    }
}
