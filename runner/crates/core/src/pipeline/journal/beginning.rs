//! The first record of a journal, and the format in which it is stored.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::cluster::Member;
use crate::pipeline::plan::workflow::{Join, JoinRole, Replaced};
use crate::pipeline::{RunLimits, RunPlan, Timeouts};
use crate::policy::Gate;
use crate::terms::{OnApprovalTimeout, SilentLearner, StaleLearner};

/// A join as it was requested, so that `resume` and `rollback` need no arguments.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredBeginning", into = "StoredBeginning")]
pub struct Beginning {
    /// The member, the endpoints and the limits.
    pub plan: RunPlan,
    /// What becomes of the member.
    pub join: Join,
    /// What the command needs to create the same launcher, lock and plugins again. The pipeline does not read it.
    pub setup: Value,
}

#[derive(Serialize, Deserialize)]
struct StoredBeginning {
    #[serde(default)]
    version: FormatVersion,
    plan: JoinPlan,
    setup: Value,
}

/// The version of the whole journal, with its set-up. A journal of 0.3.0 or earlier names none.
#[derive(Default, Serialize, Deserialize)]
enum FormatVersion {
    #[default]
    #[serde(rename = "1")]
    First,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct JoinPlan {
    run: String,
    name: String,
    peer_urls: Vec<String>,
    client_urls: Vec<String>,
    endpoints: Vec<String>,
    gate: Gate,
    timeouts: Timeouts,
    stale_learner: StaleLearner,
    #[serde(default)]
    on_approval_timeout: OnApprovalTimeout,
    #[serde(default)]
    silent_learner: SilentLearner,
    #[serde(default)]
    purpose: Purpose,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    replaces: Option<StoredReplaced>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Purpose {
    #[default]
    Voter,
    Standby,
}

#[derive(Serialize, Deserialize)]
struct StoredReplaced {
    member: Member,
    first: bool,
}

impl From<Beginning> for StoredBeginning {
    fn from(Beginning { plan, join, setup }: Beginning) -> Self {
        Self { version: FormatVersion::First, plan: JoinPlan::encode(plan, join), setup }
    }
}

impl From<StoredBeginning> for Beginning {
    fn from(StoredBeginning { version: FormatVersion::First, plan, setup }: StoredBeginning) -> Self {
        let (plan, join) = plan.decode();
        Self { plan, join, setup }
    }
}

impl JoinPlan {
    fn encode(plan: RunPlan, join: Join) -> Self {
        Self {
            run: plan.run,
            name: plan.name,
            peer_urls: plan.peer_urls,
            client_urls: plan.client_urls,
            endpoints: plan.endpoints,
            gate: plan.limits.gate,
            timeouts: plan.limits.timeouts,
            stale_learner: plan.limits.stale_learner,
            on_approval_timeout: plan.limits.on_approval_timeout,
            silent_learner: plan.limits.silent_learner,
            purpose: match join.role {
                JoinRole::Voter => Purpose::Voter,
                JoinRole::Standby => Purpose::Standby,
            },
            replaces: join.replaces.map(|Replaced { member, first }| StoredReplaced { member, first }),
        }
    }

    fn decode(self) -> (RunPlan, Join) {
        let plan = RunPlan {
            run: self.run,
            name: self.name,
            peer_urls: self.peer_urls,
            client_urls: self.client_urls,
            endpoints: self.endpoints,
            limits: RunLimits {
                gate: self.gate,
                timeouts: self.timeouts,
                stale_learner: self.stale_learner,
                on_approval_timeout: self.on_approval_timeout,
                silent_learner: self.silent_learner,
            },
        };
        let join = Join {
            role: match self.purpose {
                Purpose::Voter => JoinRole::Voter,
                Purpose::Standby => JoinRole::Standby,
            },
            replaces: self.replaces.map(|StoredReplaced { member, first }| Replaced { member, first }),
        };
        (plan, join)
    }
}

/// A plan in the journal of a recovery, for `#[serde(with)]`. It has the format of a plain join's plan.
pub mod stored_plan {
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    use super::{Join, JoinPlan, RunPlan};

    /// Writes the plan.
    pub fn serialize<S: Serializer>(plan: &RunPlan, serializer: S) -> Result<S::Ok, S::Error> {
        JoinPlan::encode(plan.clone(), Join::default()).serialize(serializer)
    }

    /// Reads the plan.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<RunPlan, D::Error> {
        let (plan, _) = JoinPlan::deserialize(deserializer)?.decode();
        Ok(plan)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::MemberId;
    use crate::pipeline::Record;

    fn make_first_release_record() -> Value {
        json!({
            "record": "begun",
            "plan": {
                "run": "r", "name": "m4", "peerUrls": ["https://m4:2380"], "clientUrls": ["https://m4:2379"],
                "endpoints": ["https://m1:2379"], "gate": Gate::default(), "timeouts": Timeouts::default(), "staleLearner": "fail",
            },
            "setup": { "launcher": "any" },
        })
    }

    fn read(record: Value) -> serde_json::Result<Beginning> {
        let Record::Begun(beginning) = serde_json::from_value(record)? else { panic!("another record") };
        Ok(*beginning)
    }

    #[test]
    fn a_record_without_a_purpose_adds_a_voter() {
        assert_eq!(read(make_first_release_record()).unwrap().join, Join { role: JoinRole::Voter, replaces: None });
    }

    #[test]
    fn a_record_is_written_as_it_was_read_with_its_version() {
        let member =
            Member { id: MemberId(7), name: "m1".to_owned(), peer_urls: vec![], client_urls: vec![], learner: false };
        let mut record = make_first_release_record();
        record["plan"]["onApprovalTimeout"] = json!("leave");
        record["plan"]["silentLearner"] = json!("wait");
        record["plan"]["purpose"] = json!("standby");
        record["plan"]["replaces"] = json!({ "member": member, "first": true });

        let beginning = read(record.clone()).unwrap();

        assert_eq!(beginning.join, Join { role: JoinRole::Standby, replaces: Some(Replaced { member, first: true }) });
        record["version"] = json!("1");
        assert_eq!(json!(Record::Begun(Box::new(beginning))), record);
    }

    #[test]
    fn a_later_version_is_refused() {
        let mut record = make_first_release_record();
        record["version"] = json!("1");
        assert!(read(record.clone()).is_ok());

        record["version"] = json!("2");
        assert!(read(record).is_err());
    }
}
