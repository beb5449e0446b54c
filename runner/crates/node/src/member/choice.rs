//! Decides which member a command is about, and whether its journal or the files that start it describe it.

use runner_core::pipeline::Failure;
use runner_launch::resolved;

use super::found::FoundMember;
use super::installed::choose_launcher;
use crate::defaults::Defaults;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::state::{MemberState, StateDir};

/// Where a command learns about its member.
pub(crate) enum Source {
    /// In the state folder, under this name if one is known.
    Journal(Option<String>),
    Files(Box<FoundMember>),
    /// The state folder's member has left, and the node has another one, which the failure names.
    Left(Failure),
}

/// A journal describes the member that runner starts. For another tool's member it counts only while that has the same data: the
/// tool may have added the node again since.
pub(crate) async fn choose_source(folder: &StateDir, name: Option<String>, defaults: &Defaults) -> Result<Source, Failure> {
    let installed = folder.installed_members();
    let is_foreign = |member: &String| {
        let launcher = folder.member(member).member_runs().ok().and_then(|runs| choose_launcher(&runs));
        launcher.is_some_and(|it| matches!(it, ChosenLauncher::ForeignUnit(_)) || it.has_foreign_manifest())
    };
    if installed.iter().any(|member| name.as_ref().is_none_or(|name| name == member) && !is_foreign(member)) {
        return Ok(Source::Journal(name));
    }

    let Some(found) = FoundMember::find(name.as_deref(), defaults).await? else {
        // A journal may still lead to a pod whose manifest is in another folder, or to a member that has half left.
        return Ok(Source::Journal(name));
    };
    let mut known = [installed.clone(), folder.former_members()].concat();
    known.retain(|member| name.as_ref().is_none_or(|name| name == member));
    if !known.is_empty() && !known.iter().any(|member| may_be(&folder.member(member), &found)) {
        return Ok(match known.iter().any(|member| installed.contains(member)) {
            true => Source::Journal(name),
            false => Source::Left(explain_other_member(folder, &known, &found)),
        });
    }

    let own_name = &found.spec.name;
    let recorded = folder.member(own_name).member_runs()?.first().and_then(|run| run.state.identity());
    Ok(match found.read_identity() {
        identity if recorded.is_some() && (identity.is_none() || identity == recorded) => {
            Source::Journal(Some(own_name.clone()))
        }
        _ => Source::Files(found.into()),
    })
}

/// Whether the found member is the one of this folder, or its successor. Names do not tell: two clusters on a node may share them.
fn may_be(state: &MemberState, found: &FoundMember) -> bool {
    let newest = state.member_runs().ok().and_then(|runs| runs.into_iter().next()).map(|run| run.state);
    let Some((_, config)) = newest.or_else(|| state.read_last_left()).and_then(|run| RunConfig::of_state(&run).ok()) else {
        return false;
    };
    let data_dir = match config.launcher.follow_manifest() {
        ChosenLauncher::External(config) => Some(config.data_dir),
        launcher => launcher.member().map(|member| member.data_dir.clone()),
    };
    data_dir.is_some_and(|data_dir| Some(resolved(&data_dir)) == found.resolve_data_dir())
}

fn explain_other_member(folder: &StateDir, former: &[String], found: &FoundMember) -> Failure {
    let (name, starter) = (&found.spec.name, found.describe_starter());
    let text = format!("the member in {} has left, and {name} (of {starter}) is another member", folder.path.display());
    let flag = if former.contains(name) { "another --state-dir".to_owned() } else { format!("--name {name}") };
    Failure::bad_input(text).hint(format!("only if you mean that other member, give {flag}"))
}
