//! Reads the files that a policy names for the built-in Rego plugin into its settings. The plugin reads no file, and the journal
//! and the policy's digest then have the rules as they were.

use std::path::{Path, PathBuf};

use runner_config::document::Format;
use runner_core::user_file;
use runner_host::Builtin;
use serde_json::{Map, Value, json};

const MODULES_KEY: &str = "files";
const DATA_KEY: &str = "dataFiles";

/// The size of all files of one plugin together.
const MAX_BYTES: u64 = 4 << 20;

/// Replaces `files` and `dataFiles` by what they hold. Paths are relative to `folder`. Returns the files, and the
/// folders in which a further file would count.
///
/// # Errors
///
/// Fails with a sentence that names the file.
pub fn inline(source: &Path, settings: &mut Map<String, Value>, folder: &Path) -> Result<Vec<PathBuf>, String> {
    if Builtin::find(source).is_none_or(|builtin| builtin.name != "rego") {
        return Ok(Vec::new());
    }
    let mut folders = Vec::new();
    let modules = take_names(settings, MODULES_KEY, folder, &["rego"], &mut folders)?;
    let data = take_names(settings, DATA_KEY, folder, &["yaml", "yml", "json"], &mut folders)?;
    let paths: Vec<_> = modules.iter().chain(&data).map(|name| folder.join(name)).collect();
    let size = paths.iter().filter_map(|path| path.metadata().ok()).map(|metadata| metadata.len()).sum();
    if size > MAX_BYTES {
        return Err(format!("the rules' files have {}", user_file::describe_excess(size, MAX_BYTES)));
    }

    for name in modules {
        let path = folder.join(&name);
        let text =
            user_file::read_text(&path, MAX_BYTES).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        let list = settings.entry("modules").or_insert(json!([])).as_array_mut().ok_or("`modules` must be a list")?;
        list.push(json!({ "name": name.to_string_lossy(), "text": text.replace("\r\n", "\n") }));
    }
    for path in data.iter().map(|name| folder.join(name)) {
        let format = Format::new("data file");
        let documents =
            format.read(&path).and_then(|bytes| format.yaml(&path, &bytes)).map_err(|error| error.to_string())?;
        for document in documents {
            let fields: Map<String, Value> = document.decode(&path).map_err(|error| error.to_string())?;
            let merged = merge(settings.entry("data").or_insert(json!({})), fields.into(), "data");
            merged.map_err(|key| format!("{} sets {key}, which has another value already", path.display()))?;
        }
    }
    Ok([paths, folders].concat())
}

/// Takes a list of files out of the settings. A folder stands for its files with these extensions, apart from tests.
fn take_names(
    settings: &mut Map<String, Value>,
    key: &str,
    folder: &Path,
    extensions: &[&str],
    folders: &mut Vec<PathBuf>,
) -> Result<Vec<PathBuf>, String> {
    let given = settings.remove(key).unwrap_or(json!([]));
    let given: Vec<PathBuf> =
        serde_json::from_value(given).map_err(|_| format!("`{key}` must be a list of files or folders"))?;
    let mut names = Vec::new();
    for name in given {
        let path = folder.join(&name);
        if path.is_file() {
            names.push(name);
            continue;
        }
        let mut found =
            list_folder(folder, &name, folders).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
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
