//! Test programs: finds those that cargo built, and asks them for their tests.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::{context::Context, process};

/// A built test program.
#[derive(Clone, Debug)]
pub(super) struct Program {
    /// The arguments with which cargo runs this program alone: `-p runner-e2e --test engine`.
    pub(super) choice: String,
    pub(super) package: String,
    pub(super) file: PathBuf,
    /// The package's folder.
    pub(super) folder: PathBuf,
}

impl Program {
    /// Reads the output of `cargo test --no-run --message-format json`.
    pub(super) fn read_all(messages: &str) -> Result<Vec<Self>> {
        let (mut programs, mut finished) = (Vec::new(), false);
        // Other lines can be the output of a macro that prints.
        for message in messages.lines().filter(|line| line.starts_with('{')) {
            let message: Value = serde_json::from_str(message).context("failed to read cargo's messages")?;
            finished |= message["reason"] == "build-finished" && message["success"] == true;
            let Some(file) = message["executable"].as_str().map(PathBuf::from) else { continue };
            if message["profile"]["test"] == true {
                let manifest = Path::new(message["manifest_path"].as_str().unwrap_or_default());
                let folder = manifest.parent().unwrap_or(manifest).to_owned();
                let package = package(message["package_id"].as_str().unwrap_or_default()).to_owned();
                programs.push(Self {
                    choice: format!("-p {package} {}", choice(&message["target"])),
                    package,
                    file,
                    folder,
                });
            }
        }
        ensure!(finished, "cargo's messages have no end");
        programs.sort_by(|a, b| a.choice.cmp(&b.choice));
        Ok(programs)
    }

    /// Whether these are the unit tests of a library.
    pub(super) fn is_library(&self) -> bool {
        self.choice.ends_with(" --lib")
    }

    /// Returns the command that runs the program.
    pub(super) fn command(&self, context: &Context) -> Command {
        let mut command = context.command(&self.file);
        // cargo sets these when it runs a test program.
        command.current_dir(&self.folder).env("CARGO_MANIFEST_DIR", &self.folder).env("CARGO_PKG_NAME", &self.package);
        command
    }

    /// Lists the tests that these arguments of libtest choose, the ignored ones included.
    pub(super) fn list_tests(&self, context: &Context, arguments: &[String]) -> Result<Vec<String>> {
        let listed = process::output(self.command(context).arg("--list").args(arguments))?;
        Ok(listed.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }

    /// Returns the reason of each ignored test, by the test's name.
    pub(super) fn read_ignore_reasons(&self, context: &Context) -> Result<BTreeMap<String, String>> {
        let ignored = self.list_tests(context, &["--ignored".to_owned()])?;
        if ignored.is_empty() {
            return Ok(BTreeMap::new());
        }
        // libtest lists no reasons, but prints each when it skips the test.
        let skipped = process::output(self.command(context).arg("--exact").args(&ignored))?;
        let find_reason = |name: &str| {
            let line = skipped.lines().find(|line| line.starts_with(&format!("test {name} ")))?;
            line.split_once(" ... ignored, ").map(|(_, reason)| reason.to_owned())
        };
        let read = |name: String| {
            let reason =
                find_reason(&name).with_context(|| format!("{name} is ignored, and names no command that runs it"))?;
            Ok((name, reason))
        };
        ignored.into_iter().map(read).collect()
    }
}

/// The flag with which cargo chooses this target of a package.
fn choice(target: &Value) -> String {
    let name = target["name"].as_str().unwrap_or_default();
    match target["kind"][0].as_str().unwrap_or_default() {
        kind @ ("test" | "bin" | "example" | "bench") => format!("--{kind} {name}"),
        _ => "--lib".to_owned(),
    }
}

/// The package's name in one of cargo's identifiers: `path+file:///x/e2e#runner-e2e@0.1.0`, or
/// `path+file:///x/runner#0.1.0` if the folder has the same name.
fn package(id: &str) -> &str {
    let (source, rest) = id.rsplit_once('#').unwrap_or(("", id));
    match rest.rsplit_once('@') {
        Some((name, _)) => name,
        None => source.rsplit('/').next().unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn artifact(id: &str, kind: &str, name: &str, test: bool) -> String {
        json!({
            "reason": "compiler-artifact", "package_id": id, "manifest_path": "/x/folder/Cargo.toml",
            "target": { "kind": [kind], "name": name }, "profile": { "test": test }, "executable": format!("/target/{name}"),
        })
        .to_string()
    }

    #[test]
    fn test_programs_are_found_and_named_as_cargo_takes_them() {
        let said = [
            artifact("path+file:///x/tests/e2e#runner-e2e@0.1.0", "test", "engine", true),
            artifact("path+file:///x/runner#0.1.0", "lib", "runner", true),
            artifact("path+file:///x/runner#0.1.0", "bin", "runner", true),
            artifact("path+file:///x/runner#0.1.0", "bin", "runner", false),
            json!({ "reason": "compiler-artifact", "executable": null, "profile": { "test": false } }).to_string(),
            json!({ "reason": "build-finished", "success": true }).to_string(),
        ];
        let programs = Program::read_all(&said.join("\n")).unwrap();
        let choices: Vec<&str> = programs.iter().map(|program| program.choice.as_str()).collect();
        assert_eq!(choices, ["-p runner --bin runner", "-p runner --lib", "-p runner-e2e --test engine"]);
        let engine = &programs[2];
        assert_eq!((engine.package.as_str(), engine.folder.as_path()), ("runner-e2e", Path::new("/x/folder")));
    }

    #[test]
    fn a_build_without_an_end_is_an_error() {
        let program = artifact("path+file:///x/runner#0.1.0", "lib", "runner", true);
        let end = json!({ "reason": "build-finished", "success": true }).to_string();
        assert!(Program::read_all(&program).is_err());
        assert!(Program::read_all(&format!("{program}\nprinted by a macro\n{end}")).is_ok());
    }
}
