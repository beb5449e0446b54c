//! Collects what a policy's digest covers for a bundle, and puts it beside the policy on the target.

use std::path::{Path, PathBuf};

use runner_config::policy::PolicyFile;
use runner_core::Failure;
use runner_host::{Builtin, MAX_SIZE};
use runner_supply::{self as supply, Entry, PolicyFiles, Store, is_below_folder};

use super::plugin_entries::components;
use super::rule_files::RuleFiles;

/// What a policy needs on another node.
#[derive(Default)]
pub struct Needs {
    pub files: PolicyFiles,
    /// The versions of accepted plugins that it names.
    pub accepted: Vec<Entry>,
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
            needs.accepted.extend(resolved.entry);
        }
    }
    needs.outside.extend(needs.files.extract_if(.., |path, _| !is_below_folder(Path::new(path))).map(|(path, _)| path));
    Ok(needs)
}

/// A file of a bundle that is missing on this node, or has other content there.
pub struct PendingFile<'a> {
    pub path: PathBuf,
    pub content: &'a [u8],
    /// What the file has now, if it exists.
    pub replaced: Option<Vec<u8>>,
}

/// Lists the files that would be written for a policy at this path. The policy comes last, because it applies at once.
pub fn list_pending<'a>(path: &Path, policy: &'a [u8], files: &'a PolicyFiles) -> Result<Vec<PendingFile<'a>>, Failure> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let all = files.iter().map(|(name, content)| (folder.join(name), &content[..])).chain([(path.to_owned(), policy)]);
    let mut pending = Vec::new();
    for (path, content) in all {
        let replaced = if path.exists() { Some(supply::read_file(&path, MAX_SIZE, "the file")?) } else { None };
        // A rule file loses its byte order mark on the way.
        let is_same = |there: &Vec<u8>| there == content || there.strip_prefix("\u{feff}".as_bytes()) == Some(content);
        if !replaced.as_ref().is_some_and(is_same) {
            pending.push(PendingFile { path, content, replaced });
        }
    }
    Ok(pending)
}

/// Writes the pending files of the policy at this path.
pub fn install(path: &Path, pending: &[PendingFile<'_>]) -> Result<(), Failure> {
    for file in pending {
        if file.path != path
            && let Some(parent) = file.path.parent()
        {
            let created = std::fs::create_dir_all(parent);
            created.map_err(|error| Failure::bad_input(format!("cannot create {}: {error}", parent.display())))?;
        }
        supply::write_file(&file.path, file.content)?;
    }
    Ok(())
}
