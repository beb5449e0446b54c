//! Describes joins in progress as text.

use jiff::{SignedDuration, Timestamp};
use runner_kubernetes::Joins;
use runner_report::text::wrap;
use runner_report::{Style, human};

/// Returns lines about the joins that Kubernetes shows, no wider than `width`. Empty if it shows none.
pub(crate) fn text(joins: &Joins, now: Timestamp, style: Style, width: usize) -> Vec<String> {
    let ago = |at: Option<Timestamp>| match at {
        Some(at) => format!("{} ago", human::duration(now.duration_since(at).max(SignedDuration::ZERO).unsigned_abs())),
        None => "at an unknown time".to_owned(),
    };
    let sentences = joins.entries.iter().map(|entry| {
        let (node, phase, message) = (style.clean(&entry.node), style.clean(&entry.phase), style.clean(&entry.message));
        format!("{node}: {} at {phase}, {message} (written {})", entry.operation, ago(entry.updated))
    });
    sentences.flat_map(|sentence| wrap(&sentence, width)).map(|line| style.yellow(&line)).collect()
}

#[cfg(test)]
mod tests {
    use runner_kubernetes::ProgressEntry;

    use super::*;

    #[test]
    fn who_joins_and_how_far_it_is() {
        let at = |second: i64| Timestamp::from_second(1_800_000_000 + second).unwrap();
        let joins = Joins {
            entries: vec![ProgressEntry {
                node: "cp-2".into(),
                run: "r-1".into(),
                operation: "join".into(),
                phase: "sync".into(),
                message: "waiting: 3 of 5 samples".into(),
                updated: Some(at(-1)),
            }],
        };
        let said = |joins: &Joins| text(joins, at(0), Style::PLAIN, 200).join("\n");
        insta::assert_snapshot!(said(&joins), @r"
        cp-2: join at sync, waiting: 3 of 5 samples (written 1.0 s ago)
        ");
        assert_eq!(said(&Joins::default()), "");
    }
}
