//! `runner policy apply`

use std::path::PathBuf;

use jiff::Timestamp;
use runner_core::Failure;
use runner_core::cluster::policy_keys::StoredPolicy;
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Word as _;
use runner_policy::cluster_policies::{advise_signing_for_grants, pack};
use runner_policy::paths::absolute;
use runner_policy::rehearsal::Rehearsal;
use runner_policy::signed::PolicySupply;
use runner_policy::store::StoreFolder;
use serde_json::json;

use super::review::{describe_difference, list_surprises};
use super::{Checked, check_obtained, check_plugins, confirm, notify, open_cluster};
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::signed_policy::parse_artifact;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::{progress, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use runner_node::own_policy::OwnPolicy;

#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(in crate::cli) struct Args {
    /// The policy: a `.yaml` file, or a signed one as oci://host[:port]/repository:tag. It takes the place of the stored policy with the same `metadata.name`
    #[arg(required_unless_present = "filename")]
    file: Option<PathBuf>,
    /// The same file, as kubectl takes it
    #[arg(short, long, value_name = "FILE", conflicts_with = "file")]
    filename: Option<PathBuf>,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// Show the difference and what the policy would say to a repair; change nothing
    #[arg(long)]
    dry_run: bool,
    /// Ask what the policy would say to a repair at this time, such as 2027-12-24 or 2027-12-24T18:00:00Z [default: now]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    at: Option<Timestamp>,
    /// Store the policy although the cluster has had it before, and it was replaced or deleted
    #[arg(long)]
    go_back: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
A stored policy applies at once, beside each node's own, and no file is copied. It can have plugins, a gate, `watch.except` and \
`timeouts.approval`. For your own components and for grants, the policy must be signed: see `runner policy push`. This machine \
and every node then need a trust entry in /etc/runner/trust.toml, or in the file that RUNNER_TRUST names.

This guards against mistakes, and not against etcdctl or kubeadm.";

const SIGNED_NOTE: &str = "every node and watcher needs runner 0.3.0, and a trust entry that allows this policy; runner 0.2.0 and \
    earlier versions refuse every change while the cluster stores a signed policy";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let (defaults, printer) = (&context.defaults, context.printer);
    let (stored, checked) = read_source(args.file.or(args.filename).unwrap_or_default(), context).await?;
    let id = &stored.id;
    checked.warnings.iter().for_each(|warning| printer.print_warning(warning));

    let (inquiry, mut editor) = open_cluster(args.cluster, &args.state, context).await?;
    let after = editor.keys.with_stored(&stored, args.go_back)?;
    let before = editor.keys.find_stored(&id.name).and_then(Result::ok);
    let is_new = !before.as_ref().is_some_and(|before| before.has_same_content(&stored));
    let own = OwnPolicy::read(StoreFolder::of_variable(), defaults);
    let difference = describe_difference(before.as_ref(), &stored, &own.supply, context).await;
    difference.lines().for_each(|line| printer.say_verbatim(&printer.stderr.style.clean(line)));

    let rehearsal = Box::pin(own.rehearse(&inquiry, &editor.view, &after, false, args.at, context)).await;
    rehearsal.iter().flat_map(Rehearsal::describe).for_each(|line| context.say_cleaned(line));
    let unmet = rehearsal.iter().filter_map(|rehearsal| rehearsal.unmet.clone());
    rehearsal
        .iter()
        .flat_map(Rehearsal::list_warnings)
        .map(|it| it.message)
        .chain(unmet)
        .chain(list_surprises(&stored, &checked, &editor.keys, defaults))
        .for_each(|it| context.print_warning(&it));
    if stored.artifact.is_some() && is_new {
        printer.say(SIGNED_NOTE);
    }

    if !args.dry_run {
        let question = format!("Store the policy {id} for all nodes of the cluster {:x}?", editor.view.cluster_id);
        confirm(&question, args.yes || !is_new)?;
        editor.apply(&stored, args.go_back).await?;
    }
    let text = match (is_new, args.dry_run) {
        (false, _) => format!("the cluster stores the policy {id} already; nothing was changed"),
        (true, true) => format!("the cluster would store the policy {id}; nothing was changed"),
        (true, false) => {
            format!("the cluster stores the policy {id}, which applies from now on{}", describe_scope(&checked))
        }
    };
    let changed = is_new && !args.dry_run;
    let rehearsal = rehearsal.map(|rehearsal| rehearsal.render_json(&context.renderer));
    let mut document = json!({ "policy": id, "changed": changed, "difference": difference, "rehearsal": rehearsal });
    if let Some(artifact) = &stored.artifact {
        document["artifact"] = json!(artifact);
    }
    show(context, &text, &document);
    notify(inquiry, &editor, &editor.keys, context).await;
    Ok(ExitStatus::Success)
}

/// Reads a policy from its file, or fetches a signed one as a node would.
async fn read_source(source: PathBuf, context: &Context) -> Result<(StoredPolicy, Checked), Failure> {
    let defaults = &context.defaults;
    if let Some(reference) = parse_artifact(&source)? {
        let supply = PolicySupply::new(&StoreFolder::of_variable(), defaults);
        let obtained = supply.obtain_named(&reference, &progress(context)).await?;
        return Ok((obtained.to_stored(), check_obtained(&obtained, context).await?));
    }
    let file = absolute(source);
    let (stored, policy) = pack(&file)?;
    let checked =
        check_plugins(stored.id.clone(), file, &policy.plugins, Some(advise_signing_for_grants()), context).await?;
    Ok((stored, checked))
}

/// A date stands for its beginning in UTC.
fn parse_time(text: &str) -> Result<Timestamp, String> {
    let parse_date = || format!("{text}T00:00:00Z").parse().ok();
    text.parse()
        .ok()
        .or_else(parse_date)
        .ok_or_else(|| "write a date such as 2027-12-24, or a time such as 2027-12-24T18:00:00Z".to_owned())
}

/// Names the changes that no plugin of the policy is asked about.
fn describe_scope(checked: &Checked) -> String {
    let is_unasked = |change: &&ChangeKind| checked.plugins.iter().all(|plugin| !plugin.operations.contains(change));
    let unasked = Vec::from_iter(ChangeKind::ALL.iter().filter(is_unasked).map(ToString::to_string));
    if checked.plugins.is_empty() || unasked.is_empty() {
        return String::new();
    }
    format!("; its plugins are not asked about {}", unasked.join(" or "))
}
