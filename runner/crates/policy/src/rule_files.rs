//! Reads the files that a policy names for the built-in Rego plugin into its settings. The plugin reads no file, and the journal
//! and the policy's digest then have the rules as they were.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use runner_config::document::Format;
use runner_config::policy::{Diagnostic, PolicyFile};
use runner_core::user_file;
use runner_host::Builtin;
use serde_json::{Map, Value, json};

const MODULES_KEY: &str = "files";
const DATA_KEY: &str = "dataFiles";

/// The size of all files of one plugin together.
const MAX_BYTES: u64 = 4 << 20;

/// Where a policy's rule files are.
#[derive(Clone, Copy)]
pub enum RuleFiles<'a> {
    /// Their paths are relative to this folder.
    Folder(&'a Path),
    /// Their texts by their paths, as a cluster stores them. No path leads to a file of this node.
    Stored(&'a BTreeMap<String, String>),
}

/// The files that one plugin's settings name, by their paths in the policy.
#[derive(Default)]
struct Names {
    modules: Vec<PathBuf>,
    data: Vec<PathBuf>,
    /// The folders in which a further file would count.
    folders: Vec<PathBuf>,
}

impl RuleFiles<'_> {
    /// Replaces `files` and `dataFiles` by what they hold. Returns the files, and the folders in which a further file would count.
    ///
    /// # Errors
    ///
    /// Fails with a sentence that names the file.
    pub fn inline(self, source: &Path, settings: &mut Map<String, Value>) -> Result<Vec<PathBuf>, String> {
        let Names { modules, data, folders } = self.take_names(source, settings)?;
        for name in &modules {
            let text = self.read_text(name)?;
            let list = settings.entry("modules").or_insert(json!([])).as_array_mut().ok_or("`modules` must be a list")?;
            list.push(json!({ "name": name.to_string_lossy(), "text": text.replace("\r\n", "\n") }));
        }
        for name in &data {
            let (format, path) = (Format::new("data file"), self.locate(name));
            let bytes = match self {
                Self::Folder(_) => format.read(&path).map_err(|error| error.to_string())?,
                Self::Stored(_) => self.read_text(name)?.into_bytes(),
            };
            for document in format.yaml(&path, &bytes).map_err(|error| error.to_string())? {
                let fields: Map<String, Value> = document.decode(&path).map_err(|error| error.to_string())?;
                let merged = merge(settings.entry("data").or_insert(json!({})), fields.into(), "data");
                merged.map_err(|key| format!("{} sets {key}, which has another value already", path.display()))?;
            }
        }
        Ok(modules.iter().chain(&data).map(|name| self.locate(name)).chain(folders).collect())
    }

    /// Returns the texts of all files that this policy names, by their paths in it.
    pub fn collect(self, file: &PolicyFile) -> Result<BTreeMap<String, String>, Diagnostic> {
        let mut texts = BTreeMap::new();
        for (index, plugin) in file.policy.spec.plugins.iter().enumerate() {
            let at = |what: String| file.plugin_diagnostic(index, "settings", what);
            let names = self.take_names(Path::new(&plugin.source.0), &mut plugin.settings.clone()).map_err(at)?;
            for name in names.modules.iter().chain(&names.data) {
                texts.insert(name.to_string_lossy().into_owned(), self.read_text(name).map_err(at)?);
            }
        }
        Ok(texts)
    }

    /// Takes the lists of files out of the settings.
    fn take_names(self, source: &Path, settings: &mut Map<String, Value>) -> Result<Names, String> {
        let mut names = Names::default();
        if Builtin::find(source).is_none_or(|builtin| builtin.name != "rego") {
            return Ok(names);
        }
        names.modules = self.take_list(settings, MODULES_KEY, &["rego"], &mut names.folders)?;
        names.data = self.take_list(settings, DATA_KEY, &["yaml", "yml", "json"], &mut names.folders)?;
        let size = names.modules.iter().chain(&names.data).filter_map(|name| self.measure(name)).sum();
        if size > MAX_BYTES {
            return Err(format!("the rules' files have {}", user_file::describe_excess(size, MAX_BYTES)));
        }
        Ok(names)
    }

    /// A folder stands for its files with these extensions, apart from tests.
    fn take_list(
        self,
        settings: &mut Map<String, Value>,
        key: &str,
        extensions: &[&str],
        folders: &mut Vec<PathBuf>,
    ) -> Result<Vec<PathBuf>, String> {
        let given = settings.remove(key).unwrap_or(json!([]));
        let given: Vec<PathBuf> =
            serde_json::from_value(given).map_err(|_| format!("`{key}` must be a list of files or directories"))?;
        let mut names = Vec::new();
        for name in given {
            if self.measure(&name).is_some() {
                names.push(name);
                continue;
            }
            let path = self.locate(&name);
            let mut found = match self {
                Self::Folder(folder) => list_folder(folder, &name, folders)
                    .map_err(|error| format!("cannot read {}: {error}", path.display()))?,
                Self::Stored(texts) => list_stored(texts, &name),
            };
            found.retain(|file| file.extension().is_some_and(|it| extensions.iter().any(|wanted| it == *wanted)));
            found.retain(|file| !file.to_string_lossy().ends_with("_test.rego"));
            if found.is_empty() {
                return Err(format!("{} has no file that ends in .{}", path.display(), extensions.join(" or .")));
            }
            found.sort();
            names.extend(found);
        }
        Ok(names)
    }

    /// Returns the size of a file, or `None` if the path leads to none.
    fn measure(self, name: &Path) -> Option<u64> {
        match self {
            Self::Folder(folder) => folder.join(name).metadata().ok().filter(Metadata::is_file).map(|it| it.len()),
            Self::Stored(texts) => texts.get(&*name.to_string_lossy()).map(|text| text.len() as u64),
        }
    }

    fn read_text(self, name: &Path) -> Result<String, String> {
        let path = self.locate(name);
        let text = match self {
            Self::Folder(_) => user_file::read_text(&path, MAX_BYTES),
            Self::Stored(texts) => texts.get(&*name.to_string_lossy()).cloned().ok_or(ErrorKind::NotFound.into()),
        };
        text.map_err(|error| format!("cannot read {}: {error}", path.display()))
    }

    fn locate(self, name: &Path) -> PathBuf {
        match self {
            Self::Folder(folder) => folder.join(name),
            Self::Stored(_) => name.to_owned(),
        }
    }
}

/// Lists the files that [`list_folder`] has found below this folder, under the paths that it has given them.
fn list_stored(texts: &BTreeMap<String, String>, folder: &Path) -> Vec<PathBuf> {
    let prefix = folder.join("").to_string_lossy().into_owned();
    let is_below =
        |name: &&String| name.strip_prefix(&prefix).is_some_and(|rest| rest.split('/').all(|it| !it.starts_with('.')));
    texts.keys().filter(is_below).map(PathBuf::from).collect()
}

/// Lists the files below a folder. Hidden ones are left out: a mounted ConfigMap has each file there once more.
fn list_folder(base: &Path, name: &Path, folders: &mut Vec<PathBuf>) -> std::io::Result<Vec<PathBuf>> {
    folders.push(base.join(name));
    let mut files = Vec::new();
    for entry in std::fs::read_dir(base.join(name))? {
        let entry = entry?;
        let inner = name.join(entry.file_name());
        match entry.file_name().to_string_lossy().starts_with('.') {
            true => {}
            false if entry.file_type()?.is_dir() => files.extend(list_folder(base, &inner, folders)?),
            false => files.push(inner),
        }
    }
    Ok(files)
}

/// Fails with the path of a value that both have.
fn merge(into: &mut Value, from: Value, path: &str) -> Result<(), String> {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            from.into_iter().try_for_each(|(key, value)| match into.get_mut(&key) {
                Some(there) => merge(there, value, &format!("{path}.{key}")),
                None => {
                    into.insert(key, value);
                    Ok(())
                }
            })
        }
        (into, from) if *into == from => Ok(()),
        _ => Err(path.to_owned()),
    }
}
