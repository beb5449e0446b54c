//! `extraArgs[].mergeMethod` of `kubeadm.k8s.io/v1`, which puts a text before or after kubeadm's own
//! value of a flag, without a separator (`ArgumentsToCommand` in kubeadm's `util/arguments.go`).

use super::keys::Argument;
use super::reader::{DocumentNotice, Reader};
use super::version::is_v1;
use crate::document::{Diagnostic, Node};

/// kubeadm's flags for etcd whose values are the same on every node (`phases/etcd/local.go`).
const CONSTANT_FLAGS: [(&str, &str); 3] =
    [("feature-gates", "InitialCorruptCheck=true"), ("snapshot-count", "10000"), ("watch-progress-notify-interval", "5s")];
/// Those that list where the node listens.
const URL_FLAGS: [&str; 3] = ["listen-client-urls", "listen-peer-urls", "listen-metrics-urls"];
/// The rest of them, which make up the member's identity.
const IDENTITY_FLAGS: [&str; 14] = [
    "name",
    "data-dir",
    "advertise-client-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
    "cert-file",
    "key-file",
    "trusted-ca-file",
    "client-cert-auth",
    "peer-cert-file",
    "peer-key-file",
    "peer-trusted-ca-file",
    "peer-client-cert-auth",
];

/// An addition to the URLs on which a node listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedUrls {
    flag: String,
    prefix: String,
    suffix: String,
}

/// Extra arguments, merged as far as that does not depend on the node.
#[derive(Default)]
pub(super) struct Resolved {
    pub(super) complete: Vec<(String, String)>,
    pub(super) urls: Vec<MergedUrls>,
}

impl MergedUrls {
    /// Returns etcd's argument for a node that would otherwise listen on these URLs.
    pub fn to_argument(&self, clients: &str, peers: &str, metrics: &str) -> String {
        let Self { flag, prefix, suffix } = self;
        let own = match flag.as_str() {
            "listen-client-urls" => clients,
            "listen-peer-urls" => peers,
            _ => metrics,
        };
        format!("--{flag}={prefix}{own}{suffix}")
    }
}

pub(super) fn resolve(
    reader: &mut Reader<'_>,
    document: &Node,
    path: &[&str],
    arguments: &[Argument],
) -> Result<Resolved, Diagnostic> {
    let mut resolved = Resolved::default();
    for (i, argument) in arguments.iter().enumerate() {
        let flag = argument.name.clone().unwrap_or_default();
        let value = argument.value.clone().unwrap_or_default();
        let diagnose = |what: String| reader.at_item(document, path, i, "", what);
        let (prefix, suffix) = match merge_method(argument) {
            None => {
                resolved.complete.push((flag, value));
                continue;
            }
            Some(_) if !is_v1(document) => {
                return Err(diagnose("only v1 has `mergeMethod`".to_owned()).hint("omit it, and write the whole value"));
            }
            Some("append") => (String::new(), value),
            Some("prepend") => (value, String::new()),
            Some(other) => return Err(diagnose(format!("{other:?} is not a `mergeMethod`")).hint("write append or prepend")),
        };

        // Only the last merge counts, and an argument that replaces the value overrides it.
        let mut namesakes = arguments.iter().enumerate().filter(|(_, other)| other.name == argument.name);
        if namesakes.any(|(at, other)| at > i || merge_method(other).is_none()) {
            continue;
        }

        if let Some((_, own)) = CONSTANT_FLAGS.iter().find(|(name, _)| *name == flag) {
            resolved.complete.push((flag, format!("{prefix}{own}{suffix}")));
        } else if URL_FLAGS.contains(&flag.as_str()) {
            resolved.urls.push(MergedUrls { flag, prefix, suffix });
        } else if IDENTITY_FLAGS.contains(&flag.as_str()) {
            return Err(
                diagnose(format!("nothing can be merged into {flag}: runner sets it itself")).hint("remove the argument")
            );
        } else {
            let what = format!("{flag} is ignored, as by kubeadm, which has no value to merge it with");
            let notice = DocumentNotice::of(diagnose(what).hint("omit `mergeMethod` to set the flag"));
            reader.notices.push(notice);
        }
    }
    Ok(resolved)
}

fn merge_method(argument: &Argument) -> Option<&str> {
    argument.merge_method.as_deref().filter(|method| !method.is_empty())
}
