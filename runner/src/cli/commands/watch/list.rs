//! Watches a list of clusters. Each has its own task and connections, and none waits for another.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use runner_node::paths::absolute;
use runner_node::policy::choice::is_policy;
use runner_node::setup::etcd_user::{PASSWORD, USER};
use runner_node::urls::endpoint;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::time::sleep;

use super::Args;
use super::cluster::Watched;
use super::health::State;
use crate::cli::invocation::context::Context;
use crate::config::clusters::{ClusterEntry, ClusterList};
use crate::pipeline::{Failure, Interrupt, Outcome};
use crate::report::Printer;

/// The time between the starts of two clusters, so that their handshakes and looks do not all come at once.
const STAGGER: Duration = Duration::from_millis(7);

/// The open files that a cluster of five voters needs if its members' metrics are read, and those for everything else.
const FILES_EACH: u64 = 12;
const FILES_BESIDES: u64 = 128;

/// Reads the list and every cluster's policy. Sends no request.
pub(super) fn read(file: &Path, args: &Args, context: &Context) -> Result<Vec<Watched>, Failure> {
    refuse_shared(args)?;
    crate::kubernetes::client::forbid_programs();
    let list = ClusterList::read(&absolute(file.to_owned())).map_err(Failure::bad_input)?;
    let insecure = args.promotion.cluster.trust.plain().clients;
    let (mut clusters, mut urls) = (Vec::new(), BTreeMap::new());
    for (i, entry) in list.clusters.iter().enumerate() {
        let name = &entry.name.0;
        let mistake = |key, what: String| Failure::bad_input(list.diagnostic(i, key, what));
        let placed = |key, mut failure: Failure| {
            failure.message = list.diagnostic(i, key, failure.message.trim_start_matches("--endpoints: ")).to_string();
            failure
        };
        for url in &entry.endpoints {
            let url = endpoint(url, insecure).map_err(|failure| placed("endpoints", failure))?;
            if let Some(other) = urls.insert(url.clone(), name).filter(|other| *other != name) {
                return Err(mistake("endpoints", format!("{url} is already an endpoint of {other}")));
            }
        }
        if let Some((key, what)) = trouble(entry, insecure, context) {
            return Err(mistake(key, what));
        }
        // The list is read once, and its names are needed until the program ends.
        let printer = Printer { cluster: Some(name.clone().leak()), ..context.printer };
        let watched = Watched::new(
            args,
            Some(entry),
            Context { printer, commands: context.commands.for_entry(entry), ..context.clone() },
        );
        clusters.push(watched.map_err(|mut failure| {
            failure.message = format!("the cluster {name}: {}", failure.message);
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
        let (printer, health) = (cluster.printer(), cluster.health());
        stop.undo.run_until_cancelled(sleep(STAGGER * number)).await;
        let why = match tokio::spawn(cluster.watch(stop.clone())).await {
            Ok(ended) => ended.err()?.problem.message,
            Err(panic) => format!("a bug in runner (please report it): {panic}"),
        };
        health.set(State::Ended);
        printer
            .print_error(&why, &["this cluster is no longer watched: check its entry, and restart the watcher".to_owned()]);
        printer.cluster
    });
    let given_up: Vec<_> = join_all(each).await.into_iter().flatten().collect();
    if given_up.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Outcome::Unreachable, format!("these clusters were given up: {}", given_up.join(", "))))
}

/// Refuses what is meant for one cluster: its password must not be sent to the others.
fn refuse_shared(args: &Args) -> Result<(), Failure> {
    let cluster = &args.promotion.cluster;
    let set = |variable| (variable, std::env::var_os(variable).is_some());
    let given = [
        ("--endpoints or ETCDCTL_ENDPOINTS", !cluster.endpoints.is_empty()),
        ("--cacert or ETCDCTL_CACERT", cluster.trust.cacert.is_some()),
        ("--cert or ETCDCTL_CERT", cluster.trust.cert.is_some()),
        set(USER),
        set(PASSWORD),
    ];
    given.into_iter().find(|(_, given)| *given).map_or(Ok(()), |(what, _)| {
        Err(Failure::bad_input(format!("--clusters cannot be used with {what}"))
            .hint("omit the flag or unset the variable: each cluster of the list has its own"))
    })
}

/// Returns a key of the entry that cannot be used, and why.
fn trouble(entry: &ClusterEntry, insecure: bool, context: &Context) -> Option<(&'static str, String)> {
    if !insecure && entry.pki_dir.is_none() && (entry.cacert.is_none() || entry.cert.is_none()) {
        return Some(("pkiDir", "give `pkiDir`, or `cacert`, `cert` and `key`".to_owned()));
    }
    if insecure && entry.pki_dir.is_some() {
        return Some(("pkiDir", "--insecure turns TLS off for every cluster of the list".to_owned()));
    }
    if entry.policy.as_deref().is_some_and(|path| !is_policy(path)) {
        return Some(("policy", "a policy is a file whose name ends in .yaml or .yml".to_owned()));
    }
    if let Some(path) = entry.kubeconfig.as_ref().filter(|path| !path.is_file()) {
        return Some(("kubeconfig", format!("there is no file {}", path.display())));
    }
    let profile = context.defaults.profile.as_ref()?;
    let keys = [
        ("endpoints", "--endpoints", true),
        ("pkiDir", "--pki-dir", entry.pki_dir.is_some()),
        ("cacert", "--cacert", entry.cacert.is_some()),
        ("cert", "--cert", entry.cert.is_some()),
        ("key", "--key", entry.key.is_some()),
        ("user", "--user", entry.user.is_some()),
        ("passwordFile", "--password-file", entry.password_file.is_some()),
        ("kubeconfig", "--kubeconfig", entry.kubeconfig.is_some()),
        ("policy", "--plugins", entry.policy.is_some()),
    ];
    profile.profile.banned.iter().find_map(|banned| {
        let (key, flag, _) = keys.into_iter().find(|(_, flag, given)| *given && *flag == banned.flag.0)?;
        Some((key, format!("{flag} is banned by the profile {}: {}", profile.title(), banned.reason.0)))
    })
}

/// Raises the limit of open files as far as it goes. Fails if that is too few: without a socket, every member looks down.
fn allow_files(clusters: usize) -> Result<(), Failure> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // The old limit may be enough.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    let needed = FILES_BESIDES + FILES_EACH * clusters as u64;
    match getrlimit(Resource::Nofile).current {
        Some(limit) if limit < needed => {
            Err(Failure::bad_input(format!("this list needs up to {needed} open files, and the limit is {limit}"))
                .hint("raise the hard limit (`ulimit -Hn`, or LimitNOFILE in a systemd unit), or split the list"))
        }
        _ => Ok(()),
    }
}
