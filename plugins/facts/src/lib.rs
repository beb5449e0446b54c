//! The facts of a call as one document, for rules in CEL and in Rego. What is not known is absent, so that no rule
//! judges a made-up value.

use std::collections::BTreeMap;

use runner_plugin::change::Labels;
use runner_plugin::prelude::*;
use serde::Serialize;

use self::change::{ChangeFacts, FactValue};

mod change;
pub mod comparison;
pub mod description;
pub mod history;
pub mod metrics;
pub mod patterns;
pub mod schema;
pub mod units;

/// The most samples that rules see: ten seconds at the usual interval. Rules that compare each sample with all others
/// stay quick with that.
const MAX_SAMPLES: u32 = 200;

/// How the message of a problem begins with which a repair still uses the plugin. The host looks for it.
pub const MISTAKE_PREFIX: &str = "a mistake: ";

/// The same for a rule that may be right after all. A run and a check only warn of it.
pub const DOUBT_PREFIX: &str = "a doubt: ";

/// The most mistakes that a plugin reports. The host does not load a plugin that returns more problems than its limit.
pub const MAX_MISTAKES: usize = 20;

/// Returns a check's findings, or the failure of one of its rules. A policy can ignore a failure, so that must not hide a refusal.
///
/// # Errors
///
/// Returns the failure unless a finding refuses.
pub fn conclude_check(mut findings: Vec<Finding>, failure: Option<String>) -> Result<Vec<Finding>> {
    match failure {
        Some(why) if findings.iter().all(|finding| finding.severity != Severity::Error) => return Err(Error::new(why)),
        Some(why) => findings.push(Finding::warning("rule-failed", why)),
        None => {}
    }
    Ok(findings)
}

/// Everything that a rule can name, apart from the [`history`]. [`schema`] declares it.
#[derive(Debug, Serialize)]
pub struct Facts {
    cluster: ClusterFacts,
    /// The time, in milliseconds since 1970 (UTC).
    pub now: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ChangeFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    newcomer: Option<NewcomerFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    candidate: Option<MemberFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    window: Option<Vec<SampleFacts>>,
}

/// The cluster that is joined.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ClusterFacts {
    id: String,
    members: Vec<MemberFacts>,
    quorum: i64,
    fault_tolerance: i64,
}

/// A member of the cluster.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct MemberFacts {
    id: String,
    name: String,
    role: String,
    started: bool,
    leader: bool,
    reachable: bool,
    peer_urls: Vec<String>,
    client_urls: Vec<String>,
    labels: Labels,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    db_size: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    db_size_in_use: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    raft_index: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    raft_applied_index: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    raft_term: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    round_trip_us: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    problems: Option<Vec<String>>,
}

/// The member that wants to join.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct NewcomerFacts {
    name: String,
    peer_urls: Vec<String>,
    client_urls: Vec<String>,
    labels: FactValue,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
}

/// A sample of the learner's progress.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct SampleFacts {
    at: i64,
    leader_index: i64,
    applied_index: i64,
    lag: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<String>,
    term: i64,
    reachable: bool,
}

impl Facts {
    /// Reads the facts for a check.
    ///
    /// # Errors
    ///
    /// Fails if runner lacks a declared fact.
    pub fn for_check(cluster: &Cluster, newcomer: &Newcomer) -> Result<Self> {
        let facts = Self::read_common(cluster)?;
        // The contract passes a newcomer even in a removal, where nobody joins.
        let labels = match &facts.change {
            Some(change) => change.find_joining_labels().cloned(),
            None => Some(FactValue::Object(BTreeMap::new())),
        };
        let newcomer = labels.map(|labels| NewcomerFacts {
            name: newcomer.name(),
            peer_urls: newcomer.peer_urls(),
            client_urls: newcomer.client_urls(),
            labels,
            version: newcomer.version(),
        });
        Ok(Self { newcomer, ..facts })
    }

    /// Reads the facts for a promotion.
    ///
    /// # Errors
    ///
    /// Fails if runner lacks a declared fact.
    pub fn for_promotion(cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Self> {
        let read_sample = |sample: Sample<'_>| SampleFacts {
            at: to_int(sample.at_ms()),
            leader_index: to_int(sample.leader_index()),
            applied_index: to_int(sample.applied_index()),
            lag: to_int(sample.lag()),
            leader: sample.leader(),
            term: to_int(sample.term()),
            reachable: sample.is_reachable(),
        };
        let oldest = window.len().saturating_sub(MAX_SAMPLES);
        let window = Some(window.iter().skip(oldest as usize).map(read_sample).collect());
        Ok(Self { candidate: Some(read_member(candidate)), window, ..Self::read_common(cluster)? })
    }

    fn read_common(cluster: &Cluster) -> Result<Self> {
        let cluster = ClusterFacts {
            id: cluster.id(),
            members: cluster.members().iter().map(read_member).collect(),
            quorum: cluster.quorum().into(),
            fault_tolerance: cluster.fault_tolerance().into(),
        };
        let change = ChangeFacts::read()?;
        Ok(Self { cluster, now: to_int(clock::now_ms()), change, newcomer: None, candidate: None, window: None })
    }
}

fn read_member(member: &Member) -> MemberFacts {
    let role = match member.role() {
        Role::Voter => "voter",
        Role::Learner => "learner",
        _ => "other",
    };
    MemberFacts {
        id: member.id(),
        name: member.name(),
        role: role.to_owned(),
        started: member.is_started(),
        leader: member.is_leader(),
        reachable: member.is_reachable(),
        peer_urls: member.peer_urls(),
        client_urls: member.client_urls(),
        labels: member.labels(),
        version: member.version(),
        db_size: member.db_size().map(to_int),
        db_size_in_use: member.db_size_in_use().map(to_int),
        raft_index: member.raft_index().map(to_int),
        raft_applied_index: member.raft_applied_index().map(to_int),
        raft_term: member.raft_term().map(to_int),
        round_trip_us: member.round_trip_us().map(i64::from),
        problems: Some(add_alarm_names(member.problems())).filter(|problems| member.is_reachable() || !problems.is_empty()),
    }
}

/// A member words its alarm as `memberID:… alarm:NOSPACE`, for which `"NOSPACE" in m.problems` would be false.
fn add_alarm_names(mut problems: Vec<String>) -> Vec<String> {
    let names = problems.iter().filter_map(|problem| Some(problem.split_once("alarm:")?.1.trim().to_owned()));
    problems.extend(Vec::from_iter(names));
    problems
}

/// Numbers of etcd are unsigned, and CEL does not add those to plain ones.
fn to_int(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
