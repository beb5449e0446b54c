//! Gives a new member the quota of the cluster's voters.
//!
//! The first member that reaches its own quota raises an alarm that stops writes on all members.

use super::config::{DEFAULT_QUOTA, QUOTA};
use super::{MemberConfig, PodPatch, flags};
use runner_core::code::Code;
use runner_core::{Finding, human};

/// The `--quota-backend-bytes` that a new member should have, if it is known.
#[derive(Clone, Copy, Debug)]
pub struct ClusterQuota(Option<i64>);

impl ClusterQuota {
    /// Chooses the largest of the voters' quotas. They differ while the quota is being raised, and
    /// the new member must not become the cluster's limit.
    pub fn of_voters(quotas: &[i64]) -> Self {
        Self(quotas.iter().copied().max_by_key(|quota| limit(*quota)))
    }

    /// Sets the member's quota, unless its configuration or a patch of its pod does. Returns what
    /// the operator should know.
    pub fn apply(self, member: &mut MemberConfig, patches: &[PodPatch]) -> Option<Finding> {
        self.apply_with(member, patches, |member, bytes| member.extra_args.push(format!("--{QUOTA}={bytes}")))
    }

    /// Like [`apply`](Self::apply), for a systemd unit. It gets a variable, because etcd would not
    /// start with the flag if an operator's drop-in sets that variable.
    pub fn apply_to_unit(self, member: &mut MemberConfig) -> Option<Finding> {
        self.apply_with(member, &[], |member, bytes| member.env.extend([(flags::variable(QUOTA), bytes.to_string())]))
    }

    fn apply_with(
        self,
        member: &mut MemberConfig,
        patches: &[PodPatch],
        set: fn(&mut MemberConfig, i64),
    ) -> Option<Finding> {
        let patched = patches.iter().rev().find_map(patched_quota);
        let variable = member.env.get(&flags::variable(QUOTA)).map(String::as_str);
        let given = patched.as_deref().or(flags::last(&member.extra_args, QUOTA)).or(variable);

        match (self.0, given) {
            (None, _) => Some(warn_unknown()),
            // etcd itself refuses what is not a number.
            (Some(voters), Some(given)) => warn_if_smaller(given.parse().ok()?, voters),
            (Some(voters), None) if limit(voters) == DEFAULT_QUOTA => None,
            (Some(voters), None) => {
                set(member, voters);
                let message = format!("using the voters' quota: --{QUOTA}={voters} ({})", describe(voters));
                Some(Finding::info(Code::QuotaOfVoters, message))
            }
        }
    }

    /// Returns what an operator who starts the member should know.
    pub fn advise(self) -> Option<Finding> {
        let Some(voters) = self.0 else { return Some(warn_unknown()) };
        let message =
            format!("the voters' quota is {}, not etcd's default, and runner does not start this member", describe(voters));
        let remedy = format!("start its etcd with --{QUOTA}={voters}");
        (limit(voters) != DEFAULT_QUOTA).then(|| Finding::warning(Code::QuotaOfVoters, message).with_remedy(remedy))
    }
}

/// Returns the database size that this value of the flag allows.
fn limit(quota: i64) -> u64 {
    if quota == 0 { DEFAULT_QUOTA } else { u64::try_from(quota).unwrap_or(u64::MAX) }
}

fn describe(quota: i64) -> String {
    if quota < 0 { "unlimited".to_owned() } else { human::bytes(limit(quota)) }
}

/// Returns the number after the flag or its variable in a patch, or `None` if it names neither.
/// etcd does not start with both, so runner must not add the flag to such a pod.
fn patched_quota(patch: &PodPatch) -> Option<String> {
    let text = patch.text.lines().filter_map(|line| line.split('#').next()).collect::<Vec<_>>().join(" ");
    let (_, rest) = text.rsplit_once(QUOTA).or_else(|| text.rsplit_once(&flags::variable(QUOTA)))?;
    let mut words = rest.split(|c: char| !c.is_ascii_digit() && c != '-');
    Some(words.find(|word| word.parse::<i64>().is_ok()).unwrap_or_default().to_owned())
}

fn warn_if_smaller(given: i64, voters: i64) -> Option<Finding> {
    let message = format!(
        "the new member's quota ({}) is smaller than the voters' ({}): once the database \
         reaches it, the whole cluster refuses writes",
        describe(given),
        describe(voters)
    );
    let remedy = format!("set {QUOTA} to {voters}, or omit it: runner then uses the voters' quota");
    (limit(given) < limit(voters)).then(|| Finding::warning(Code::QuotaBelowVoters, message).with_remedy(remedy))
}

fn warn_unknown() -> Finding {
    let message = "no voter has reported its quota, so the new member's may be smaller".to_owned();
    Finding::warning(Code::QuotaUnknown, message)
        .with_remedy(format!("if the voters run with --{QUOTA}, give this member the same value"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_quota_is_used_unless_it_is_the_default() {
        let added = |voters: &[i64]| {
            let mut member = MemberConfig::default();
            ClusterQuota::of_voters(voters).apply(&mut member, &[]);
            member.extra_args.concat()
        };
        assert_eq!(added(&[100, 300, 200]), "--quota-backend-bytes=300");
        assert_eq!(added(&[8 << 30, -1]), "--quota-backend-bytes=-1");
        assert_eq!(added(&[100, 2 << 30]), "");
    }

    #[test]
    fn a_quota_in_a_patch_is_kept_and_compared() {
        for (text, code, added) in [
            ("env:\n- name: ETCD_QUOTA_BACKEND_BYTES\n  value: '100'", Some(Code::QuotaBelowVoters), 0),
            ("- {op: add, path: /spec/containers/0/command/-, value: --quota-backend-bytes=300}", None, 0),
            ("# --quota-backend-bytes=300", Some(Code::QuotaOfVoters), 1),
        ] {
            let mut member = MemberConfig::default();
            let patch = PodPatch { file: "etcd.yaml".into(), text: text.to_owned() };
            let finding = ClusterQuota::of_voters(&[200]).apply(&mut member, &[patch]);
            assert_eq!(finding.map(|finding| finding.code), code, "{text}");
            assert_eq!(member.extra_args.len(), added, "{text}");
        }
    }

    #[test]
    fn an_unknown_quota_is_reported() {
        let finding = ClusterQuota::of_voters(&[]).apply(&mut MemberConfig::default(), &[]);
        assert_eq!(finding.unwrap().code, Code::QuotaUnknown);
    }
}
