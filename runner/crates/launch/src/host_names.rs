//! Checks where the host names in a new member's URLs lead. Its addresses are checked by listening
//! on them, but for a name etcd listens on every address.

use std::net::SocketAddr;
use std::time::Duration;

use ::url::{Host, Url};
use runner_core::code::Code;
use runner_core::text::get_authority;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::listens_here;
use runner_core::Finding;
use runner_core::cluster::Member;
use runner_core::terms::Severity;

/// Long enough for the second name server: the resolver waits 5 s for the first.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(7);

/// The code of a name that leads neither to this node nor to a member.
const FOREIGN: Code = Code::NameLeadsElsewhere;
/// The code of a name without an address.
const UNKNOWN: Code = Code::NameNotResolved;

/// Checks the URLs of a member that will run on this node.
pub(super) async fn check(peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
    let (mut of_peers, mut of_clients) =
        tokio::join!(check_urls("--peer-url", peer_urls, others), check_urls("--client-url", client_urls, others));
    // One client URL is enough for the join. Another may be meant for clients in another network.
    if of_clients.iter().filter(|finding| finding.severity == Severity::Error).count() < client_urls.len() {
        of_clients.iter_mut().for_each(|finding| finding.severity = Severity::Warning);
    }
    of_peers.append(&mut of_clients);
    of_peers
}

/// Checks the URLs of a member that somebody else starts. It may run on another machine, or in a
/// container whose name exists only once it runs.
pub(super) async fn check_external(peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
    let mut findings = check(peer_urls, client_urls, others).await;
    findings.retain(|finding| finding.code != FOREIGN);
    findings.iter_mut().filter(|finding| finding.code == UNKNOWN).for_each(|finding| finding.severity = Severity::Warning);
    findings
}

async fn check_urls(flag: &str, urls: &[String], others: &[Member]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for url in urls {
        findings.extend(check_url(flag, url, others).await);
    }
    findings
}

async fn check_url(flag: &str, url: &str, others: &[Member]) -> Option<Finding> {
    let parsed = Url::parse(url).ok()?;
    let Host::Domain(name) = parsed.host()? else { return None };
    let finding = |severity, code: Code, what: String, condition: &str| {
        Finding::new(severity, code, format!("the name {name} in {url} {what}"))
            .with_remedy(format!("{condition}make {name} lead to the new member in DNS or /etc/hosts, or correct {flag}"))
    };

    let addresses = match resolve(url).await {
        Ok(addresses) => addresses,
        Err(why) => return Some(finding(Severity::Error, UNKNOWN, format!("cannot be resolved: {why}"), "")),
    };
    let (own, foreign): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| listens_here(&format!("http://{address}")));
    let first = foreign.first()?.ip();
    if let Some((address, member)) = find_owner(url, &foreign, others).await {
        let what = format!("leads to {address}, which belongs to the member {member}");
        return Some(finding(Severity::Error, Code::NameOfAnotherMember, what, ""));
    }
    let what = format!("leads to {first}, which is not an address of this node");
    own.is_empty().then(|| finding(Severity::Warning, FOREIGN, what, "unless that address is forwarded to this node, "))
}

/// Returns one of these addresses that a member advertises, and the member's name. A member whose
/// own name has no address is left out: it may be the one that is gone.
async fn find_owner(url: &str, addresses: &[SocketAddr], members: &[Member]) -> Option<(SocketAddr, String)> {
    let mut lookups = JoinSet::new();
    for member in members {
        // Members may share a client URL on purpose, and equal peer URLs have their own check.
        for theirs in member.peer_urls.iter().chain(&member.client_urls).filter(|theirs| *theirs != url) {
            let theirs = theirs.clone();
            let label = member.label();
            lookups.spawn(async move { (label, resolve(&theirs).await.unwrap_or_default()) });
        }
    }
    while let Some(Ok((label, theirs))) = lookups.join_next().await {
        if let Some(address) = theirs.into_iter().find(|address| addresses.contains(address)) {
            return Some((address, label));
        }
    }
    None
}

async fn resolve(url: &str) -> Result<Vec<SocketAddr>, String> {
    match timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host(get_authority(url))).await {
        Ok(Ok(addresses)) => Ok(addresses.collect()),
        Ok(Err(error)) => Err(error.to_string().trim_start_matches("failed to lookup address information: ").to_lowercase()),
        Err(_) => Err(format!("no answer within {}", humantime::format_duration(LOOKUP_TIMEOUT))),
    }
}
