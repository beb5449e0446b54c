//! Reads and checks a list of clusters, for `watch` and `status`.

use std::collections::BTreeMap;
use std::path::Path;

use crate::connection::etcd_user::{PASSWORD, USER};
use crate::connection::urls::parse_endpoint;
use runner_config::clusters::{ClusterEntry, ClusterList};
use runner_core::Failure;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_policy::request::is_policy;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::cluster::ClusterRequest;

/// The open files that a cluster of five voters needs if its members' metrics are read, and those for everything else.
const FILES_EACH: u64 = 12;
const FILES_BESIDES: u64 = 128;

/// Sends no request.
pub fn read_entries(file: &Path, cluster: &ClusterRequest, defaults: &Defaults) -> Result<Vec<ClusterEntry>, Failure> {
    refuse_shared(cluster)?;
    runner_kubernetes::client::forbid_programs();
    let list = ClusterList::read(&absolute(file.to_owned())).map_err(Failure::bad_input)?;
    let insecure = cluster.trust.plain.clients;
    let mut urls = BTreeMap::new();
    for (i, entry) in list.clusters.iter().enumerate() {
        let name = &entry.name.0;
        let mistake = |key, what: String| Failure::bad_input(list.diagnostic(i, key, what));
        let placed = |key, mut failure: Failure| {
            failure.message = list.diagnostic(i, key, failure.message.quote()).to_string().into();
            failure
        };
        for url in &entry.endpoints {
            let url = parse_endpoint(url, insecure).map_err(|failure| placed("endpoints", failure))?;
            if let Some(other) = urls.insert(url.clone(), name).filter(|other| *other != name) {
                return Err(mistake("endpoints", format!("{url} is already an endpoint of {other}")));
            }
        }
        if let Some((key, what)) = trouble(entry, insecure, defaults) {
            return Err(mistake(key, what));
        }
    }
    Ok(list.clusters)
}

/// Refuses what is meant for one cluster: its password must not be sent to the others.
fn refuse_shared(cluster: &ClusterRequest) -> Result<(), Failure> {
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
fn trouble(entry: &ClusterEntry, insecure: bool, defaults: &Defaults) -> Option<(&'static str, String)> {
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
    let profile = defaults.profile.as_ref()?;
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
pub fn allow_files(clusters: usize) -> Result<(), Failure> {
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
