//! Puts the answers of a rehearsal into words.

use std::collections::BTreeMap;
use std::time::Duration;

use runner_core::code::Code;
use runner_core::message::{Message, Renderer};
use runner_core::policy::change::InitiatorKind;
use runner_core::text::one_line;
use runner_core::{Finding, Problem, message, runner};
use serde_json::{Value, json};

use crate::MAX_LINE_CHARS;
use crate::rehearsal::Rehearsal;

/// A gate with a longer stability is named: the cluster lacks a voter for that long.
const MAX_UNNAMED_STABILITY: Duration = Duration::from_secs(10);

impl Rehearsal {
    /// Returns a sentence for each answer, and whether it names an obstacle. Voters with the same answer share a sentence.
    pub fn describe_repairs(&self) -> Vec<(String, bool)> {
        let mut sentences = Vec::new();
        for (initiator, who) in [(InitiatorKind::Operator, "by an operator"), (InitiatorKind::Watcher, "by a watcher")] {
            let mut voters: BTreeMap<&Option<String>, Vec<&str>> = BTreeMap::new();
            for repair in self.repairs.iter().filter(|repair| repair.initiator == initiator) {
                voters.entry(&repair.objection).or_default().push(&repair.voter);
            }
            for (objection, names) in &voters {
                let subject =
                    if voters.len() == 1 { "a dead voter".to_owned() } else { format!("{}, if dead,", names.join(" or ")) };
                let text = match objection {
                    Some(why) => format!("{subject} could not be replaced {who}: {why}"),
                    None if self.unmet.is_some() => continue,
                    None if self.skipped.is_empty() => format!("{subject} could be replaced {who}"),
                    None => format!("no rule that was asked keeps {subject} from being replaced {who}"),
                };
                sentences.push((one_line(&text, MAX_LINE_CHARS), objection.is_some()));
            }
        }
        let stability = Duration::from_millis(u64::try_from(self.stability_ms).unwrap_or(u64::MAX));
        if stability > MAX_UNNAMED_STABILITY {
            let time = runner_core::human::duration(stability);
            sentences.push((format!("the gate would keep a dead voter's successor from voting for {time}"), true));
        }
        sentences
    }

    /// Returns the answers, and what was not asked.
    pub fn describe(&self) -> Vec<Message> {
        let skipped = self.skipped.iter().map(|what| message!("not asked: {}", what).shorten(MAX_LINE_CHARS));
        let answers = self.describe_repairs().into_iter().map(|(text, _)| Message::from(text));
        answers.chain(self.describe_time()).chain(skipped).collect()
    }

    /// Returns the rehearsal as a JSON object.
    pub fn render_json(&self, renderer: &dyn Renderer) -> Value {
        let render = |problems: &[Problem]| Vec::from_iter(problems.iter().map(|problem| renderer.render(&problem.message)));
        json!({
            "repairs": self.repairs,
            "unusable": render(&self.unusable),
            "leftOut": render(&self.left_out),
            "unmet": self.unmet.as_ref().map(|why| renderer.render(why)),
            "stabilityMs": self.stability_ms,
            "at": self.at,
            "clockReaders": self.clock_readers,
            "skipped": renderer.render_all(&self.skipped),
        })
    }

    /// Says for which time the answers hold, if another time may have other answers.
    fn describe_time(&self) -> Option<Message> {
        if self.repairs.is_empty() || self.clock_readers.is_empty() {
            return None;
        }
        let (at, names) = (self.at, one_line(&self.clock_readers.join(", "), MAX_LINE_CHARS));
        let command = runner!(PolicyApply, "FILE", "--dry-run", "--at", "TIME");
        Some(message!("that holds for {at:.0}, but {names} may read the clock; {} asks about another time", command))
    }

    /// Returns the warnings about policies that cannot be loaded. A rule's refusal is none.
    pub fn list_warnings(&self) -> Vec<Finding> {
        let warn = |code: Code, message: Message, remedy: Option<Message>| Finding {
            remedy,
            ..Finding::warning(code, message.shorten(MAX_LINE_CHARS))
        };
        let mut warnings = Vec::new();
        for problem in &self.unusable {
            let message = message!("a repair from this node would need an override: {}", problem.message);
            warnings.push(warn(Code::PolicyUnusable, message, problem.hints.first().cloned()));
        }
        for problem in &self.left_out {
            let message = message!("a repair from this node would leave out a plugin: {}", problem.message);
            warnings.push(warn(Code::PluginsUnusable, message, problem.hints.first().cloned()));
        }
        warnings
    }
}
