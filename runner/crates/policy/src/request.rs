//! What a command line says about the policy, and which files that selects.

use std::path::{Path, PathBuf};

use runner_config::policy::Spec;
use runner_core::policy::change::Labels;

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
    /// The files of `--policy`, and that of the variable.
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
        Self { files: Vec::from_iter(read_policy_variable()), store, ..Self::default() }
    }

    /// Uses this policy in the place of the given ones.
    pub fn replace_files(&mut self, policy: &Path) {
        self.plugins.retain(|path| !is_policy(path));
        self.files = vec![policy.to_owned()];
    }

    /// Returns where the policies are: among the plugins, in the named files, and in the node's standing files.
    pub(super) fn choose_source(&self, defaults: &Defaults) -> PolicySource {
        let mut files: Vec<PathBuf> = Vec::new();
        for file in self.plugins.iter().filter(|path| is_policy(path)).chain(&self.files).cloned().map(absolute) {
            if !files.iter().any(|other| is_same_file(other, &file)) {
                files.push(file);
            }
        }
        let mut source = PolicySource {
            files,
            standing: defaults.standing_policies.clone(),
            store: self.store.clone(),
            backup_subfolder: self.backup_subfolder.clone(),
            ..PolicySource::default()
        };
        source.stamp = Some(source.take_stamp());
        source
    }
}

/// Whether this is a policy file: its name ends in `.yaml` or `.yml`.
pub fn is_policy(path: &Path) -> bool {
    path.extension().is_some_and(|e| e.eq_ignore_ascii_case("yaml") || e.eq_ignore_ascii_case("yml")) && !path.is_dir()
}

/// Returns the policy that the variable names.
pub fn read_policy_variable() -> Option<PathBuf> {
    std::env::var_os(POLICY_VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standing_files_apply_after_all_named_ones() {
        let folder = tempfile::tempdir().unwrap();
        let [standing, short, other] = ["policy.yaml", "policy.yml", "other.yaml"].map(|name| folder.path().join(name));
        let defaults = Defaults { standing_policies: vec![standing.clone()], ..Defaults::built_in() };
        let choose = |files: &[&PathBuf], plugins: &[&PathBuf]| {
            let own = |paths: &[&PathBuf]| paths.iter().copied().cloned().collect();
            let request = PolicyRequest { files: own(files), plugins: own(plugins), ..PolicyRequest::default() };
            let chosen = request.choose_source(&defaults).list_files();
            Vec::from_iter(chosen.iter().map(|path| path.file_name().unwrap().to_str().unwrap().to_owned())).join(" ")
        };
        assert_eq!(choose(&[], &[]), "");

        std::fs::write(&short, "").unwrap();
        assert_eq!(choose(&[], &[]), "policy.yml");

        // A link to nothing is a policy that cannot be read, not the absence of one.
        std::os::unix::fs::symlink(folder.path().join("target.yaml"), &standing).unwrap();
        assert_eq!(choose(&[], &[]), "policy.yaml policy.yml");

        std::fs::remove_file(&short).unwrap();
        std::fs::write(&standing, "").unwrap();
        std::fs::write(&other, "").unwrap();
        assert_eq!(choose(&[&standing], &[]), "policy.yaml");
        assert_eq!(choose(&[&other], &[]), "other.yaml policy.yaml");
        assert_eq!(choose(&[&standing], &[&other]), "other.yaml policy.yaml");
    }
}
