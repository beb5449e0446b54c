//! The alerts that news raises and resolves, whichever service gets them.

use crate::story::{News, Story};

const HOUR_MS: u64 = 3_600_000;

/// The exit status of a run that is stuck: the operator must act.
const STUCK: u8 = 16;

/// A kind of alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Alert {
    VoterLost,
    Stuck,
    Failed,
    Overridden,
    Started,
    Waiting,
}

/// What one piece of news does to the alerts about its member.
#[derive(Debug, Default)]
pub(crate) struct Effect {
    pub(crate) raised: Vec<Alert>,
    pub(crate) resolved: Vec<Alert>,
}

impl Alert {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::VoterLost => "EtcdVoterLost",
            Self::Stuck => "EtcdChangeStuck",
            Self::Failed => "EtcdChangeFailed",
            Self::Overridden => "EtcdPolicyOverridden",
            Self::Started => "EtcdChangeStarted",
            Self::Waiting => "EtcdApprovalAwaited",
        }
    }

    /// It depends on nothing else, because Alertmanager resolves an alert only by the very labels that raised it.
    pub(crate) fn severity(self) -> &'static str {
        match self {
            Self::VoterLost | Self::Stuck => "critical",
            Self::Failed | Self::Overridden => "warning",
            Self::Started | Self::Waiting => "info",
        }
    }

    /// Whether it reports a problem, and not just how far a run is.
    pub(crate) fn is_problem(self) -> bool {
        !matches!(self, Self::Started | Self::Waiting)
    }

    /// Whether an earlier call may have raised it for this run's member.
    pub(crate) fn may_be_firing(self, story: &Story) -> bool {
        let operation = story.start.as_ref().map_or("", |start| start.operation.as_str());
        let has_event = |wanted: &str| story.events.iter().any(|(kind, _)| kind == wanted);
        let is_continued = matches!(operation, "resume" | "rollback");
        match self {
            // A node cannot begin another join while its earlier one is stuck.
            Self::Stuck => !matches!(operation, "join" | "check" | "policy"),
            Self::Started => is_continued || has_event("change-started"),
            Self::Waiting => is_continued || has_event("approval-awaited"),
            Self::Failed => operation != "policy",
            Self::VoterLost | Self::Overridden => true,
        }
    }

    /// Returns how long it lasts if no news resolves it, as when the operator mends the cluster with other tools.
    pub(crate) fn lifetime_ms(self, news: &News) -> u64 {
        match (self, news) {
            // The watcher repeats it twice a minute.
            (Self::VoterLost, _) => HOUR_MS / 6,
            (Self::Stuck, _) => 30 * 24 * HOUR_MS,
            (Self::Failed | Self::Overridden, _) => 24 * HOUR_MS,
            (Self::Waiting, News::Waiting { left_ms, .. }) => *left_ms,
            (Self::Started | Self::Waiting, _) => HOUR_MS,
        }
    }
}

impl Effect {
    pub(crate) fn of(story: &Story, news: &News) -> Self {
        use Alert::{Failed, Overridden, Started, Stuck, VoterLost, Waiting};
        let (mut raised, resolved) = match news {
            News::VoterLost(_) => (vec![VoterLost], vec![]),
            News::VoterSettled(_) => (vec![], vec![VoterLost]),
            News::Started => (vec![Started], vec![]),
            News::Waiting { .. } => (vec![Waiting], vec![]),
            News::Ended(end) if end.exit_status == 0 => (vec![], vec![Stuck, Failed, Started, Waiting]),
            News::Ended(end) if end.exit_status == STUCK => (vec![Stuck], vec![Started, Waiting]),
            News::Ended(_) => (vec![Failed], vec![Started, Waiting]),
        };
        raised.extend(story.override_reason().map(|_| Overridden));
        Self { raised, resolved }
    }

    /// Returns the summary of an alert that this news raises.
    pub(crate) fn summarize(alert: Alert, story: &Story, headline: &str) -> String {
        match story.override_reason() {
            Some(reason) if alert == Alert::Overridden => format!("policy overridden ({reason}): {headline}"),
            _ => headline.to_owned(),
        }
    }
}
