//! `runner watch`

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use runner_config::policy::{HumanDuration, Watch};
use runner_core::Failure;
use runner_core::cluster::Selector;
use runner_policy::effective::WatchFlags;
use runner_telemetry::WatchMetrics;

use self::cluster::Watched;
use crate::cli::args::change::ChangeArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::signals;

mod cluster;
mod health;
mod list;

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
    /// Use these arguments only where the section `watch` of the policy says nothing
    #[arg(long)]
    policy_first: bool,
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
    promotion: ChangeArgs,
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

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let mut request = args.promotion.to_request()?;
    if request.policy.override_reason.is_some() {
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
        let clusters = list::read(file, request, &args, context)?;
        let _probes = health::serve(
            args.health_address,
            clusters.iter().map(|cluster| cluster.output.health.clone()).collect(),
            metrics,
        )
        .await?;
        list::watch(clusters, &stop).await?;
    } else {
        request.policy.watch = Some(args.to_flags(false));
        request.cluster.use_own_member(context).await?;
        let cluster = Watched::new(request.prepare(context)?, context.clone())?;
        let _probes = health::serve(args.health_address, vec![cluster.output.health.clone()], metrics).await?;
        cluster.watch(stop).await?;
    }
    context.printer.say("stopped");
    Ok(ExitStatus::Success)
}

impl Args {
    /// `has_own_policy` says whether a list gives the cluster a policy: the arguments were given for all clusters then.
    fn to_flags(&self, has_own_policy: bool) -> WatchFlags {
        let watch = Watch {
            all: self.all.then_some(true),
            members: self.members.clone(),
            except: self.except.clone(),
            voters: self.voters,
            remove_unstarted: self.remove_unstarted,
            replace_lost: self.replace_lost,
        };
        WatchFlags { watch, defers: has_own_policy || self.policy_first }
    }
}
