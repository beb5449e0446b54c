//! `runner policy require`

use std::path::PathBuf;

use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::{PolicyId, Requirement};
use runner_core::{message, runner};
use serde_json::json;

use super::{confirm, notify, open_cluster};
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use runner_node::own_policy::{OwnPolicy, RequirementStatus};

#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(in crate::cli) struct Args {
    /// The policies, of which one must apply to every change from now on; without any, the requirement is shown
    #[arg(value_name = "POLICY")]
    files: Vec<PathBuf>,
    /// Accept these policies beside those that are accepted already, also if the cluster has had them before
    #[arg(long, requires = "files")]
    add: bool,
    /// Require no policy any more, also not the policy file under which earlier changes ran
    #[arg(long, conflicts_with = "files")]
    lift: bool,
    /// Do not ask before a policy takes the place of the accepted ones
    #[arg(long, short)]
    yes: bool,
    /// Accept a policy although the cluster has had it before, and it was replaced or deleted
    #[arg(long, requires = "files")]
    go_back: bool,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
Use this for a policy with grants or your own components. `runner policy apply` stores any other in the cluster.

To roll out a new policy:
  runner policy require --add new.yaml     accepts the old and the new one
  runner policy require new.yaml           once every node and watcher has the new one

etcd gets only the policy's name and digest. This guards against mistakes, and not against etcdctl or an older runner.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let defaults = &context.defaults;
    let mut policies = Vec::new();
    for file in args.files {
        // Nobody could meet a requirement of a policy that cannot be used.
        let checked = super::check(file, args.store.open(defaults)?, context).await?;
        checked.warnings.iter().for_each(|warning| context.printer.print_warning(warning));
        policies.push(PolicyId::new(checked.policy, checked.digest));
    }

    let (inquiry, mut editor) = open_cluster(args.cluster, &args.state, context).await?;
    let list_accepted = |keys: &PolicyKeys| keys.read_requirement().map(|it| it.map(|requirement| requirement.policies));
    let before = list_accepted(&editor.keys);
    if args.lift {
        editor.lift().await?;
    } else if !policies.is_empty() {
        let ask = |displaced: &[PolicyId]| {
            let (old, new) = (Requirement::new(displaced.to_vec()), Requirement::new(policies.clone()));
            let hint = message!(
                "this file may be stale, so compare it with the other nodes' files; only if it is the newer one, {} accepts both",
                runner!(PolicyRequire, "--add", "FILE")
            );
            confirm(&format!("Require {new} in the place of {old}, and refuse the nodes that have that?"), args.yes)
                .map_err(|failure| failure.hint(hint))
        };
        editor.require(|keys| keys.with_required(&policies, args.add, args.go_back), ask).await?;
    }

    let after = list_accepted(&editor.keys);
    let accepted = after.clone()?.unwrap_or_default();
    for policy in before.iter().flatten().flatten().filter(|policy| !args.lift && !accepted.contains(policy)) {
        context.printer.print_warning(&format!(
            "the cluster no longer accepts the policy {policy}; if that was not meant, require it again with --add on a node that has it"
        ));
    }
    let status = OwnPolicy::read(args.store.to_absolute(), defaults).judge(&editor.keys, &context.renderer)?;
    let text = status.as_ref().map_or_else(|| "the cluster requires no policy".to_owned(), RequirementStatus::render_text);
    show(context, &text, &json!({ "requirement": status, "changed": before != after || editor.has_changed() }));
    notify(inquiry, &editor, &editor.keys, context).await;
    Ok(ExitStatus::Success)
}
