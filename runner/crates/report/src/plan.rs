//! The answer of `runner plan`, as text and as JSON.

use serde_json::{Value, json};

use super::phrases;
use super::printer::Style;
use runner_core::cluster::oracle::Forecast;

/// Returns one line for each change, and one for its remedy if it has one. Ends without a line break.
pub fn text(forecasts: &[Forecast<String>], style: Style) -> String {
    let lines = forecasts.iter().flat_map(|forecast| {
        let fix = forecast.fix.iter().map(|fix| format!("  remedy: {}", style.clean(fix)));
        std::iter::once(phrases::forecast(forecast, style)).chain(fix).collect::<Vec<_>>()
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the answer as JSON. Fields may be added, but none is removed.
pub fn json(forecasts: &[Forecast<String>]) -> Value {
    json!({ "accepted": forecasts.iter().all(Forecast::accepted), "changes": forecasts })
}

#[cfg(test)]
mod tests {
    use super::*;
    use runner_core::cluster::Reason;
    use runner_core::cluster::oracle::{Prediction, Tolerance};

    const PLAIN: Style = Style::PLAIN;

    fn forecast(answer: Prediction, fix: Option<&str>, tolerance: Tolerance) -> Forecast<String> {
        let (change, why) = ("promote cp-4\u{1b}[2J".to_owned(), "3 of 4 voters are connected".to_owned());
        Forecast { change, answer, why, fix: fix.map(str::to_owned), tolerance }
    }

    #[test]
    fn every_answer_and_what_is_survived() {
        let good = Tolerance { now: Some(1), after: Some(1), newcomer_dead: Some(0) };
        let bad = Tolerance { now: Some(0), after: Some(0), newcomer_dead: None };
        let stopped = Tolerance { now: None, after: None, newcomer_dead: None };
        let forecasts = [
            forecast(Prediction::Accepted, None, good),
            forecast(Prediction::Refused(Reason::UnhealthyCluster), Some("bring cp-2 back"), bad),
            forecast(Prediction::Unanswered(Reason::NoLeader), None, stopped),
        ];
        insta::assert_snapshot!(text(&forecasts, PLAIN), @"
        promote cp-4: etcd would allow this: 3 of 4 voters are connected; fault tolerance: 1 now, 1 afterwards, 0 if the new member fails
        promote cp-4: will be refused: 3 of 4 voters are connected; fault tolerance: 0 now, 0 afterwards, no quorum if the new member fails
          remedy: bring cp-2 back
        promote cp-4: cannot be done now: 3 of 4 voters are connected; fault tolerance: no quorum now, no quorum afterwards
        ");
        assert_eq!(json(&forecasts)["accepted"], false);
        assert_eq!(json(&forecasts)["changes"][1]["answer"]["reason"], "unhealthy-cluster");
        assert_eq!(json(&forecasts[..1])["accepted"], true);
    }
}
