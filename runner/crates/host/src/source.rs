//! Plugin files: finds them, reads them, and recognises what they are before anything is compiled.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use wasmtime::Engine;

use super::builtin::{self, Builtin};
use super::limits::MAX_SIZE;
use super::load_error::LoadError;
use runner_core::text::one_line;
use runner_core::{Problem, message};

/// The first eight bytes of a component, and of a core module.
const COMPONENT: &[u8; 8] = b"\0asm\x0d\0\x01\0";
const CORE_MODULE: &[u8; 8] = b"\0asm\x01\0\0\0";

/// A plugin file, and the plugin's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginSource {
    /// The component, a `.wasm` file.
    pub path: PathBuf,
    /// The plugin's name in messages and settings. `None` stands for the file's name without its extension.
    pub name: Option<String>,
}

/// A component that is built into the program, by `include_bytes!`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Embedded(pub &'static [u8]);

/// A component's bytes and their digest.
pub(super) struct Bytes {
    pub(super) bytes: Cow<'static, [u8]>,
    pub(super) digest: [u8; 32],
}

impl Embedded {
    /// Returns the component's digest, `sha256:…`.
    pub fn digest(self) -> String {
        digest_text(&Sha256::digest(self.0).into())
    }

    /// Returns the bytes and their digest. Fails if they are not a component, without compiling anything.
    pub(super) fn read(self) -> Result<Bytes, LoadError> {
        check(self.0)?;
        Ok(Bytes { bytes: Cow::Borrowed(self.0), digest: Sha256::digest(self.0).into() })
    }
}

impl fmt::Debug for Embedded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes, {}", self.0.len(), self.digest())
    }
}

impl PluginSource {
    /// Returns the plugin's name: the given one, or else the file's name without its extension.
    pub fn name(&self) -> String {
        self.name.clone().unwrap_or_else(|| {
            let stem = self.path.file_stem().map(|s| s.to_string_lossy().into_owned()).unwrap_or_default();
            one_line(builtin::name_in(&self.path).unwrap_or(&stem), 80)
        })
    }
}

/// Finds the plugin files at these paths. A file is taken whatever its name; a folder stands for every `*.wasm`
/// directly in it, sorted. A file that is named twice is taken once. No file is opened.
///
/// # Errors
///
/// Fails if a path does not exist, or if a folder contains no plugin.
pub fn find(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Problem> {
    let mut found = Vec::new();
    for path in paths {
        if Builtin::look_up(path).map_err(|error| error.of(&path.display().to_string()))?.is_some() {
            found.push(path.clone());
            continue;
        }
        if !path.is_dir() {
            std::fs::metadata(path).map_err(|e| LoadError::Unreadable(e.to_string()).of(&path.display().to_string()))?;
            found.push(path.clone());
            continue;
        }
        let unreadable = |e: std::io::Error| Problem {
            message: message!("the plugin directory {} cannot be read: {e}", path.display()),
            hints: Vec::new(),
        };
        let mut inside = Vec::new();
        for entry in std::fs::read_dir(path).map_err(unreadable)? {
            let file = entry.map_err(unreadable)?.path();
            if file.extension().is_some_and(|e| e.eq_ignore_ascii_case("wasm")) && !file.is_dir() {
                inside.push(file);
            }
        }
        if inside.is_empty() {
            let build = path.join("build");
            let hint = if build.is_dir() {
                format!("if it is a plugin's project, pass the component in {}", build.display())
            } else {
                "put components (*.wasm) into it, or omit it".to_owned()
            };
            return Err(Problem::new(format!("the plugin directory {} has no plugin in it", path.display())).hint(hint));
        }
        inside.sort();
        found.extend(inside);
    }
    let mut seen = BTreeSet::new();
    found.retain(|path| seen.insert(path.canonicalize().unwrap_or_else(|_| path.clone())));
    Ok(found)
}

/// Reads a component file. Fails if it is not a component, without compiling anything.
pub(super) fn read(path: &Path) -> Result<Bytes, LoadError> {
    if let Some(builtin) = Builtin::look_up(path)? {
        return builtin.component.read();
    }
    let unreadable = |e: std::io::Error| LoadError::Unreadable(e.to_string());
    // This is checked before the file is opened, because opening a pipe would wait for its writer.
    if !std::fs::metadata(path).map_err(unreadable)?.is_file() {
        return Err(LoadError::NotAFile);
    }
    let file = File::open(path).map_err(unreadable)?;
    let size = file.metadata().map_err(unreadable)?.len();
    if size > MAX_SIZE {
        return Err(LoadError::TooLarge(size));
    }
    let mut bytes = Vec::with_capacity(size as usize);
    file.take(MAX_SIZE + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() as u64 > MAX_SIZE {
        return Err(LoadError::TooLarge(bytes.len() as u64));
    }
    check(&bytes)?;
    let digest = Sha256::digest(&bytes).into();
    Ok(Bytes { bytes: Cow::Owned(bytes), digest })
}

/// Returns the digest of a component file, `sha256:…`.
///
/// # Errors
///
/// Fails if the file cannot be read or is not a component.
pub fn digest_of(path: &Path) -> Result<String, Problem> {
    let name = PluginSource { path: path.to_owned(), name: None }.name();
    read(path).map(|bytes| digest_text(&bytes.digest)).map_err(|error| error.of(&name))
}

/// Returns `sha256:` and the digest in hex.
pub(super) fn digest_text(digest: &[u8; 32]) -> String {
    format!("sha256:{}", hex::encode(digest))
}

/// Recognises a file by its first bytes. Fails if it is not a component.
pub(super) fn check(bytes: &[u8]) -> Result<(), LoadError> {
    if bytes.is_empty() {
        return Err(LoadError::Empty);
    }
    if Engine::detect_precompiled(bytes).is_some() {
        return Err(LoadError::Precompiled);
    }
    if bytes.starts_with(COMPONENT) {
        return Ok(());
    }
    if bytes.starts_with(CORE_MODULE) {
        return Err(LoadError::CoreModule);
    }
    if bytes.len() < COMPONENT.len() && COMPONENT.starts_with(bytes) {
        return Err(LoadError::Truncated);
    }
    if bytes.starts_with(b"\0asm") {
        return Err(LoadError::Invalid("its header has an unknown version".to_owned()));
    }
    let text = bytes.trim_ascii_start();
    if text.starts_with(b"(component") || text.starts_with(b"(module") {
        return Err(LoadError::TextForm);
    }
    Err(LoadError::NotWasm)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn each_kind_of_file_has_its_own_refusal() {
        assert_eq!(check(b""), Err(LoadError::Empty));
        assert_eq!(check(b"#!/bin/sh"), Err(LoadError::NotWasm));
        assert_eq!(check(b"\0asm\x01\0\0\0rest"), Err(LoadError::CoreModule));
        assert_eq!(check(b"\0as"), Err(LoadError::Truncated));
        assert_eq!(check(b" (module)"), Err(LoadError::TextForm));
        assert!(matches!(check(b"\0asm\x07\0\x09\0"), Err(LoadError::Invalid(_))));
        assert_eq!(check(b"\0asm\x0d\0\x01\0"), Ok(()));
        let compiled = Engine::default().precompile_component(&wat::parse_str("(component)").unwrap()).unwrap();
        assert_eq!(check(&compiled), Err(LoadError::Precompiled));
    }

    #[test]
    fn folders_are_sorted_and_files_taken_once() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["b.wasm", "a.wasm", "notes.txt"] {
            std::fs::write(folder.path().join(name), "x").unwrap();
        }
        let file = folder.path().join("b.wasm");
        let found = find(&[file.clone(), folder.path().to_owned()]).unwrap();
        assert_eq!(found, [file, folder.path().join("a.wasm")]);

        let empty = tempfile::tempdir().unwrap();
        assert!(find(&[empty.path().to_owned()]).unwrap_err().message.plain().contains("has no plugin in it"));
        assert!(find(&[empty.path().join("gone.wasm")]).unwrap_err().message.plain().contains("cannot be read"));
    }

    #[test]
    fn a_name_comes_from_the_file() {
        let source = PluginSource { path: "/x/steady-sync.wasm".into(), name: None };
        assert_eq!(source.name(), "steady-sync");
    }

    #[test]
    fn a_pipe_and_a_folder_are_refused_without_waiting() {
        let folder = tempfile::tempdir().unwrap();
        assert!(matches!(read(folder.path()), Err(LoadError::NotAFile)));
        assert!(matches!(read(Path::new("/dev/zero")), Err(LoadError::NotAFile)));
    }
}
