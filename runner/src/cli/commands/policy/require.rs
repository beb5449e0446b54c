//! `runner policy require`

use std::path::PathBuf;

use runner_core::refusal::CommandError;
use runner_core::requirement::{PolicyId, Requirement};
use runner_etcd::StoredRequirement;
use serde_json::json;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::wiring::inquiry::Inquiry;
use crate::cli::wiring::requirement_status::RequirementStatus;
use crate::cluster::etcd::EtcdCluster;
use crate::cluster::{Cluster as _, ClusterError};
use crate::pipeline::{Failure, Outcome, observe_led};

/// How often the key is read and written while others change it, too, as a playbook does from all of its nodes. An attempt fails
/// only because another node's has succeeded, so this many nodes all get their turn.
const MAX_ATTEMPTS: usize = 100;

#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(in crate::cli) struct Args {
    /// The policies, of which one must apply to every change from now on; without any, the requirement is shown
    #[arg(value_name = "POLICY")]
    files: Vec<PathBuf>,
    /// Accept these policies beside those that are accepted already
    #[arg(long, requires = "files")]
    add: bool,
    /// Require no policy any more
    #[arg(long, conflicts_with = "files")]
    lift: bool,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
To roll out a new policy:
  runner policy require --add new.yaml     accepts the old and the new one
  runner policy require new.yaml           once every node and watcher has the new one

etcd gets only the policy's name and digest. This guards against mistakes, and not against etcdctl or an older runner.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult<CommandError> {
    let defaults = &context.defaults;
    let mut policies = Vec::new();
    for file in args.files {
        // Nobody could meet a requirement of a policy that cannot be used.
        let checked = super::check(file, args.store.open(defaults)?, defaults).await?;
        checked.warnings.iter().for_each(|warning| context.printer.print_warning(warning));
        policies.push(PolicyId::new(checked.policy, checked.digest));
    }

    let inquiry = Inquiry::prepare(args.cluster, &args.state, context).await?;
    inquiry.unreached.map_or(Ok(()), Err)?;
    let client = &*inquiry.client;
    let view = observe_led(client, &inquiry.known.endpoints).await?;
    let endpoint = view.membership_endpoint().map_err(|error| Failure::cluster("cannot read the cluster", &error))?;
    let (requirement, is_changed) = if args.lift {
        read_for_change(client, endpoint).await?;
        let deleted = client.delete_requirement(endpoint).await;
        (None, deleted.map_err(|error| Failure::cluster("cannot lift the requirement", &error))?)
    } else if policies.is_empty() {
        (client.read_requirement(endpoint).await.map_err(|error| explain_unreadable(&error))?, false)
    } else {
        store(client, endpoint, policies, args.add, context).await?
    };

    let status = requirement.map(|requirement| RequirementStatus::judge(requirement, &args.store, defaults));
    let text = status.as_ref().map_or_else(|| "the cluster requires no policy".to_owned(), RequirementStatus::render_text);
    show(context, &text, &json!({ "requirement": status, "changed": is_changed }));
    Ok(ExitStatus::Success)
}

fn explain_unreadable(error: &ClusterError) -> Failure {
    Failure::cluster("cannot read the requirement", error)
}

/// Refuses if a later release has written the key.
async fn read_for_change(client: &EtcdCluster, endpoint: &str) -> Result<StoredRequirement, CommandError> {
    let stored = client.read_stored_requirement(endpoint).await.map_err(|error| explain_unreadable(&error))?;
    match &stored.requirement {
        Ok(Some(Requirement { later_key: Some(key), .. })) => Err(key.refuse().into()),
        _ => Ok(stored),
    }
}

/// Returns the requirement afterwards, and whether it has changed.
async fn store(
    client: &EtcdCluster,
    endpoint: &str,
    policies: Vec<PolicyId>,
    adds: bool,
    context: &Context,
) -> Result<(Option<Requirement>, bool), CommandError> {
    for _ in 0..MAX_ATTEMPTS {
        let stored = read_for_change(client, endpoint).await?;
        let before = match stored.requirement {
            Err(_) if !adds => None,
            before => before.map_err(|error| explain_unreadable(&error))?,
        };
        let accepted = || before.iter().flat_map(|requirement| &requirement.policies);
        let after = Requirement::new(accepted().filter(|_| adds).chain(&policies).cloned());
        if accepted().eq(&after.policies) {
            return Ok((before, false));
        }

        let written = client.write_requirement(endpoint, &after, stored.revision).await;
        if written.map_err(|error| Failure::cluster("cannot store the requirement", &error))? {
            for policy in accepted().filter(|policy| !after.policies.contains(policy)) {
                context.printer.print_warning(&format!(
                    "the cluster no longer accepts the policy {policy}; if that was not meant, require it again on a node that has it"
                ));
            }
            return Ok((Some(after), true));
        }
    }
    let overtaken = Failure::new(Outcome::Overtaken, "somebody else has just changed the requirement");
    Err(overtaken.hint("run the command again").into())
}
