//! `runner snapshot`

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use runner_core::diagnosis::choose_snapshot_source;
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_policy::paths::absolute;
use runner_report::human;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::signals;
use runner_node::workflows::inquiry::Inquiry;

/// How often the progress is shown.
const TELL_EVERY: Duration = Duration::from_secs(2);

/// Arguments of `runner snapshot`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The new file; as with etcdctl, the word `save` may stand before it
    file: PathBuf,
    /// The new file, after `save`
    #[arg(hide = true, value_name = "FILE")]
    file_after_save: Option<PathBuf>,
    /// Save nothing and exit with 13 if no member has a quorum; this is the default
    #[arg(long)]
    require_quorum: bool,
    /// If no member has a quorum, save the survivor with the newest data; the snapshot may lack committed writes
    #[arg(long, conflicts_with = "require_quorum")]
    without_quorum: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXAMPLES: &str = "\
The database comes from a healthy follower, or from the leader if there is none, and has every write that was acknowledged \
before the command began. `etcdutl snapshot restore` reads the file, which holds every secret of the cluster.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let file = match args.file_after_save {
        None => args.file,
        Some(file) if args.file.as_os_str() == "save" => file,
        Some(_) => {
            return Err(Failure::bad_input(format!(
                "{} is no action of this command, which only saves",
                args.file.display()
            ))
            .hint(message!("to save a snapshot, run {}", runner!(Snapshot, "FILE")))
            .hint(message!("to see what a restore would do, run {}", runner!(Recover, "--snapshot", "FILE", "--dry-run"))));
        }
    };
    signals::begin();
    let Inquiry { client: cluster, known, .. } = Inquiry::prepare(args.cluster.to_request(&args.state), context).await?;
    let chosen = choose_snapshot_source(&*cluster, &known, args.without_quorum).await?;
    let source = chosen.source;
    if !chosen.has_quorum {
        context.printer.print_warning(&format!(
            "{} has the newest data of the members that answer, but no quorum: the snapshot may lack committed writes",
            source.name
        ));
    }
    let (printer, file, began) = (context.printer, absolute(file), Instant::now());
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
        saved = runner_database::save(&cluster.etcd, &source, &file, &tell) => saved,
    };
    let bytes = saved.map_err(|problem| problem.into_failure(Outcome::RolledBack))?;
    let (name, path) = (source.name, file.display());
    if context.global.output == Output::Json {
        let said = serde_json::json!({ "file": file, "bytes": bytes, "member": source.id, "hasQuorum": chosen.has_quorum });
        let _ = context.printer.data(&format!("{said:#}"));
    }
    printer.say(&format!("saved {} of {name} in {path} after {}", human::bytes(bytes), human::duration(began.elapsed())));
    Ok(ExitStatus::Success)
}
