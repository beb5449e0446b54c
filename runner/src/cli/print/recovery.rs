//! Prints a recovery's outcome.

use std::path::Path;

use runner_core::Failure;
use runner_node::member::installer::list_join_flags;
use runner_node::member::launcher::ChosenLauncher;
use runner_node::member::setup::MemberSetup;
use runner_node::workflows::recover::Ending;
use runner_recovery::{JoinMethod, Phase, Recovery, list_next_steps};

use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// A file that only kubeadm's control-plane nodes have.
const KUBEADM_ADMIN_CONFIG: &str = "/etc/kubernetes/admin.conf";

/// Prints the outcome of a recovery that has got so far, and returns the command's result.
pub(crate) fn print_ending(Ending { recovery, is_changed, ended }: Ending, context: &Context) -> CommandResult {
    if recovery.phase == Phase::Recovered {
        print_outcome(&recovery, is_changed, context)?;
    }
    let commands = context.renderer.for_run(&recovery.plan.client_urls, &MemberSetup::decode(&recovery.setup)?.trust);
    ended.map(|()| ExitStatus::Success).map_err(|mut error| {
        commands.bind(&mut error);
        error
    })
}

/// Prints how a recovery has ended, and what is left to do.
pub(crate) fn print_outcome(recovery: &Recovery, is_changed: bool, context: &Context) -> Result<(), Failure> {
    let printer = context.printer;
    let say = |text: &str| printer.say(&printer.stderr.style.clean(text));
    let name = &recovery.plan.name;
    let mut steps = Vec::new();
    if recovery.phase == Phase::RolledBack {
        let state = if recovery.was_running { "is started again" } else { "is stopped as before" };
        say(&format!("undone: {name} has its old data, and {state}"));
    } else {
        let config = MemberSetup::decode(&recovery.setup)?;
        let flags = list_join_flags(&config.launcher, &recovery.plan.peer_urls, &recovery.plan.client_urls);
        let is_kubeadm = matches!(config.launcher, ChosenLauncher::StaticPod(_)) && Path::new(KUBEADM_ADMIN_CONFIG).exists();
        let method = match config.launcher {
            ChosenLauncher::ForeignUnit(_) => JoinMethod::OtherTool,
            _ if is_kubeadm => JoinMethod::Kubeadm,
            _ => JoinMethod::Runner(&flags),
        };
        steps.extend(list_next_steps(recovery, method).iter().map(|step| context.render(step)));

        let already = if is_changed { "" } else { " already" };
        say(&format!("recovered{already}: {name} is the only voter, at {}", recovery.plan.client_urls.join(", ")));
        for place in &recovery.old_data {
            say(&format!("its old data is in {}; it holds the cluster's secrets", place.display()));
        }
        say("next:");
        steps.iter().zip(1..).for_each(|(step, number)| say(&format!("  {number}. {step}")));
    }

    if context.global.output == Output::Json {
        let result = serde_json::json!({
            "run": recovery.plan.run, "name": name, "outcome": recovery.phase, "changed": is_changed,
            "clientUrls": recovery.plan.client_urls, "oldData": recovery.old_data, "nextSteps": steps,
        });
        let _ = printer.data(&result.to_string());
    }
    Ok(())
}
