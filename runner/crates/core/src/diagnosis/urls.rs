//! Finds members that advertise a URL which does not lead to them.

use futures::future::join_all;
use url::{Host, Url};

use super::Cause;
use super::survey::Survey;
use crate::cluster::{Cluster, MemberView, View, leads_here};
use crate::code::Code;
use crate::message::Message;
use crate::terms::Severity;
use crate::text::quote_for_shell;
use crate::{etcdctl, message};

pub(super) const WRONG_CLIENT_URL: Code = Code::ClientUrlWrong;
const WRONG_PEER_URL: Code = Code::PeerUrlWrong;

const DEFAULT_PEER_URL: &str = "http://localhost:2380";

pub(super) async fn find_wrong(cluster: &dyn Cluster, survey: &Survey, view: &View) -> Vec<Cause> {
    let clients = view.members.iter().filter_map(|seen| find_wrong_client_url(survey, view, seen));
    let peers = view.members.iter().map(async |seen| match find_local_peer_url(seen) {
        Some(cause) => Some(cause),
        None => find_dead_peer_url(cluster, survey, view, seen).await,
    });
    let peers = join_all(peers).await;
    clients.chain(peers.into_iter().flatten()).collect()
}

/// Whether a URL leads to whichever machine uses it, as a loopback address and `0.0.0.0` do.
pub(crate) fn is_local(url: &str) -> bool {
    leads_here(url) || is_unspecified(url)
}

fn is_unspecified(url: &str) -> bool {
    match Url::parse(url).ok().as_ref().and_then(Url::host) {
        Some(Host::Ipv4(ip)) => ip.is_unspecified(),
        Some(Host::Ipv6(ip)) => ip.is_unspecified(),
        _ => false,
    }
}

fn find_wrong_client_url(survey: &Survey, view: &View, seen: &MemberView) -> Option<Cause> {
    let member = &seen.member;
    let urls = Some(&member.client_urls).filter(|urls| !urls.is_empty())?;
    // On a cluster of one machine, a loopback address is right.
    let is_spread = view.members.len() > 1 && !member.peer_urls.iter().all(|url| is_local(url));
    let is_other = |url: &String| survey.get(url).is_some_and(|witness| witness.id != Some(member.id));
    let (severity, fault) = if urls.iter().all(|url| is_unspecified(url) || (is_spread && leads_here(url))) {
        (Severity::Warning, "which leads to whichever machine uses it".to_owned())
    } else if seen.status.is_err() && urls.iter().all(is_other) {
        (Severity::Warning, "where another member answers".to_owned())
    } else if seen.status.is_ok() && urls.iter().all(|url| survey.errors.contains_key(url)) {
        // Behind a tunnel or an address translation, that is as it should be.
        let endpoint = seen.endpoint.as_ref().filter(|endpoint| !urls.contains(endpoint))?;
        (Severity::Info, format!("but answers this machine only at {endpoint}"))
    } else {
        return None;
    };
    let message = format!("{} advertises the client URL {}, {fault}", member.label(), urls.join(", "));
    let mut cause = Cause::new(severity, WRONG_CLIENT_URL, message).about(member.id);
    if seen.status.is_err() {
        cause = cause.then("add a URL that leads to it to --endpoints");
    }
    Some(cause.then("restart its etcd with an address that its clients can reach in --advertise-client-urls"))
}

/// Finds a peer URL such as etcd's default, `localhost:2380`, of a member that clients reach at a real address. etcd
/// keeps the peer URL of its first start, whatever its flags say later.
pub(crate) fn find_local_peer_url(seen: &MemberView) -> Option<Cause> {
    let member = &seen.member;
    let peer_url = member.peer_urls.first().filter(|_| member.peer_urls.iter().all(|url| is_local(url)))?;
    let client_url = member.client_urls.iter().chain(&seen.endpoint).find(|url| !is_local(url))?;
    let (of_clients, parsed) = (Url::parse(client_url).ok()?, Url::parse(peer_url).ok()?);
    // etcd's default says nothing about how the member listens.
    let scheme = if peer_url == DEFAULT_PEER_URL { of_clients.scheme() } else { parsed.scheme() };
    let likely = format!("{scheme}://{}:{}", of_clients.host()?, parsed.port_or_known_default()?);
    let message = format!("{} has the peer URL {peer_url}, which leads to whichever machine uses it", member.label());
    let cause = Cause::new(Severity::Warning, WRONG_PEER_URL, message).about(member.id);
    Some(cause.then(describe_update(seen, &quote_for_shell(&likely))))
}

/// Finds a member that answers clients, while nothing listens at its peer URL. It can work for long like that, over
/// the connections that it opens itself.
async fn find_dead_peer_url(cluster: &dyn Cluster, survey: &Survey, view: &View, seen: &MemberView) -> Option<Cause> {
    let answers = |seen: &MemberView| seen.member.peer_urls.iter().any(|url| survey.get(url).is_some());
    // If no peer port answers, they are closed to this machine.
    if seen.status.is_err() || seen.member.learner || answers(seen) || !view.members.iter().any(answers) {
        return None;
    }
    let urls = &seen.member.peer_urls;
    if join_all(urls.iter().map(|url| cluster.listens(url))).await.contains(&true) {
        return None;
    }
    let message = format!("{} runs, but nothing answers at its peer URL {}", seen.member.label(), urls.join(", "));
    let cause = Cause::new(Severity::Warning, WRONG_PEER_URL, message).about(seen.member.id);
    Some(cause.then("if that URL is right, open its port").then(describe_update(seen, "URL")))
}

fn describe_update(seen: &MemberView, url: &str) -> Message {
    // Before etcd 3.5.31 and 3.6.12, an update turns a learner into a member that cannot be promoted (etcd#21694).
    if seen.member.learner {
        return "remove that learner, and join its node again with the right --advertise-address".into();
    }
    message!(
        "if its etcd listens for peers at {url} (--listen-peer-urls), run {}",
        etcdctl!(MemberUpdate, seen.member.id, format!("--peer-urls={url}"))
    )
}
