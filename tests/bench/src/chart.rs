//! Draws the joins' medians as bars: the whole time, and what clients have seen.

use crate::join::{Join, Round, Rounds};

const LABEL_WIDTH: f64 = 220.0;
const BAR_WIDTH: f64 = 230.0;
const PANEL_WIDTH: f64 = 300.0;
const BAR_HEIGHT: usize = 14;
const ROW_HEIGHT: usize = 40;
const HEAD_HEIGHT: usize = 52;

struct Way {
    name: &'static str,
    colour: &'static str,
    select: fn(&Round) -> &Join,
}

const WAYS: [Way; 2] = [
    Way { name: "kubeadm's order", colour: "#767676", select: |round| &round.kubeadm },
    Way { name: "runner join", colour: "#2f6bb3", select: |round| &round.runner },
];

/// Returns the chart as SVG.
pub(crate) fn draw(all: &[Rounds]) -> String {
    let width = LABEL_WIDTH + 2.0 * PANEL_WIDTH;
    let height = HEAD_HEIGHT + all.len() * ROW_HEIGHT;
    let mut lines = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="12">"#
        ),
        format!(r#"<rect width="{width}" height="{height}" fill="white"/>"#),
    ];
    for (place, Way { name, colour, .. }) in WAYS.iter().enumerate() {
        lines.push(format!(
            r#"<text x="4" y="{}" fill="{colour}" font-weight="bold">{name}</text>"#,
            18 + place * BAR_HEIGHT
        ));
    }
    for (row, rounds) in all.iter().enumerate() {
        let y = HEAD_HEIGHT + row * ROW_HEIGHT + BAR_HEIGHT + 4;
        lines.push(format!(r#"<text x="4" y="{y}">{}</text>"#, rounds.describe()));
    }
    lines.extend(draw_panel(all, LABEL_WIDTH, "whole join, s", 1, |join| join.time / 1000.0));
    lines.extend(draw_panel(all, LABEL_WIDTH + PANEL_WIDTH, "p99 of clients' writes, ms", 0, |join| join.writes.p99));
    lines.push("</svg>\n".to_owned());
    lines.join("\n")
}

fn draw_panel(all: &[Rounds], left: f64, title: &str, digits: usize, figure: fn(&Join) -> f64) -> Vec<String> {
    let find_median = |rounds: &Rounds, way: &Way| rounds.find_spread(|round| figure((way.select)(round))).median;
    let largest = all.iter().flat_map(|rounds| WAYS.iter().map(|way| find_median(rounds, way))).fold(f64::EPSILON, f64::max);
    let mut lines = vec![format!(r#"<text x="{left}" y="32" font-weight="bold">{title}</text>"#)];
    for (row, rounds) in all.iter().enumerate() {
        for (place, way) in WAYS.iter().enumerate() {
            let value = find_median(rounds, way);
            let top = HEAD_HEIGHT + row * ROW_HEIGHT + place * BAR_HEIGHT;
            let length = (value / largest * BAR_WIDTH).max(1.0);
            let height = BAR_HEIGHT - 2;
            lines.push(format!(
                r#"<rect x="{left}" y="{top}" width="{length:.1}" height="{height}" fill="{}"/>"#,
                way.colour
            ));
            lines.push(format!(r#"<text x="{:.1}" y="{}">{value:.digits$}</text>"#, left + length + 4.0, top + height - 2));
        }
    }
    lines
}
