//! `runner remove`

use super::cluster_args::ClusterArgs;
use super::confirm::confirmed;
use super::context::{CommandResult, Context};
use super::plan::member;
use super::plugin_args::PluginArgs;
use super::promotions::PromotionArgs;
use super::signals;
use super::state_dir::StateArgs;
use crate::pipeline::{Failure, Outcome, Purpose, Replaced, observe_led, removable, takes_part};
use crate::report::plan;

/// Arguments of `runner remove`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(super) struct Args {
    /// The member, by name or id
    member: String,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
To replace a voter whose machine is lost, remove it first, and then join the new node:
  runner remove cp-2
  runner join                          on the new node

runner refuses if the other voters that are running would be no quorum, and while a node is joining with runner. \
Of a policy, the backup and the notifiers apply.";

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let mut cluster = PromotionArgs::new(args.cluster, args.plugins, args.state).prepare(context)?;
    cluster.find().await?;
    let client = cluster.trust.cluster()?;
    let view = observe_led(&*client, &cluster.endpoints).await?;
    let seen = member(&view, &args.member)?;
    let id = seen.member.id;
    let forecast = removable(&view, id)?;
    let (label, runs) = (seen.member.label(), takes_part(&*client, &view, seen).await);
    let printer = context.printer;
    printer.say(&plan::text(&[forecast], printer.stderr.style));
    if !args.yes {
        let running = if runs { ", which is running," } else { "" };
        let question = format!("Remove {label} ({id}){running} for good? Its data can never be used again.");
        match confirmed(context, &question) {
            Some(true) => {}
            Some(false) => return Err(Failure::bad_input(format!("{label} was not removed"))),
            None => {
                return Err(Failure::bad_input(format!("{label} was not removed: there is no terminal to ask on"))
                    .hint("give --yes to remove it without a question"));
            }
        }
    }
    let chosen = Replaced { member: seen.member.clone(), first: !runs };
    let outcome = cluster.remove(chosen, Purpose::Removal, signals::listen_for_removal(printer), context).await?;
    if outcome == Outcome::Removed && runs {
        printer.say("its etcd stops by itself; before its node joins again, move its data directory aside");
    }
    Ok(outcome.into())
}
