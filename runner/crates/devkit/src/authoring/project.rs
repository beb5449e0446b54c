//! The project file, `runner-plugin.toml`: the plugin's name, the language it is written in, and what it promises.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use runner_config::document::{Diagnostic, Format};
use runner_config::grants::Capability;
use runner_core::{Problem, message, runner};
use runner_host::{About, Role};

/// The project file's name.
pub const PROJECT_FILE: &str = "runner-plugin.toml";

const FORMAT: Format = Format::new("project file");

/// Longest name of a plugin, in bytes.
const LONGEST_NAME: usize = 64;

/// A plugin's project: a folder with a project file in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Project {
    /// The project's folder.
    pub dir: PathBuf,
    /// The plugin's name in kebab-case, which is also the component's file name.
    pub name: String,
    /// The language that it is written in.
    pub language: Language,
    /// The roles that it exports; at least one.
    pub roles: Vec<Role>,
    /// The capabilities that it may import.
    pub capabilities: Vec<Capability>,
}

/// The keys of a project file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Keys {
    name: String,
    language: Language,
    roles: Vec<Role>,
    #[serde(default)]
    capabilities: Vec<Capability>,
    version: Option<String>,
    description: Option<String>,
    #[serde(default)]
    settings: BTreeMap<String, String>,
}

/// A language that plugins are written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum, derive_more::Display)]
#[display("{}", self.name())]
#[serde(rename_all = "kebab-case")]
pub enum Language {
    /// Rust.
    Rust,
    /// Go.
    Go,
    /// JavaScript.
    #[value(alias = "javascript")]
    Js,
    /// TypeScript.
    #[value(alias = "typescript")]
    Ts,
    /// Python.
    #[value(alias = "py")]
    Python,
    /// C.
    C,
}

impl Language {
    /// Every language.
    pub const ALL: [Self; 6] = [Self::Rust, Self::Go, Self::Js, Self::Ts, Self::Python, Self::C];

    /// Returns the language's name in project files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Rust => "rust",
            Self::Go => "go",
            Self::Js => "js",
            Self::Ts => "ts",
            Self::Python => "python",
            Self::C => "c",
        }
    }

    /// Returns the language's name as people write it.
    pub fn title(self) -> &'static str {
        match self {
            Self::Rust => "Rust",
            Self::Go => "Go",
            Self::Js => "JavaScript",
            Self::Ts => "TypeScript",
            Self::Python => "Python",
            Self::C => "C",
        }
    }
}

impl Project {
    /// Reads the project in this folder.
    ///
    /// # Errors
    ///
    /// Fails if there is no project file, or if it is not valid. The message names the line and column of a wrong
    /// value.
    pub fn load(dir: impl AsRef<Path>) -> Result<Self, Problem> {
        let dir = dir.as_ref();
        let file = dir.join(PROJECT_FILE);
        if !file.exists() {
            return Err(Problem::new(format!("there is no {PROJECT_FILE} in {}", dir.display())).hint(message!(
                "name the directory of a project, or create one with {}",
                runner!(PluginNew, "NAME", "--lang", "LANGUAGE", "--role", "ROLE")
            )));
        }
        let bytes = FORMAT.read(&file)?;
        Ok(Self::of_bytes(dir, &bytes)?)
    }

    /// Reads a project file's content; `dir` is the project's folder.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place.
    pub fn of_bytes(dir: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        let file = dir.join(PROJECT_FILE);
        let document = FORMAT.toml(&file, bytes)?;
        let at = |keys: &[&str], what: String| document.diagnostic(&file, keys, what);
        let Keys { name, language, roles, capabilities, .. } = document.decode(&file)?;
        valid_name(&name).map_err(|why| at(&["name"], why))?;
        if roles.is_empty() {
            return Err(at(&["roles"], "it must name at least one role".to_owned()));
        }
        let twice = |key: &str, names: Vec<&str>| {
            let again = (1..names.len()).find(|n| names[..*n].contains(&names[*n]));
            again.map_or(Ok(()), |n| Err(at(&[key, &n.to_string()], format!("{} is given twice", names[n]))))
        };
        twice("roles", roles.iter().map(|role| role.name()).collect())?;
        twice("capabilities", capabilities.iter().map(|capability| capability.name()).collect())?;
        Ok(Self { dir: dir.to_owned(), name, language, roles, capabilities })
    }

    /// Reads what the project file says about the plugin. A project that another program has made may have no such file.
    pub(super) fn read_about(&self) -> Result<About, Problem> {
        let file = self.dir.join(PROJECT_FILE);
        if !file.exists() {
            return Ok(About::default());
        }
        let decode = |bytes: &[u8]| FORMAT.toml(&file, bytes)?.decode::<Keys>(&file);
        let Keys { version, description, settings, .. } = decode(&FORMAT.read(&file)?)?;
        Ok(About { version, description, settings })
    }

    /// Returns the text of the project file.
    pub fn text(&self) -> String {
        let quoted = |names: Vec<&str>| names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ");
        format!(
            "name = {:?}\nlanguage = {:?}\n# What it answers: {}.\nroles = [{}]\n\
             # What it may use beyond the facts, if the operator grants it: {}.\ncapabilities = [{}]\n",
            self.name,
            self.language.name(),
            Role::ALL.map(Role::name).join(", "),
            quoted(self.roles.iter().map(|role| role.name()).collect()),
            Capability::GRANTABLE.map(Capability::name).join(", "),
            quoted(self.capabilities.iter().map(|capability| capability.name()).collect()),
        )
    }

    /// Returns where the finished component is put: `build/<name>.wasm`.
    pub fn component(&self) -> PathBuf {
        self.dir.join("build").join(format!("{}.wasm", self.name))
    }

    /// Returns the folder of the files that runner writes for the build: the SDK, the contract, intermediate files. It
    /// may be deleted at any time.
    pub fn work(&self) -> PathBuf {
        self.dir.join(".runner")
    }
}

/// Checks that this can be a plugin's name.
///
/// # Errors
///
/// Fails if it cannot. The error says so in a sentence of its own.
pub(crate) fn valid_name(name: &str) -> Result<(), String> {
    let kebab = name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
        && !name.ends_with('-')
        && !name.contains("--");
    if kebab && name.len() <= LONGEST_NAME {
        return Ok(());
    }
    Err(format!("{name:?} is not a valid plugin name: use lowercase letters, digits and single dashes, as in \"caught-up\""))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    fn parse(text: &str) -> Result<Project, String> {
        Project::of_bytes(Path::new("p"), text.as_bytes())
            .map_err(|d| d.hints.plain().iter().fold(d.to_string(), |text, hint| format!("{text}\nhint: {hint}")))
    }

    #[test]
    fn what_is_written_is_read() {
        let project = Project {
            dir: "p".into(),
            name: "caught-up".into(),
            language: Language::Python,
            roles: vec![Role::Promotion, Role::HealthCheck],
            capabilities: vec![Capability::Http],
        };
        assert_eq!(parse(&project.text()), Ok(project));
    }

    #[test]
    fn errors_name_the_place_and_the_nearest_key() {
        let error = |text: &str| parse(text).unwrap_err();
        let at = |line: &str| error(&format!("name = \"p\"\nlanguage = \"js\"\n{line}\n"));
        insta::assert_snapshot!(at("  rolls = []"), @r"
        p/runner-plugin.toml:3:3: rolls: unknown key `rolls`
        hint: did you mean `roles`? expected one of name, language, roles, capabilities, version, description, settings
        ");
        insta::assert_snapshot!(at(r#"roles = ["promotion", "notify"]"#), @r"
        p/runner-plugin.toml:3:23: roles[1]: unknown value `notify`
        hint: did you mean `notifier`? expected one of health-check, promotion, notifier
        ");
        insta::assert_snapshot!(at("roles = []"), @"p/runner-plugin.toml:3:9: roles: it must name at least one role");
        insta::assert_snapshot!(at(r#"roles = "promotion""#), @r#"p/runner-plugin.toml:3:9: roles: expected a list, found string "promotion""#);
        insta::assert_snapshot!(at(r#"roles = ["promotion", "promotion"]"#), @"p/runner-plugin.toml:3:23: roles[1]: promotion is given twice");
        insta::assert_snapshot!(at("roles = ["), @"p/runner-plugin.toml:3:10: not valid TOML: unclosed array, expected `]`");
        insta::assert_snapshot!(error(r#"language = "js""#), @"p/runner-plugin.toml:1:1: `name` is missing");
        insta::assert_snapshot!(error("name = \"P\"\nlanguage = \"js\"\nroles = [\"promotion\"]"), @r#"p/runner-plugin.toml:1:8: name: "P" is not a valid plugin name: use lowercase letters, digits and single dashes, as in "caught-up""#);
        insta::assert_snapshot!(error("name = \"p\"\nlanguage = \"cobol-85\"\nroles = [\"promotion\"]"), @r"
        p/runner-plugin.toml:2:12: language: unknown value `cobol-85`
        hint: expected one of rust, go, js, ts, python, c
        ");
    }

    #[test]
    fn names_are_kebab_case() {
        for good in ["p", "caught-up", "v2"] {
            assert_eq!(valid_name(good), Ok(()));
        }
        for bad in ["", "-a", "a-", "a--b", "2a", "A", "a_b", "a/b", "..", &"a".repeat(65)] {
            assert!(valid_name(bad).is_err(), "{bad}");
        }
    }
}
