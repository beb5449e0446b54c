//! The version in the value of each key that runner keeps in etcd.
//!
//! Nodes with different releases share these keys. A release may add a field that older ones can ignore. Any other change needs a
//! higher version, so that an older release neither misreads the key nor rewrites it. A value without a version has version 1.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::code::Code;
use crate::text::one_line;
use crate::{Failure, message, runner};

/// All of runner's keys begin with this.
pub const OWN_PREFIX: &str = "/runner.dev/";

/// The version that this release reads and writes.
pub const VERSION: u64 = 1;

const MAX_SHOWN_KEY_CHARS: usize = 200;

/// A key that only a later release can read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key {key} has version {version}, and this runner reads {}: upgrade runner", describe_versions(*.newest))]
pub struct LaterKey {
    key: String,
    version: String,
    /// The newest version of this key that this release reads.
    newest: u64,
}

/// Why a key's value cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyError {
    /// A later release has written it.
    Later(LaterKey),
    /// It is damaged, or another program has written it.
    Damaged,
}

#[derive(Serialize)]
struct Versioned<T> {
    version: u64,
    #[serde(flatten)]
    value: T,
}

/// Skips all other fields without reading them, so that no shape of theirs hides the version.
#[derive(Deserialize)]
struct Head {
    version: Option<serde_json::Value>,
}

impl LaterKey {
    /// Returns the refusal of what depends on the key.
    pub fn refuse(&self) -> Failure {
        Failure::refusal(Code::UpgradeNeeded, self.to_string())
            .hint("install the runner that the other nodes have; do not change or delete the key")
            .hint(message!(
                "if you cannot upgrade now, {} names the overrides",
                runner!(Explain, Code::UpgradeNeeded).elsewhere()
            ))
    }
}

/// Returns the JSON of a struct, with the version.
pub fn encode(value: &impl Serialize) -> String {
    encode_as(VERSION, value)
}

/// Does the same for a value that releases before this version must not read.
pub(crate) fn encode_as(version: u64, value: &impl Serialize) -> String {
    serde_json::json!(Versioned { version, value }).to_string()
}

/// Reads the value of this key. Every version but this release's counts as a later one, however it is written.
pub fn decode<T: DeserializeOwned>(key: &[u8], value: &[u8]) -> Result<T, KeyError> {
    decode_up_to(VERSION, key, value)
}

/// Does the same for a key of which this release reads all versions up to `newest`.
pub(crate) fn decode_up_to<T: DeserializeOwned>(newest: u64, key: &[u8], value: &[u8]) -> Result<T, KeyError> {
    let head: Head = serde_json::from_slice(value).map_err(|_| KeyError::Damaged)?;
    match head.version {
        Some(version) if !(VERSION..=newest).any(|known| version == known) => Err(KeyError::Later(LaterKey {
            key: show_key(key),
            version: one_line(&version.to_string(), MAX_SHOWN_KEY_CHARS),
            newest,
        })),
        _ => serde_json::from_slice(value).map_err(|_| KeyError::Damaged),
    }
}

/// Returns a key's name for a message. Anybody who can write to etcd chooses it.
pub fn show_key(key: &[u8]) -> String {
    one_line(&String::from_utf8_lossy(key), MAX_SHOWN_KEY_CHARS)
}

fn describe_versions(newest: u64) -> String {
    if newest == VERSION { format!("only version {VERSION}") } else { format!("versions up to {newest}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::testing::Plain as _;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Value {
        count: u64,
    }

    fn read(text: &str) -> Result<Value, KeyError> {
        decode(b"/key", text.as_bytes())
    }

    #[test]
    fn a_value_has_its_version_and_one_without_is_read() {
        assert_eq!(serde_json::from_str::<serde_json::Value>(&encode(&Value { count: 7 })).unwrap()["version"], 1);
        for text in [&encode(&Value { count: 7 }), r#"{"count":7}"#, r#"{"version":1,"count":7,"new":true}"#] {
            assert_eq!(read(text), Ok(Value { count: 7 }), "{text}");
        }
        for text in ["", "7", "{}", r#"{"version":1}"#] {
            assert_eq!(read(text), Err(KeyError::Damaged), "{text}");
        }
    }

    #[test]
    fn a_later_version_is_not_read_whatever_its_shape() {
        for version in [r#""2""#, "2.0", "1.1", "18446744073709551616"] {
            assert!(matches!(read(&format!(r#"{{"version":{version},"count":7}}"#)), Err(KeyError::Later(_))), "{version}");
        }
        let nested = "[".repeat(200) + &"]".repeat(200);
        for count in ["7", "[]", "1e999", r#""\ud800""#, &nested] {
            let text = &format!(r#"{{"count":{count},"version":2}}"#);
            let Err(KeyError::Later(later)) = read(text) else { panic!("{text}") };
            insta::allow_duplicates! { insta::assert_snapshot!(later.refuse().plain(), @r"
            the key /key has version 2, and this runner reads only version 1: upgrade runner [upgrade-needed]
            hint: install the runner that the other nodes have; do not change or delete the key
            hint: if you cannot upgrade now, `runner explain upgrade-needed` names the overrides
            "); }
        }
    }
}
