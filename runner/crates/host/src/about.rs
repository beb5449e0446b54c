//! What an author says about a plugin, in custom sections of its component. None of it is checked, or decides anything.

use std::collections::BTreeMap;
use std::path::Path;

use runner_core::text::one_line;
use serde::Serialize;
use wasmparser::{Parser, Payload};

use super::source;

/// The sections that `wasm-tools metadata add` writes, too.
const VERSION_SECTION: &str = "version";
const DESCRIPTION_SECTION: &str = "description";

/// A JSON object with the meaning of each setting.
const SETTINGS_SECTION: &str = "runner:settings";

/// The largest section that is read, in bytes.
const MAX_SECTION_SIZE: usize = 64 << 10;

/// The most characters that are shown of one text.
const MAX_TEXT_LENGTH: usize = 500;

/// A plugin's version, description and settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct About {
    /// The version, in any form.
    pub version: Option<String>,
    /// What the plugin does.
    pub description: Option<String>,
    /// The meaning of each setting.
    pub settings: BTreeMap<String, String>,
}

impl About {
    /// Reads the component's own sections. Those of the modules in it belong to their toolchains.
    pub fn read(path: &Path) -> Self {
        source::read(path).map(|component| Self::of_component(&component.bytes)).unwrap_or_default()
    }

    fn of_component(component: &[u8]) -> Self {
        let (mut about, mut depth) = (Self::default(), 0);
        let clean = |text: &str| one_line(text, MAX_TEXT_LENGTH);
        for payload in Parser::new(0).parse_all(component).map_while(Result::ok) {
            match payload {
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth -= 1,
                Payload::CustomSection(section) if depth == 1 && section.data().len() <= MAX_SECTION_SIZE => {
                    let text = String::from_utf8_lossy(section.data());
                    match section.name() {
                        VERSION_SECTION => about.version = Some(clean(&text)),
                        DESCRIPTION_SECTION => about.description = Some(clean(&text)),
                        SETTINGS_SECTION => {
                            let settings: BTreeMap<String, String> = serde_json::from_str(&text).unwrap_or_default();
                            about.settings = settings.iter().map(|(name, meaning)| (clean(name), clean(meaning))).collect();
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }
        about
    }

    /// Lists the name and the content of each section that a component needs for this.
    pub fn list_sections(&self) -> Vec<(&'static str, String)> {
        let mut sections = Vec::new();
        sections.extend(self.version.clone().map(|version| (VERSION_SECTION, version)));
        sections.extend(self.description.clone().map(|description| (DESCRIPTION_SECTION, description)));
        if !self.settings.is_empty() {
            sections.push((SETTINGS_SECTION, serde_json::json!(self.settings).to_string()));
        }
        sections
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_components_own_sections_count_and_stay_text() {
        let text = r#"(component (@custom "description" "a\nb\1b[2J") (core module (@custom "version" "9")))"#;
        let about = About::of_component(&wat::parse_str(text).unwrap());
        assert_eq!(about.version, None);
        assert!(!about.description.unwrap().contains(char::is_control));
    }
}
