//! Draws the joins' times as bars: the mean, and in a lighter colour the worst round.

use crate::join::{Rounds, Turns, Way};

const WIDTH: f64 = 760.0;
const CASE_WIDTH: f64 = 150.0;
const BARS_LEFT: f64 = 320.0;
const MAX_BAR_LENGTH: f64 = 340.0;
const LINE_HEIGHT: usize = 16;

/// Returns the chart as SVG.
pub(crate) fn draw(all: &[Rounds]) -> String {
    let find_time = |turns: &Turns| turns.find_spread(|join| join.time / 1000.0);
    let longest = all.iter().flat_map(|rounds| &rounds.ways).map(|turns| find_time(turns).max).fold(f64::EPSILON, f64::max);
    let title = "The whole join in seconds: mean, and worst round";
    let mut lines = vec![format!(r#"<text x="4" y="{LINE_HEIGHT}" font-weight="bold">{title}</text>"#)];
    let mut y = 2 * LINE_HEIGHT;
    for rounds in all {
        lines.push(format!(r#"<text x="4" y="{}">{}</text>"#, y + LINE_HEIGHT, rounds.describe()));
        for turns in &rounds.ways {
            y += LINE_HEIGHT;
            let (time, colour) = (find_time(turns), choose_colour(turns.way));
            let [mean, worst] = [time.mean, time.max].map(|seconds| seconds / longest * MAX_BAR_LENGTH);
            let bar =
                format!(r#"<rect x="{BARS_LEFT}" y="{}" height="{}" fill="{colour}""#, y + 5 - LINE_HEIGHT, LINE_HEIGHT - 3);
            lines.push(format!(r#"<text x="{CASE_WIDTH}" y="{y}">{}</text>"#, turns.way));
            lines.push(format!(r#"{bar} width="{worst:.1}" opacity="0.3"/>{bar} width="{mean:.1}"/>"#));
            lines.push(format!(
                r#"<text x="{:.1}" y="{y}">{:.1}, {:.1}</text>"#,
                BARS_LEFT + worst + 4.0,
                time.mean,
                time.max
            ));
        }
        y += LINE_HEIGHT / 2;
    }
    let size = format!(r#"width="{WIDTH}" height="{y}""#);
    let start = format!(r#"<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">"#);
    format!("{start}\n<rect {size} fill=\"white\"/>\n{}\n</svg>\n", lines.join("\n"))
}

fn choose_colour(way: Way) -> &'static str {
    match way {
        Way::Kubeadm => "#767676",
        Way::Default(_) => "#2f6bb3",
    }
}
