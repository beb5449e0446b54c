//! Keeps a cluster's policies through a restore, and says which ones the cluster has where that is not possible.
//!
//! Policies are keys, so a snapshot or a survivor that was behind brings back earlier ones.

use std::fs::File;
use std::path::Path;

use runner_core::cluster::ClusterError;
use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::{PolicyId, Requirement};
use runner_core::message::Message;
use runner_core::{message, runner};
use runner_database::stored;
use runner_launch::Installation;
use runner_launch::recovery::Staging;

use crate::{LocalMember, Recovery};

/// Where the database is below a folder with old data.
const DATABASE_PATHS: [&str; 2] = ["member/snap/db", "snap/db"];

/// What the data from before a restore says about the policies.
struct OldData {
    keys: PolicyKeys,
    revision: Option<u64>,
}

/// Gives the recovered cluster the policies of its newer old data. Returns what the operator must know of its policies.
pub(crate) async fn settle(local: &LocalMember, recovery: &Recovery) -> Result<Vec<Message>, ClusterError> {
    let keys = local.cluster.read_policy_keys(local.endpoint()).await?;
    let is_restore = recovery.request.snapshot.is_some();
    let Some(old) = is_restore.then(|| read_old_data(recovery)).flatten() else {
        return Ok(compare(&keys, is_restore, None));
    };
    let Some(origin) = &recovery.origin else { return Ok(compare(&keys, true, Some(&old.keys))) };
    // A cluster that was bootstrapped again can have the old id. Without any of these keys, it has never stored a policy.
    let is_newer = old.revision >= Some(origin.revision) && !old.keys.values.is_empty();
    if !recovery.keeps_policies || !is_newer {
        return Ok(compare(&keys, true, Some(&old.keys)));
    }
    // The origin is a recovery's last write. After it, the operator may have changed the policies.
    let origins = local.cluster.read_origins(local.endpoint()).await;
    if keys.values == old.keys.values || origins.is_ok_and(|origins| origins.iter().any(|it| it.run == origin.run)) {
        return Ok(Vec::new());
    }

    let cause = match write(local, &keys, &old.keys).await {
        Ok(true) => {
            let command = runner!(PolicyGet);
            return Ok(vec![message!(
                "the cluster keeps the policies that it had before the restore; {} lists them",
                command
            )]);
        }
        Ok(false) => "somebody has changed them meanwhile".to_owned(),
        Err(error) => error.to_string(),
    };
    let mut warnings = vec![message!("cannot keep the policies from before the restore: {cause}")];
    warnings.extend(compare(&keys, true, Some(&old.keys)));
    Ok(warnings)
}

/// Replaces the restored keys, and tells the history of it. Returns `false` if either has changed meanwhile.
async fn write(local: &LocalMember, restored: &PolicyKeys, kept: &PolicyKeys) -> Result<bool, ClusterError> {
    let (cluster, endpoint) = (&*local.cluster, local.endpoint());
    let subtract = |all: &PolicyKeys, others: &PolicyKeys| -> Vec<PolicyId> {
        let others = others.list_stored_ids();
        all.list_stored_ids().into_iter().filter(|policy| !others.contains(policy)).collect()
    };
    let mut entry = HistoryEntry::of_command(EntryKind::Policy, "stored", &cluster.member_list(endpoint).await?);
    entry.policies = subtract(kept, restored);
    entry.ended_policies = subtract(restored, kept);

    let before = ClusterHistory::read_recent(cluster, endpoint).await?;
    let mut after = before.clone();
    if !entry.policies.is_empty() || !entry.ended_policies.is_empty() {
        after.append(entry);
    }
    cluster.replace_policy_keys(endpoint, restored, kept, before.plan_write(&after).as_ref()).await
}

/// Returns the warnings about the policies in data that was restored by hand.
pub fn describe_restored_policies(installation: &Installation) -> Vec<Message> {
    match read_keys(&Staging::of(installation).live_database()) {
        Some(keys) => compare(&keys, true, None),
        None => vec![message!("cannot read which policies the restored data has; {} shows that", runner!(Status))],
    }
}

fn compare(keys: &PolicyKeys, is_restore: bool, before: Option<&PolicyKeys>) -> Vec<Message> {
    // Most clusters never have a policy.
    if !keys.has_policy() && !before.is_some_and(PolicyKeys::has_policy) {
        return Vec::new();
    }
    let before = before.map(PolicyKeys::list_stored_ids);
    let since = if is_restore { "since this snapshot" } else { "while this member was behind" };
    let data = if is_restore { "the restored data" } else { "the survivor's data" };
    let (require, apply) = (runner!(PolicyRequire, "FILE"), runner!(PolicyApply, "FILE"));
    let restored = keys.list_stored_ids();
    let mut warnings = vec![match keys.read_requirement() {
        Ok(Some(Requirement { later_key: Some(key), .. })) => message!("before a node joins, note that {key}"),
        Ok(Some(requirement)) => message!(
            "{data} requires {requirement}, so the nodes that join need that policy; if the cluster has \
             required another version {since}, repeat {} before a node joins",
            require
        ),
        Ok(None) if restored.is_empty() => message!(
            "{data} requires no policy, and stores none; if the cluster has got one {since}, repeat {} or {}",
            apply,
            require
        ),
        Ok(None) => {
            message!("{data} requires no policy file; if the cluster has required one {since}, repeat {}", require)
        }
        Err(refusal) => message!("cannot read whether {data} requires a policy: {}", refusal.message),
    }];

    warnings.extend(restored.iter().map(|policy| match &before {
        Some(before) if !before.contains(policy) => {
            message!("the restore has brought back the policy {policy}, which this node's old data does not have")
        }
        _ => message!("{data} stores the policy {policy}; if the cluster has got another version {since}, repeat {}", apply),
    }));
    if is_restore && keys.has_policy() && before.is_none() {
        warnings.push(message!(
            "runner has no readable old data, so it cannot tell whether the restore has lost a policy; \
             if the cluster has got a further one {since}, repeat {}",
            apply
        ));
    }
    let lost = before.iter().flatten().filter(|policy| !restored.contains(policy));
    warnings.extend(
        lost.map(|policy| message!("the restore has lost the policy {policy}: repeat {} before a node joins", apply)),
    );
    warnings
}

fn read_old_data(recovery: &Recovery) -> Option<OldData> {
    let mut paths = recovery.old_data.iter().flat_map(|folder| DATABASE_PATHS.map(|path| folder.join(path)));
    let database = paths.find(|path| path.is_file())?;
    let position = stored::read_position(&File::open(&database).ok()?).unwrap_or_default();
    Some(OldData { keys: read_keys(&database)?, revision: position.revision })
}

fn read_keys(database: &Path) -> Option<PolicyKeys> {
    stored::read_policy_keys(&File::open(database).ok()?).ok()
}
