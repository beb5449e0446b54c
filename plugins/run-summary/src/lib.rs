#![doc = include_str!("../README.md")]

use runner_plugin::change;
use runner_plugin::events::Details;
use runner_plugin::prelude::*;
use serde::Deserialize;

use story::Story;

mod story;

/// The exit status of a run that is stuck: the operator must act.
const STUCK: u8 = 16;

/// The notifier and its settings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RunSummary {
    /// How detailed the message is.
    pub detail: Detail,
}

/// How detailed the message is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Detail {
    /// The first line only.
    Short,
    /// Steps, waits, findings and undos too.
    #[default]
    Full,
}

impl Plugin for RunSummary {}

impl Notifier for RunSummary {
    fn notify(&self, events: &[Event]) -> Result<()> {
        let mut story = Story::new(change::current());
        for event in events {
            let end = match event.details()? {
                Details::RunFinished(end) => end,
                details => {
                    if let Some((level, message)) = story.describe_news(&details) {
                        log::log(level, message);
                    }
                    story.add(details);
                    continue;
                }
            };
            let level = match end.exit_status {
                0 => log::Level::Info,
                STUCK => log::Level::Error,
                _ => log::Level::Warn,
            };
            let message = match self.detail {
                Detail::Short => story.headline(&end),
                Detail::Full => story.tell(&end),
            };
            log::log(level, message);
            story = Story::default();
        }
        Ok(())
    }
}

runner_plugin::export!(RunSummary: Notifier);

#[cfg(test)]
mod tests {
    use log::Level;
    use runner_plugin::fake;
    use runner_plugin::settings::{plugin, problems};

    use super::*;

    fn told(settings: &str, events: &[&str]) -> Vec<(Level, String)> {
        let events: Vec<Event> = events.iter().map(|json| fake::event(json)).collect();
        plugin::<RunSummary>(settings).unwrap().notify(&events).unwrap();
        fake::take_log()
    }

    fn verdict(plugin: &str, verdict: &str, reason: &str) -> String {
        format!(r#"{{"kind":"plugin-verdict","plugin":"{plugin}","verdict":"{verdict}","reason":"{reason}"}}"#)
    }

    const STARTED: &str =
        r#"{"at":"2027-01-15T08:00:00Z","kind":"run-started","run":"0199","operation":"join","member":"node-3"}"#;
    const JOINED: &str = r#"{"at":"2027-01-15T08:00:04.2Z","kind":"run-finished","outcome":"joined","exitStatus":0,
        "message":"node-3 is a voter","hints":[],"durationMs":4200}"#;

    #[test]
    fn a_joined_run_is_told_step_by_step() {
        let wait = verdict("steady-sync", "wait", "lag 120 > 100");
        let log = told(
            "{}",
            &[
                STARTED,
                r#"{"kind":"step-finished","step":"check","durationMs":12,"summary":"3 members, leader node-0"}"#,
                r#"{"kind":"finding","source":"version-window","severity":"warning","code":"version-unknown",
                    "message":"the etcd version of node-2 is unknown: it does not answer","remedy":"bring it back","member":"ff"}"#,
                r#"{"kind":"finding","source":"runner","severity":"info","code":"x","message":"fine","remedy":null,"member":null}"#,
                r#"{"kind":"step-started","step":"sync"}"#,
                &wait,
                &wait,
                &wait,
                &verdict("steady-sync", "approve", ""),
                r#"{"kind":"step-finished","step":"promote","durationMs":3100,"summary":""}"#,
                r#"{"kind":"something-of-a-later-release","whatever":[1]}"#,
                JOINED,
            ],
        );
        let text = "\
join of node-3: joined in 4.2 s: node-3 is a voter
  check       12 ms  3 members, leader node-0
  promote     3.1 s
  waited: steady-sync, 3 times, last: lag 120 > 100
  warning: version-window: the etcd version of node-2 is unknown: it does not answer (bring it back)";
        assert_eq!(log, [(Level::Info, text.to_owned())]);
    }

    #[test]
    fn a_failed_run_says_what_was_undone_and_what_to_do() {
        let log = told(
            "{}",
            &[
                r#"{"kind":"step-failed","step":"start","error":"etcd ended with status 1"}"#,
                r#"{"kind":"undone","step":"add","summary":"removed ff"}"#,
                r#"{"kind":"undo-failed","step":"lock","error":"no leader","remedy":"delete the key"}"#,
                r#"{"kind":"run-finished","outcome":"stuck","exitStatus":16,"message":"cannot undo","hints":["see the log"],
                    "durationMs":850}"#,
            ],
        );
        let text = "\
stuck in 850 ms: cannot undo
  failed: start: etcd ended with status 1
  undone: add: removed ff
  not undone: lock: no leader; to do: delete the key
  hint: see the log";
        assert_eq!(log, [(Level::Error, text.to_owned())]);
    }

    #[test]
    fn a_plugins_no_is_told_as_a_warning() {
        let no = verdict("odd", "reject", "a fourth voter");
        let end = r#"{"kind":"run-finished","outcome":"rolled-back","exitStatus":11,"message":"refused","hints":[],"durationMs":9}"#;
        let text = "rolled-back in 9 ms: refused\n  reject: odd: a fourth voter";
        assert_eq!(told("{}", &[&no, end]), [(Level::Warn, text.to_owned())]);
    }

    #[test]
    fn short_is_one_line_and_every_run_has_its_own() {
        let joined = (Level::Info, "join of node-3: joined in 4.2 s: node-3 is a voter".to_owned());
        let untitled = (Level::Info, "joined in 4.2 s: node-3 is a voter".to_owned());
        assert_eq!(told(r#"{"detail": "short"}"#, &[STARTED, JOINED, JOINED]), [joined, untitled]);
    }

    #[test]
    fn a_replacement_and_other_news_are_told_in_one_line() {
        let member = |name: &str| Some(change::Participant { name: name.to_owned(), ..Default::default() });
        let mut replacement = change::Change::default();
        replacement.joining = member("node-3");
        replacement.leaving = member("node-1");
        fake::set_change(Some(replacement));
        for (last, level, text) in [
            (JOINED, Level::Info, "replace of node-1 by node-3: joined in 4.2 s: node-3 is a voter"),
            (r#"{"kind":"change-started"}"#, Level::Info, "replace of node-1 by node-3: started"),
            (
                r#"{"kind":"approval-awaited","reason":"CHG-7 is open","leftMs":600000}"#,
                Level::Info,
                "replace of node-1 by node-3: waits up to 10 min 0 s for approval: CHG-7 is open",
            ),
        ] {
            assert_eq!(told("{}", &[STARTED, last]), [(level, text.to_owned())]);
        }

        fake::set_change(None);
        for (kind, level) in [("voter-lost", Level::Error), ("voter-back", Level::Info), ("voter-removed", Level::Info)] {
            let news = format!(r#"{{"kind":"{kind}","member":"node-1","message":"of node-1"}}"#);
            assert_eq!(told("{}", &[&news]), [(level, "of node-1".to_owned())]);
        }
    }

    #[test]
    fn nothing_is_said_before_the_end() {
        assert_eq!(told("{}", &[STARTED]), []);
    }

    #[test]
    fn an_event_of_another_form_is_an_error() {
        let error = RunSummary::default().notify(&[fake::event(r#"{"kind":"run-started","member":3}"#)]).unwrap_err();
        assert!(error.to_string().starts_with("cannot read the event run-started: invalid type"), "{error}");
    }

    #[test]
    fn bad_settings_are_refused_by_path() {
        assert_eq!(problems::<RunSummary>("{}"), []);
        let text = "unknown variant `long`, expected `short` or `full`";
        assert_eq!(problems::<RunSummary>(r#"{"detail": "long"}"#), [Problem::new("detail", text)]);
        let text = "unknown field `details`, expected `detail`";
        assert_eq!(problems::<RunSummary>(r#"{"details": 1}"#), [Problem::new("details", text)]);
    }
}
