//! The connection of this node's member, for commands that are given none: from the state folder, or from the files that start it.

use std::fs::File;
use std::path::Path;

use futures::future::join_all;
use runner_core::cluster::{Class, Cluster, Member, MemberList};
use runner_core::diagnosis::Known;
use runner_core::pipeline::{DataDir, Failure, Identity, JournalState, Outcome};
use runner_launch::recovery::Staging;
use runner_launch::{Installation, MemberTls};
use runner_recovery::{Recovery, read_holdings};
use runner_seed::Contents;
use runner_tls::ClientTls;

use super::found::FoundMember;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::{Connection, Trust};
use crate::state::StateDir;

/// What a node knows about its member's cluster.
#[derive(Clone, Debug)]
pub struct OwnCluster {
    pub id: u64,
    pub trust: Trust,
    /// Whether the member joined under a policy.
    pub has_policy: bool,
    /// Whether another tool's unit starts the member, so that its journal does not show that it is the node's only one.
    pub has_foreign_unit: bool,
    /// The member's certificates, if known.
    pub tls: Option<MemberTls>,
    /// The files with which the member connects to the others, if known.
    pub peer_tls: Option<ClientTls>,
    /// The members in its database, and all addresses in its journals.
    pub known: Known,
    /// The voters' client URLs in the member's database, which has those that joined later, too.
    current: Vec<String>,
    /// The URLs in the journal, whose members may have left long ago, and guessed ones.
    earlier: Vec<String>,
}

impl OwnCluster {
    /// Returns each cluster that has a member on this node. Skips journals that cannot be read.
    pub fn read_all(folder: &StateDir) -> Vec<Self> {
        let read = |name: &String| {
            let member = folder.member(name);
            let states: Vec<_> = member.member_runs().ok()?.into_iter().map(|run| run.state).collect();
            Self::read(&states, &Recovery::list_recovered(member.folder()))
        };
        let mut clusters: Vec<Self> = folder.installed_members().iter().filter_map(read).collect();
        clusters.dedup_by_key(|cluster| cluster.id);
        clusters
    }

    /// Returns the cluster of a member without a journal, or `None` if it has no data.
    pub fn read_found(found: &FoundMember, connection: Connection<'_>) -> Option<Self> {
        Some(Self::describe(
            found.read_identity()?,
            &found.spec.client_urls,
            found.configure_for_reading(connection),
            &[],
            &[],
        ))
    }

    /// `states` are those of the member's runs, the newest first. `recoveries` are this node's, the oldest first.
    fn read(states: &[JournalState], recoveries: &[Recovery]) -> Option<Self> {
        let state = states.first()?;
        let (plan, mut config) = RunConfig::of_state(state).ok()?;
        config.launcher = config.launcher.follow_manifest();
        // The kubelet and another tool's unit start whatever data is there, also a snapshot that was restored by hand.
        let pod = config
            .launcher
            .installation()
            .filter(|installation| matches!(installation, Installation::StaticPod(_) | Installation::ForeignUnit(_)));
        let identity = match pod.map(|pod| Staging::of(&pod).inspect_live()) {
            Some(Ok(DataDir::Member { cluster_id, member_id })) if !state.unfinished() => Identity { cluster_id, member_id },
            _ => state.identity()?,
        };
        Some(Self::describe(identity, &plan.client_urls, config, states, recoveries))
    }

    fn describe(
        identity: Identity,
        own_urls: &[String],
        config: RunConfig,
        states: &[JournalState],
        recoveries: &[Recovery],
    ) -> Self {
        let left_behind: Vec<Member> = recoveries.iter().flat_map(|recovery| recovery.former_members.clone()).collect();
        let members = config.launcher.installation().as_ref().map(read_stored_members).unwrap_or_default();
        let current: Vec<String> =
            members.iter().filter(|member| member.voter()).flat_map(|voter| voter.client_urls.clone()).collect();
        let mut earlier = own_urls.to_vec();
        if let Some(state) = states.first() {
            earlier.extend(state.endpoints().chain(state.begun.iter().flat_map(|(plan, _)| &plan.endpoints)).cloned());
        }
        // They may have come back as a second cluster with the same id.
        earlier.retain(|url| left_behind.iter().all(|member| !member.client_urls.contains(url)));
        // The database of older 3.5 releases has only the peer URLs of members that joined later.
        let peer_urls = members.iter().filter(|member| member.client_urls.is_empty()).flat_map(|member| &member.peer_urls);
        earlier.extend(peer_urls.filter_map(|url| guess_client_url(url, own_urls.first()?)));
        earlier.retain(|url| !current.contains(url));
        earlier.sort();
        earlier.dedup();
        let (mut former_client_urls, former_peer_urls) = collect_former_urls(states, &left_behind);
        former_client_urls.extend(earlier.iter().cloned());
        let known = Known {
            list: Some(MemberList { cluster_id: identity.cluster_id, members }),
            own: Some(identity.member_id),
            holdings: config
                .launcher
                .installation()
                .and_then(|installation| read_holdings(&installation, recoveries, false)),
            former_client_urls,
            former_peer_urls,
            ..Known::default()
        };
        Self {
            id: identity.cluster_id,
            has_policy: config.has_policy(),
            has_foreign_unit: matches!(config.launcher, ChosenLauncher::ForeignUnit(_)),
            tls: config.launcher.tls().cloned(),
            peer_tls: config.launcher.as_peer(),
            known,
            trust: config.trust,
            current,
            earlier,
        }
    }

    pub fn has_endpoint(&self, url: &String) -> bool {
        self.current.contains(url) || self.earlier.contains(url)
    }

    /// Returns the known endpoints that answer for this cluster: an address may have gone to another one.
    pub async fn find_endpoints(&self) -> Result<Vec<String>, Failure> {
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

/// Returns the client URLs and the peer URLs that any run or recovery knew. Old members may come back there.
fn collect_former_urls(states: &[JournalState], left_behind: &[Member]) -> (Vec<String>, Vec<String>) {
    let lists = states.iter().flat_map(|state| state.members.iter().chain(state.before.as_ref().map(|(list, _)| list)));
    let members: Vec<&Member> = lists.flat_map(MemberList::voters).chain(left_behind).collect();
    let endpoints = states.iter().flat_map(|state| &state.begun).flat_map(|(plan, _)| &plan.endpoints);
    let client_urls = members.iter().flat_map(|member| &member.client_urls).chain(endpoints);
    (client_urls.cloned().collect(), members.iter().flat_map(|member| &member.peer_urls).cloned().collect())
}

/// Returns the URL with the host of another member, and the scheme and port of this node's.
fn guess_client_url(peer_url: &str, own_url: &str) -> Option<String> {
    let (host, _) = peer_url.split_once("://")?.1.rsplit_once(':')?;
    Some(format!("{}://{host}:{}", own_url.split_once("://")?.0, own_url.rsplit_once(':')?.1))
}

/// Returns the members in the database of this node's member, or none if it cannot be read.
pub(crate) fn read_stored_members(installation: &Installation) -> Vec<Member> {
    read_members_in(&installation.launcher().data_dir_path())
}

/// Does the same for a data directory.
pub(crate) fn read_members_in(data_dir: &Path) -> Vec<Member> {
    let database = File::open(data_dir.join("member/snap/db"));
    database.ok().and_then(|file| Contents::read_members(&file).ok()).unwrap_or_default()
}
