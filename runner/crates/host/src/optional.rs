//! Capabilities that a component declares optional, in a custom section. Such an import is linked without a grant. It
//! gains nothing by that, as each request is checked against the grants.

use serde_json::Value;
use wasmparser::{Parser, Payload};

use runner_config::grants::Capability;

/// The section has a line for each capability: `http`, or `http=requests` to name the setting that needs it.
const SECTION_NAME: &str = "runner:optional";

/// Largest section that is read, in bytes. There are only six capabilities to name.
const MAX_SECTION_SIZE: usize = 1024;

/// A capability that a component imports and can do without.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OptionalCapability {
    pub(super) capability: Capability,
    /// The path of the setting that makes it required, such as `requests.bearerSecret`.
    setting: Option<String>,
}

impl OptionalCapability {
    /// Reads the first such section of a component or of a module in it. What cannot be read declares nothing, so its
    /// capabilities stay required.
    pub(super) fn read_all(component: &[u8]) -> Vec<Self> {
        let section = Parser::new(0).parse_all(component).map_while(Result::ok).find_map(|payload| match payload {
            Payload::CustomSection(section) if section.name() == SECTION_NAME => Some(section.data()),
            _ => None,
        });
        let text = section.filter(|data| data.len() <= MAX_SECTION_SIZE).and_then(|data| str::from_utf8(data).ok());
        text.unwrap_or_default().lines().filter_map(Self::parse).collect()
    }

    fn parse(line: &str) -> Option<Self> {
        let (name, setting) = line.split_once('=').map_or((line, None), |(name, path)| (name, Some(path.to_owned())));
        Some(Self { capability: Capability::of_name(name)?, setting })
    }

    /// Whether these settings use the capability.
    pub(super) fn is_needed_by(&self, settings: &Value) -> bool {
        self.setting.as_ref().is_some_and(|path| is_set(settings, &path.split('.').collect::<Vec<_>>()))
    }
}

/// Whether there is a value at this path. A list stands for each of its elements, so an empty one has no value.
fn is_set(value: &Value, path: &[&str]) -> bool {
    match (value, path) {
        (Value::Array(elements), _) => elements.iter().any(|element| is_set(element, path)),
        (_, [key, rest @ ..]) => value.get(key).is_some_and(|inner| is_set(inner, rest)),
        (_, []) => !matches!(value, Value::Null | Value::Bool(false)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(section: &str) -> Vec<OptionalCapability> {
        let text = format!("(component (core module (@custom \"{SECTION_NAME}\" {section:?})))");
        OptionalCapability::read_all(&wat::parse_str(text).unwrap())
    }

    #[test]
    fn only_capabilities_can_be_optional() {
        let found = read("random\nwasi:http/types\nof-a-later-release\nhttp=requests\n");
        assert_eq!(found.iter().map(|it| it.capability).collect::<Vec<_>>(), [Capability::Random, Capability::Http]);
        assert_eq!(read(&"random\n".repeat(MAX_SECTION_SIZE)), []);
    }

    #[test]
    fn a_setting_that_is_given_needs_its_capability() {
        let found = read("random\nhttp=requests\nsecrets=requests.token\n");
        let needed = |settings: Value| found.iter().map(|it| it.is_needed_by(&settings)).collect::<Vec<_>>();
        assert_eq!(needed(Value::Null), [false, false, false]);
        assert_eq!(needed(json!({ "requests": [] })), [false, false, false]);
        assert_eq!(needed(json!({ "requests": [{ "token": null }] })), [false, true, false]);
        assert_eq!(needed(json!({ "requests": [{}, { "token": "t" }] })), [false, true, true]);
    }
}
