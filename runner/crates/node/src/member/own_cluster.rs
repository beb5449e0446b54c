//! The cluster of this node's member, for commands that are given no endpoints.

use std::sync::Arc;

use futures::future::join_all;
use runner_core::cluster::{Class, Member, MemberId, MemberList};
use runner_core::diagnosis::{
    ClusterRelation, Command, Encounter, Holdings, Known, Lineage, MemberLog, RecoveryClient, decide,
};
use runner_core::pipeline::JournalState;
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_kubernetes::{KubernetesSettings, client};
use runner_recovery::{Recovery, read_holdings};

use super::evidence::Evidence;
use super::node_member::{NodeMember, StartedBy, list_labels, read_identity};
use crate::connection::discovery::discovered;
use crate::connection::trust::Connection;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::state::StateDir;

/// What a command without endpoints finds on this node.
#[derive(Default)]
pub struct Local {
    /// The members that the command may be about.
    pub members: Vec<NodeMember>,
    /// The member whose cluster is asked, or `None` if Kubernetes has to say where etcd is.
    pub own: Option<NodeMember>,
}

#[derive(Debug)]
struct OwnLog(ChosenLauncher);

impl MemberLog for OwnLog {
    fn find_last_write(&self) -> u64 {
        self.0
            .installation()
            .and_then(|installation| read_holdings(&installation, &[], true))
            .map_or(0, |holdings| holdings.last_write)
    }
}

impl Local {
    /// A member with a journal comes before Kubernetes, and another tool's member after it: without a quorum Kubernetes cannot say where
    /// etcd is, nor does it know an etcd that runs outside of it. `is_plain` says whether clients use plain HTTP.
    pub async fn find(
        folder: &StateDir,
        kubernetes: Option<&KubernetesSettings>,
        is_plain: bool,
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Result<Self, Failure> {
        let mut evidence = Evidence::collect(folder, None, connection, host).await;
        let mut members = std::mem::take(&mut evidence.members);
        // The data says which cluster a member belongs to. It differs from the journal after a restore by hand.
        for member in &mut members {
            member.identity = member.config.launcher.installation().as_ref().and_then(read_identity).or(member.identity);
        }
        // Any other kubeconfig may be that of another cluster, with members of the same names.
        let is_local = match kubernetes.map(|settings| &settings.kubeconfig) {
            None => true,
            Some(None) => client::uses_service_account(),
            Some(Some(path)) => {
                *path == host.defaults().kubeconfig
                    || members.iter().filter_map(NodeMember::supervisor).any(|it| it.kubeconfig() == *path)
            }
        };
        let has_journal = members.iter().any(|member| !member.runs.is_empty());
        let has_nothing = members.is_empty() && evidence.stranger.is_none() && !evidence.has_doubts();
        if !has_journal && (!is_local || has_nothing || kubernetes.is_some_and(|settings| settings.required)) {
            return Ok(Self { members: if is_local { members } else { Vec::new() }, own: None });
        }

        let mut candidates = members.clone();
        match discovered(kubernetes, is_plain).await {
            Ok(_) if !has_journal => return Ok(Self { members, own: None }),
            Ok(found) => candidates.retain(|member| {
                member.identity.is_some() && member.list_endpoints().concat().iter().any(|url| found.endpoints.contains(url))
            }),
            Err(_) if !is_local => return Ok(Self::default()),
            Err(failure) if members.is_empty() => {
                evidence.check_no_unit_is_stopped(&members)?;
                return Err(evidence
                    .stranger
                    .take()
                    .map_or_else(|| evidence.explain(failure), |it| it.hint("or pass --endpoints")));
            }
            Err(_) if !has_journal => evidence.check_no_unit_is_stopped(&members)?,
            Err(_) => {}
        }
        let get_cluster_id = |member: &NodeMember| member.identity.map(|identity| identity.cluster_id);
        candidates.dedup_by(|one, other| one.identity.is_some() && get_cluster_id(one) == get_cluster_id(other));
        if candidates.len() > 1 {
            let text = match members.iter().all(|member| !member.runs.is_empty()) {
                true => format!("{} has members of several clusters", folder.path.display()),
                false => format!("this node has several members: {}", list_labels(&members)),
            };
            return Err(Failure::bad_input(text).hint("choose a cluster with --endpoints"));
        }
        let Some(member) = candidates.pop() else { return Ok(Self::default()) };
        evidence.warnings.iter().for_each(|warning| host.warn(warning));
        match member.identity {
            _ if has_journal => {}
            Some(_) => host.say_cleaned(format!("asking the cluster of this node's member {}", member.label())),
            None => host.say_cleaned(format!("this node's member {} has no data that names its cluster", member.label())),
        }
        Ok(Self { members: vec![member.clone()], own: Some(member).filter(|member| member.identity.is_some()) })
    }
}

impl NodeMember {
    /// Returns what this node knows of the member's cluster: the members in its database, and all addresses in its journals.
    pub fn describe_cluster(&self) -> Known {
        let Self { config, runs, .. } = self;
        let members = self.read_stored_members();
        let (mut former_client_urls, mut former_peer_urls) = collect_former_urls(runs, &self.list_left_behind());
        let [_, earlier] = self.list_endpoints();
        former_client_urls.extend(earlier);
        if members.is_empty() {
            former_peer_urls.extend(self.first_members.iter().flat_map(|member| member.peer_urls.clone()));
        }
        Known {
            list: self.identity.map(|identity| MemberList { cluster_id: identity.cluster_id, members }),
            own: self.identity.map(|identity| identity.member_id),
            log: Some(Arc::new(OwnLog(config.launcher.clone()))),
            holdings: self.read_holdings(),
            former_client_urls,
            former_peer_urls,
            left_behind: config.left_behind.clone(),
            manages_own: matches!(self.started_by, StartedBy::Runner | StartedBy::Tool(_)),
            ..Known::default()
        }
    }

    fn list_recoveries(&self) -> Vec<Recovery> {
        if self.runs.is_empty() { Vec::new() } else { Recovery::list_recovered(self.state.folder()) }
    }

    fn list_left_behind(&self) -> Vec<Member> {
        let former_members = self.list_recoveries().into_iter().flat_map(|recovery| recovery.former_members);
        former_members.chain(self.config.left_behind.clone()).collect()
    }

    fn read_holdings(&self) -> Option<Holdings> {
        read_holdings(&self.config.launcher.installation()?, &self.list_recoveries(), false)
    }

    /// Returns the voters' client URLs in the database, and then the other known ones, whose members may have left long ago.
    fn list_endpoints(&self) -> [Vec<String>; 2] {
        let members = self.read_stored_members();
        let current: Vec<String> =
            members.iter().filter(|member| member.voter()).flat_map(|voter| voter.client_urls.clone()).collect();
        let mut earlier = self.plan.client_urls.clone();
        if let Some(state) = self.runs.first() {
            earlier.extend(state.endpoints().chain(&self.plan.endpoints).cloned());
        }
        // The old members may have come back as a second cluster with the same id.
        let left_behind = self.list_left_behind();
        earlier.retain(|url| left_behind.iter().all(|member| !member.client_urls.contains(url)));
        earlier.extend(self.guess_client_urls(&members));
        earlier.retain(|url| !current.contains(url));
        earlier.sort();
        earlier.dedup();
        [current, earlier]
    }

    /// Judges the member that answers under the cluster's id. A recovery keeps that id.
    async fn judge(&self, client: &dyn RecoveryClient, url: &str, answering: MemberId) -> ClusterRelation {
        // Without data, the node has no side.
        let Some(holdings) = self.read_holdings() else { return ClusterRelation::Own };
        let ours = Lineage { member: self.identity.map(|own| own.member_id), ..holdings.lineage };
        if ours.list_members().any(|member| member.id == answering) {
            return ClusterRelation::Own;
        }
        Encounter::read(client, &ours, url)
            .await
            .map_or(ClusterRelation::Unknown, |encounter| decide(Command::Connect, &encounter))
    }

    /// Returns the known endpoints that answer for this cluster: an address may have gone to another one.
    pub async fn find_endpoints(&self, host: &dyn Host) -> Result<Vec<String>, Failure> {
        let (client, id) = (self.config.trust.connect(host)?, self.identity.map_or(0, |own| own.cluster_id));
        client.etcd.expect_members(self.read_stored_members());
        let (mut errors, mut parted) = (Vec::new(), None);
        for urls in &self.list_endpoints() {
            let mut found = Vec::new();
            for (url, answer) in urls.iter().zip(join_all(urls.iter().map(|url| client.status(url))).await) {
                match answer {
                    Ok(status) if status.cluster_id != id => {}
                    Ok(status) => match self.judge(&*client, url, status.member_id).await {
                        ClusterRelation::Own => found.push(url.clone()),
                        ClusterRelation::Second => parted = Some(("has parted", url.clone())),
                        _ => parted = parted.or(Some(("may have parted", url.clone()))),
                    },
                    Err(error) => errors.push(error),
                }
            }
            if !found.is_empty() {
                return Ok(found);
            }
        }

        let doing = format!("cannot reach the cluster of this node's member ({id:x})");
        if let Some((verb, url)) = parted {
            let text = format!("{doing}: a recovery {verb} it from the cluster at {url}");
            return Err(Failure::new(Outcome::Unreachable, text)
                .hint(message!("{} compares this node's data with that cluster's", runner!(Status)))
                .hint("to work on that cluster, pass its --endpoints"));
        }
        let problem = match errors.iter().min_by_key(|error| error.class() != Class::Fatal) {
            Some(error) => Failure::cluster(&doing, error).problem,
            None => format!("{doing}: another cluster answers at its addresses").into(),
        };
        Err(problem.hint("for other addresses or another cluster, pass --endpoints").into_failure(Outcome::Unreachable))
    }
}

/// Returns the client URLs and the peer URLs that any run or recovery knew. Old members may come back there.
fn collect_former_urls(states: &[JournalState], left_behind: &[Member]) -> (Vec<String>, Vec<String>) {
    let lists = states.iter().flat_map(|state| state.members.iter().chain(state.before.as_ref().map(|(list, _)| list)));
    let members: Vec<&Member> = lists.flat_map(MemberList::voters).chain(left_behind).collect();
    let endpoints = states.iter().flat_map(|state| &state.begun).flat_map(|begun| &begun.plan.endpoints);
    let client_urls = members.iter().flat_map(|member| &member.client_urls).chain(endpoints);
    (client_urls.cloned().collect(), members.iter().flat_map(|member| &member.peer_urls).cloned().collect())
}
