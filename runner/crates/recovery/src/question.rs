//! What the operator reads before a recovery: a summary that always has the same lines, and warnings for what is unusual.

use runner_core::cluster::quorum;
use runner_core::diagnosis::{Presence, Separation};
use runner_core::human::count_noun;
use runner_core::message::Message;
use runner_core::{clock, message, runner};

use crate::Request;
use crate::advice::{join_labels, name_alarm};
use crate::node::Age;
use crate::separation::Gap;
use crate::situation::{Situation, Survivor};

/// The room for the members' names. With more, the summary and its question could exceed ten lines of 80 columns.
const MAX_NAMES_CHARS: usize = 110;

/// A recovery that has passed its checks.
pub(crate) struct Question<'a> {
    pub(crate) situation: &'a Situation,
    pub(crate) request: &'a Request,
    pub(crate) separation: &'a Separation,
    pub(crate) gap: Option<Gap>,
    /// The index of the last write in the member's log, if that was read.
    pub(crate) last_write: Option<u64>,
}

impl Question<'_> {
    /// Returns the lines above the question.
    pub(crate) fn summarize(&self) -> Vec<Message> {
        let (situation, name) = (self.situation, self.situation.own.label());
        let (title, lost) = match (&self.request.snapshot, situation.is_from_file) {
            (Some(snapshot), true) => {
                let file = snapshot.path.file_name().unwrap_or_default().to_string_lossy();
                let verb = if self.separation.is_copy { "Make a separate copy" } else { "Restore etcd" };
                (format!("{verb} on {name} from {file}"), "all writes since that snapshot".to_owned())
            }
            (Some(_), false) => (format!("Recover etcd from the database of {name}"), self.describe_log_loss()),
            (None, _) if situation.others.is_empty() => {
                (format!("Recover etcd from {name}"), "nothing, if its data is whole".to_owned())
            }
            (None, _) => (format!("Recover etcd from {name}"), "the writes that this member has not received".to_owned()),
        };
        let lines = [
            title,
            format!("  Data:    {}", self.describe_data()),
            format!("  Lost:    {lost}"),
            format!("  Removed: {}", self.describe_removed()),
            format!("  Fence:   {}", self.describe_fence()),
            "  Kept:    the old data, which is moved aside".to_owned(),
        ];
        lines.into_iter().map(Message::from).chain(self.advise()).collect()
    }

    /// Returns what is unusual about this recovery.
    pub(crate) fn list_warnings(&self) -> Vec<String> {
        let situation = self.situation;
        let mut warnings = Vec::new();
        for other in &situation.others {
            // The source of a copy often has another CA.
            if let Presence::Unaskable(reason) = &other.presence
                && (other.is_listed || !self.request.is_copy)
            {
                warnings.push(format!("{} runs, but cannot be asked: {reason}", other.label()));
            }
        }
        if situation.is_foreign_snapshot() {
            warnings
                .push("the snapshot may be another cluster's: none of its members was at an address of this one".to_owned());
        }
        if !self.request.restores_database() {
            warnings.push(
                "the revision is not raised, so revisions may go back, and a client that watches would miss writes; restart \
                 all clients afterwards, in Kubernetes also the kubelets and operators"
                    .to_owned(),
            );
        }
        for alarm in &situation.source.alarms {
            let members = situation.source.members.iter().chain(situation.list_all().map(|survivor| &survivor.member));
            warnings
                .push(format!("the data has {}; runner disarms the alarms of removed members", name_alarm(*alarm, members)));
        }
        // Without its database, the member does not know who has joined lately.
        if situation.others.is_empty() && situation.own_data.members.is_empty() {
            warnings.push(
                "runner knows of no other member; if this cluster has had others, pass them as --endpoints".to_owned(),
            );
        }
        warnings.extend(self.describe_missing_fence());
        warnings
    }

    fn describe_data(&self) -> String {
        let source = &self.situation.source;
        let revision =
            source.position.revision.map_or_else(|| "an unknown revision".to_owned(), |it| format!("revision {it}"));
        let count_minutes = |time| usize::try_from(clock::today().duration_since(time).as_mins()).ok();
        match source.age {
            Some(Age::Written(time)) if let Some(minutes) = count_minutes(time) => {
                format!("{revision}, last written {} ago", describe_minutes(minutes))
            }
            Some(Age::Unchanged(time)) if let Some(minutes @ 1..) = count_minutes(time) => {
                format!("{revision}, at least {} old", describe_minutes(minutes))
            }
            _ => revision,
        }
    }

    /// Lists the members that the new cluster lacks, without the silent ones that have left the old cluster before.
    fn list_removed(&self) -> Vec<&Survivor> {
        let situation = self.situation;
        let has_left = |other: &Survivor| {
            let is_removed =
                situation.own_data.removed.iter().chain(&situation.source.removed).any(|id| *id == other.member.id);
            // An address from an old journal, or from Kubernetes, is no member.
            !other.is_alive() && !other.is_listed && (is_removed || other.member.peer_urls.is_empty())
        };
        let mut removed: Vec<_> = situation.list_left_behind().filter(|other| !has_left(other)).collect();
        removed.sort_by_key(|other| other.label());
        removed
    }

    fn describe_removed(&self) -> String {
        let removed = self.list_removed();
        let (running, silent): (Vec<_>, Vec<_>) = removed.iter().copied().partition(|other| other.is_alive());
        let groups = [(silent, "no answer"), (running, "running")].into_iter().filter(|(members, _)| !members.is_empty());
        let is_too_long = join_labels(removed).len() > MAX_NAMES_CHARS;
        let describe = |(members, state): (Vec<&Survivor>, &str)| {
            let names = if is_too_long { count_noun(members.len(), "member") } else { join_labels(members) };
            format!("{names} ({state})")
        };
        groups.map(describe).reduce(|all, group| format!("{all}; {group}")).unwrap_or_else(|| "no member".to_owned())
    }

    fn describe_log_loss(&self) -> String {
        let last_write = self.last_write.filter(|index| *index < u64::MAX);
        match last_write.zip(self.situation.source.position.index).map(|(last, stored)| last.saturating_sub(stored)) {
            Some(count @ 1..) => format!("up to {} after that revision", count_noun(count as usize, "write")),
            Some(0) | None => "any writes after that revision".to_owned(),
        }
    }

    fn describe_fence(&self) -> &'static str {
        if self.list_removed().is_empty() {
            "not needed"
        } else if self.describe_missing_fence().is_some() {
            "none, so removed members can go on serving"
        } else {
            "a removed member exits when it reaches this node"
        }
    }

    /// Returns what to do first, and when to answer no.
    fn advise(&self) -> Vec<Message> {
        let situation = self.situation;
        let is_voter = |other: &&Survivor| !other.member.peer_urls.is_empty() && other.member.voter();
        let voters: Vec<_> = self.list_removed().into_iter().filter(is_voter).collect();
        let has_silent_voter = voters.iter().any(|voter| !voter.is_alive());
        let needed = quorum(situation.list_all().filter(is_voter).filter(|voter| voter.is_listed).count());

        let mut lines: Vec<Message> = Vec::new();
        if has_silent_voter && voters.len() >= needed {
            lines.push("Keep etcd off on the removed nodes, or you risk a split brain.".into());
        }
        if self.separation.is_copy {
            lines.push("Give this copy no client of the snapshot's cluster, which goes on working.".into());
        } else if situation.is_from_file {
            lines.push("If this is a drill, and that cluster must go on, answer no, and add --copy.".into());
        } else if has_silent_voter {
            lines.push("If one of them still has its data, answer no, and start it.".into());
        } else if voters.is_empty() && !situation.is_running && self.request.snapshot.is_none() {
            lines.push(message!("If this member can still start, answer no, and run {}.", runner!(Start)));
        }
        lines
    }

    fn describe_missing_fence(&self) -> Option<String> {
        let left = self.separation.left_behind.iter().flat_map(|left| &left.members);
        let names = join_labels(self.situation.others.iter().filter(|other| left.clone().any(|it| *it == other.member)));
        let reason = match self.gap {
            _ if names.is_empty() => return None,
            _ if self.separation.is_copy => "a copy has none",
            Some(Gap::UnknownId) => "runner cannot find the id of the old cluster",
            Some(Gap::UnknownAddress) => "the old members do not know this node's address",
            Some(Gap::TwoIds) => "this node's cluster is not the snapshot's",
            None => return None,
        };
        let mut text =
            format!("there is no fence, because {reason}: if {names} come back, they may go on beside the new cluster");
        if self.separation.fence.is_some() {
            text.push_str("; etcd may still stop some of them, even if they have newer writes");
        }
        Some(text)
    }
}

fn describe_minutes(minutes: usize) -> String {
    const HOUR: usize = 60;
    const DAY: usize = 24 * HOUR;
    match minutes {
        0 => "less than a minute".to_owned(),
        _ if minutes < 2 * HOUR => count_noun(minutes, "minute"),
        _ if minutes < 2 * DAY => count_noun(minutes / HOUR, "hour"),
        _ => count_noun(minutes / DAY, "day"),
    }
}
