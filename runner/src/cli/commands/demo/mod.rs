//! `runner demo`: two joins that succeed and one that is refused, with real etcd on this machine.

use std::path::PathBuf;

use runner_core::terms::Outcome;
use runner_core::{Failure, message};
use runner_host as plugins;
use runner_host::PluginSource;
use runner_node::member::process::identify_program;

use self::play::Play;
use self::stage::Stage;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::signals;

mod child;
mod fill;
mod play;
mod record;
mod stage;
mod summary;
mod writer;

/// The demo's plugins, by file name: a health check, a promotion criterion and a notifier.
const PLUGINS: [&str; 3] = ["version-window", "steady-sync", "run-summary"];

/// Arguments of `runner demo`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The etcd binary [default: the one on the PATH]
    #[arg(long, value_name = "FILE", env = "RUNNER_ETCD")]
    etcd: Option<PathBuf>,
    /// Plugins for the joins, besides or in place of the built-in version-window, steady-sync and run-summary
    #[arg(long, value_name = "PATH", num_args = 1.., value_delimiter = ',')]
    plugins: Vec<PathBuf>,
    /// How much data is in the cluster before the first join; every member keeps it on disk twice, below TMPDIR
    // etcd refuses writes when its database reaches 2 GiB.
    #[arg(long, value_name = "MB", default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1500))]
    megabytes: u64,
    /// Leave the cluster running at the end, and print how to use it and how to stop it
    #[arg(long)]
    keep: bool,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let etcd = args.etcd.unwrap_or_else(|| "etcd".into());
    let (etcd, version) = identify_program(etcd);
    let Some(version) = version else {
        return Err(Failure::bad_input(format!("the demo needs etcd, but `{}` was not found or does not work", etcd.display()))
            .hint("on Debian or Ubuntu, this gets one without starting a service: `apt-get download etcd-server && dpkg -x etcd-server_*.deb etcd-server && export RUNNER_ETCD=\"$PWD/etcd-server/usr/bin/etcd\"`")
            .hint("elsewhere, unpack a release from https://github.com/etcd-io/etcd/releases and give its etcd with --etcd"));
    };
    let plugins = chosen(&args.plugins)?;
    let stage = Stage::new(etcd)?;
    let later = if args.keep { "is kept" } else { "is removed at the end" };
    context.printer.say(&format!("demo with etcd {version} in {}, which {later}", stage.folder().display()));

    let interrupt = signals::listen_for_demo(context.printer);
    let undo = interrupt.undo.clone();
    let mut play = Play::new(context, stage, plugins, interrupt)?;
    let played = play.all(args.megabytes).await;
    let stage = play.over().await;
    if args.keep && !undo.is_cancelled() {
        context.say(stage.how_to_go_on());
        stage.leave();
        return played;
    }
    match (stage.end().await, played) {
        (Ok(()), played) => played,
        (Err(uncleaned), Ok(_)) => Err(uncleaned),
        (Err(uncleaned), Err(first)) => {
            let more = message!("the cleanup failed, too: {}", uncleaned.message);
            Err(first.with_outcome(Outcome::Stuck).hint(more))
        }
    }
}

/// Returns the given plugins, and those of [`PLUGINS`] that are not among them.
fn chosen(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut found = plugins::find(paths).map_err(Failure::bad_input)?;
    let names: Vec<String> = found.iter().map(|path| PluginSource { path: path.clone(), name: None }.name()).collect();
    let missing = PLUGINS.into_iter().filter(|plugin| !names.iter().any(|name| name == plugin));
    found.extend(missing.map(|name| PathBuf::from(format!("builtin:{name}"))));
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_given_plugin_replaces_the_built_in_one_of_its_name() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("steady-sync.wasm");
        std::fs::write(&file, "").unwrap();
        let expected = [file.clone(), "builtin:version-window".into(), "builtin:run-summary".into()];
        assert_eq!(chosen(&[file]).unwrap(), expected);
    }
}
