//! Collects the licence texts of everything in a release: the crates, the C library, and the image's trust anchors.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use super::tools::Tools;
use crate::{context::Context, process};

/// How the names of licence files begin.
const LICENCE_PREFIXES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// What is in a release without being a crate: its name, and the pinned Python package and the file that have its licence.
const OTHER_PARTS: [(&str, &str, &str); 4] = [
    ("musl, the C library", "ziglang", "lib/libc/musl/COPYRIGHT"),
    ("LLVM's libunwind", "ziglang", "lib/libunwind/LICENSE.TXT"),
    ("Zig's runtime libraries", "ziglang", "ziglang/LICENSE"),
    (
        "certifi, the trust anchors in the image (MPL-2.0; the file there is their source form)",
        "certifi",
        "licenses/LICENSE",
    ),
];

/// Prints the first file of the package `argv[1]` whose path ends in `argv[2]`.
const PRINT_FILE: &str = "import importlib.metadata as m, sys
print(next(f for f in m.files(sys.argv[1]) if str(f).endswith(sys.argv[2])).read_text())";

/// Returns each licence text once, below the parts that have it. Fails for a crate whose licence has no text.
pub(super) fn collect(context: &Context, tools: &Tools<'_>, sbom: &Value) -> Result<String> {
    let metadata: Value = serde_json::from_str(&process::output(&mut context.cargo(&["metadata", "--format-version=1"]))?)?;
    let sysroot = process::output(context.command("rustc").args(["--print", "sysroot"]))?;
    let standard_texts = Path::new(sysroot.trim()).join("share/doc/rust/licenses");
    let included: Vec<String> = sbom["components"].as_array().into_iter().flatten().map(name_crate).collect();

    let mut parts_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut add = |part: &str, text: &str| parts_by_text.entry(text.trim().to_owned()).or_default().push(part.to_owned());
    // The crates without a source are runner's own.
    let packages = metadata["packages"].as_array().into_iter().flatten().filter(|package| !package["source"].is_null());
    for package in packages.filter(|package| included.contains(&name_crate(package))) {
        let (part, texts) = read_licences(package, &standard_texts)?;
        texts.iter().for_each(|text| add(&part, text));
    }
    for text in read_standard_texts("MIT OR Apache-2.0", &standard_texts) {
        add("Rust's standard library (MIT OR Apache-2.0; by The Rust Project Developers)", &text);
    }
    for (part, package, file) in OTHER_PARTS {
        let text = process::output(tools.command("python", &context.root).args(["-c", PRINT_FILE, package, file]));
        add(part, &text.with_context(|| format!("{package} has no {file}"))?);
    }

    parts_by_text.values_mut().for_each(Vec::dedup);
    let sections = parts_by_text.iter().map(|(text, parts)| format!("== {}\n\n{text}\n", parts.join("\n== ")));
    Ok(sections.collect::<Vec<_>>().join("\n"))
}

fn name_crate(entry: &Value) -> String {
    format!("{} {}", entry["name"], entry["version"]).replace('"', "")
}

/// Returns how to name the crate, and its texts. A standard text names no holder, so the name then has the authors.
fn read_licences(package: &Value, standard_texts: &Path) -> Result<(String, Vec<String>)> {
    let name = name_crate(package);
    let folder = package["manifest_path"].as_str().and_then(|path| Path::new(path).parent());
    let texts = read_licence_files(folder.context("a crate has no folder")?)?;
    if !texts.is_empty() {
        return Ok((name, texts));
    }

    let expression = package["license"].as_str().unwrap_or_default();
    let texts = read_standard_texts(expression, standard_texts);
    ensure!(
        !texts.is_empty(),
        "{name} has no licence file, and {} has no text for {expression:?}",
        standard_texts.display()
    );
    let authors: Vec<&str> = package["authors"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let holders = if authors.is_empty() { "its contributors".to_owned() } else { authors.join(", ") };
    Ok((format!("{name} ({expression}; by {holders})"), texts))
}

/// Looks into subfolders, too: a crate may bundle a C library with a licence of its own.
fn read_licence_files(folder: &Path) -> Result<Vec<String>> {
    let mut texts = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().to_uppercase();
        let is_source = entry.path().extension().is_some_and(|extension| extension == "rs");
        if entry.file_type()?.is_dir() {
            texts.extend(read_licence_files(&entry.path())?);
        } else if !is_source && LICENCE_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            texts.push(String::from_utf8_lossy(&fs::read(entry.path())?).into_owned());
        }
    }
    Ok(texts)
}

/// Returns the texts of an SPDX expression. Returns none if a text is missing that is not one of several choices.
fn read_standard_texts(expression: &str, folder: &Path) -> Vec<String> {
    let words: Vec<&str> = expression.split([' ', '/', '(', ')']).filter(|word| !word.is_empty()).collect();
    let names = words.iter().filter(|word| !["OR", "AND", "WITH"].contains(word));
    let texts: Vec<_> = names.map(|name| fs::read_to_string(folder.join(format!("{name}.txt"))).ok()).collect();
    let needs_all = words.iter().any(|word| ["AND", "WITH"].contains(word));
    if needs_all && texts.contains(&None) { Vec::new() } else { texts.into_iter().flatten().collect() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::scratch::Scratch;

    #[test]
    fn no_crate_is_left_out_in_silence() {
        let create = |name: &str| Scratch::new(&std::env::temp_dir(), &format!("{name}-{}", std::process::id())).unwrap();
        let (standard, folder) = (create("standard-licences"), create("licensed-crate"));
        fs::write(standard.path().join("MIT.txt"), "standard").unwrap();
        let read = |licence: &str| {
            let manifest = folder.path().join("Cargo.toml");
            let package =
                json!({"name": "a", "version": "1", "authors": ["B"], "license": licence, "manifest_path": manifest});
            read_licences(&package, standard.path())
        };
        assert_eq!(read("Zlib OR MIT").unwrap(), ("a 1 (Zlib OR MIT; by B)".to_owned(), vec!["standard".to_owned()]));
        for licence in ["Zlib", "MIT AND Zlib", ""] {
            assert!(read(licence).unwrap_err().to_string().starts_with("a 1 has no licence file"));
        }

        fs::create_dir(folder.path().join("bundled")).unwrap();
        fs::write(folder.path().join("bundled/License.txt"), "own").unwrap();
        assert_eq!(read("Zlib").unwrap(), ("a 1".to_owned(), vec!["own".to_owned()]));
    }
}
