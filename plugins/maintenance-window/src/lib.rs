#![doc = include_str!("../README.md")]

use jiff::Timestamp;
use runner_plugin::description::{Describe, Description, Removals};
use runner_plugin::prelude::*;
use serde::Deserialize;

use calendar::{Calendar, Closed};
use settings::{Freeze, Window};

mod calendar;
mod settings;

/// The largest `minutesLeft`: a week.
const WEEK_MINUTES: u32 = 7 * 24 * 60;

/// The check and its settings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct MaintenanceWindow {
    time_zone: Option<String>,
    windows: Option<Vec<Window>>,
    freezes: Option<Vec<Freeze>>,
    minutes_left: u32,
}

impl Plugin for MaintenanceWindow {
    fn validate(&self) -> Vec<Problem> {
        let mut problems = Calendar::new(self).err().unwrap_or_default();
        match &self.windows {
            Some(windows) if windows.is_empty() => {
                let text = "an empty list would allow no time at all: leave `windows` out for any time";
                problems.push(Problem::new("windows", text));
            }
            None if self.freezes.is_none() => {
                problems.push(Problem::new("", "give `windows`, `freezes` or both: without them every join is let through"));
            }
            _ => {}
        }
        if self.minutes_left > WEEK_MINUTES {
            problems
                .push(Problem::new("minutesLeft", format!("{} is more than a week ({WEEK_MINUTES})", self.minutes_left)));
        }
        problems
    }
}

impl HealthCheck for MaintenanceWindow {
    fn check(&self, _: &Cluster, _: &Newcomer) -> Result<Vec<Finding>> {
        let calendar = Calendar::new(self).map_err(|problems| Error::new(listed(&problems)))?;
        let now = Timestamp::from_millisecond(clock::now_ms().cast_signed())?;
        let Err(closed) = calendar.open_at(now) else { return Ok(Vec::new()) };

        let shown = calendar.show(now);
        let (code, message) = match closed {
            Closed::Outside => ("outside-window", format!("it is {shown}, outside the maintenance windows")),
            Closed::Frozen { reason, until } => {
                let until = calendar.show(until);
                let why = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
                ("change-freeze", format!("it is {shown}, in a change freeze{why} until {until}"))
            }
            Closed::TooLate { until } => {
                let left = (until.as_millisecond() - now.as_millisecond()) / 60_000;
                let text = format!("it is {shown}: {left} of the required {} minutes are left", self.minutes_left);
                ("window-closing", text)
            }
        };
        let remedy = match calendar.next_opening(now) {
            Some(opening) => format!("try again from {}", calendar.show(opening)),
            None => "no opening is left in these windows and freezes: correct them".to_owned(),
        };
        Ok(vec![Finding::error(code, message).remedy(remedy)])
    }
}

fn listed(problems: &[Problem]) -> String {
    let texts: Vec<_> = problems.iter().map(|p| format!("{}: {}", p.path, p.message)).collect();
    format!("bad settings: {}", texts.join("; "))
}

impl Describe for MaintenanceWindow {
    fn describe(&self) -> Result<Description> {
        Ok(Description { removals: Some(Removals::WithoutLeavingMember), ..Description::default() })
    }
}

runner_plugin::export!(MaintenanceWindow: HealthCheck, Describe);

#[cfg(test)]
mod tests;
