//! Watches a list of clusters. Each has its own task and connections, and none waits for another.

use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use runner_core::pipeline::Interrupt;
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message};
use runner_node::request::change::ChangeRequest;
use runner_report::Printer;
use tokio::time::sleep;

use super::Args;
use super::cluster::Watched;
use super::health::State;
use crate::cli::invocation::context::Context;
use runner_node::request::cluster_list::{allow_files, read_entries};

/// The time between the starts of two clusters, so that their handshakes and looks do not all come at once.
const STAGGER: Duration = Duration::from_millis(20);

/// Reads the list and every cluster's policy. Sends no request.
pub(super) fn read(
    file: &Path,
    mut request: ChangeRequest,
    args: &Args,
    context: &Context,
) -> Result<Vec<Watched>, Failure> {
    let mut clusters = Vec::new();
    for entry in &read_entries(file, &request.cluster, &context.defaults)? {
        let name = &entry.name.0;
        // The list is read once, and its names are needed until the program ends.
        let printer = Printer { cluster: Some(name.clone().leak()), ..context.printer };
        let context = Context { printer, renderer: context.renderer.for_entry(entry), ..context.clone() };
        request.policy.watch = Some(args.to_flags(entry.policy.is_some()));
        let watched = request.prepare_entry(entry, &context).and_then(|cluster| Watched::new(cluster, context));
        clusters.push(watched.map_err(|mut failure| {
            failure.message = message!("the cluster {name}: {}", failure.message);
            failure
        })?);
    }
    allow_files(clusters.len())?;
    Ok(clusters)
}

/// Watches until it is stopped, or until no cluster is left.
///
/// # Errors
///
/// Fails at that end if a cluster was given up.
pub(super) async fn watch(clusters: Vec<Watched>, stop: &Interrupt) -> Result<(), Failure> {
    let each = clusters.into_iter().zip(0..).map(|(cluster, number)| async move {
        let (context, health) = (cluster.output.get_context().clone(), cluster.output.health.clone());
        stop.undo.run_until_cancelled(sleep(STAGGER * number)).await;
        let why = match tokio::spawn(cluster.watch(stop.clone())).await {
            Ok(ended) => ended.err()?.problem.message,
            Err(panic) => message!("a bug in runner (please report it): {panic}"),
        };
        health.set(State::Ended);
        let problem = Problem::new(why).hint("this cluster is no longer watched: check its entry, and restart the watcher");
        context.renderer.print_error(&problem, context.printer);
        context.printer.cluster
    });
    let given_up: Vec<_> = join_all(each).await.into_iter().flatten().collect();
    if given_up.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Outcome::Unreachable, format!("these clusters were given up: {}", given_up.join(", "))))
}
