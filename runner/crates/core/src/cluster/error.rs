//! Classifies etcd's errors by their whole message.
//!
//! gRPC codes do not identify the errors. One code covers many of them, and codes differ:
//! `rpc not supported for learner` is `Unavailable` until 3.5 and `FailedPrecondition` since 3.6, and
//! `not enough started members` reaches the client as `Unknown`. One message is a prefix of another. So whole messages
//! are compared, and the code is used only for errors without a message of etcd's.

use crate::message::Message;
use crate::terms::Outcome;
use crate::{Failure, etcdctl, message, runner};
use std::fmt;

use serde::{Deserialize, Serialize};

/// The reason for which a call to the cluster failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The cluster has as many learners as it allows (one, by default).
    TooManyLearners,
    /// The member list already has a member with one of these peer URLs.
    PeerUrlExists,
    /// The member list already has a member with this id. etcd makes an id from the peer URLs and the current second,
    /// and checks it before the URLs: an add that is repeated within one second is refused with this reason instead of
    /// [`PeerUrlExists`](Self::PeerUrlExists).
    MemberExists,
    /// Strict reconfiguration check: not enough voters have been connected for 5 s.
    UnhealthyCluster,
    /// Strict reconfiguration check: too few members have started.
    NotEnoughStarted,
    /// The learner has not caught up: it needs 90 % of the log, by etcd's own rule.
    LearnerNotReady,
    /// The member is a voter: it has been promoted already.
    MemberNotLearner,
    /// No member has this id, or the member was removed.
    MemberNotFound,
    /// The peer URLs are invalid.
    BadUrls,
    /// A learner does not serve this call.
    NotSupportedForLearner,
    /// The cluster has no leader at the moment.
    NoLeader,
    /// The leader changed during the request.
    LeaderChanged,
    /// The member that was asked is not the leader.
    NotLeader,
    /// etcd gave up waiting for its own proposal: the change may or may not be applied.
    RequestTimedOut,
    /// The database has reached its quota.
    NoSpace,
    /// A member's data is corrupt.
    Corrupt,
    /// The request contained the id of another cluster.
    ClusterIdMismatch,
    /// The user or certificate does not have the permission for this call.
    PermissionDenied,
    /// The credentials were not accepted.
    Unauthenticated,
    /// The server has too many requests at the moment.
    TooManyRequests,
    /// The member is stopping.
    Stopped,
    /// Raft dropped the proposal, because leadership is being handed over (`move-leader`, and every graceful stop of a
    /// leader).
    ProposalDropped,
    /// Runner's own deadline for the call passed: the change may or may not be applied.
    DeadlineExceeded,
    /// The call was cancelled: the change may or may not be applied.
    Cancelled,
    /// The connection broke during the call: the change may or may not be applied.
    ConnectionLost,
    /// No connection could be made: nothing was sent.
    Unreachable,
    /// The TLS handshake failed: wrong CA, wrong name, or a refused client certificate.
    Tls,
    /// The server, or something on the way to it, failed in a way that this runner does not know: the change may have
    /// been applied.
    Unknown,
    /// Any other error, such as a refusal that this runner does not know.
    Other,
}

/// What to do about an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Class {
    /// Nothing was changed, and the cause is temporary: try again soon.
    Retry,
    /// Nothing was changed. Another member's join must finish first.
    WaitForOther,
    /// The change may have been applied: read the member list before anything else.
    Ambiguous,
    /// Trying again will not help.
    Fatal,
}

/// One failed call to the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub struct ClusterError {
    /// The reason for the failure.
    pub reason: Reason,
    /// etcd's own message, or the transport's, on one line.
    pub message: String,
    /// The endpoint that was asked. Empty if none could be chosen.
    pub endpoint: String,
}

/// The result of a call to the cluster.
pub type Result<T, E = ClusterError> = std::result::Result<T, E>;

/// The messages that identify an error, as etcd 3.4 to 3.7 send them (api/v3rpc/rpctypes/error.go).
const MESSAGES: &[(&str, Reason)] = &[
    ("etcdserver: too many learner members in cluster", Reason::TooManyLearners),
    ("etcdserver: Peer URLs already exists", Reason::PeerUrlExists),
    ("etcdserver: member ID already exist", Reason::MemberExists),
    ("etcdserver: unhealthy cluster", Reason::UnhealthyCluster),
    ("etcdserver: re-configuration failed due to not enough started members", Reason::NotEnoughStarted),
    ("etcdserver: can only promote a learner member which is in sync with leader", Reason::LearnerNotReady),
    ("etcdserver: can only promote a learner member", Reason::MemberNotLearner),
    ("etcdserver: member not found", Reason::MemberNotFound),
    ("etcdserver: given member URLs are invalid", Reason::BadUrls),
    ("etcdserver: rpc not supported for learner", Reason::NotSupportedForLearner),
    ("etcdserver: no leader", Reason::NoLeader),
    ("etcdserver: leader changed", Reason::LeaderChanged),
    ("etcdserver: not leader", Reason::NotLeader),
    ("etcdserver: request timed out", Reason::RequestTimedOut),
    ("etcdserver: request timed out, possibly due to previous leader failure", Reason::RequestTimedOut),
    ("etcdserver: request timed out, possibly due to connection lost", Reason::RequestTimedOut),
    ("etcdserver: request timed out, waiting for the applied index took too long", Reason::RequestTimedOut),
    ("etcdserver: mvcc: database space exceeded", Reason::NoSpace),
    ("etcdserver: corrupt cluster", Reason::Corrupt),
    ("etcdserver: cluster ID mismatch", Reason::ClusterIdMismatch),
    ("etcdserver: permission denied", Reason::PermissionDenied),
    ("etcdserver: invalid auth token", Reason::Unauthenticated),
    ("etcdserver: user name is empty", Reason::Unauthenticated),
    ("etcdserver: authentication failed, invalid user ID or password", Reason::Unauthenticated),
    ("etcdserver: too many requests", Reason::TooManyRequests),
    ("etcdserver: server stopped", Reason::Stopped),
    // From raft itself (`ErrProposalDropped`): etcd has no error of its own for it and passes it on unchanged.
    ("raft proposal dropped", Reason::ProposalDropped),
];

/// Words of runner's own explanations of a failed handshake, each with its advice. All others are about the CA.
const TLS_ADVICE: [(&[&str], &str); 4] = [
    (
        &["is not valid for", "names other hosts"],
        "use an address that the certificate names, or issue that member a certificate with its present address",
    ),
    (&["expired", "clock"], "check this machine's clock, and renew the certificate if it has expired"),
    (&["client certificate"], "give a client certificate that the members trust: --cert and --key"),
    (&["does not speak"], "give the member's client URL, with the scheme that it serves"),
];

impl Reason {
    /// Returns the reason that etcd's `message` stands for, or `None` if it is not one of etcd's known messages.
    pub fn from_message(message: &str) -> Option<Self> {
        MESSAGES.iter().find(|(text, _)| *text == message).map(|(_, reason)| *reason)
    }

    /// Returns what to do about the error. For a read, `Ambiguous` simply means "try again".
    pub fn class(self) -> Class {
        use Reason::*;
        match self {
            TooManyLearners => Class::WaitForOther,
            UnhealthyCluster
            | NotEnoughStarted
            | LearnerNotReady
            | NotSupportedForLearner
            | NoLeader
            | NotLeader
            | TooManyRequests
            | ProposalDropped
            | Unreachable => Class::Retry,
            LeaderChanged | RequestTimedOut | DeadlineExceeded | Cancelled | ConnectionLost | Stopped | Unknown => {
                Class::Ambiguous
            }
            PeerUrlExists | MemberExists | MemberNotLearner | MemberNotFound | BadUrls | NoSpace | Corrupt
            | ClusterIdMismatch | PermissionDenied | Unauthenticated | Tls | Other => Class::Fatal,
        }
    }
}

/// Returns what an operator can do about an error, or `None` if there is no advice.
pub fn advice(reason: Reason) -> Option<Message> {
    let advice: Message = match reason {
        Reason::Unreachable | Reason::DeadlineExceeded | Reason::ConnectionLost => {
            "check that the endpoint is a client URL (usually port 2379), that etcd runs there and that no firewall blocks it; an etcd that was started \
             without a quorum answers no client either".into()
        }
        Reason::Tls => {
            "check --cacert, --cert and --key: the CA must be the one that signed the members' server certificates".into()
        }
        Reason::PermissionDenied | Reason::Unauthenticated => {
            "with etcd authentication enabled, membership calls need the root role: give a user with that role (--user), or a client \
             certificate whose common name is one".into()
        }
        Reason::NoLeader | Reason::RequestTimedOut => message!("the cluster may have lost its quorum: bring voters back first ({} on their nodes); {} \
             shows which are missing, and what to do if they are permanently lost", runner!(Start).elsewhere(), runner!(Status)),
        Reason::NoSpace => message!(
            "compact and defragment the database, and then disarm the alarm: {} prints the commands",
            runner!(Status)
        ),
        Reason::Corrupt => message!(
            "a member's data differs from the other members': find that member with etcdctl endpoint hashkv, stop its etcd \
             unless the quorum needs it, remove it, run {}, and join its node again; with only two members, remove neither until you know which one is right",
            etcdctl!(AlarmDisarm)
        ),
        Reason::TooManyLearners => message!(
            "the cluster already has a learner, which {} shows: wait until it has joined, or remove it if no join is in progress for it",
            runner!(Status)
        ),
        Reason::UnhealthyCluster | Reason::NotEnoughStarted => message!(
            "etcd changes its membership only while its voters are connected: {} shows which voters are not",
            runner!(Status)
        ),
        Reason::ClusterIdMismatch => "give only endpoints of the intended cluster: --endpoints".into(),
        _ => return None,
    };
    Some(advice)
}

impl ClusterError {
    /// Creates an error with this reason and message, seen at `endpoint`.
    pub fn new(reason: Reason, message: impl Into<String>, endpoint: impl Into<String>) -> Self {
        let message: String = message.into();
        Self { reason, message: message.split_whitespace().collect::<Vec<_>>().join(" "), endpoint: endpoint.into() }
    }

    /// Returns what to do about the error.
    pub fn class(&self) -> Class {
        self.reason.class()
    }

    /// Returns what an operator can do. Unlike [`advice`], it tells the kinds of TLS failure apart.
    pub(crate) fn advise(&self) -> Option<Message> {
        let kind = TLS_ADVICE.iter().find(|(signs, _)| signs.iter().any(|sign| self.message.contains(sign)));
        kind.filter(|_| self.reason == Reason::Tls).map(|(_, hint)| Message::from(*hint)).or_else(|| advice(self.reason))
    }

    /// Whether the change may have been applied although the call failed.
    pub fn ambiguous(&self) -> bool {
        self.class() == Class::Ambiguous
    }
}

impl fmt::Display for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        if !self.endpoint.is_empty() {
            write!(f, " (at {})", self.endpoint)?;
        }
        Ok(())
    }
}

impl Failure {
    /// Creates the failure for a call to the cluster that failed while `doing`.
    pub fn cluster(doing: &str, error: &ClusterError) -> Self {
        let outcome = match error.reason.class() {
            Class::Fatal => Outcome::RolledBack,
            Class::Retry | Class::WaitForOther | Class::Ambiguous => Outcome::Unreachable,
        };
        let mut failure = Self::new(outcome, format!("{doing}: {error}"));
        failure.hints.extend(error.advise());
        failure
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_that_is_a_prefix_of_another_is_told_apart() {
        let not_learner = "etcdserver: can only promote a learner member";
        assert_eq!(Reason::from_message(not_learner), Some(Reason::MemberNotLearner));
        let not_ready = "etcdserver: can only promote a learner member which is in sync with leader";
        assert_eq!(Reason::from_message(not_ready), Some(Reason::LearnerNotReady));
        assert_eq!(Reason::from_message("etcdserver: can only promote"), None);
    }

    #[test]
    fn what_may_have_been_applied_is_ambiguous() {
        for text in ["etcdserver: request timed out", "etcdserver: request timed out, possibly due to connection lost"] {
            assert_eq!(Reason::from_message(text).unwrap().class(), Class::Ambiguous);
        }
        assert_eq!(Reason::UnhealthyCluster.class(), Class::Retry);
        assert_eq!(Reason::Unreachable.class(), Class::Retry);
    }
}
