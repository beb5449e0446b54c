//! Collects what a policy's digest covers for a bundle, and puts it beside the policy on the target.

use std::path::Path;

use runner_config::policy::PolicyFile;
use runner_core::pipeline::Failure;
use runner_host::{Builtin, MAX_SIZE};
use runner_supply::{self as supply, PolicyFiles, Store, is_below_folder};

use super::plugin_entries::components;
use super::rule_files::RuleFiles;

/// What a policy needs on another node.
#[derive(Default)]
pub struct Needs {
    pub files: PolicyFiles,
    /// The names of its accepted plugins.
    pub accepted: Vec<String>,
    /// The files that a bundle cannot hold, because they do not lie below the policy's folder.
    pub outside: Vec<String>,
}

pub fn list_needs(file: &PolicyFile, store: Option<&Store>) -> Result<Needs, Failure> {
    let texts = RuleFiles::Folder(file.folder()).collect(file).map_err(Failure::bad_input)?;
    let mut needs =
        Needs { files: texts.into_iter().map(|(path, text)| (path, text.into_bytes())).collect(), ..Needs::default() };
    for (index, plugin) in file.policy.spec.plugins.iter().enumerate() {
        let at = |key: &str, what: String| file.plugin_diagnostic(index, key, what);
        let (source, place) = (Path::new(&plugin.source.0), file.folder().join(&plugin.source.0));
        // Only the target may have a component at an absolute path.
        if source.is_absolute() {
            needs.outside.push(plugin.source.0.clone());
            continue;
        }
        for resolved in components(file.folder(), plugin, store, &at).map_err(Failure::bad_input)? {
            if place.exists() && !Builtin::is_source(source) {
                let path =
                    resolved.path.file_name().filter(|_| place.is_dir()).map_or(source.to_owned(), |name| source.join(name));
                let content = supply::read_file(&file.folder().join(&path), MAX_SIZE, "the component")?;
                needs.files.insert(path.to_string_lossy().into_owned(), content);
            }
            needs.accepted.extend(resolved.entry.map(|entry| entry.name));
        }
    }
    needs.outside.extend(needs.files.extract_if(.., |path, _| !is_below_folder(Path::new(path))).map(|(path, _)| path));
    Ok(needs)
}

/// Writes the policy and its files. Changes nothing if one of them exists with other content.
pub fn install(path: &Path, policy: &[u8], files: &PolicyFiles) -> Result<(), Failure> {
    let folder = path.parent().unwrap_or(Path::new(""));
    // The policy comes last, because it applies at once.
    let all = files.iter().map(|(name, content)| (folder.join(name), &content[..])).chain([(path.to_owned(), policy)]);
    let (present, absent): (Vec<_>, Vec<_>) = all.partition(|(path, _)| path.exists());
    for (path, content) in present {
        let there = supply::read_file(&path, MAX_SIZE, "the file")?;
        // A rule file loses its byte order mark on the way.
        if there != content && there.strip_prefix("\u{feff}".as_bytes()) != Some(content) {
            return Err(Failure::bad_input(format!("{} already exists with different content", path.display()))
                .hint("give another file with --policy, or move this one aside"));
        }
    }
    for (file, content) in absent {
        if let Some(parent) = file.parent().filter(|_| file != path) {
            let created = std::fs::create_dir_all(parent);
            created.map_err(|error| Failure::bad_input(format!("cannot create {}: {error}", parent.display())))?;
        }
        supply::write_file(&file, content)?;
    }
    Ok(())
}
