//! Says which rules a recovered cluster has. They are keys, so a snapshot or a survivor that was behind brings back earlier ones.

use std::fs::File;
use std::path::Path;

use runner_core::policy_keys::PolicyKeys;
use runner_core::requirement::Requirement;
use runner_core::runner;
use runner_launch::Installation;
use runner_launch::recovery::Staging;
use runner_seed::stored;

use crate::Recovery;

/// Where the database is below a folder with old data.
const DATABASE_PATHS: [&str; 2] = ["member/snap/db", "snap/db"];

/// Returns one warning about the requirement, and one for each difference in the stored policies.
pub(crate) fn describe(keys: &PolicyKeys, recovery: &Recovery) -> Vec<String> {
    let is_restore = recovery.request.snapshot.is_some();
    let before = if is_restore { read_old_keys(recovery) } else { None };
    compare(keys, is_restore, before.as_ref())
}

/// Returns the warnings about the policies in data that was restored by hand.
pub fn describe_restored_policies(installation: &Installation) -> Vec<String> {
    match read_keys(&Staging::of(installation).live_database()) {
        Some(keys) => compare(&keys, true, None),
        None => vec![format!("cannot read which policies the restored data has; {} shows that", runner!("status"))],
    }
}

fn compare(keys: &PolicyKeys, is_restore: bool, before: Option<&PolicyKeys>) -> Vec<String> {
    // Most clusters never have a policy.
    if !keys.has_policy() && !before.is_some_and(PolicyKeys::has_policy) {
        return Vec::new();
    }
    let before = before.map(PolicyKeys::list_stored_ids);
    let since = if is_restore { "since this snapshot" } else { "while this member was behind" };
    let data = if is_restore { "the restored data" } else { "the survivor's data" };
    let (require, apply) = (runner!("policy require FILE"), runner!("policy apply FILE"));
    let restored = keys.list_stored_ids();
    let mut warnings = vec![match keys.read_requirement() {
        Ok(Some(Requirement { later_key: Some(key), .. })) => format!("before a node joins, note that {key}"),
        Ok(Some(requirement)) => format!(
            "{data} requires {requirement}, so the nodes that join need that policy; if the cluster has \
             required another version {since}, repeat {require} before a node joins"
        ),
        Ok(None) if restored.is_empty() => format!(
            "{data} requires no policy, and stores none; if the cluster has got one {since}, repeat {apply} or {require}"
        ),
        Ok(None) => {
            format!("{data} requires no policy file; if the cluster has required one {since}, repeat {require}")
        }
        Err(refusal) => format!("cannot read whether {data} requires a policy: {}", refusal.message),
    }];

    warnings.extend(restored.iter().map(|policy| match &before {
        Some(before) if !before.contains(policy) => {
            format!("the restore has brought back the policy {policy}, which this node's old data does not have")
        }
        _ => format!("{data} stores the policy {policy}; if the cluster has got another version {since}, repeat {apply}"),
    }));
    if is_restore && keys.has_policy() && before.is_none() {
        warnings.push(format!(
            "runner has no readable old data, so it cannot tell whether the restore has lost a policy; \
             if the cluster has got a further one {since}, repeat {apply}"
        ));
    }
    let lost = before.iter().flatten().filter(|policy| !restored.contains(policy));
    warnings
        .extend(lost.map(|policy| format!("the restore has lost the policy {policy}: repeat {apply} before a node joins")));
    warnings
}

fn read_old_keys(recovery: &Recovery) -> Option<PolicyKeys> {
    let mut paths = recovery.old_data.iter().flat_map(|folder| DATABASE_PATHS.map(|path| folder.join(path)));
    read_keys(&paths.find(|path| path.is_file())?)
}

fn read_keys(database: &Path) -> Option<PolicyKeys> {
    stored::read_policy_keys(&File::open(database).ok()?).ok()
}
