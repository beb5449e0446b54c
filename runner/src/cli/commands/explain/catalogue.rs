//! The explanations of exit statuses and of findings' codes.

use runner_core::cluster::remedy::{NewNode, list_steps_for_down_member};
use runner_core::message::{PrintedCommand, Renderer};
use serde::Serialize;
use toml_edit::Document;

use crate::cli::help::program_name::replace_name;

const SOURCE: &str = include_str!("codes.toml");
const DETAILS_SOURCE: &str = include_str!("details.toml");

/// Stands for the steps that `status` and the refusals print, too.
const DOWN_MEMBER_MARK: &str = "{steps for a member that is down}";

/// The topic whose codes are parts of etcd's own messages.
pub(super) const ETCD_TOPIC: &str = "Messages of etcd";

/// What a code means, and what to do about it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Explanation {
    pub(super) code: String,
    pub(super) topic: String,
    pub(super) meaning: String,
    pub(super) next_step: String,
    /// Paragraphs about rare cases.
    pub(super) details: Vec<String>,
}

/// Spells commands as the built-in explanations do.
struct ManualSpelling;

impl Renderer for ManualSpelling {
    fn spell(&self, command: &PrintedCommand) -> String {
        command.spell("runner", "")
    }

    fn conceal(&self, text: String) -> String {
        text
    }
}

/// Returns all explanations, topic by topic. Their commands begin with `program`.
pub(super) fn list_explanations(program: &str) -> Vec<Explanation> {
    let document = Document::parse(SOURCE).expect("the built-in explanations are TOML");
    let details = Document::parse(DETAILS_SOURCE).expect("the built-in details are TOML");
    let rename = |text: &str| replace_name(text, program);
    let mut explanations = Vec::new();
    for (topic, entries) in document.iter() {
        for (code, texts) in entries.as_table().into_iter().flatten() {
            let read = |index: usize| {
                let text = texts.get(index).and_then(|text| text.as_str()).expect("each entry has two texts");
                rename(&text.replace(DOWN_MEMBER_MARK, &describe_down_member()))
            };
            let paragraphs = details.get(code).and_then(|item| item.as_array()).into_iter().flatten();
            explanations.push(Explanation {
                code: code.to_owned(),
                topic: topic.to_owned(),
                meaning: read(0),
                next_step: read(1),
                details: paragraphs.filter_map(|text| text.as_str()).map(rename).collect(),
            });
        }
    }
    explanations
}

fn describe_down_member() -> String {
    let steps = list_steps_for_down_member(None, NewNode::Other(None));
    let sentences =
        ManualSpelling.render_all(&steps).into_iter().map(|step| format!("{}{}.", step[..1].to_uppercase(), &step[1..]));
    sentences.collect::<Vec<_>>().join(" ")
}
