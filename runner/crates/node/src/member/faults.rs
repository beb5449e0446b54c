//! What this node's own files show to be wrong with a member, without asking any etcd.

use std::fs::File;
use std::path::Path;

use runner_core::code::Code;
use runner_core::diagnosis::StoppedMember;
use runner_core::message::Message;
use runner_core::terms::Severity;
use runner_core::url::host;
use runner_core::{Failure, Finding, message, runner};
use runner_database::{BoltError, ContentsError, contents};
use runner_launch::Installation;
use runner_launch::foreign::find_rivals;
use runner_policy::defaults::Defaults;
use runner_tls::pki;

use super::NodeMember;
use super::node_member::StartedBy;
use super::seal::RESTART_WARNING;

/// Returns a finding for a fence, for a damaged database, for each second starter, and for each certificate that lacks the member's address.
pub async fn find_faults(member: &NodeMember, defaults: &Defaults) -> Vec<Finding> {
    let (name, mut findings) = (&member.plan.name, Vec::new());
    let mut add = |severity, code: Code, message: Message, remedy: Message| {
        let member = member.identity.map(|identity| identity.member_id.to_string());
        findings.push(Finding { severity, code, message, remedy: Some(remedy), member });
    };
    if let Some(fence) = member.find_fence() {
        add(Severity::Error, Code::MemberFenced, fence.message.clone(), Message::join(&fence.hints, "; "));
    }
    if let Some(installation) = member.installation() {
        if let Some(damage) = find_damage(&installation).await {
            add(Severity::Error, Code::DatabaseDamaged, damage.message.clone(), Message::join(&damage.hints, "; "));
        }
        if !matches!(member.started_by, StartedBy::Supervisor(_) | StartedBy::Process(_)) {
            let rivals = find_rivals(&installation, &member.plan.peer_urls, &defaults.locate_kubelet()).await;
            for rival in rivals {
                let message =
                    format!("{} starts a second etcd with the data or the address of {name}", rival.path.display());
                add(
                    Severity::Warning,
                    Code::OldStarterRemains,
                    message.into(),
                    message!("if nothing needs it, run `{}`; {RESTART_WARNING}", rival.removal),
                );
            }
        }
    }
    // With one file for both, the peers may have certificates that etcd makes itself.
    let mut served = member.list_served();
    served.dedup_by_key(|(file, _)| *file);
    for (file, urls) in served {
        let hosts: Vec<&str> = urls.iter().map(|url| host(url)).collect();
        if !hosts.is_empty() && hosts.iter().all(|host| pki::names_host(file, host) == Some(false)) {
            let message = format!("{} does not name {}, where {name} is reached", file.display(), hosts.join(" or "));
            let remedy = "issue this node a certificate with that address: another node's does not fit, and a renewal keeps the old names";
            add(Severity::Error, Code::CertificateLacksAddress, message.into(), remedy.into());
        }
    }
    findings
}

/// Says so if no etcd uses the database, and it cannot be read. etcd makes a missing or empty one by itself if it can.
pub(crate) async fn find_damage(installation: &Installation) -> Option<Failure> {
    let path = installation.get_launcher().data_dir_path().join("member/snap/db");
    let file = path.metadata().is_ok_and(|found| found.is_file() && found.len() > 0).then(|| File::open(&path).ok())??;
    match contents::read_index(&file) {
        Err(ContentsError::Database(error))
            if !matches!(error, BoltError::Io(_)) && !installation.is_data_in_use().await =>
        {
            Some(refuse_damaged(&path, &error.to_string()))
        }
        _ => None,
    }
}

fn refuse_damaged(path: &Path, reason: &str) -> Failure {
    Failure::refusal(Code::DatabaseDamaged, format!("etcd cannot start from {}: {reason}", path.display()))
        .hint(message!("if the other members have a quorum, run {}, and add this node again", runner!(Leave)))
        .hint(message!("if no other member has its data, run {}", runner!(Recover, "--snapshot", "FILE")))
}

/// Returns what the member's etcd has logged last, if that etcd has exited.
pub async fn find_stop(member: &NodeMember) -> Option<StoppedMember> {
    if matches!(member.started_by, StartedBy::Supervisor(_) | StartedBy::Process(_)) {
        return None;
    }
    let log = member.installation()?.read_exit_log().await?;
    Some(StoppedMember { fatal_line: log.find_fatal_line().cloned(), log: log.place })
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        insta::assert_snapshot!(refuse_damaged("/db".as_ref(), "REASON").plain(), @r"
        etcd cannot start from /db: REASON [database-damaged]
        hint: if the other members have a quorum, run `runner leave`, and add this node again
        hint: if no other member has its data, run `runner recover --snapshot FILE`
        ");
    }
}
