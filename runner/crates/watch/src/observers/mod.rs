//! The observers, which run beside the controller so that neither waits for the other. They change no member.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use jiff::Timestamp;
use runner_core::Problem;
use runner_core::cluster::{MemberId, MemberList};
use runner_core::message::Message;
use runner_core::policy::change::Occasion;
use tokio::sync::mpsc;
use tokio::sync::watch::{Receiver, Sender};

use crate::obstacle::Obstacle;
use crate::policy::SharedPolicy;
use crate::{ClusterAccess, WatchEvent, WatchHost, alert, news};

pub(crate) mod old_members;
pub(crate) mod probes;
mod rehearsals;
mod same_data;
mod unrecorded;
mod unrecorded_policies;
mod voters;

/// What the controller has seen at its last look.
#[derive(Clone)]
pub(crate) struct Sighting {
    pub(crate) connection: ClusterAccess,
    /// The voters' endpoints, and the given ones.
    pub(crate) endpoints: Vec<String>,
    /// Only the voters' endpoints. Empty if the look has failed, because any endpoint may lead to a second cluster then.
    pub(crate) voter_endpoints: Vec<String>,
    /// Empty until the controller has read it, which needs a quorum.
    pub(crate) list: MemberList,
    pub(crate) seen_at: Timestamp,
    /// What would keep each voter from being replaced.
    pub(crate) obstacles: BTreeMap<MemberId, Obstacle>,
    /// The alert about a revision that has gone back.
    pub(crate) setback: Option<Problem>,
}

/// Gives an observer the latest sighting, and takes its reports.
pub(crate) struct Observer<'a> {
    pub(crate) sightings: Receiver<Sighting>,
    pub(crate) report: &'a (dyn Fn(WatchEvent) + Sync),
}

impl Sighting {
    pub(crate) fn new(connection: ClusterAccess, endpoints: Vec<String>) -> Self {
        Self {
            connection,
            endpoints,
            voter_endpoints: Vec::new(),
            list: MemberList::default(),
            seen_at: Timestamp::default(),
            obstacles: BTreeMap::new(),
            setback: None,
        }
    }
}

impl Observer<'_> {
    /// Drop the result before a pause: it keeps its connections open, which the controller may have replaced.
    pub(crate) fn get_sighting(&self) -> Sighting {
        self.sightings.borrow().clone()
    }

    pub(crate) fn report(&self, event: WatchEvent) {
        (self.report)(event);
    }

    pub(crate) fn say(&self, text: impl Into<Message>) {
        self.report(WatchEvent::Message(text.into()));
    }
}

/// Runs all observers, and delivers their news and alerts.
pub(crate) async fn observe<H: WatchHost>(host: &H, observer: &Observer<'_>, policy: SharedPolicy<H::Rules>) -> Infallible {
    let load = |occasion| host.load_notifiers(&policy.current.borrow().policy.rules, occasion);
    let (for_voters, for_alerts) = (|| load(Occasion::Voters), || load(Occasion::End));
    let get_keys = || Arc::clone(&policy.current.borrow().keys);
    let (voter_news, untold) = mpsc::unbounded_channel();
    let unrecorded = Sender::default();
    let alerts =
        alert::Alerts { observer, load: &for_alerts, renderer: host.get_outside_renderer(), cluster: host.get_name() };

    tokio::select! {
        biased;
        never = voters::follow(observer, voter_news, host.get_overload()) => never,
        never = news::deliver_all(untold, &for_voters, observer) => never,
        never = news::follow_readiness(policy.current.clone(), &for_alerts, observer) => never,
        never = same_data::follow(observer) => never,
        never = old_members::follow(observer) => never,
        never = unrecorded::follow(observer, &get_keys, &unrecorded) => never,
        never = rehearsals::follow(host, observer, policy.current.clone(), &policy.unusable) => never,
        never = alerts.follow("policy", "the watcher can use its policy again", policy.trouble.clone(), Clone::clone) => never,
        never = alerts.follow("history", "the alert about an unrecorded change has ended", unrecorded.subscribe(), Clone::clone) => never,
        never = alerts.follow("revision", "the cluster has its revision again", observer.sightings.clone(), |it| it.setback.clone()) => never,
    }
}
