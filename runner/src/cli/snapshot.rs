//! `runner snapshot`

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::cluster_args::ClusterArgs;
use super::context::{CommandResult, Context, Output};
use super::exit_status::ExitStatus;
use super::paths::absolute;
use super::signals;
use super::state_dir::StateArgs;
use crate::pipeline::{Failure, Outcome, backup_source, observe_led};
use crate::report::human;
use crate::seed;

/// How often the progress is shown.
const TELL_EVERY: Duration = Duration::from_secs(2);

/// Arguments of `runner snapshot`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(super) struct Args {
    /// The new file
    file: PathBuf,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
Example:
  runner snapshot before-the-upgrade.db

The database comes from a healthy follower, or from the leader if there is none. `etcdutl snapshot restore` reads the file, which holds \
every secret of the cluster.";

pub(super) async fn run(mut args: Args, context: &Context) -> CommandResult {
    signals::begin();
    args.cluster.use_own_member(&args.state, &context.defaults).await?;
    let settings = args.cluster.kubernetes.settings(&context.defaults, "", false)?;
    let endpoints = args.cluster.found(settings.as_ref()).await?.endpoints;
    let cluster = args.cluster.trust.reader(&context.defaults)?;
    let view = observe_led(&*cluster, &endpoints).await?;
    let Some(source) = backup_source(&view) else {
        return Err(Failure::new(Outcome::Unreachable, "no voter is healthy").hint("`runner status` shows why"));
    };
    let (printer, file, began) = (context.printer, absolute(args.file), Instant::now());
    let told = Mutex::new(began);
    let tell = |bytes: u64, all: u64| {
        if let Ok(mut told) = told.lock()
            && told.elapsed() >= TELL_EVERY
        {
            *told = Instant::now();
            printer.say(&format!("{} from {}", human::bytes_of(bytes, all), source.name));
        }
    };
    let saved = tokio::select! {
        biased;
        () = signals::stop_requested() => return Err(Failure::interrupted()),
        saved = seed::save(&cluster, &source, &file, &tell) => saved,
    };
    let bytes = saved.map_err(|problem| problem.ends(Outcome::RolledBack))?;
    let (name, path) = (source.name, file.display());
    if context.global.output == Output::Json {
        let said = serde_json::json!({ "file": file, "bytes": bytes, "member": source.id.to_string() });
        let _ = context.printer.data(&format!("{said:#}"));
    }
    printer.say(&format!("saved {} of {name} in {path} after {}", human::bytes(bytes), human::duration(began.elapsed())));
    Ok(ExitStatus::Success)
}
