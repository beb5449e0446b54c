//! Reads policy files, and checks what the types cannot express.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::backup::Backup;
use super::metrics;
use super::model::JoinPolicy;
use crate::document::{Diagnostic, Format, Location, Node, Repeated, nearest};

const FORMAT: Format = Format::new("policy");

/// The most plugin entries of one policy. Every entry is called for every decision.
const MAX_ENTRIES: usize = 250;

/// A policy, and the file that it was read from.
#[derive(Clone, Debug)]
pub struct PolicyFile {
    /// The file.
    pub path: PathBuf,
    /// The policy.
    pub policy: JoinPolicy,
    /// Documents of other kinds in the same file, which are ignored.
    pub passed_over: Vec<PassedOver>,
    document: Node,
}

/// A document that is not a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PassedOver {
    /// The document's kind.
    pub kind: String,
    /// The line on which it begins.
    pub line: u64,
}

impl PolicyFile {
    /// Reads a policy file. Does not open the plugins that it names.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place.
    pub fn read(path: &Path) -> Result<Self, Diagnostic> {
        Self::of_bytes(path, &FORMAT.read(path)?)
    }

    /// Like [`read`](Self::read), for content that the caller has already read from `path`.
    ///
    /// # Errors
    ///
    /// The same as [`read`](Self::read).
    pub fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        let documents = FORMAT.yaml_with_repeated_keys(path, bytes)?;
        if documents.is_empty() {
            return Err(Diagnostic::of_file(path, "contains no documents").hint(HOW_TO_BEGIN));
        }
        Self::of_documents(path, documents)
    }

    fn of_documents(path: &Path, documents: Vec<(Node, Vec<Repeated>)>) -> Result<Self, Diagnostic> {
        let (mut ours, mut passed_over): (Option<Node>, Vec<PassedOver>) = (None, Vec::new());
        for (document, repeated) in documents {
            match whose(path, &document)? {
                Whose::Theirs(kind) => passed_over.push(PassedOver { kind, line: document.location.line }),
                Whose::Ours => {
                    if let Some(first) = &ours {
                        let what = format!("a second JoinPolicy; the first begins on line {}", first.location.line);
                        let diagnostic = Diagnostic::of_file(path, what).at(document.location);
                        return Err(diagnostic.hint("keep one JoinPolicy per file: put the plugins of both into one list"));
                    }
                    if let Some(repeated) = repeated.into_iter().next() {
                        return Err(repeated.diagnostic);
                    }
                    ours = Some(document);
                }
            }
        }
        let Some(document) = ours else {
            let kinds: Vec<&str> = passed_over.iter().map(|other| other.kind.as_str()).collect();
            let what = format!("contains no JoinPolicy, only {}", kinds.join(", "));
            return Err(Diagnostic::of_file(path, what).hint(HOW_TO_BEGIN));
        };
        let policy: JoinPolicy = document.decode(path)?;
        let diagnose = |keys: &[&str], what| document.diagnostic(path, &[&["spec"], keys].concat(), what);
        metrics::check(&policy.spec.plugins, diagnose)?;
        let file = Self { path: path.to_owned(), policy, passed_over, document };
        file.check()?;
        Ok(file)
    }

    /// Returns the policy as JSON with sorted keys. Comments, layout and other documents in the file do not change it, and neither
    /// does a release that knows more keys.
    ///
    /// # Errors
    ///
    /// Fails for a value that JSON lacks.
    pub fn to_canonical_json(&self) -> Result<String, Diagnostic> {
        let mut value: serde_json::Value = self.document.decode(&self.path)?;
        value.sort_all_objects();
        Ok(value.to_string())
    }

    /// Returns the policy file's folder. Relative paths in the policy are relative to it.
    pub fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// Returns a diagnostic about the value of `key` in the entry of plugin number `plugin` (from 0).
    pub fn plugin_diagnostic(&self, plugin: usize, key: &str, what: impl Into<String>) -> Diagnostic {
        self.diagnostic(&["spec", "plugins", &plugin.to_string(), key], what)
    }

    /// Returns a diagnostic about the value under these keys, of which `spec` is the first. If it does not exist, the
    /// place is that of the nearest value above it.
    pub fn diagnostic(&self, keys: &[&str], what: impl Into<String>) -> Diagnostic {
        self.document.diagnostic(&self.path, keys, what)
    }

    /// Checks what the types cannot express: that names are unique, and that numbers are in range.
    fn check(&self) -> Result<(), Diagnostic> {
        let spec = &self.policy.spec;
        if spec.plugins.len() > MAX_ENTRIES {
            let what = format!("{} entries are more than the {MAX_ENTRIES} that a policy can have", spec.plugins.len());
            return Err(self.diagnostic(&["spec", "plugins"], what).hint("one entry of CEL or Rego can have many rules"));
        }
        let mut names = BTreeMap::new();
        for (i, plugin) in spec.plugins.iter().enumerate() {
            if let Some(name) = &plugin.name
                && let Some(first) = names.insert(name, i)
            {
                return Err(self
                    .plugin_diagnostic(i, "name", format!("{} is already the name of spec.plugins[{first}]", name.0))
                    .hint("give each plugin its own name: verdicts and flags refer to plugins by name"));
            }
            if let Some((key, what)) = plugin.find_mistake() {
                return Err(self.plugin_diagnostic(i, key, what));
            }
        }
        if let Some((key, what)) = spec.timeouts.trouble() {
            return Err(self.diagnostic(&["spec", "timeouts", key], what));
        }
        if let Some((key, what)) = spec.gate.trouble() {
            return Err(self.diagnostic(&["spec", "gate", key], what));
        }
        if let Some((key, what)) = spec.watch.trouble() {
            return Err(self.diagnostic(&["spec", "watch", key], what));
        }
        if let Some((key, what)) = spec.backup.as_ref().and_then(Backup::trouble) {
            return Err(self.diagnostic(&["spec", "backup", key], what));
        }
        Ok(())
    }
}

const HOW_TO_BEGIN: &str = "a policy begins with `apiVersion: runner.dev/v1alpha1` and `kind: JoinPolicy`";

enum Whose {
    Ours,
    /// A document of this other kind.
    Theirs(String),
}

/// Says whether a document is a policy, by its version and kind. Returns an error for one that is almost a policy, as
/// it is probably a mistake.
fn whose(path: &Path, document: &Node) -> Result<Whose, Diagnostic> {
    let diagnostic = |what: String, at: Location| Diagnostic::of_file(path, what).at(at);
    let [(version, version_at), (kind, kind_at)] = document.read_kind(path).map_err(|error| error.hint(HOW_TO_BEGIN))?;
    let group = version.split('/').next().unwrap_or_default();
    match (group, kind) {
        ("runner.dev", JoinPolicy::KIND) if version == JoinPolicy::API_VERSION => Ok(Whose::Ours),
        ("runner.dev", JoinPolicy::KIND) => Err(diagnostic(format!("this runner does not support `{version}`"), version_at)
            .hint(format!("it supports `{}`", JoinPolicy::API_VERSION))),
        ("runner.dev", other) => {
            Err(diagnostic(format!("unknown kind `{other}`"), kind_at).hint("did you mean `JoinPolicy`?"))
        }
        (_, JoinPolicy::KIND) => Err(diagnostic(format!("runner does not support a JoinPolicy of `{version}`"), version_at)
            .hint(format!("did you mean `{}`?", JoinPolicy::API_VERSION))),
        (_, other) if nearest(group, ["runner.dev"]).is_some() && nearest(other, [JoinPolicy::KIND]).is_some() => {
            Err(diagnostic(format!("unknown kind `{other}` of `{version}`"), kind_at).hint(HOW_TO_BEGIN))
        }
        (_, other) => Ok(Whose::Theirs(other.to_owned())),
    }
}
