//! Waivers: findings that the operator has accepted, each with a reason. They are still reported, but never refuse the
//! join.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::cluster::MemberList;
use crate::code::Code;
use crate::terms::Severity;
use crate::{Finding, PluginFinding};

/// An accepted finding, which does not refuse the join.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Waiver {
    /// The finding's code.
    pub code: String,
    /// The id or name of the member that the finding must be about, or `None` for any finding of this code.
    pub member: Option<String>,
    /// The time at which the waiver expires, or `None` if it never does.
    pub until: Option<Timestamp>,
    /// Why the finding is accepted, for the report.
    pub reason: String,
}

impl Waiver {
    /// Whether the waiver is about this finding, expired or not.
    pub(crate) fn covers(&self, finding: &PluginFinding, list: &MemberList) -> bool {
        let about = |wanted: &String| {
            finding.member.as_ref().is_some_and(|member| {
                let named = list.members.iter().find(|m| m.id.to_string() == *member).map(|m| m.name.as_str());
                member == wanted || named == Some(wanted.as_str())
            })
        };
        self.code == finding.code && self.member.as_ref().is_none_or(about)
    }

    /// Whether the waiver has expired.
    pub(crate) fn expired(&self, now: Timestamp) -> bool {
        self.until.is_some_and(|until| now >= until)
    }

    /// Returns the finding for an expired waiver: a warning if the waiver is still `needed`, because there is a finding
    /// that it would cover.
    pub(crate) fn expiry(&self, plugin: &str, needed: bool) -> Finding {
        let until = self.until.map(|until| until.to_string()).unwrap_or_default();
        let severity = if needed { Severity::Warning } else { Severity::Info };
        let message = format!(
            "the waiver for {plugin}'s {} expired at {until} and no longer applies (its reason: {})",
            self.code, self.reason
        );
        let remedy = "fix what it covers, or give it a later date; remove a waiver that is no longer needed";
        let mut finding = Finding::new(severity, Code::WaiverExpired, message).with_remedy(remedy);
        finding.member.clone_from(&self.member);
        finding
    }

    /// Returns a warning if the waiver misses one of these errors only because that error names no member.
    pub(crate) fn explain_miss(&self, plugin: &str, errors: &[PluginFinding]) -> Option<Finding> {
        let member = self.member.as_ref()?;
        if !errors.iter().any(|error| error.code == self.code && error.member.is_none()) {
            return None;
        }
        let message = format!(
            "the waiver for {plugin}'s {} does not apply: it is for the member {member}, but the finding names no member",
            self.code
        );
        let remedy = "remove `member` from the waiver to waive every finding with this code";
        Some(Finding::warning(Code::WaiverUnmatched, message).with_remedy(remedy))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Member, MemberId};
    use crate::terms::Severity;

    fn waiver(member: Option<&str>) -> Waiver {
        Waiver { code: "old".into(), member: member.map(str::to_owned), until: None, reason: "r".into() }
    }

    fn finding(code: &str, member: Option<&str>) -> PluginFinding {
        let member = member.map(str::to_owned);
        PluginFinding { severity: Severity::Error, code: code.into(), message: "m".into(), remedy: None, member }
    }

    #[test]
    fn it_covers_its_code_and_its_member_only() {
        let member = Member {
            id: MemberId(0xa1),
            name: "cp-1".into(),
            peer_urls: Vec::new(),
            client_urls: Vec::new(),
            learner: false,
        };
        let list = MemberList { cluster_id: 1, members: vec![member] };
        assert!(waiver(None).covers(&finding("old", Some("a1")), &list));
        assert!(!waiver(None).covers(&finding("older", Some("a1")), &list));
        assert!(waiver(Some("a1")).covers(&finding("old", Some("a1")), &list));
        assert!(waiver(Some("cp-1")).covers(&finding("old", Some("a1")), &list));
        assert!(!waiver(Some("cp-2")).covers(&finding("old", Some("a1")), &list));
        assert!(!waiver(Some("cp-1")).covers(&finding("old", None), &list), "a finding about nobody is not about cp-1");
    }

    #[test]
    fn it_ends_in_its_moment() {
        let until: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        let waiver = Waiver { until: Some(until), ..waiver(None) };
        assert!(!waiver.expired(until - jiff::SignedDuration::from_millis(1)));
        assert!(waiver.expired(until));
    }
}
