//! What a command line says about the policy, and which files that selects.

use std::path::{Path, PathBuf};

use runner_config::policy::Spec;
use runner_core::change::Labels;

use super::effective::WatchFlags;
use super::policy_source::PolicySource;
use super::store::StoreFolder;
use crate::defaults::Defaults;
use crate::paths::{absolute, is_same_file};

/// The variable that names a policy.
pub const POLICY_VARIABLE: &str = "RUNNER_POLICY";

/// What a command line says about policies, plugins and limits.
#[derive(Clone, Debug, Default)]
pub struct PolicyRequest {
    /// The files of `--policy`, or else that of the variable.
    pub files: Vec<PathBuf>,
    /// What `--plugins` names, which may include policies.
    pub plugins: Vec<PathBuf>,
    pub store: StoreFolder,
    pub plugin_settings: Vec<(String, String)>,
    pub plugin_failure: Vec<(String, String)>,
    pub labels: Labels,
    /// With a reason, whatever cannot be read is left out.
    pub override_reason: Option<String>,
    /// The gate, the timeouts and the choices about the learner.
    pub spec: Spec,
    /// The arguments of a watcher.
    pub watch: Option<WatchFlags>,
    /// Whether another program starts the member.
    pub is_external: bool,
    /// The name of a cluster of a list, whose backups have a directory of their own.
    pub backup_subfolder: Option<String>,
}

impl PolicyRequest {
    /// Returns the request of a command without flags.
    pub fn without_flags(store: StoreFolder) -> Self {
        Self { files: Vec::from_iter(read_variable()), store, ..Self::default() }
    }

    /// Uses this policy in the place of the given ones.
    pub fn replace_files(&mut self, policy: &Path) {
        self.plugins.retain(|path| !is_policy(path));
        self.files = vec![policy.to_owned()];
    }

    /// Returns where the policies are. Adds a sentence to `overrides` for a file on this node that does not apply.
    pub(super) fn choose_source(&self, defaults: &Defaults, overrides: &mut Vec<String>) -> PolicySource {
        let files = choose_files(&self.files, &self.plugins);
        if let Some(of_node) = defaults.find_node_policy() {
            let twin = of_node.with_extension("yml");
            if displaces(&files, &of_node) {
                overrides.push(format!(
                    "{} is used in place of this node's policy, {}",
                    files[0].display(),
                    of_node.display()
                ));
            } else if files.is_empty() && twin.exists() && !is_same_file(&twin, &of_node) {
                overrides.push(format!("{} is ignored, because there is {}", twin.display(), of_node.display()));
            }
        }
        let mut source = PolicySource {
            node_policy: if files.is_empty() { defaults.node_policy.clone() } else { None },
            files,
            store: self.store.clone(),
            backup_subfolder: self.backup_subfolder.clone(),
            ..PolicySource::default()
        };
        source.stamp = Some(source.take_stamp());
        source
    }
}

/// Returns the policy files among the plugins and those of `--policy`. The variable's file counts only if there is no other.
pub fn choose_files(given: &[PathBuf], plugins: &[PathBuf]) -> Vec<PathBuf> {
    let mut named: Vec<_> = plugins.iter().filter(|path| is_policy(path)).cloned().collect();
    if named.is_empty() || given != read_variable().as_slice() {
        named.extend_from_slice(given);
    }
    let mut files: Vec<PathBuf> = Vec::new();
    for file in named.into_iter().map(absolute) {
        if !files.iter().any(|other| is_same_file(other, &file)) {
            files.push(file);
        }
    }
    files
}

/// Whether these files take the place of the node's policy.
pub fn displaces(files: &[PathBuf], of_node: &Path) -> bool {
    !files.is_empty() && !files.iter().any(|file| is_same_file(file, of_node))
}

/// Whether this is a policy file: its name ends in `.yaml` or `.yml`.
pub fn is_policy(path: &Path) -> bool {
    path.extension().is_some_and(|e| e.eq_ignore_ascii_case("yaml") || e.eq_ignore_ascii_case("yml")) && !path.is_dir()
}

fn read_variable() -> Option<PathBuf> {
    std::env::var_os(POLICY_VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nodes_policy_applies_unless_another_is_given_which_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let of_node = folder.path().join("policy.yaml");
        let other = folder.path().join("other.yaml");
        let defaults = Defaults { node_policy: Some(of_node.clone()), ..Defaults::built_in() };
        let choose = |policy: Option<&PathBuf>, among_plugins: &[PathBuf]| {
            let mut overrides = Vec::new();
            let request = PolicyRequest {
                files: Vec::from_iter(policy.cloned()),
                plugins: among_plugins.to_vec(),
                ..PolicyRequest::default()
            };
            let source = request.choose_source(&defaults, &mut overrides);
            (source.list_files(), overrides.len())
        };
        assert_eq!(choose(None, &[]), (vec![], 0));

        let short = of_node.with_extension("yml");
        std::fs::write(&short, "").unwrap();
        assert_eq!(choose(None, &[]), (vec![short], 0));

        // A link to nothing is a policy that cannot be read, not the absence of one.
        std::os::unix::fs::symlink(folder.path().join("target.yaml"), &of_node).unwrap();
        assert_eq!(choose(None, &[]), (vec![of_node.clone()], 1));

        std::fs::write(&of_node, "").unwrap();
        std::fs::write(&other, "").unwrap();
        assert_eq!(choose(Some(&of_node), &[]), (vec![of_node.clone()], 0));
        assert_eq!(choose(Some(&other), &[]), (vec![other.clone()], 1));
        assert_eq!(choose(None, std::slice::from_ref(&other)), (vec![other.clone()], 1));
        assert_eq!(choose(Some(&of_node), std::slice::from_ref(&other)), (vec![other, of_node], 0));
    }
}
