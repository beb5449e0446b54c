//! Reads the state of each cluster of a list.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use runner_config::clusters::ClusterEntry;
use runner_core::Failure;
use runner_core::code::Code;
use runner_core::diagnosis::{CertificateFile, Diagnosis, Known, diagnose_briefly};
use runner_core::message::Message;
use runner_core::terms::Severity;
use runner_tls::pki;
use serde::Serialize;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::connection::client::{Client, ClientSettings, Login};
use crate::connection::trust::Trust;
use crate::connection::urls::endpoint;

/// How many clusters make their handshakes at once. With many more, calls would time out on this side.
const MAX_BUSY_CLUSTERS: usize = 16;

/// After this time a cluster waits for a member that is away, and lets the next cluster begin.
const BUSY_TIME: Duration = Duration::from_secs(1);

/// How many clusters are read at once, with those that wait.
pub const MAX_OPEN_CLUSTERS: usize = 128;

/// The worst comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ClusterState {
    /// No member could be read.
    #[default]
    Unknown,
    Error,
    Warning,
    Ok,
}

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterLine {
    pub name: String,
    pub state: ClusterState,
    pub voters: Option<usize>,
    pub healthy_voters: Option<usize>,
    pub learners: Option<usize>,
    pub leader: Option<String>,
    pub fault_tolerance: Option<usize>,
    pub causes: Vec<BriefCause>,
    /// Why the endpoints do not lead to one cluster with a quorum.
    pub error: Option<String>,
}

/// Has no next steps: a command that is pasted from a list could reach the wrong cluster.
#[derive(Serialize)]
pub struct BriefCause {
    pub code: Code,
    pub severity: Severity,
    pub message: String,
}

/// Returns a line for each cluster, with the worst first.
pub async fn read_all(clusters: Vec<(ClusterEntry, Trust)>) -> Vec<ClusterLine> {
    let places = Arc::new((Semaphore::new(MAX_OPEN_CLUSTERS), Semaphore::new(MAX_BUSY_CLUSTERS)));
    let mut tasks = JoinSet::new();
    for (entry, trust) in clusters {
        let places = Arc::clone(&places);
        tasks.spawn(async move {
            let (_open, busy) = (places.0.acquire().await, places.1.acquire().await);
            let mut reading = pin!(read(&entry, &trust));
            let early = timeout(BUSY_TIME, &mut reading).await;
            drop(busy);
            let line = match if let Ok(read) = early { read } else { reading.await } {
                Ok(diagnosis) => summarize(&diagnosis),
                Err(failure) => ClusterLine { error: Some(failure.message.quote()), ..ClusterLine::default() },
            };
            ClusterLine { name: entry.name.0.clone(), ..line }
        });
    }
    let mut lines = tasks.join_all().await;
    lines.sort_by_cached_key(|line| (line.state, line.fault_tolerance, line.name.clone()));
    lines
}

async fn read(entry: &ClusterEntry, trust: &Trust) -> Result<Diagnosis, Failure> {
    let endpoints = entry.endpoints.iter().map(|url| endpoint(url, trust.insecure)).collect::<Result<_, _>>()?;
    let certificates = [(&trust.ca, true), (&trust.cert, false)].into_iter().filter_map(|(path, is_ca)| {
        let path = path.clone()?;
        Some(CertificateFile { not_after: pki::end_of(&path).ok()?, renewal: Message::default(), path, is_ca })
    });
    let known = Known { endpoints, certificates: certificates.collect(), ..Known::default() };
    let client = Client::new(ClientSettings::new(trust, Login::Required))?;
    Ok(diagnose_briefly(&*client, &known).await)
}

fn summarize(diagnosis: &Diagnosis) -> ClusterLine {
    let view = diagnosis.view.as_ref();
    let causes = diagnosis.causes.iter().map(|cause| BriefCause {
        code: cause.code,
        severity: cause.severity,
        message: cause.message.quote(),
    });
    ClusterLine {
        name: String::new(),
        state: match (view, diagnosis.severity()) {
            (None, _) => ClusterState::Unknown,
            (_, Some(Severity::Error)) => ClusterState::Error,
            (_, Some(Severity::Info) | None) if diagnosis.error.is_none() => ClusterState::Ok,
            _ => ClusterState::Warning,
        },
        voters: view.map(|view| view.voters().count()),
        healthy_voters: view.map(|view| view.healthy_voters()),
        learners: view.map(|view| view.list().learners().count()),
        leader: view.and_then(|view| Some(view.leader_view()?.member.label())),
        fault_tolerance: diagnosis.fault_tolerance,
        causes: causes.collect(),
        error: diagnosis.error.as_ref().map(ToString::to_string),
    }
}
