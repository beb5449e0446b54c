//! The connection that `init` or `join` has left in the state folder, for commands that are given none.

use std::fs::File;

use futures::future::join_all;

use super::cluster_args::Trust;
use super::run_config::RunConfig;
use super::state_dir::StateDir;
use crate::cluster::{Class, Cluster, Member};
use crate::launch::Installation;
use crate::pipeline::{Failure, JournalState, Outcome};
use crate::seed::Contents;

/// What a node knows about its member's cluster.
#[derive(Clone, Debug)]
pub(super) struct OwnCluster {
    pub(super) id: u64,
    pub(super) trust: Trust,
    /// Whether the member joined under a policy.
    pub(super) has_policy: bool,
    /// The voters' client URLs in the member's database, which has those that joined later, too.
    current: Vec<String>,
    /// The URLs in the journal, whose members may have left long ago, and guessed ones.
    earlier: Vec<String>,
}

impl OwnCluster {
    /// Returns each cluster that has a member on this node. Skips journals that cannot be read.
    pub(super) fn read_all(folder: &StateDir) -> Vec<Self> {
        let read = |name: &String| Self::read(&folder.member(name).member_runs().ok()?.first()?.state);
        let mut clusters: Vec<Self> = folder.installed_members().iter().filter_map(read).collect();
        clusters.dedup_by_key(|cluster| cluster.id);
        clusters
    }

    fn read(state: &JournalState) -> Option<Self> {
        let (plan, config) = RunConfig::of_state(state).ok()?;
        let members = config.launcher.installation().as_ref().map(read_stored_members).unwrap_or_default();
        let current: Vec<String> =
            members.iter().filter(|member| member.voter()).flat_map(|voter| voter.client_urls.clone()).collect();
        let mut earlier: Vec<String> = state.endpoints().chain(&plan.endpoints).chain(&plan.client_urls).cloned().collect();
        // The database of older 3.5 releases has only the peer URLs of members that joined later.
        let peer_urls = members.iter().filter(|member| member.client_urls.is_empty()).flat_map(|member| &member.peer_urls);
        earlier.extend(peer_urls.filter_map(|url| guess_client_url(url, plan.client_urls.first()?)));
        earlier.retain(|url| !current.contains(url));
        earlier.sort();
        earlier.dedup();
        Some(Self {
            id: state.identity()?.cluster_id,
            has_policy: config.has_policy(),
            trust: config.trust,
            current,
            earlier,
        })
    }

    pub(super) fn has_endpoint(&self, url: &String) -> bool {
        self.current.contains(url) || self.earlier.contains(url)
    }

    /// Returns the known endpoints that answer for this cluster: an address may have gone to another one.
    pub(super) async fn find_endpoints(&self) -> Result<Vec<String>, Failure> {
        let client = self.trust.cluster()?;
        let mut errors = Vec::new();
        for urls in [&self.current, &self.earlier] {
            let mut found = Vec::new();
            for (url, answer) in urls.iter().zip(join_all(urls.iter().map(|url| client.status(url))).await) {
                match answer {
                    Ok(status) if status.cluster_id == self.id => found.push(url.clone()),
                    Ok(_) => {}
                    Err(error) => errors.push(error),
                }
            }
            if !found.is_empty() {
                return Ok(found);
            }
        }

        let doing = format!("cannot reach the cluster of this node's member ({:x})", self.id);
        let problem = match errors.iter().min_by_key(|error| error.class() != Class::Fatal) {
            Some(error) => Failure::cluster(&doing, error).problem,
            None => format!("{doing}: another cluster answers at its addresses").into(),
        };
        Err(problem.hint("for other addresses or another cluster, give --endpoints").ends(Outcome::Unreachable))
    }
}

/// Returns the URL with the host of another member, and the scheme and port of this node's.
fn guess_client_url(peer_url: &str, own_url: &str) -> Option<String> {
    let (host, _) = peer_url.split_once("://")?.1.rsplit_once(':')?;
    Some(format!("{}://{host}:{}", own_url.split_once("://")?.0, own_url.rsplit_once(':')?.1))
}

/// Returns the members in the database of this node's member, or none if it cannot be read.
pub(super) fn read_stored_members(installation: &Installation) -> Vec<Member> {
    let database = File::open(installation.launcher().data_dir_path().join("member/snap/db"));
    database.ok().and_then(|file| Contents::read_members(&file).ok()).unwrap_or_default()
}
