//! The chart of a learner's lag, with the gate and, on the same time axis, the plugins' verdicts.

use std::collections::BTreeMap;

use maud::{Markup, html};
use runner_core::human;
use runner_core::text::one_line;

use super::text::clean;
use super::{choose_tone, format_millis, measure_offset};
use crate::history::stored::{StoredRecord, StoredVerdict};
use crate::record::summary::GateLimits;

const WIDTH: f64 = 860.0;
const PLOT_LEFT: f64 = 190.0;
const PLOT_RIGHT: f64 = WIDTH - 28.0;
const PLOT_TOP: f64 = 10.0;
const PLOT_BOTTOM: f64 = 150.0;
const LANES_TOP: f64 = PLOT_BOTTOM + 32.0;
const LANE_HEIGHT: f64 = 19.0;
const TIME_TICKS: u64 = 4;

/// The most characters of a plugin's name that fit beside its lane.
const MAX_NAME_CHARS: usize = 16;

/// Maps times and lags to coordinates. Times are milliseconds since the run's start.
struct Scale {
    start: u64,
    span: u64,
    /// The power of ten at the top.
    decades: u32,
}

/// The verdicts of one kind from one plugin, by their label.
type Lanes<'a> = BTreeMap<(&'a str, String), Vec<&'a StoredVerdict>>;

pub(super) fn render(record: &StoredRecord) -> Markup {
    let Some(last) = record.lag_samples.last().map(|sample| sample.lag).or(record.sync.as_ref().map(|sync| sync.lag)) else {
        return html! {};
    };
    html! {
        section #lag {
            h2 { "Lag of the learner" }
            @if !record.lag_samples.is_empty() { (render_chart(record)) }
            p.note {
                "Entries behind at the last sample: " (human::count(last, ",")) ". "
                @if let Some(gate) = record.summary.gate {
                    "The gate allows " (human::count(gate.max_lag, ",")) ", held for " (format_millis(gate.stability_ms)) ". "
                }
                @if record.lag_samples.is_empty() { "The record has no other samples." }
            }
        }
    }
}

fn render_chart(record: &StoredRecord) -> Markup {
    let lanes = collect_lanes(record);
    let scale = Scale::fit(record, &lanes);
    let points: Vec<(f64, f64)> =
        record.lag_samples.iter().map(|sample| (scale.x(measure_offset(record, sample.at)), scale.y(sample.lag))).collect();
    let line: Vec<String> = points.iter().map(|(x, y)| format!("{x},{y}")).collect();
    let height = LANES_TOP + LANE_HEIGHT * lanes.len() as f64;
    html! {
        svg.chart viewBox=(format!("0 0 {WIDTH} {height}")) role="img" aria-label="Entries behind the leader over time" {
            @if let Some(gate) = record.summary.gate { (render_gate(gate, &scale)) }
            (render_axes(&scale))
            polyline.lag points=(line.join(" ")) {}
            @if let Some((x, y)) = points.last() { circle.last cx=(x) cy=(y) r="3" {} }
            @for (index, ((plugin, word), verdicts)) in lanes.iter().enumerate() {
                @let y = LANES_TOP + LANE_HEIGHT * (index as f64 + 0.5);
                text.end x=(PLOT_LEFT - 10.0) y=(y + 4.0) {
                    (one_line(&clean(plugin), MAX_NAME_CHARS)) ": " (one_line(&clean(word), MAX_NAME_CHARS))
                }
                line.grid x1=(PLOT_LEFT) x2=(PLOT_RIGHT) y1=(y) y2=(y) {}
                @for verdict in verdicts {
                    @let first = scale.x(measure_offset(record, verdict.first));
                    @let width = (scale.x(measure_offset(record, verdict.last)) - first).max(0.0).round();
                    rect.(choose_tone(&verdict.verdict)) x=(first - 5.0) y=(y - 5.0) width=(width + 10.0) height="10" rx="5" {}
                }
            }
        }
    }
}

fn render_gate(gate: GateLimits, scale: &Scale) -> Markup {
    let y = scale.y(gate.max_lag);
    html! {
        rect.allowed x=(PLOT_LEFT) y=(y) width=(PLOT_RIGHT - PLOT_LEFT) height=(PLOT_BOTTOM - y) {}
        line.gate x1=(PLOT_LEFT) x2=(PLOT_RIGHT) y1=(y) y2=(y) {}
        text.end.gate x=(PLOT_RIGHT - 4.0) y=(y - 5.0) { "gate: " (human::count(gate.max_lag, ",")) }
    }
}

fn render_axes(scale: &Scale) -> Markup {
    let lags = std::iter::once(0).chain((1..=scale.decades).map(|power| 10_u64.saturating_pow(power)));
    let times = (0..=TIME_TICKS).map(|tick| scale.start + scale.span * tick / TIME_TICKS);
    html! {
        text x="0" y=(PLOT_TOP + 4.0) { "entries behind" }
        text x="0" y=(PLOT_TOP + 19.0) { "(log scale)" }
        @for lag in lags {
            line.grid x1=(PLOT_LEFT) x2=(PLOT_RIGHT) y1=(scale.y(lag)) y2=(scale.y(lag)) {}
            text.end x=(PLOT_LEFT - 10.0) y=(scale.y(lag) + 4.0) { (human::count(lag, ",")) }
        }
        @for time in times {
            line.grid x1=(scale.x(time)) x2=(scale.x(time)) y1=(PLOT_TOP) y2=(PLOT_BOTTOM + 4.0) {}
            text.middle x=(scale.x(time)) y=(PLOT_BOTTOM + 18.0) { "+" (format_millis(time)) }
        }
    }
}

/// Returns the verdicts that were given during a sync. Those of the checks and the notifiers lie outside the chart.
fn collect_lanes(record: &StoredRecord) -> Lanes<'_> {
    let is_during_sync = |verdict: &StoredVerdict| {
        record.steps.iter().rfind(|step| step.started <= verdict.first).is_some_and(|step| step.name == "sync")
    };
    let mut lanes = Lanes::new();
    for (name, plugin) in &record.plugins {
        for verdict in plugin.verdicts.iter().filter(|verdict| is_during_sync(verdict)) {
            lanes.entry((name.as_str(), verdict.describe())).or_default().push(verdict);
        }
    }
    lanes
}

impl Scale {
    fn fit(record: &StoredRecord, lanes: &Lanes<'_>) -> Self {
        let verdict_times = lanes.values().flatten().flat_map(|verdict| [verdict.first, verdict.last]);
        let times = record.lag_samples.iter().map(|sample| sample.at).chain(verdict_times);
        let offsets: Vec<u64> = times.map(|time| measure_offset(record, time)).collect();
        let start = offsets.iter().copied().min().unwrap_or(0);
        let end = offsets.iter().copied().max().unwrap_or(0);
        let lags = record.lag_samples.iter().map(|sample| sample.lag).chain(record.summary.gate.map(|gate| gate.max_lag));
        Self { start, span: (end - start).max(TIME_TICKS), decades: lags.max().unwrap_or(0).max(1).ilog10() + 1 }
    }

    fn x(&self, time: u64) -> f64 {
        let share = time.saturating_sub(self.start) as f64 / self.span as f64;
        (PLOT_LEFT + share * (PLOT_RIGHT - PLOT_LEFT)).round()
    }

    /// The scale is logarithmic, as a lag falls from millions to a gate of some dozen.
    fn y(&self, lag: u64) -> f64 {
        let share = (lag as f64 + 1.0).log10() / f64::from(self.decades);
        (PLOT_BOTTOM - share * (PLOT_BOTTOM - PLOT_TOP)).round()
    }
}
