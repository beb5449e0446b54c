//! `runner kubeadm-join`

use std::net::Ipv4Addr;
use std::path::PathBuf;

use runner_config::kubeadm::{Discovery, Documents, NodeFile, NodeKind};
use runner_core::Failure;
use runner_core::terms::{LauncherKind, Outcome};
use runner_core::url::host;
use runner_kubeadm::driver::{JoinSecrets, KubeadmProgram, NEWEST, Plan, PlanInput};
use runner_node::request::join::JoinRequest;
use runner_node::request::kubeadm::no_documents;
use runner_node::workflows::kubeadm_join;
use runner_node::workflows::kubeadm_join::{NodeOrder, image};
use runner_policy::defaults::documents::layered;

use self::printing::{given, own_arguments, print, typed_words};
use crate::cli::args::join::JoinArgs;
use crate::cli::args::kubeadm_line::JoinLine;
use crate::cli::args::purpose::PurposeArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::signals;
use crate::cli::print::output::print_result;
use runner_node::member::installer::Installer;

mod printing;

/// Arguments of `runner kubeadm-join`: those of a join, and kubeadm itself.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    line: JoinLine,
    #[command(flatten)]
    join: JoinArgs,
    /// The kubeadm program: a path, or a name to be looked up on the PATH
    #[arg(long, value_name = "FILE", default_value = "kubeadm", help_heading = "kubeadm")]
    kubeadm: PathBuf,
    /// Print the three equivalent commands instead of running them
    #[arg(long, visible_alias = "dry-run", help_heading = "kubeadm")]
    print: bool,
    #[command(flatten)]
    purpose: PurposeArgs,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let secrets = args.line.read_secrets()?;
    join_node(&args, &secrets, context).await.map_err(|mut error| {
        secrets.redact_problem(&mut error);
        error
    })
}

async fn join_node(args: &Args, secrets: &JoinSecrets, context: &Context) -> CommandResult {
    let mut join = JoinRequest { is_for_kubeadm: true, ..args.join.to_request()? };
    args.line.check(join.kubeadm.config.is_some())?;
    context.renderer.defer_to(Installer::Kubeadm);
    let mut implied = args.line.apply_to(&mut join)?;
    // Before kubeadm changes the node, and before the arguments are shown.
    join.cluster.trust.check_user()?;
    let (documents, discovery) = read_documents(&args.line, &join)?;
    let program = KubeadmProgram::inspect(&args.kubeadm).await?;
    if program.is_untested() {
        context.print_warning(format!(
            "kubeadm {} is not tested with this runner; it reports the same phases as 1.{NEWEST}",
            program.version
        ));
    }

    let name = program.path.display().to_string();
    let mut defaults = context.defaults.clone();
    defaults.launcher = Some(LauncherKind::StaticPod);
    defaults.node.advertise_address = Some(Ipv4Addr::UNSPECIFIED.into());
    let member = join.member.resolve(&layered(&defaults, &documents), join.cluster.trust.plain)?;
    let mut own = args.line.remove_from(own_arguments(typed_words(context)));
    if let Some(chosen) = &member.chosen_address {
        context.say(chosen.to_finding().message);
        if !own.iter().any(|word| word.starts_with("--advertise-address")) {
            implied.push(format!("--advertise-address={}", chosen.ip));
        }
    }
    own.extend(implied.iter().cloned());
    // The printed `runner join` names kubeadm's choice of image if the file has a ClusterConfiguration or `--endpoints`
    // is given. Otherwise the join finds the image through etcd's pods, as kubeadm's choice may differ from what all
    // other members run.
    let by_endpoints = join.cluster.has_endpoints();
    let untold = documents.cluster.is_some() || by_endpoints;
    let named_image = join.launcher.image_given() || join.launcher.named(&defaults) != Some(LauncherKind::StaticPod);
    if args.print && untold && !named_image {
        own.extend(image(&program, documents.cluster.as_ref()).await?.map(|image| format!("--image={image}")));
    }
    // As in kubeadm, the flag replaces the file's list.
    let skipped = args.line.skipped_phases().or_else(|| Some(documents.node.as_ref()?.skip_phases.clone()));
    let arguments = args.line.to_kubeadm_arguments(&join);
    let input = PlanInput {
        program: &name,
        known: program.known,
        config: "",
        skipped_by_file: skipped.as_deref().unwrap_or_default(),
        replaces: args.purpose.replace.as_deref(),
        runner: &own,
    };
    if args.print {
        if args.purpose.replace.is_some() {
            context.print_warning("these commands remove the old member without a proof that this node works");
        }
        return print(&Plan::documented(&input).with_kubeadm_arguments(&arguments), args.purpose.standby, secrets, context);
    }
    // Unreadable patches are refused before kubeadm has written anything.
    defaults.node.patches.clone_from(&join.kubeadm.patches);
    layered(&defaults, &documents).node.read_patches()?;
    signals::begin();
    join.warn_if_insecure(context);
    let state = join.cluster.locate_state(&defaults)?.member(&member.planned.name);
    let context = Context { defaults, renderer: context.renderer.with_flags(&implied), ..context.clone() };
    let order = NodeOrder {
        purpose: args.purpose.resolve(),
        secrets,
        documents,
        discovery,
        program: program.clone(),
        input,
        kubeadm_arguments: &arguments,
        typed: given(typed_words(&context)).collect(),
        state,
        has_endpoints: !join.cluster.endpoints.is_empty(),
        needs_image: !named_image && context.defaults.node.image.is_none(),
        api_port: args.line.read_api_port(),
        hosts: member
            .planned
            .peer_urls
            .iter()
            .map(|url| host(url).to_owned())
            .chain([member.planned.name.clone()])
            .collect(),
        chosen_address: member.chosen_address.clone().map(|chosen| (chosen, join.name_address_setting())),
    };
    let outcome = kubeadm_join::run(order, &join, &context).await?;
    if outcome == Outcome::Accepted {
        print_result(outcome, "the node is prepared for its join".to_owned(), false, &context);
    }
    Ok(outcome.into())
}

/// Reads the documents of `--config`, which must describe a joining node.
fn read_documents(line: &JoinLine, join: &JoinRequest) -> Result<(Documents, Discovery), Failure> {
    let Some(NodeFile { documents, discovery, .. }) = join.kubeadm.read_file(NodeKind::Join)? else {
        return Ok((no_documents(), line.read_discovery()));
    };
    if documents.node.is_none() {
        return Err(Failure::bad_input(format!("{} has no JoinConfiguration", documents.path.display()))
            .hint("add one with a section `controlPlane`: `kubeadm join` needs it"));
    }
    Ok((documents, discovery))
}
