//! The invariants that are checked when a call of runner ends: what it has reported and written down explains the member
//! list.

use super::caller::{Call, Caller};
use super::joiner::Joiner;
use super::site::{Site, find};

/// One check of an invariant: its name, and what was wrong.
pub(super) type Look = (&'static str, Result<(), String>);

pub(super) fn require(invariant: &'static str, holds: bool, describe: impl FnOnce() -> String) -> Look {
    (invariant, if holds { Ok(()) } else { Err(describe()) })
}

/// Checks a join, a replacement, or the continuation of one.
pub(super) async fn judge_join(site: &Site, joiner: &Joiner, call: &Call) -> Vec<Look> {
    // The journal is read before the list. No runner works on it now, so nothing that happens after that has to be in it.
    let journal = joiner.caller.node.journal();
    let has = |record: &str| journal.iter().any(|r| r == record);
    if has("replace-intended") || has("promoted") {
        joiner.may_have_replaced.set(true);
    }
    let mut looks = judge_records(&joiner.caller, call);
    let Some(list) = site.list().await else { return looks };
    let member = find(&list, joiner.name());
    let known = joiner.known.replace(member.cloned());
    let describe = || format!("{}: the list {list:?}, the journal {journal:?}, after {}", joiner.name(), call.describe());

    let is_explained = match member {
        Some(member) if Some(member) == known.as_ref() => true,
        Some(member) if member.is_learner => has("add-intended"),
        Some(_) => has("promote-intended") || is_promoted_by_watcher(site, joiner),
        None => !has("promoted") || joiner.wiped.get().is_some(),
    };
    looks.push(require("the journal explains the list", is_explained, describe));
    let is_voter = member.is_some_and(|member| !member.is_learner);
    let has_joined = call.outcomes() == ["joined"];
    if has_joined {
        looks.push(require("joined means that it is a voter", is_voter, describe));
    }
    if call.outcomes() == ["standing-by"] {
        looks.push(require("standing by means that it is a member", member.is_some(), describe));
    }
    // Exit statuses 10 to 15 mean that the cluster is as it was, but for a replaced member.
    if matches!(call.status, Some(10..=15)) && known.is_none() {
        let is_clean = member.is_none() && joiner.process().is_none() && !joiner.has_data();
        looks.push(require("undone means that nothing is left", is_clean, describe));
    }

    if let Some(departure) = joiner.entry.replaced() {
        let has_left = find(&list, site.voters[departure.voter].name()).is_none();
        let is_explained = if has_left { joiner.may_have_replaced.get() } else { !has_joined || has("replace-given-up") };
        looks.push(require("the journal explains the replaced voter", is_explained, describe));
    }
    looks
}

/// Checks a call of `runner remove` for the member on this host, which nobody else is to remove.
pub(super) async fn judge_removal(site: &Site, caller: &Caller, host: &str, call: &Call) -> Vec<Look> {
    let mut looks = judge_records(caller, call);
    let Some(list) = site.list().await else { return looks };
    let describe = || format!("{host}: the list {list:?}, after {}", call.describe());
    if find(&list, host).is_some() {
        looks.push(require("removed means that it is no member", call.status != Some(0), describe));
    } else {
        let is_explained = caller.calls.borrow().iter().any(may_have_removed);
        looks.push(require("the outcome explains the removal", is_explained, describe));
    }
    looks
}

/// Checks that each run that has ended has a record with its outcome. A record is written last, so a kill may prevent one.
pub(super) fn judge_records(caller: &Caller, call: &Call) -> Vec<Look> {
    let records = caller.read_records();
    let mut runs: Vec<_> = call.runs().collect();
    if call.status.is_none() {
        runs.pop();
    }
    let judge = |run: &[serde_json::Value]| {
        let end = run.iter().find(|event| event["kind"] == "run-finished");
        let is_recorded = end.is_some_and(|end| {
            records.iter().any(|record| record["run"] == run[0]["run"] && record["outcome"] == end["outcome"])
        });
        require("each run has its record", is_recorded, || format!("{}: {} ended with {end:?}", caller.host.name, run[0]))
    };
    runs.into_iter().map(judge).collect()
}

pub(super) fn is_promoted_by_watcher(site: &Site, joiner: &Joiner) -> bool {
    site.watcher.as_ref().is_some_and(|watcher| watcher.has_begun("promote", joiner.name()))
}

/// Whether the call has removed its member, was killed while it did, or has said that it may have.
fn may_have_removed(call: &Call) -> bool {
    let has_begun = call.events.iter().any(|event| event["step"] == "remove");
    let admits =
        call.events.last().and_then(|end| end["message"].as_str()).is_some_and(|text| text.contains("was requested"));
    has_begun && (matches!(call.status, None | Some(0)) || admits)
}
