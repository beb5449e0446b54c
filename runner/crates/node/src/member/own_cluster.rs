//! The cluster of this node's member, for commands that are given no endpoints.

use std::sync::Arc;

use futures::future::join_all;
use runner_core::cluster::{Class, Cluster, Member, MemberId, MemberList};
use runner_core::diagnosis::{Command, Encounter, Known, Lineage, MemberLog, RecoveryClient, Verdict, decide};
use runner_core::pipeline::{Failure, JournalState, Outcome};
use runner_core::runner;
use runner_kubernetes::KubernetesSettings;
use runner_recovery::{Recovery, read_holdings};
use runner_tls::ClientTls;

use super::evidence::Evidence;
use super::node_member::{NodeMember, StartedBy, list_labels, read_identity};
use crate::discovery::discovered;
use crate::host::Host;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::trust::{Connection, Trust};
use crate::state::StateDir;

/// What a node knows about its member's cluster.
#[derive(Clone, Debug)]
pub struct OwnCluster {
    pub id: u64,
    pub trust: Trust,
    /// Whether the member joined under a policy.
    pub has_policy: bool,
    /// The files with which the member connects to the others, if known.
    pub peer_tls: Option<ClientTls>,
    /// The members in its database, and all addresses in its journals.
    pub known: Known,
    /// The voters' client URLs in the member's database, which has those that joined later, too.
    current: Vec<String>,
    /// The URLs in the journal, whose members may have left long ago, and guessed ones.
    earlier: Vec<String>,
}

/// What a command without endpoints finds on this node.
#[derive(Default)]
pub struct Local {
    /// The members that the command may be about.
    pub members: Vec<NodeMember>,
    /// The cluster to ask, or `None` if Kubernetes has to say where etcd is.
    pub cluster: Option<OwnCluster>,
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
        let members = std::mem::take(&mut evidence.members);
        // Any other kubeconfig may be that of another cluster, with members of the same names.
        let is_local = kubernetes.map(|settings| settings.kubeconfig.clone().unwrap_or_default()).is_none_or(|path| {
            path == host.defaults().kubeconfig
                || members.iter().filter_map(NodeMember::supervisor).any(|it| it.kubeconfig() == path)
        });
        let has_journal = members.iter().any(|member| !member.runs.is_empty());
        let has_nothing = members.is_empty() && evidence.stranger.is_none() && !evidence.has_doubts();
        if !has_journal && (!is_local || has_nothing || kubernetes.is_some_and(|settings| settings.required)) {
            return Ok(Self { members: if is_local { members } else { Vec::new() }, cluster: None });
        }

        let mut clusters: Vec<_> = members.iter().map(|member| (member.clone(), OwnCluster::of(member))).collect();
        match discovered(kubernetes, is_plain).await {
            Ok(_) if !has_journal => return Ok(Self { members, cluster: None }),
            Ok(found) => clusters
                .retain(|(_, own)| found.endpoints.iter().any(|url| own.as_ref().is_some_and(|own| own.has_endpoint(url)))),
            Err(_) if !is_local => return Ok(Self::default()),
            Err(failure) if members.is_empty() => {
                return Err(evidence
                    .stranger
                    .take()
                    .map_or_else(|| evidence.explain(failure), |it| it.hint("or give --endpoints")));
            }
            Err(_) => {}
        }
        clusters.dedup_by(|(_, one), (_, other)| {
            one.as_ref().zip(other.as_ref()).is_some_and(|(one, other)| one.id == other.id)
        });
        if clusters.len() > 1 {
            let text = match members.iter().all(|member| !member.runs.is_empty()) {
                true => format!("{} has members of several clusters", folder.path.display()),
                false => format!("this node has several members: {}", list_labels(&members)),
            };
            return Err(Failure::bad_input(text).hint("choose a cluster with --endpoints"));
        }
        let Some((member, cluster)) = clusters.pop() else { return Ok(Self::default()) };
        evidence.warnings.iter().for_each(|warning| host.warn(warning));
        match cluster {
            _ if has_journal => {}
            Some(_) => host.say_cleaned(&format!("asking the cluster of this node's member {}", member.label())),
            None => host.say_cleaned(&format!("this node's member {} has no data that names its cluster", member.label())),
        }
        Ok(Self { members: vec![member], cluster })
    }
}

impl OwnCluster {
    /// Returns `None` if nothing names the member's cluster.
    fn of(member: &NodeMember) -> Option<Self> {
        let NodeMember { config, runs, .. } = member;
        let installation = config.launcher.installation();
        // The kubelet starts whatever data is there, also a snapshot that was restored by hand.
        let follows_data = matches!(config.launcher, ChosenLauncher::StaticPod(_))
            && member.started_by == StartedBy::Runner
            && !runs.first().is_some_and(JournalState::unfinished);
        let identity = installation.as_ref().filter(|_| follows_data).and_then(read_identity).or(member.identity)?;

        let recoveries = if runs.is_empty() { Vec::new() } else { Recovery::list_recovered(member.state.folder()) };
        let former_members = recoveries.iter().flat_map(|recovery| &recovery.former_members);
        let left_behind: Vec<Member> = former_members.chain(&config.left_behind).cloned().collect();
        let members = member.read_stored_members();
        let current: Vec<String> =
            members.iter().filter(|member| member.voter()).flat_map(|voter| voter.client_urls.clone()).collect();
        let mut earlier = member.plan.client_urls.clone();
        if let Some(state) = runs.first() {
            earlier.extend(state.endpoints().chain(&member.plan.endpoints).cloned());
        }
        // They may have come back as a second cluster with the same id.
        earlier.retain(|url| left_behind.iter().all(|member| !member.client_urls.contains(url)));
        earlier.extend(member.guess_client_urls(&members));
        earlier.retain(|url| !current.contains(url));
        earlier.sort();
        earlier.dedup();
        let (mut former_client_urls, mut former_peer_urls) = collect_former_urls(runs, &left_behind);
        former_client_urls.extend(earlier.iter().cloned());
        former_peer_urls
            .extend(member.first_members.iter().filter(|_| members.is_empty()).flat_map(|it| it.peer_urls.clone()));
        let known = Known {
            list: Some(MemberList { cluster_id: identity.cluster_id, members }),
            own: Some(identity.member_id),
            log: Some(Arc::new(OwnLog(config.launcher.clone()))),
            holdings: installation.and_then(|installation| read_holdings(&installation, &recoveries, false)),
            former_client_urls,
            former_peer_urls,
            left_behind: config.left_behind.clone(),
            ..Known::default()
        };
        let (has_policy, peer_tls, trust) = (config.has_policy(), config.launcher.as_peer(), config.trust.clone());
        Some(Self { id: identity.cluster_id, trust, has_policy, peer_tls, known, current, earlier })
    }

    fn has_endpoint(&self, url: &String) -> bool {
        self.current.contains(url) || self.earlier.contains(url)
    }

    /// Judges the member that answers under the cluster's id. A recovery keeps that id.
    async fn judge(&self, client: &dyn RecoveryClient, url: &str, answering: MemberId) -> Verdict {
        // Without data, the node has no side.
        let Some(holdings) = &self.known.holdings else { return Verdict::Own };
        let ours = Lineage { member: self.known.own, ..holdings.lineage.clone() };
        if ours.list_members().any(|member| member.id == answering) {
            return Verdict::Own;
        }
        Encounter::read(client, &ours, url).await.map_or(Verdict::Unknown, |encounter| decide(Command::Connect, &encounter))
    }

    /// Returns the known endpoints that answer for this cluster: an address may have gone to another one.
    pub async fn find_endpoints(&self) -> Result<Vec<String>, Failure> {
        let client = self.trust.cluster()?;
        let (mut errors, mut parted) = (Vec::new(), None);
        for urls in [&self.current, &self.earlier] {
            let mut found = Vec::new();
            for (url, answer) in urls.iter().zip(join_all(urls.iter().map(|url| client.status(url))).await) {
                match answer {
                    Ok(status) if status.cluster_id != self.id => {}
                    Ok(status) => match self.judge(&*client, url, status.member_id).await {
                        Verdict::Own => found.push(url.clone()),
                        Verdict::Second => parted = Some(("has parted", url)),
                        _ => parted = parted.or(Some(("may have parted", url))),
                    },
                    Err(error) => errors.push(error),
                }
            }
            if !found.is_empty() {
                return Ok(found);
            }
        }

        let doing = format!("cannot reach the cluster of this node's member ({:x})", self.id);
        if let Some((verb, url)) = parted {
            let text = format!("{doing}: a recovery {verb} it from the cluster at {url}");
            return Err(Failure::new(Outcome::Unreachable, text)
                .hint(format!("{} compares this node's data with that cluster's", runner!("status")))
                .hint("to work on that cluster, give its --endpoints"));
        }
        let problem = match errors.iter().min_by_key(|error| error.class() != Class::Fatal) {
            Some(error) => Failure::cluster(&doing, error).problem,
            None => format!("{doing}: another cluster answers at its addresses").into(),
        };
        Err(problem.hint("for other addresses or another cluster, give --endpoints").into_failure(Outcome::Unreachable))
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
