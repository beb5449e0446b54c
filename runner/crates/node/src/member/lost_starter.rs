//! Decides whether a start may write a member's lost unit or manifest again.
//!
//! Operators upgrade etcd, move its data and restore snapshots by editing that file. The journal knows none of those edits, and neither
//! does a playbook that repeats its command.

use std::path::{Path, PathBuf};

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use runner_core::cluster::Version;
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::ports::{Identity, Launcher};
use runner_core::{Failure, message, runner};
use runner_database::contents;
use runner_launch::Installation;

use super::NodeMember;
use super::node_member::open_database;
use crate::host::Host;

/// The command that starts the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Caller {
    /// `names_data` says that the operator has named the data directory as the current one.
    Start {
        names_data: bool,
    },
    Init {
        names_data: bool,
    },
    /// A join needs a quorum anyway.
    Join,
    Resume,
    Recover,
}

/// What shows that the data directory has the member's current data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Witness {
    /// The old pod still runs on that data.
    OldPod,
    /// For example the operator, or a quorum that works without the member, and will not take up older data.
    Other,
    Nobody,
}

/// The file that a start is about to write, and what is known against that.
#[derive(Clone, Debug)]
struct NewStarter {
    path: PathBuf,
    data_dir: String,
    /// The version of a pod's image. A unit runs whatever program is installed.
    image: Option<Version>,
    data_version: Option<Version>,
    witness: Witness,
    has_untried_flags: bool,
}

impl NodeMember {
    /// Refuses to write a lost unit or manifest that may be outdated. Returns a warning if the start will write one.
    pub(super) async fn check_lost_starter(
        &self,
        launcher: &dyn Launcher,
        caller: Caller,
        identity: Identity,
        host: &dyn Host,
    ) -> Result<Option<String>, Failure> {
        let Some(installation) = self.installation() else { return Ok(None) };
        let Some(path) = installation.find_missing_starter() else { return Ok(None) };
        let is_confirmed =
            matches!(caller, Caller::Start { names_data: true } | Caller::Init { names_data: true } | Caller::Join);
        let witness = if launcher.is_orphaned().await {
            Witness::OldPod
        } else if is_confirmed || self.has_quorum(identity, host).await {
            Witness::Other
        } else {
            Witness::Nobody
        };
        let image = matches!(installation, Installation::StaticPod(_)).then(|| launcher.version()).flatten();
        let starter = NewStarter {
            path,
            data_dir: launcher.data_dir_name(),
            image: image.and_then(|text| Version::parse(&text)),
            data_version: open_database(&launcher.data_dir_path())
                .and_then(|file| contents::read_cluster_version(&file).ok()?),
            witness,
            // The flags in a journal have started this member before.
            has_untried_flags: matches!(caller, Caller::Init { .. } | Caller::Join)
                && installation.find_unapplied_flags().is_some(),
        };
        starter.judge(caller).map(Some)
    }

    async fn has_quorum(&self, identity: Identity, host: &dyn Host) -> bool {
        let Ok(cluster) = self.config.connect_without_quorum(host) else { return false };
        let endpoints = self.list_all_endpoints();
        let lists: FuturesUnordered<_> = endpoints.iter().map(|url| cluster.member_list(url)).collect();
        lists.any(|list| std::future::ready(list.is_ok_and(|list| list.cluster_id == identity.cluster_id))).await
    }
}

/// Refuses to recover from a data directory that may be outdated. Returns a warning if the recovery will write a lost unit or manifest.
pub(crate) async fn check_before_recovery(member: &NodeMember, has_snapshot: bool) -> Result<Option<Message>, Failure> {
    let Some(installation) = member.installation() else { return Ok(None) };
    let Some(path) = installation.find_missing_starter() else { return Ok(None) };
    let witness = if has_snapshot || installation.is_data_in_use().await { Witness::Other } else { Witness::Nobody };
    let data_dir = installation.get_launcher().data_dir_name();
    // A recovery tries its own etcd on the data.
    let starter = NewStarter { path, data_dir, image: None, data_version: None, witness, has_untried_flags: false };
    Ok(Some(message!(
        "{}; not checked whether another directory has newer data, or etcd was upgraded: in either case run {} first",
        starter.judge(Caller::Recover)?,
        runner!(Start, "--from-data", "DIR")
    )))
}

impl NewStarter {
    fn judge(&self, caller: Caller) -> Result<String, Failure> {
        let (path, data_dir) = (self.path.display(), &self.data_dir);
        let refuse = |code, reason: String| {
            Failure::refusal(code, format!("{path} is missing, and {reason}"))
                .hint("if this member was stopped for a restore on another node, leave it stopped")
                .hint("if you have moved the file away, or have this node's latest copy, put it back")
        };
        let add = |flag: &str| match caller {
            Caller::Resume | Caller::Recover => message!("run {} first", runner!(Start, flag)),
            Caller::Start { .. } | Caller::Init { .. } | Caller::Join => message!("run the same command with {flag}"),
        };
        if self.witness == Witness::Nobody {
            let reason =
                format!("without a quorum runner cannot tell whether {data_dir} still has the member's current data");
            return Err(refuse(Code::DataNotConfirmed, reason)
                .hint(
                    "otherwise find out whether anybody has moved the data, or has restored a snapshot into another directory",
                )
                .hint(message!("then {}, where DIR is the directory that etcd has used last, or that of a restore since then", add("--from-data DIR"))));
        }
        if let Some((image, data)) = self.image.zip(self.data_version).filter(|(image, data)| image.line() < data.line()) {
            let line = format!("{}.{}", data.major, data.minor);
            return Err(refuse(Code::ImageOlderThanData, format!("etcd {image} cannot start from the data of etcd {line}"))
                .hint(message!(
                    "otherwise {}: `crictl images` shows this node's image of etcd {line}",
                    add("--image IMAGE")
                )));
        }
        if self.has_untried_flags {
            return Err(refuse(Code::FlagsNotTried, "the old pod runs with other flags than this command names".to_owned())
                .hint("otherwise run the same command with the flags that `pgrep -a etcd` shows"));
        }

        let image = self.image.map(|image| format!(" {image}")).unwrap_or_default();
        let mut warning =
            format!("{path} is missing; a new one starts etcd{image} from {data_dir}, and lacks any edits of the lost file");
        if self.image.is_some() && self.data_version.is_none() {
            warning.push_str("; not checked whether that version can read the data");
        }
        if self.witness == Witness::OldPod {
            warning.push_str("; the old pod still runs, so this command does not prove that the new one starts");
        }
        Ok(warning)
    }
}

/// Refuses to start etcd from another data directory than the one in its unit or manifest.
pub(crate) fn refuse_other_data_dir(starter: &Path, data_dir: &Path) -> Failure {
    let text = format!("{} does not start etcd from {}, and runner keeps that file", starter.display(), data_dir.display());
    Failure::refusal(Code::StarterHasOtherData, text)
        .hint("if a disk is not mounted, mount it")
        .hint(message!(
            "if that file names the current data, run {} with that directory",
            runner!(Start, "--from-data", "DIR")
        ))
        .hint("if a snapshot was restored into that directory, add --restored")
        .hint("if the file is wrong, correct it")
}

/// Warns if a command ends while nothing would start its member at a boot.
pub(crate) fn warn_if_still_lost(installation: Option<&Installation>, host: &dyn Host) {
    if let Some(path) = installation.and_then(Installation::find_missing_starter) {
        host.warn(&message!(
            "{} is missing, so this member may not start after a reboot; put your copy back, or run {} when its etcd has ended",
            path.display(),
            runner!(Start)
        ));
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn each_doubt_has_its_words() {
        let sound = NewStarter {
            path: "/etcd.yaml".into(),
            data_dir: "/data".to_owned(),
            image: Version::parse("3.6.5"),
            data_version: Version::parse("3.5.0"),
            witness: Witness::Other,
            has_untried_flags: false,
        };
        let verdicts = [
            sound.judge(Caller::Start { names_data: false }),
            NewStarter { witness: Witness::OldPod, data_version: None, ..sound.clone() }
                .judge(Caller::Start { names_data: false }),
            NewStarter { witness: Witness::Nobody, ..sound.clone() }.judge(Caller::Init { names_data: false }),
            NewStarter { data_version: Version::parse("3.7.0"), ..sound.clone() }.judge(Caller::Resume),
            NewStarter { has_untried_flags: true, ..sound.clone() }.judge(Caller::Join),
            Err(refuse_other_data_dir(&sound.path, "/data".as_ref())),
        ];
        let words = verdicts.map(|verdict| verdict.unwrap_or_else(|refusal| refusal.plain()));
        insta::assert_snapshot!(words.join("\n\n"), @r"
        /etcd.yaml is missing; a new one starts etcd 3.6.5 from /data, and lacks any edits of the lost file

        /etcd.yaml is missing; a new one starts etcd 3.6.5 from /data, and lacks any edits of the lost file; not checked whether that version can read the data; the old pod still runs, so this command does not prove that the new one starts

        /etcd.yaml is missing, and without a quorum runner cannot tell whether /data still has the member's current data [data-not-confirmed]
        hint: if this member was stopped for a restore on another node, leave it stopped
        hint: if you have moved the file away, or have this node's latest copy, put it back
        hint: otherwise find out whether anybody has moved the data, or has restored a snapshot into another directory
        hint: then run the same command with --from-data DIR, where DIR is the directory that etcd has used last, or that of a restore since then

        /etcd.yaml is missing, and etcd 3.6.5 cannot start from the data of etcd 3.7 [image-older-than-data]
        hint: if this member was stopped for a restore on another node, leave it stopped
        hint: if you have moved the file away, or have this node's latest copy, put it back
        hint: otherwise run `runner start --image IMAGE` first: `crictl images` shows this node's image of etcd 3.7

        /etcd.yaml is missing, and the old pod runs with other flags than this command names [flags-not-tried]
        hint: if this member was stopped for a restore on another node, leave it stopped
        hint: if you have moved the file away, or have this node's latest copy, put it back
        hint: otherwise run the same command with the flags that `pgrep -a etcd` shows

        /etcd.yaml does not start etcd from /data, and runner keeps that file [starter-has-other-data]
        hint: if a disk is not mounted, mount it
        hint: if that file names the current data, run `runner start --from-data DIR` with that directory
        hint: if a snapshot was restored into that directory, add --restored
        hint: if the file is wrong, correct it
        ");
    }
}
