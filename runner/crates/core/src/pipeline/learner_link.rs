//! Whether the voters can connect to a learner. A learner that they cannot reach gets entries, but no snapshot.

use std::time::Duration;

use tokio::time::Instant;

use super::run::Run;
use crate::Failure;
use crate::cluster::{Cluster, Member, MemberId, MemberList};
use crate::diagnosis::Fact;
use crate::terms::Outcome;

/// How often the leader is asked while the learner waits for data.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How long a link may work only one way. etcd tries again ten times a second. A long wait would not help: after about a
/// minute, the learner sends over connections of its own, and looks well until the leader has noticed, too.
pub(super) const ONE_WAY_TIMEOUT: Duration = Duration::from_secs(5);

/// Follows the leader's link to a learner that has not caught up.
#[derive(Default)]
pub(super) struct LinkWatch {
    checked_at: Option<Instant>,
    blocked_since: Option<Instant>,
}

impl LinkWatch {
    /// Fails if the leader cannot connect to the learner. `waits_for_data` says that the learner hears the leader, and gets no data.
    pub(super) async fn check(&mut self, run: &Run, id: MemberId, waits_for_data: bool) -> Result<(), Failure> {
        if !waits_for_data {
            *self = Self::default();
            return Ok(());
        }
        if self.checked_at.get_or_insert_with(Instant::now).elapsed() < CHECK_INTERVAL {
            return Ok(());
        }
        self.checked_at = Some(Instant::now());

        let Some(view) = &run.view else { return Ok(()) };
        let Some(leader) = view.leader_view() else { return Ok(()) };
        let Some(endpoint) = &leader.endpoint else { return Ok(()) };
        // The view may be older than the learner.
        let (name, peer_urls) = (run.plan.name.clone(), run.plan.peer_urls.clone());
        let learner = Member { id, name, peer_urls, client_urls: Vec::new(), learner: true };
        let list = view.list();
        let link = read(&*run.services.cluster, endpoint, &leader.member, &learner, &list, true);
        if run.unless_interrupted(link).await? != Fact::No {
            self.blocked_since = None;
        } else if self.blocked_since.get_or_insert_with(Instant::now).elapsed() >= ONE_WAY_TIMEOUT {
            return Err(Failure::new(Outcome::CheckRefused, describe_blocked(&[leader.member.label()], &learner)));
        }
        Ok(())
    }
}

/// Returns whether the voter at this endpoint is connected to the learner. `if_untold` counts if its metrics lack that learner.
pub(super) async fn read(
    cluster: &dyn Cluster,
    endpoint: &str,
    voter: &Member,
    learner: &Member,
    list: &MemberList,
    if_untold: bool,
) -> Fact {
    match cluster.connected(endpoint, learner.id).await {
        Ok(connected) => Fact::from(connected.unwrap_or(if_untold)),
        Err(_) if cluster.lacks_connection_from(voter, learner, list).await => Fact::No,
        Err(_) => Fact::Unknown,
    }
}

/// etcd's gauge changes only on events, and can stay down after the connection is back.
pub(super) fn describe_blocked(voters: &[String], learner: &Member) -> String {
    format!(
        "{} cannot connect to the learner's peer URL {}, or has missed that it can again: if that port is open, restart the \
         learner's etcd; otherwise check that address, and open its port for the voters",
        voters.join(", "),
        learner.peer_urls.join(", ")
    )
}
