//! `runner plan`

use runner_core::Failure;
use runner_core::cluster::View;
use runner_core::cluster::oracle::{Forecast, Link, MemberChange, NEWCOMER, Situation};
use runner_core::diagnosis::{Links, find_out_of_reach};
use runner_core::pipeline::find_member;
use runner_core::terms::Outcome;
use runner_report::plan;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use runner_report::text::fit_lines;

/// Arguments of `runner plan`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Remove this member, by name or id
    #[arg(long, value_name = "MEMBER")]
    remove: Vec<String>,
    /// Promote this learner, by name or id
    #[arg(long, value_name = "MEMBER")]
    promote: Vec<String>,
    /// Add a learner and promote it, after the other changes; the default if no change is given
    #[arg(long)]
    join: bool,
    /// Assume that this member is down, by name or id
    #[arg(long, value_name = "MEMBER")]
    down: Vec<String>,
    /// A peer URL of the member that joins
    #[arg(long, value_name = "URL", default_value = "https://new-member:2380")]
    peer_url: Vec<String>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
Examples:
  runner plan                          can a member join now, and what does the cluster survive then?
  runner plan --down cp-2              and if cp-2 were down?
  runner plan --remove cp-2 --join     replace cp-2: is that the right order?

Exit status: 0 if etcd accepts every change, 10 if it refuses one.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let mut request = args.cluster.to_request(&args.state);
    request.use_own_member(context).await?;
    let settings = request.kubernetes.settings(&context.defaults, "", false)?;
    let endpoints = request.find(settings.as_ref(), context).await?.endpoints;
    let cluster = request.trust.connect_reader(context)?;
    let view = View::read(&*cluster, &endpoints)
        .await
        .map_err(|error| Failure::cluster("cannot read the cluster", &error).with_outcome(Outcome::Unreachable))?;
    for voter in view.voters().filter(|voter| voter.status.is_ok() && !voter.healthy()) {
        context.printer.print_warning(&format!(
            "{} answers but does not work with the leader: it counts as down here, although etcd may count it as connected",
            voter.member.label()
        ));
    }
    let down = args.down.iter().map(|who| find_member(&view, who).map(|m| m.member.id)).collect::<Result<Vec<_>, _>>()?;
    let (links, out_of_reach) = tokio::join!(Links::observe(&*cluster, &view), find_out_of_reach(&*cluster, &view));
    let mut situation = Situation::of(&view);
    for peer in situation.members.iter_mut().filter(|peer| out_of_reach.contains(&peer.member.id)) {
        peer.link = Link::Settled;
        context.printer.print_warning(&format!(
            "{} takes part in the cluster, but does not answer this machine: runner's own proof of a change cannot count on it",
            peer.member.label()
        ));
    }
    let renderer = context.renderer.for_run(&endpoints, &request.trust.trust(&context.defaults));
    let forecasts = forecasts(situation.without(&down), &links, &args.changes(&view)?);
    let forecasts = Vec::from_iter(forecasts.into_iter().map(|forecast| forecast.render(&renderer)));
    let shown = match context.global.output {
        Output::Text => fit_lines(&plan::text(&forecasts, context.printer.stdout.style), context.printer.stdout.width),
        Output::Json => format!("{:#}", plan::json(&forecasts)),
    };
    // It is not an error if nothing reads stdout any more.
    let _ = context.printer.data(&shown);
    Ok(if forecasts.iter().all(Forecast::accepted) { ExitStatus::Success } else { Outcome::CheckRefused.into() })
}

impl Args {
    /// Returns the changes to forecast, in the safe order: removals, promotions, then the join.
    fn changes(&self, view: &View) -> Result<Vec<MemberChange>, Failure> {
        let removes = self.remove.iter().map(|who| find_member(view, who).map(|m| MemberChange::Remove(m.member.id)));
        let promotes = self.promote.iter().map(|who| find_member(view, who).map(|m| MemberChange::Promote(m.member.id)));
        let mut changes = removes.chain(promotes).collect::<Result<Vec<_>, _>>()?;
        if self.join || changes.is_empty() {
            changes.extend([MemberChange::AddLearner(self.peer_url.clone()), MemberChange::Promote(NEWCOMER)]);
        }
        Ok(changes)
    }
}

/// Forecasts each change in the situation that the previous one leaves. Stops after a refusal.
fn forecasts(mut situation: Situation, links: &Links, changes: &[MemberChange]) -> Vec<Forecast> {
    let mut told = Vec::new();
    for change in changes {
        let forecast = links.forecast(&situation, change);
        let accepted = forecast.accepted();
        told.push(forecast);
        if !accepted {
            break;
        }
        situation = situation.after(change);
    }
    told
}
