//! Compares a new member's heartbeat and election timeout with the voters'. etcd expects the same values on all members.

use runner_core::pipeline::Finding;

use crate::{MemberConfig, PodPatch, flags};

/// Each flag with etcd's default, in milliseconds.
const TIMINGS: [(&str, &str); 2] = [("heartbeat-interval", "100"), ("election-timeout", "1000")];

/// Returns a warning if a voter's command line sets a timing that the new member leaves at etcd's default.
pub fn warn_of_missing_timings(voter_arguments: &[String], member: &MemberConfig, patches: &[PodPatch]) -> Option<Finding> {
    let mut missing = Vec::new();
    for (flag, default) in TIMINGS {
        let variable = flags::variable(flag);
        let is_patched = patches.iter().any(|patch| patch.text.contains(flag) || patch.text.contains(&variable));
        let is_set = is_patched || flags::last(&member.extra_args, flag).is_some() || member.env.contains_key(&variable);
        if let Some(value) = flags::last(voter_arguments, flag).and_then(|value| value.parse::<u64>().ok())
            && value.to_string() != default
            && !is_set
        {
            missing.push(format!("--{flag}={value}"));
        }
    }
    if missing.is_empty() {
        return None;
    }
    let message = format!("a voter runs with {}, but the new member would have etcd's defaults", missing.join(" "));
    let arguments: Vec<_> = missing.iter().map(|flag| format!("--etcd-arg={flag}")).collect();
    Some(Finding::warning("timings-differ", message).with_remedy(format!("pass {}", arguments.join(" "))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_timing_that_the_new_member_lacks_is_named() {
        let split = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        for (voter, own, remedy) in [
            ("etcd --election-timeout 5000", "", Some("pass --etcd-arg=--election-timeout=5000")),
            (
                "etcd --election-timeout=5000 --heartbeat-interval=250",
                "--election-timeout=5000",
                Some("pass --etcd-arg=--heartbeat-interval=250"),
            ),
            ("etcd --election-timeout=1000", "", None),
            ("etcd", "--election-timeout=5000", None),
        ] {
            let member = MemberConfig { extra_args: split(own), ..MemberConfig::default() };
            let finding = warn_of_missing_timings(&split(voter), &member, &[]);
            assert_eq!(finding.and_then(|finding| finding.remedy).as_deref(), remedy, "{voter}");
        }
    }
}
