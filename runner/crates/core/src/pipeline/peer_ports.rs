//! Checks that the voters accept this node at their peer ports. Otherwise a join finds that out only after the add: the
//! new etcd exits, or it runs and only the other members' logs say why nothing reaches it.

use std::time::Duration;

use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use tokio::time::sleep;

use crate::cluster::{Cluster, ClusterError, MemberId, MemberView, Reason, Result, View};
use crate::code::Code;
use crate::diagnosis::find_local_peer_url;
use crate::message::Message;
use crate::terms::Severity;
use crate::{Finding, clock, human, message};

/// The pause before the voters are asked again if none of them answered: a lost packet must not refuse a join.
const PAUSE: Duration = Duration::from_millis(500);

/// The difference between two clocks that is reported. Certificates, tokens and leases allow for a few seconds.
const APART: SignedDuration = SignedDuration::from_secs(60);

/// The answers of a voter's peer port: the time on its clock, if it tells it.
type Answer = Result<Option<Timestamp>>;

/// Connects to the peer port of every healthy voter, as the new member will. `ours` is this node's own member.
pub(super) async fn check(cluster: &dyn Cluster, view: &View, ours: Option<MemberId>) -> Vec<Finding> {
    let voters: Vec<&MemberView> = view.voters().filter(|m| m.healthy() && Some(m.member.id) != ours).collect();
    let ask = async || join_all(voters.iter().map(|voter| one(cluster, voter))).await;
    let mut answers = ask().await;
    if !answers.is_empty() && answers.iter().all(Result::is_err) {
        sleep(PAUSE).await;
        answers = ask().await;
    }
    let answers: Vec<_> = voters.into_iter().zip(answers).collect();
    refused(&answers).into_iter().chain(clocks(&answers, clock::today())).collect()
}

/// Tries the voter's peer URLs one after the other.
async fn one(cluster: &dyn Cluster, voter: &MemberView) -> Answer {
    let mut answer = Ok(None);
    for url in &voter.member.peer_urls {
        answer = cluster.try_peer_port(url).await;
        if answer.is_ok() {
            break;
        }
    }
    answer
}

fn refused(answers: &[(&MemberView, Answer)]) -> Option<Finding> {
    let errors: Vec<(&MemberView, &ClusterError)> =
        answers.iter().filter_map(|(voter, answer)| Some((*voter, answer.as_ref().err()?))).collect();
    let (_, first) = errors.first()?;
    let remedy = match first.reason {
        Reason::Unreachable | Reason::DeadlineExceeded => {
            "open the members' peer ports for this node (TCP, 2380 unless configured otherwise)"
        }
        // The node's certificate is good, but not for this address.
        Reason::PermissionDenied => {
            "let the node connect from an address that the certificate names (`ip route get` shows which one it uses); or move the \
             certificate and its key out of the directory and join again: with etcd's CA key on this node, the new one names the address"
        }
        _ => "check both members' peer certificates: who signed them, until when, and for which hosts",
    };
    let wrong_urls = errors.iter().filter_map(|(voter, _)| find_local_peer_url(voter));
    let mut remedies: Vec<_> =
        wrong_urls.map(|cause| message!("{}: {}", cause.message, Message::join(&cause.next_steps, "; "))).collect();
    if remedies.len() < errors.len() {
        remedies.push(remedy.into());
    }
    let each: Vec<_> = errors.iter().map(|(voter, error)| format!("{}: {error}", voter.member.label())).collect();
    let (severity, who) = match errors.len() == answers.len() {
        true => {
            (Severity::Error, "no voter accepts this node at its peer port, so the new member would get no data".to_owned())
        }
        false => (
            Severity::Warning,
            format!("{} of {} voters do not accept this node at their peer port", errors.len(), answers.len()),
        ),
    };
    Some(
        Finding::new(severity, Code::PeerPortRefuses, format!("{who}: {}", each.join("; ")))
            .with_remedy(Message::join(&remedies, "; ")),
    )
}

/// Compares the voters' clocks with this node's.
fn clocks(answers: &[(&MemberView, Answer)], now: Timestamp) -> Option<Finding> {
    let apart = answers
        .iter()
        .filter_map(|(voter, answer)| Some((voter, now.duration_since(answer.as_ref().ok()?.as_ref().copied()?))));
    let (voter, apart) = apart.max_by_key(|(_, apart)| apart.abs()).filter(|(_, apart)| apart.abs() > APART)?;
    let direction = if apart.is_negative() { "behind" } else { "ahead of" };
    let text = format!(
        "this node's clock is {} {direction} that of {}: certificates may count as expired or as not valid yet",
        human::duration(apart.unsigned_abs()),
        voter.member.label()
    );
    Some(Finding {
        severity: Severity::Warning,
        code: Code::ClockDiffers,
        message: text.into(),
        remedy: Some("set the clocks by NTP; `timedatectl` shows whether this node's is synchronised".into()),
        member: Some(voter.member.id.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Member;
    use crate::message::testing::Plain as _;

    fn voter(name: &str) -> MemberView {
        let member =
            Member { id: MemberId(1), name: name.to_owned(), peer_urls: vec![], client_urls: vec![], learner: false };
        MemberView { member, endpoint: None, status: Err(ClusterError::new(Reason::Other, "", "")) }
    }

    fn said(finding: Option<Finding>) -> String {
        finding.map_or_else(|| "nothing".to_owned(), |f| format!("{:?}: {}", f.severity, f.message.plain()))
    }

    #[test]
    fn only_a_node_that_no_voter_accepts_is_refused() {
        let (one, two) = (voter("cp-1"), voter("cp-2"));
        let closed = || Err(ClusterError::new(Reason::Unreachable, "cannot connect", "https://10.0.0.2:2380"));
        assert_eq!(said(refused(&[(&one, Ok(None)), (&two, Ok(None))])), "nothing");
        assert_eq!(
            said(refused(&[(&one, Ok(None)), (&two, closed())])),
            "Warning: 1 of 2 voters do not accept this node at their peer port: cp-2: cannot connect (at https://10.0.0.2:2380)"
        );
        assert_eq!(
            said(refused(&[(&two, closed())])),
            "Error: no voter accepts this node at its peer port, so the new member would get no data: cp-2: cannot connect (at https://10.0.0.2:2380)"
        );
    }

    #[test]
    fn a_clock_that_is_off_is_said_with_its_direction() {
        let one = voter("cp-1");
        let now: Timestamp = "2026-01-01T12:00:00Z".parse().unwrap();
        let theirs = |text: &str| [(&one, Ok(Some(text.parse().unwrap())))];
        assert_eq!(said(clocks(&theirs("2026-01-01T12:00:50Z"), now)), "nothing");
        assert_eq!(
            said(clocks(&theirs("2026-01-01T15:04:00Z"), now)),
            "Warning: this node's clock is 3 h 04 m behind that of cp-1: certificates may count as expired or as not valid yet"
        );
        assert_eq!(
            said(clocks(&theirs("2026-01-01T11:58:00Z"), now)),
            "Warning: this node's clock is 2 m 00 s ahead of that of cp-1: certificates may count as expired or as not valid yet"
        );
    }
}
