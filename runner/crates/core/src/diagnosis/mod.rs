//! Finds out what is wrong with a cluster, and what to do about it. Needs no quorum, and writes nothing.
//!
//! A survey asks every known address what its etcd knows by itself. The other modules each draw one kind of
//! conclusion from that, and from the [`View`] if the cluster works. Every command that meets another cluster takes such a survey,
//! and asks [`decide`] about that cluster.

use futures::future::{join, join5};
use serde::Serialize;

use crate::Finding;
use crate::cluster::remedy::list_steps_for_full_database;
use crate::cluster::{ClusterError, Member, MemberId, MemberList, View, health};
use crate::code::Code;
use crate::diagnosis::forced::find_forced;
use crate::message::{Message, Renderer};
use crate::terms::Severity;

pub use certificates::CertificateFile;
pub use client::{OriginsError, RecoveryClient};
pub use decision::{ClusterRelation, Command, decide};
pub(crate) use disagreement::explain_disagreement;
pub use encounter::{Encounter, Strength};
pub use fact::Fact;
pub use history::{Comparison, Holdings, Origin, Position};
pub use lineage::{Lineage, Relation, relate};
pub use links::Links;
pub use members::{explain_refused_removal, find_out_of_reach};
pub use old_members::{OldMembers, Returnee, describe_old};
pub use own_member::StoppedMember;
pub use presence::Presence;
pub use separation::{Fence, LeftBehind, Separation, USUAL_BUMP, choose_bump_above, suggest_recovery_above};
pub use snapshot::{SnapshotSource, choose_snapshot_source};
pub use survey::{Survey, Witness, make_entry};
pub(crate) use urls::{find_local_peer_url, is_local};

mod certificates;
mod client;
mod decision;
mod disagreement;
mod encounter;
mod fact;
pub(crate) mod forced;
mod history;
mod lineage;
mod links;
mod members;
mod old_members;
mod outsiders;
mod own_member;
mod presence;
mod quorum;
mod second_cluster;
mod separation;
mod snapshot;
mod survey;
mod urls;

/// A member's write-ahead log. Reading it may take seconds.
pub trait MemberLog: std::fmt::Debug + Send + Sync {
    /// Returns the value for [`Holdings::last_write`].
    fn find_last_write(&self) -> u64;
}

/// What is known of a cluster before it is asked.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// The endpoints that say which cluster is meant.
    pub endpoints: Vec<String>,
    /// Whether the endpoints are those of etcd's pods in Kubernetes. A pod outlives its member.
    pub is_discovered: bool,
    /// The members as they were last seen, or as the database of this node's member has them.
    pub list: Option<MemberList>,
    /// This node's member.
    pub own: Option<MemberId>,
    /// The data of this node's member, if it has any.
    pub holdings: Option<Holdings>,
    /// That member's log, which may have writes that its database lacks.
    pub log: Option<std::sync::Arc<dyn MemberLog>>,
    /// Client URLs that members have had. Nothing needs to answer there.
    pub former_client_urls: Vec<String>,
    /// Peer URLs that members have had.
    pub former_peer_urls: Vec<String>,
    /// The members that a restore by hand on this node has left behind.
    pub left_behind: Vec<Member>,
    /// This node's certificates.
    pub certificates: Vec<CertificateFile>,
    /// What this node's own files show to be wrong.
    pub faults: Vec<Finding>,
    /// Whether runner can start this node's member, and take it out of the cluster.
    pub manages_own: bool,
    /// This node's etcd, if it is known to have exited.
    pub stopped: Option<StoppedMember>,
}

/// The state of a cluster, and the causes of what is wrong with it.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    /// The members, or `None` if none has answered. Without a quorum, the list may be outdated.
    pub view: Option<View>,
    /// Whether the members that answer have a quorum, or `None` if that is not known.
    pub has_quorum: Option<bool>,
    /// Why a command that changes the members could not use these endpoints.
    pub error: Option<ClusterError>,
    /// The members that work, although they do not answer this machine.
    pub out_of_reach: Vec<MemberId>,
    /// How many more voters may be lost in the worst case, or `None` if too few are known to work.
    pub fault_tolerance: Option<usize>,
    /// The members that run, but serve no clients until they have found a quorum.
    pub waiting: Vec<MemberId>,
    /// Without a quorum, the surviving voter with the newest data, if that is known.
    pub newest: Option<MemberId>,
    /// What is wrong, the worst first.
    pub causes: Vec<Cause>,
}

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cause<Text = Message> {
    /// What kind of trouble it is.
    pub code: Code,
    /// An error affects clients now, and a warning may do so later.
    pub severity: Severity,
    /// The member that it is about, if it is about one.
    pub member: Option<MemberId>,
    /// What is wrong, in one sentence.
    pub message: Text,
    /// What to do, in order.
    pub next_steps: Vec<Text>,
}

/// Asks the cluster, and explains its answers.
pub async fn diagnose(cluster: &dyn RecoveryClient, known: &Known) -> Diagnosis {
    let (observed, mut survey) = join(View::read(cluster, &known.endpoints), Survey::take(cluster, known)).await;
    let error = observed.as_ref().err().cloned();
    let working = match (observed, survey.find_working(known)) {
        (Ok(view), _) => Some(view),
        (Err(_), Some(witness)) => View::read(cluster, std::slice::from_ref(&witness.url)).await.ok(),
        (Err(_), None) => None,
    };
    let mut diagnosis = match working {
        Some(view) => diagnose_working(cluster, known, &mut survey, view).await,
        None => quorum::diagnose_stopped(cluster, known, &survey, error.as_ref()).await,
    };
    if let Some(view) = &diagnosis.view {
        let mut alarms = Vec::new();
        health::alarms(view, None, &mut alarms);
        for alarm in alarms {
            let mut cause = Cause::from(alarm);
            if cause.code == Code::AlarmNospace
                && let Some(endpoint) = view.endpoints().first()
                && cause.member.is_some_and(|id| view.get(id).is_some())
            {
                cause.next_steps = list_steps_for_full_database(cluster.read_revision(endpoint).await).into();
            }
            diagnosis.causes.push(cause);
        }
    }
    let expiring = certificates::find_expiring(cluster, known, &survey, &diagnosis).await;
    diagnosis.causes.extend(expiring);
    diagnosis.causes.extend(known.faults.iter().cloned().map(Cause::from));
    own_member::explain(known, &mut diagnosis);
    diagnosis.causes.sort_by_key(|cause| std::cmp::Reverse(cause.severity));
    Diagnosis { error, ..diagnosis }
}

/// Does the same with a few calls if the members' client ports show nothing wrong. Then it asks no peer port and no metrics.
pub async fn diagnose_briefly(cluster: &dyn RecoveryClient, known: &Known) -> Diagnosis {
    let is_well =
        |view: &View| view.members.iter().all(|seen| seen.healthy()) && view.alarms.is_empty() && view.silent.is_empty();
    if let Some(view) = View::read(cluster, &known.endpoints).await.ok().filter(is_well)
        && OldMembers::read_first(cluster, &view.endpoints()).await.is_ok_and(|old| old.list().is_empty())
    {
        let disagreements = Box::pin(disagreement::find(cluster, &view)).await;
        let (causes, fault_tolerance) =
            (health::of_members(&view).into_iter().map(Cause::from).collect(), view.fault_tolerance());
        let mut diagnosis = Diagnosis {
            view: Some(view),
            has_quorum: Some(true),
            fault_tolerance: Some(fault_tolerance),
            causes,
            ..Diagnosis::default()
        };
        diagnosis.causes.extend(disagreements);
        diagnosis.causes.extend(certificates::find_expiring(cluster, known, &Survey::default(), &diagnosis).await);
        diagnosis.causes.sort_by_key(|cause| std::cmp::Reverse(cause.severity));
        return diagnosis;
    }
    Box::pin(diagnose(cluster, known)).await
}

async fn diagnose_working(cluster: &dyn RecoveryClient, known: &Known, survey: &mut Survey, view: View) -> Diagnosis {
    let (old, unread) = match OldMembers::read(cluster, view.endpoints().first().map_or("", String::as_str)).await {
        Ok(old) => (old, None),
        Err(error) => (OldMembers::default(), old_members::explain_unread(&error)),
    };
    let returnees = old.find_running(cluster).await;
    survey.ask_members(cluster, returnees.iter().map(|found| &found.member)).await;
    let survey = &*survey;

    let (outsiders, mut faults, wrong_urls, links, forcing) = join5(
        outsiders::find(cluster, known, survey, &view),
        members::find_faults(cluster, &view),
        urls::find_wrong(cluster, survey, &view),
        Links::observe(cluster, &view),
        find_forced(cluster, &view),
    )
    .await;

    let is_explained = |id: MemberId| outsiders.departed.contains(&id);
    faults.retain(|fault| !is_explained(fault.member));
    let out_of_reach: Vec<_> = faults.iter().filter(|fault| fault.works).map(|fault| fault.member).collect();
    let has_wrong_client_url =
        |id| wrong_urls.iter().any(|cause| cause.member == Some(id) && cause.code == urls::WRONG_CLIENT_URL);
    faults.retain(|fault| !(fault.works && has_wrong_client_url(fault.member)));

    let mut causes = outsiders.causes;
    // The steps for a second cluster clean the old nodes, too.
    if causes.iter().all(|cause| cause.code != Code::SecondCluster) {
        let explained: Vec<_> = causes.iter().filter_map(|cause| cause.member).collect();
        causes.extend(old.explain(&returnees, &explained).into_iter().chain(unread));
    }
    causes.extend(faults.into_iter().map(|fault| fault.cause));
    causes.extend(wrong_urls.into_iter().filter(|cause| !cause.member.is_some_and(is_explained)));
    causes.extend(links.list_causes(&view));
    // The members of a second cluster differ, too, and its steps are others.
    if causes.iter().all(|cause| cause.code != Code::SecondCluster) {
        causes.extend(disagreement::find(cluster, &view).await);
    }
    causes.extend(forcing.into_iter().chain(health::of_members(&view)).map(Cause::from));

    let working = view.voters().filter(|seen| seen.healthy() || out_of_reach.contains(&seen.member.id));
    let fault_tolerance =
        links.count_tolerance(&working.map(|seen| seen.member.id).collect::<Vec<_>>(), view.voters().count());
    Diagnosis { view: Some(view), has_quorum: Some(true), out_of_reach, fault_tolerance, causes, ..Diagnosis::default() }
}

impl Known {
    /// Whether a start of this node's member would not help.
    fn has_fatal_fault(&self) -> bool {
        self.faults.iter().any(|fault| fault.severity == Severity::Error)
    }
}

impl Diagnosis {
    /// Returns the endpoints for a printed command. The given ones may lead to several clusters whose members have the same ids.
    pub fn choose_endpoints(&self, given: &[String]) -> Vec<String> {
        let is_doubtful = self.error.is_some() || self.causes.iter().any(|cause| cause.code == Code::SecondCluster);
        let working = self.view.as_ref().filter(|_| is_doubtful && self.has_quorum == Some(true));
        working.map_or_else(|| given.to_vec(), View::endpoints)
    }

    /// Returns the severity of the worst cause, or `None` if nothing is wrong.
    pub fn severity(&self) -> Option<Severity> {
        self.causes.iter().map(|cause| cause.severity).max()
    }
}

impl Cause {
    /// Returns the cause as this renderer's reader gets it.
    pub fn render(&self, renderer: &dyn Renderer) -> Cause<String> {
        let (message, next_steps) = (renderer.render(&self.message), renderer.render_all(&self.next_steps));
        Cause { code: self.code, severity: self.severity, member: self.member, message, next_steps }
    }

    fn new(severity: Severity, code: Code, message: String) -> Self {
        Self { code, severity, member: None, message: message.into(), next_steps: Vec::new() }
    }

    fn about(self, member: MemberId) -> Self {
        Self { member: Some(member), ..self }
    }

    fn then(mut self, step: impl Into<Message>) -> Self {
        self.next_steps.push(step.into());
        self
    }
}

impl From<Finding> for Cause {
    fn from(finding: Finding) -> Self {
        Self {
            code: finding.code,
            severity: finding.severity,
            member: finding.member.and_then(|id| id.parse().ok()),
            message: finding.message,
            next_steps: Vec::from_iter(finding.remedy),
        }
    }
}

/// Returns the members' names in alphabetical order, for a message.
fn list_names<'a>(members: impl IntoIterator<Item = &'a Member>) -> String {
    let mut names: Vec<_> = members.into_iter().map(Member::label).collect();
    names.sort();
    names.join(", ")
}
