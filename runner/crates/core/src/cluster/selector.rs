//! How an operator names members: by name or id, or by a label or an annotation of their Nodes.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::Problem;
use crate::cluster::{Member, MemberId};

/// Names members: `cp-4`, `8e9e05c52164694d`, `label:KEY`, `label:KEY=VALUE`, or the same with `annotation:`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Selector {
    /// The member with this name or id.
    Member(String),
    /// The members whose Nodes have this label, with this value or with any.
    Label(String, Option<String>),
    /// The members whose Nodes have this annotation, with this value or with any.
    Annotation(String, Option<String>),
}

/// What selectors look at in a Node.
#[derive(Clone, Debug, Default)]
pub struct NodeMetadata {
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its annotations.
    pub annotations: BTreeMap<String, String>,
}

/// The Nodes of the members' machines.
#[async_trait]
pub trait NodeSource: Send + Sync {
    /// Returns the Node of this name, or `None` if there is none. Answers or fails within seconds.
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem>;
}

impl Selector {
    /// Whether it looks at Nodes.
    pub fn needs_node(&self) -> bool {
        !matches!(self, Self::Member(_))
    }

    /// Whether it is this member's name or id.
    pub fn names(&self, member: &Member) -> bool {
        matches!(self, Self::Member(name) if *name == member.name || name.parse().is_ok_and(|id: MemberId| id == member.id))
    }

    /// Whether it is a label or an annotation that this Node has.
    pub fn matches(&self, node: &NodeMetadata) -> bool {
        let (found, wanted) = match self {
            Self::Member(_) => return false,
            Self::Label(key, value) => (node.labels.get(key), value),
            Self::Annotation(key, value) => (node.annotations.get(key), value),
        };
        found.is_some_and(|found| wanted.as_ref().is_none_or(|wanted| wanted == found))
    }
}

impl FromStr for Selector {
    type Err = String;

    /// Refuses what looks like a mistake: a selector that matches nothing would protect nobody.
    fn from_str(text: &str) -> Result<Self, String> {
        // The characters of keys and of labels' values: `IsQualifiedName` and `IsValidLabelValue` in k8s.io/apimachinery.
        let plain = |part: &str| part.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        let (kind, pair) = match text.split_once(':') {
            Some((kind @ ("label" | "annotation"), pair)) => (kind, pair),
            None if !text.trim().is_empty() && !text.contains(['=', '/', ',']) => return Ok(Self::Member(text.to_owned())),
            _ => return Err("give one member's name or id, or label:KEY[=VALUE], or annotation:KEY[=VALUE]".to_owned()),
        };
        let (key, value) = pair.split_once('=').map_or((pair, None), |(key, value)| (key, Some(value.to_owned())));
        let valid = key.splitn(2, '/').all(|part| !part.is_empty() && plain(part));
        let several = pair.contains(",label:") || pair.contains(",annotation:");
        match kind {
            "label" if valid && value.as_deref().is_none_or(plain) => Ok(Self::Label(key.to_owned(), value)),
            "annotation" if valid && !several && !pair.contains(&format!("{key}==")) => {
                Ok(Self::Annotation(key.to_owned(), value))
            }
            _ => Err(format!(
                "give one {kind} as {kind}:KEY or {kind}:KEY=VALUE, for example {kind}:example.com/etcd=standby"
            )),
        }
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, key, value) = match self {
            Self::Member(name) => return f.write_str(name),
            Self::Label(key, value) => ("label", key, value),
            Self::Annotation(key, value) => ("annotation", key, value),
        };
        write!(f, "{kind}:{key}")?;
        value.iter().try_for_each(|value| write!(f, "={value}"))
    }
}

impl TryFrom<String> for Selector {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Selector> for String {
    fn from(selector: Selector) -> Self {
        selector.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_and_annotations_are_told_apart() {
        let one = |key: &str, value: &str| BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let node = NodeMetadata { labels: one("a.io/b", "c"), annotations: one("why", "x=y, z") };
        for (text, matches) in [
            ("label:a.io/b", true),
            ("label:a.io/b=c", true),
            ("label:a.io/b=", false),
            ("label:why", false),
            ("annotation:why=x=y, z", true),
            ("annotation:a.io/b", false),
            ("why", false),
        ] {
            let selector: Selector = text.parse().unwrap();
            assert_eq!((selector.to_string().as_str(), selector.matches(&node)), (text, matches));
        }
    }

    #[test]
    fn a_mistake_is_not_taken_for_a_name() {
        let of_kubectl = ["a=b", "a.io/b", "label:a!=b", "label:!a", "label:a==b", "annotation:a==b", "label:a=b,c=d"];
        for text in
            ["", "lable:a", "label:", "label:a/b/c", "cp-1,cp-2", "annotation:a=b,label:c"].into_iter().chain(of_kubectl)
        {
            assert!(text.parse::<Selector>().is_err(), "{text}");
        }
    }
}
