//! Decides which member a command is about, and whether its journal or the files that start it describe it.

use runner_core::pipeline::Failure;

use super::found::FoundMember;
use super::installed::choose_launcher;
use crate::defaults::Defaults;
use crate::setup::launcher::ChosenLauncher;
use crate::state::StateDir;

/// Where a command learns about its member.
pub(crate) enum Source {
    /// In the state folder, under this name if one is known.
    Journal(Option<String>),
    Files(Box<FoundMember>),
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
    let own_name = &found.spec.name;
    let recorded = folder.member(own_name).member_runs()?.first().and_then(|run| run.state.identity());
    Ok(match found.read_identity() {
        identity if recorded.is_some() && (identity.is_none() || identity == recorded) => {
            Source::Journal(Some(own_name.clone()))
        }
        _ => Source::Files(found.into()),
    })
}
