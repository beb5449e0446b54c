//! etcd's two decisions about a change, in etcd's own order: that of the member that is asked (`AddMember`,
//! `promoteMember`, `mayRemoveMember` in `server/etcdserver/server.go`), then that of every member when it applies the
//! log entry (`ValidateConfigurationChange` in `api/membership/cluster.go`).

use super::rules;
use super::situation::{Link, Situation};
use super::{MemberChange, Prediction};
use crate::cluster::{MemberId, Reason, Version, quorum};

/// Returns etcd's answer to the change.
pub fn answer(situation: &Situation, change: &MemberChange) -> Prediction {
    if situation.asked.is_none() {
        return Prediction::Unanswered(Reason::NoLeader);
    }
    match asked(situation, change) {
        Err(answer) => return answer,
        Ok(()) if situation.leader.is_none() || situation.alive() < quorum(situation.voters().count()) => {
            return Prediction::Unanswered(Reason::RequestTimedOut);
        }
        Ok(()) => {}
    }
    match log(situation, change) {
        Ok(()) => Prediction::Accepted,
        Err(reason) => Prediction::Refused(reason),
    }
}

/// Makes the checks of the asked member, before anything is written to the log. An error is etcd's final answer.
pub fn asked(situation: &Situation, change: &MemberChange) -> Result<(), Prediction> {
    let refuse = |reason| Err(Prediction::Refused(reason));
    let voters = situation.voters().count();
    // If the asked member's version is not known, it is treated as one that adds members only while all voters are
    // connected.
    let version = situation.version().unwrap_or(Version { major: 3, minor: 4, patch: 16 });
    match change {
        MemberChange::AddLearner(urls) | MemberChange::AddVoter(urls) => {
            if urls.is_empty() || !urls.iter().all(|url| valid_peer_url(url)) {
                return refuse(Reason::BadUrls);
            }
            if matches!(change, MemberChange::AddVoter(_)) && !rules::may_add_voter(voters, situation.started()) {
                return refuse(Reason::NotEnoughStarted);
            }
            if version.may_add(voters, situation.connected()) { Ok(()) } else { refuse(Reason::UnhealthyCluster) }
        }
        MemberChange::Promote(id) => promotable(situation, *id, voters, version),
        MemberChange::Remove(id) => removable(situation, *id, voters),
    }
}

/// Makes the checks for a promotion. Only the leader knows a learner's progress. A follower asks the leader over the
/// peer port and hides some of its refusals: it tries again until its request timeout.
fn promotable(situation: &Situation, id: MemberId, voters: usize, asked: Version) -> Result<(), Prediction> {
    let Some(leader) = situation.leader else { return Err(Prediction::Unanswered(Reason::NoLeader)) };
    let Some(peer) = situation.get(id) else { return Err(Prediction::Refused(Reason::MemberNotFound)) };
    if !peer.caught_up {
        return Err(Prediction::Refused(Reason::LearnerNotReady));
    }
    let version = situation.get(leader).and_then(|m| m.version).unwrap_or(asked);
    if version.may_promote(voters, situation.started()) {
        Ok(())
    } else if situation.asked == Some(leader) {
        Err(Prediction::Refused(Reason::NotEnoughStarted))
    } else {
        Err(Prediction::Unanswered(Reason::RequestTimedOut))
    }
}

fn removable(situation: &Situation, id: MemberId, voters: usize) -> Result<(), Prediction> {
    let member = situation.get(id);
    if member.is_some_and(|m| m.member.learner) {
        return Ok(());
    }
    let gone = usize::from(member.is_some());
    let started = situation.started() - usize::from(member.is_some_and(|m| m.member.started()));
    if !rules::may_lose_started(voters - gone, started) {
        return Err(Prediction::Refused(Reason::NotEnoughStarted));
    }
    // A voter that is down is not part of the active quorum, so it may be removed. So may an id that no member has.
    if situation.asked != Some(id) && member.is_none_or(|m| m.link == Link::Down) {
        return Ok(());
    }
    if rules::may_lose_active(voters, situation.connected()) {
        Ok(())
    } else {
        Err(Prediction::Refused(Reason::UnhealthyCluster))
    }
}

/// Makes the checks that etcd makes when it applies the log entry.
pub fn log(situation: &Situation, change: &MemberChange) -> Result<(), Reason> {
    match change {
        MemberChange::AddLearner(urls) | MemberChange::AddVoter(urls) => {
            let taken = |m: &super::Peer| m.member.peer_urls.iter().any(|url| urls.contains(url));
            if situation.members.iter().any(taken) {
                return Err(Reason::PeerUrlExists);
            }
            let learners = situation.members.iter().filter(|m| m.member.learner).count();
            let full = matches!(change, MemberChange::AddLearner(_)) && learners >= situation.max_learners;
            if full { Err(Reason::TooManyLearners) } else { Ok(()) }
        }
        MemberChange::Promote(id) => match situation.get(*id) {
            None => Err(Reason::MemberNotFound),
            Some(peer) if peer.member.voter() => Err(Reason::MemberNotLearner),
            Some(_) => Ok(()),
        },
        MemberChange::Remove(id) => situation.get(*id).map(drop).ok_or(Reason::MemberNotFound),
    }
}

/// Whether etcd's `types.NewURLs` accepts the URL: a known scheme, a host and a port, and no path.
fn valid_peer_url(url: &str) -> bool {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let Some((host, port)) = rest.and_then(|r| r.rsplit_once(':')) else { return false };
    !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peer_urls_are_judged_as_etcd_does() {
        assert!(valid_peer_url("https://10.0.0.4:2380") && valid_peer_url("http://[::1]:2380"));
        for bad in ["10.0.0.4:2380", "https://10.0.0.4", "ftp://a:1", "https://a:2380/path", "https://:2380", ""] {
            assert!(!valid_peer_url(bad), "{bad}");
        }
    }
}
