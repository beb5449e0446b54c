//! Reports the members' health, when a voter is lost, why it is not replaced, and when it is back or removed. It needs no
//! quorum.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use runner_core::cluster::{Cluster, Member, MemberId, MemberList, quorum};
use runner_core::message;
use runner_core::message::Message;
use runner_core::overload::MAX_LATENESS;
use runner_core::policy::change::{Notice, VoterNews};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::Observer;
use super::probes::{Probes, Sign};
use crate::obstacle::Obstacle;
use crate::{Overload, WatchEvent};

/// The time between two rounds, each of which reports and starts the probes that are due.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

const OVERLOAD_MESSAGE: &str = "the watcher is overloaded or was paused, and may be late to notice a lost voter; if that goes on, \
    give it more processor time or fewer clusters";

/// The voters that were reported as lost, each with the reason that was last given.
#[derive(Default)]
struct LostVoters(BTreeMap<MemberId, (Member, Option<Obstacle>)>);

/// Probes the members. `news` leads to the notifiers.
pub(super) async fn follow(observer: &Observer<'_>, news: mpsc::UnboundedSender<Notice>, overload: &Overload) -> Infallible {
    let mut probes = Probes::default();
    let mut running = FuturesUnordered::new();
    let mut lost = LostVoters::default();
    let mut list = MemberList::default();
    let mut round = Instant::now();
    loop {
        if round <= Instant::now() {
            round = if round.elapsed() < POLL_INTERVAL { round } else { Instant::now() } + POLL_INTERVAL;
        }
        let is_unknown = loop {
            tokio::select! {
                biased;
                Some((id, sign)) = running.next() => {
                    let (is_unknown, is_silent) = (Option::is_none(&sign), matches!(sign, Some(Sign::Silent(_))));
                    probes.record(id, sign);
                    if is_unknown || is_silent {
                        break is_unknown;
                    }
                }
                () = sleep_until(round) => break false,
            }
        };
        if is_unknown || round.elapsed() > MAX_LATENESS {
            probes.doubt_silence();
            if overload.note() {
                observer.say(OVERLOAD_MESSAGE.to_owned());
            }
        }

        let sighting = observer.get_sighting();
        let cluster = &sighting.connection.cluster;
        if !sighting.list.members.is_empty() {
            list = sighting.list;
        } else if list.members.is_empty() {
            let Some(found) = read_list_without_quorum(&**cluster, &sighting.endpoints).await else { continue };
            list = found;
        }
        probes.retain(&list);

        for notice in lost.update(&list, &probes) {
            if let Some(voter) = notice.voter() {
                observer.say(voter.message.clone());
            }
            let _ = news.send(notice);
        }
        let alive = count_alive(&list, &probes);
        let common = match alive {
            0 => Some(Obstacle::NobodyAnswers),
            _ => (alive < quorum(list.voters().count())).then_some(Obstacle::NoQuorum),
        };
        for line in lost.explain(common.as_ref(), &sighting.obstacles) {
            observer.say(line);
        }
        if let Some(health) = probes.summarize(&list) {
            observer.report(WatchEvent::Probed(health));
        }
        let due = round.min(Instant::now());
        running.extend(list.members.iter().filter_map(|member| probes.start(cluster, &list, member, due)));
    }
}

/// Returns the member list of the first endpoint that tells its own.
async fn read_list_without_quorum(cluster: &dyn Cluster, endpoints: &[String]) -> Option<MemberList> {
    let mut answers: FuturesUnordered<_> = endpoints.iter().map(|endpoint| cluster.local_member_list(endpoint)).collect();
    while let Some(answer) = answers.next().await {
        if let Ok(list) = answer {
            return Some(list);
        }
    }
    None
}

fn count_alive(list: &MemberList, probes: &Probes) -> usize {
    list.voters().filter(|voter| probes.is_alive(voter.id)).count()
}

impl LostVoters {
    /// Returns what has changed.
    fn update(&mut self, list: &MemberList, probes: &Probes) -> Vec<Notice> {
        let voters = list.voters().count();
        let alive = count_alive(list, probes);
        let shortage = if alive >= quorum(voters) { "" } else { ", too few for a quorum" };
        let describe = |member: &Member, what: &str| VoterNews {
            cluster: format!("{:x}", list.cluster_id),
            member: member.label(),
            id: member.id,
            voters,
            alive,
            message: format!("{} {what}; {alive} of {voters} voters answer{shortage}", member.label()),
        };

        let mut notices = Vec::new();
        for (id, (member, _)) in self.0.extract_if(.., |_, (member, _)| !probes.is_lost(member)) {
            notices.push(match list.get(id) {
                Some(_) => Notice::VoterBack(describe(&member, "is back")),
                None => Notice::VoterRemoved(describe(&member, "was lost, and is no longer a member")),
            });
        }
        for voter in list.voters().filter(|voter| probes.is_lost(voter)) {
            self.0.entry(voter.id).or_insert_with(|| {
                notices.push(Notice::VoterLost(describe(voter, "is lost")));
                (voter.clone(), None)
            });
        }
        notices
    }

    /// Returns a line for each voter whose reason has changed. A `common` one beats the voters' own.
    fn explain(&mut self, common: Option<&Obstacle>, own: &BTreeMap<MemberId, Obstacle>) -> Vec<Message> {
        let mut lines = Vec::new();
        for (id, (voter, told)) in &mut self.0 {
            let obstacle = common.or(own.get(id)).unwrap_or(&Obstacle::Unreadable);
            if told.as_ref() != Some(obstacle) {
                lines.push(message!("{} is not replaced: {}", voter.label(), obstacle.describe()));
                *told = Some(obstacle.clone());
            }
        }
        lines
    }
}
