//! `runner watch`

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use runner_telemetry::WatchMetrics;

use self::cluster::Watched;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::signals;
use crate::cli::wiring::promotions::PromotionArgs;
use crate::config::policy::{HumanDuration, Watch};
use crate::pipeline::{Failure, Selector};

mod cluster;
mod health;
mod list;
mod policy;

/// Arguments of `runner watch`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The learners, by name or id, or by their Nodes as `label:KEY[=VALUE]` or `annotation:KEY[=VALUE]`; they need not exist
    /// yet
    #[arg(value_name = "MEMBER")]
    members: Vec<Selector>,
    /// Promote every learner
    #[arg(long, conflicts_with = "members")]
    all: bool,
    /// A member that is left alone, named likewise (until it has started, only by id): a learner gets no vote, and a voter that
    /// is down keeps its place; may be given several times
    #[arg(long, value_name = "MEMBER")]
    except: Vec<Selector>,
    /// Promote nobody while the cluster has this many voters; an odd number survives the most losses for its size
    /// [default: 3]
    #[arg(long, value_name = "NUMBER")]
    voters: Option<u16>,
    /// Remove a learner that has been added and not started for this long, at least 10m; runner must reach the members'
    /// peer ports [default: never]
    #[arg(long, value_name = "TIME", conflicts_with = "members")]
    remove_unstarted: Option<HumanDuration>,
    /// Remove a voter that has been down for this long, at least 10m, once a learner is ready to take its place; runner must
    /// reach the members' peer ports [default: never]
    #[arg(long, value_name = "TIME")]
    replace_lost: Option<HumanDuration>,
    /// Watch all clusters in this file, each with its own endpoints, certificates and policy; no ETCDCTL_ variable for those
    /// may be set
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["pki_dir", "CertificateArgs", "user", "password_file", "kubeconfig", "kubernetes", "node_name"]
    )]
    clusters: Option<PathBuf>,
    /// Answer /livez, /readyz and /metrics at this address, for example 127.0.0.1:2383; anybody who reaches it sees the names
    /// of clusters, members and plugins
    #[arg(long, value_name = "IP:PORT")]
    health_address: Option<SocketAddr>,
    #[command(flatten)]
    promotion: PromotionArgs,
}

const EXAMPLES: &str = "\
Examples:
  runner watch cp-4                    promote cp-4 as soon as it has caught up
  runner watch --all                   keep 3 voters: a standby learner takes the place of a voter that is removed
  runner watch --all --voters 5 --except backup
  runner watch --all --remove-unstarted 1h --replace-lost 1h
  runner watch label:example.com/etcd=voter --except annotation:example.com/maintenance
  runner watch --all --clusters clusters.yaml

It runs until Ctrl-C or SIGTERM. Each promotion is like that of `runner promote`, and waits for joins by runner that are in progress. \
It may run on several machines at the same time.";

pub(crate) async fn run(mut args: Args, context: &Context) -> CommandResult {
    if args.promotion.has_override() {
        return Err(Failure::bad_input("--override-policy: a watcher would override the policy for as long as it runs")
            .hint("give it to the one command that is urgent, such as `promote` or `replace`"));
    }
    let metrics = Arc::new(WatchMetrics::new(context.defaults.distribution.version()));
    let mut context = context.clone();
    context.telemetry.watch = Some(Arc::clone(&metrics));
    let context = &context;
    // A mistake in the variables must not first show when a voter is replaced.
    context.telemetry.start_traces(&context.defaults.distribution, context.printer);

    let stop = signals::listen_for_watcher(context.printer);
    if let Some(file) = &args.clusters {
        let clusters = list::read(file, &args, context)?;
        let _probes = health::serve(args.health_address, clusters.iter().map(Watched::health).collect(), metrics).await?;
        list::watch(clusters, &stop).await?;
    } else {
        args.promotion.use_own_member(context).await?;
        let cluster = Watched::new(&args, None, context.clone())?;
        let _probes = health::serve(args.health_address, vec![cluster.health()], metrics).await?;
        cluster.watch(stop).await?;
    }
    context.printer.say("stopped");
    Ok(ExitStatus::Success)
}

impl Args {
    /// Returns what the policy says, overridden by the arguments. If it is a listed cluster's `own` policy, the arguments
    /// only fill its gaps: they were given for all clusters.
    ///
    /// # Errors
    ///
    /// Fails if they name no learners, or if a value is out of range.
    fn over(&self, policy: Watch, own: bool) -> Result<Watch, Failure> {
        fn first<T>(own: bool, policy: Option<T>, argument: Option<T>) -> Option<T> {
            if own { policy.or(argument) } else { argument.or(policy) }
        }
        if own && policy.all == Some(false) && policy.members.is_empty() {
            return Err(Failure::bad_input("its policy has `all: false` and no `members`, so there is nothing to watch")
                .hint("take the cluster off the list, or name its learners in the policy"));
        }
        let policy = if own && (policy.all.is_some() || !policy.members.is_empty()) {
            policy
        } else if own {
            Watch { all: Some(self.all), members: self.members.clone(), ..policy }
        } else if self.all {
            Watch { all: Some(true), members: Vec::new(), ..policy }
        } else if self.members.is_empty() {
            policy
        } else {
            // The policy removes nobody for these learners, and a name on the command line beats the same among its
            // exceptions.
            let beaten =
                |except: &Selector| self.replace_lost.is_none() && !except.needs_node() && self.members.contains(except);
            let except = policy.except.into_iter().filter(|except| !beaten(except)).collect();
            Watch { members: self.members.clone(), except, voters: policy.voters, ..Watch::default() }
        };
        if policy.all != Some(true) && policy.members.is_empty() {
            return Err(Failure::bad_input("which learners are to be promoted?")
                .hint("name them, or give --all, or write `watch: {all: true}` into the policy's spec"));
        }
        Self::valid(Watch {
            except: [policy.except, self.except.clone()].concat(),
            voters: first(own, policy.voters, self.voters),
            remove_unstarted: first(own, policy.remove_unstarted, self.remove_unstarted)
                .filter(|_| !own || policy.members.is_empty()),
            replace_lost: first(own, policy.replace_lost, self.replace_lost),
            ..policy
        })
    }

    /// The policy's own values were checked when it was read, so an invalid one is an argument's.
    fn valid(watch: Watch) -> Result<Watch, Failure> {
        let flag = |key| match key {
            "removeUnstarted" => "--remove-unstarted",
            "replaceLost" => "--replace-lost",
            _ => "--voters",
        };
        match watch.trouble() {
            Some((key, what)) => Err(Failure::bad_input(format!("{}: {what}", flag(key)))),
            None => Ok(watch),
        }
    }
}
