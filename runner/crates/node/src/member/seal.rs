//! A data directory that `leave` has sealed: who is told of it, and when a join may lift the seal.

use std::path::{Path, PathBuf};

use runner_core::Failure;
use runner_core::code::Code;
use runner_launch::foreign::{Rival, find_founders, find_founding_drop_ins, find_rivals};
use runner_launch::{describe_seal, is_sealed};
use runner_policy::defaults::Defaults;

use super::NodeMember;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::StateDir;

/// The running etcd may be the second starter's, and a pod's id depends on its file's name.
pub(super) const RESTART_WARNING: &str = "that step can stop this node's etcd for minutes, so take one node at a time";

/// Returns a sentence for each sealed data directory that this node knows.
pub fn describe_seals(folder: &StateDir, defaults: &Defaults) -> Vec<String> {
    let read_data_dir = |name: &String| {
        let (_, config) = MemberSetup::of_state(&folder.member(name).read_last_left()?).ok()?;
        Some(config.launcher.member()?.data_dir.clone())
    };
    let mut folders: Vec<PathBuf> = folder.former_members().iter().filter_map(read_data_dir).collect();
    folders.push(defaults.data_dir.clone());
    folders.sort();
    folders.dedup();
    folders.iter().filter(|data_dir| is_sealed(data_dir)).map(|data_dir| describe_seal(data_dir)).collect()
}

/// Refuses a join into a sealed data directory if something other than runner's launcher could found a cluster once the seal is lifted.
pub async fn check_may_lift(launcher: &ChosenLauncher, defaults: &Defaults) -> Result<(), Failure> {
    let data_dir = match launcher {
        ChosenLauncher::External(config) if config.local && is_sealed(&config.data_dir) => {
            return Err(refuse_external(&config.data_dir));
        }
        _ => launcher.member().map(|member| &member.data_dir),
    };
    let Some(data_dir) = data_dir.filter(|data_dir| is_sealed(data_dir)) else { return Ok(()) };
    let kubelet = match launcher {
        ChosenLauncher::StaticPod(config) => config.clone(),
        _ => defaults.locate_kubelet(),
    };
    let mut founders = find_founders(data_dir, &kubelet).await;
    if let ChosenLauncher::Systemd(config) = launcher {
        founders.extend(find_founding_drop_ins(&config.unit).await);
    }
    refuse_all(&founders, &format!("bootstrap a second cluster in {} once its seal is lifted", data_dir.display()))
}

/// Fails if runner cannot stop the member, or if another unit or manifest would start its etcd again.
pub(crate) async fn check_stays_stopped(member: &NodeMember, defaults: &Defaults) -> Result<(), Failure> {
    let Some(installation) = member.installation() else { return Ok(()) };
    let rivals = find_rivals(&installation, &member.plan.peer_urls, &defaults.locate_kubelet()).await;
    refuse_all(&rivals, "start this node's etcd again once runner has stopped it")
        .map_err(|refusal| refusal.hint(RESTART_WARNING))?;
    installation.check_stoppable().await.map_err(Failure::bad_input)
}

fn refuse_all(starters: &[Rival], harm: &str) -> Result<(), Failure> {
    let refusals = starters.iter().map(|starter| refuse_starter(&starter.path, starter.is_read, &starter.removal, harm));
    refusals.reduce(|all, next| all.and_problem(next.problem)).map_or(Ok(()), Err)
}

fn refuse_starter(file: &Path, is_read: bool, removal: &str, harm: &str) -> Failure {
    let (file, step) = (file.display(), format!("run `{removal}`, and then the same command again"));
    match is_read {
        true => Failure::refusal(Code::OldStarterRemains, format!("{file} could {harm}")).hint(step),
        false => Failure::refusal(Code::OldStarterRemains, format!("cannot tell whether {file} could {harm}"))
            .hint(format!("read that file; only if nothing else needs it, {step}")),
    }
}

fn refuse_external(data_dir: &Path) -> Failure {
    Failure::refusal(Code::DataDirSealed, describe_seal(data_dir))
        .hint("first make sure that whatever starts this etcd has the cluster state `existing`")
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let [read, unread] = [true, false].map(|is_read| refuse_starter("/FILE".as_ref(), is_read, "REMOVAL", "HARM"));
        insta::assert_snapshot!([read, unread, refuse_external("/my data".as_ref())].map(|refusal| refusal.plain()).join("\n\n"), @r"
        /FILE could HARM [old-starter-remains]
        hint: run `REMOVAL`, and then the same command again

        cannot tell whether /FILE could HARM [old-starter-remains]
        hint: read that file; only if nothing else needs it, run `REMOVAL`, and then the same command again

        /my data is sealed, so that no etcd can bootstrap a second cluster there; before another tool adds this node, take away the old units and manifests of its etcd, and only then run `rm '/my data/member'` [data-dir-sealed]
        hint: first make sure that whatever starts this etcd has the cluster state `existing`
        ");
    }
}
