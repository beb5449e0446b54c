//! The explanations of exit statuses and of findings' codes.

use serde::Serialize;
use toml_edit::Document;

const SOURCE: &str = include_str!("codes.toml");

/// What a code means, and what to do about it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Explanation {
    pub(super) code: String,
    pub(super) topic: String,
    pub(super) meaning: String,
    pub(super) next_step: String,
}

/// Returns all explanations, topic by topic. Their commands begin with `program`.
pub(super) fn list_explanations(program: &str) -> Vec<Explanation> {
    let document = Document::parse(SOURCE).expect("the built-in explanations are TOML");
    let mut explanations = Vec::new();
    for (topic, entries) in document.iter() {
        for (code, texts) in entries.as_table().into_iter().flatten() {
            let read = |index: usize| {
                let text = texts.get(index).and_then(|text| text.as_str()).expect("each entry has two texts");
                text.replace("`runner ", &format!("`{program} "))
            };
            explanations.push(Explanation {
                code: code.to_owned(),
                topic: topic.to_owned(),
                meaning: read(0),
                next_step: read(1),
            });
        }
    }
    explanations
}
