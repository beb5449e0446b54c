//! `runner policy get`

use runner_core::Failure;
use runner_core::message::Renderer;
use runner_policy::store::StoreFolder;
use serde_json::json;

use super::describe_missing;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::show;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use runner_node::own_policy::{OwnPolicy, RequirementStatus};
use runner_policy::stored_status::StoredStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The policy to print; without it, everything that applies on this node is listed
    name: Option<String>,
    /// Print this rule file of the policy instead, by the path that the policy gives it
    #[arg(long, value_name = "PATH", requires = "name")]
    file: Option<String>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let keys = super::open_cluster(args.cluster, &args.state, context).await?.1.keys;
    let own = OwnPolicy::read(StoreFolder::of_variable(), &context.defaults);
    let policies = StoredStatus::list(&keys, &own.supply, &context.renderer);
    let Some(name) = args.name else {
        let mut lines: Vec<_> = policies.iter().map(|policy| context.render(&policy.describe())).collect();
        if lines.is_empty() {
            lines.push("the cluster stores no policy".to_owned());
        }
        let requirement = own.judge(&keys, &context.renderer).unwrap_or_else(|damaged| {
            context.print_warning(&damaged.message);
            None
        });
        lines.extend(requirement.as_ref().map(RequirementStatus::render_text));
        let of_node = context.renderer.render_all(&own.describe());
        lines.extend(of_node.clone());
        show(context, &lines.join("\n"), &json!({ "policies": policies, "requirement": requirement, "ofNode": of_node }));
        return Ok(ExitStatus::Success);
    };

    let stored = keys.find_stored(&name).ok_or_else(|| describe_missing(&name, &keys))??;
    let paths = stored.files.keys().map(|path| format!("{path:?}")).collect::<Vec<_>>().join(", ");
    let text = match &args.file {
        Some(path) => stored.files.get(path).ok_or_else(|| {
            let hint =
                if paths.is_empty() { "it has no rule files".to_owned() } else { format!("its rule files are {paths}") };
            Failure::bad_input(format!("the policy {name} has no rule file {path:?}")).hint(hint)
        })?,
        None => &stored.text,
    };
    if context.global.output == Output::Json || context.printer.stdout.terminal {
        let mut document = json!(policies.iter().find(|policy| policy.get_name() == name));
        (document["text"], document["files"]) = (json!(stored.text), json!(stored.files));
        show(context, text, &document);
    } else {
        // A file that is saved this way has the policy's digest, so not even a line end may differ.
        let _ = std::io::Write::write_all(&mut std::io::stdout(), text.as_bytes());
    }
    if args.file.is_none() && !paths.is_empty() && context.global.output == Output::Text {
        context.printer.say(&format!("--file prints each of its rule files: {paths}"));
    }
    Ok(ExitStatus::Success)
}
