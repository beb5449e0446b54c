//! `runner promote`

use super::confirm::confirmed;
use super::context::{CommandResult, Context};
use super::exit_status::ExitStatus;
use super::output::print_result;
use super::plan::member;
use super::promotions::PromotionArgs;
use super::signals;
use crate::cluster::{Cluster, Member, View};
use crate::pipeline::{Failure, Outcome, observe_led, removable, surely_takes_part};

/// Arguments of `runner promote`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(super) struct Args {
    /// The learner, by name or id
    member: String,
    /// Promote it in the place of this voter (a name or an id), which is down, and leaves the cluster for good right before
    #[arg(long, value_name = "MEMBER")]
    replace: Option<String>,
    /// Do not ask before a voter is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
    #[command(flatten)]
    promotion: PromotionArgs,
}

const EXAMPLES: &str = "\
The learner may run on any machine, and may have been added by any tool:
  runner promote cp-4 --endpoints https://10.0.0.1:2379
  runner promote cp-4 --replace cp-2 --endpoints https://10.0.0.1:2379

It becomes a voter once it has caught up, and has applied an entry that runner writes as a test. Until then, or until the voter that it replaces has left, Ctrl-C leaves everything as it is.";

pub(super) async fn run(mut args: Args, context: &Context) -> CommandResult {
    args.promotion.use_own_member(context).await?;
    let mut promotions = args.promotion.prepare(context)?;
    promotions.find().await?;
    let cluster = promotions.trust.cluster()?;
    let view = observe_led(&*cluster, &promotions.endpoints).await?;
    let seen = member(&view, &args.member)?;
    let its = &seen.member;
    if its.voter() && args.replace.is_some() {
        let text = format!("{} is a voter already, and takes nobody's place", its.label());
        return Err(Failure::new(Outcome::CheckRefused, text));
    }
    if its.voter() {
        print_result(Outcome::Joined, format!("{} is a voter already", its.label()), false, context);
        return Ok(ExitStatus::Success);
    }
    if !its.started() {
        return Err(Failure::new(Outcome::CheckRefused, format!("{} was added, but its etcd has not started", its.label()))
            .hint("start it first; if its node joins with runner, `runner join` on that node does both"));
    }
    let lost = match &args.replace {
        Some(old) => Some(agreed(&*cluster, &view, old, &its.label(), args.yes, context).await?),
        None => None,
    };
    Ok(promotions.promote(seen, lost, |_| signals::listen_for_promotion(context.printer), context).await?.into())
}

/// Returns the voter that makes way, if it is down and the operator agrees.
async fn agreed(
    cluster: &dyn Cluster,
    view: &View,
    old: &str,
    new: &str,
    agrees: bool,
    context: &Context,
) -> Result<Member, Failure> {
    let seen = member(view, old).map_err(|missing| {
        missing.hint(format!("if it has left already, run the command without --replace: {new} gets its vote"))
    })?;
    let label = seen.member.label();
    if !seen.member.voter() {
        return Err(Failure::bad_input(format!("--replace: {label} is a learner, and has no vote to give up")));
    }
    if surely_takes_part(cluster, view, seen).await? {
        let hint = match seen.healthy() {
            true => format!(
                "once all voters are healthy, promote {new} without --replace, and then `runner remove {}`",
                seen.member.id
            ),
            false => "the leader hears from it: let this machine reach its client URL; or stop it first, if it is to leave"
                .to_owned(),
        };
        return Err(Failure::new(Outcome::CheckRefused, format!("--replace: {label} is running")).hint(hint));
    }
    removable(view, seen.member.id)?;
    let question = format!("{label} ({}) is down. Remove it for good, right before {new} gets its vote?", seen.member.id);
    match agrees.then_some(true).or_else(|| confirmed(context, &question)) {
        Some(true) => Ok(seen.member.clone()),
        Some(false) => Err(Failure::bad_input("nothing was changed")),
        None => Err(Failure::bad_input(format!("{label} was not replaced: there is no terminal to ask on"))
            .hint("give --yes to replace it without a question")),
    }
}
