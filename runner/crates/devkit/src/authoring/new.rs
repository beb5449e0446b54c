//! Creates a project: a small plugin that does real work, builds at once, and passes its scenarios.

use std::fs;
use std::path::{Path, PathBuf};

use super::build::rust;
use super::files;
use super::project::{PROJECT_FILE, valid_name};
use super::{Language, Project, go};
use runner_core::Problem;
use runner_host::Role;

/// Writes a new project into its folder, which is created if it does not exist. Returns the files, relative to the
/// folder.
///
/// # Errors
///
/// Fails if the name is not valid for a plugin, there is no role, or the folder exists and is not empty. Nothing is
/// written then.
pub fn create(project: &Project) -> Result<Vec<PathBuf>, Problem> {
    valid_name(&project.name).map_err(Problem::new)?;
    if project.roles.is_empty() {
        return Err(
            Problem::new("a plugin needs at least one role").hint("name one with --role, for example `--role promotion`")
        );
    }
    is_free(&project.dir)?;
    let written = files_of(project)?;
    for (path, text) in &written {
        files::write(&project.dir.join(path), text)?;
    }
    match project.language {
        Language::Rust => rust::put_sdk(project)?,
        Language::Go => go::put_sdk(&project.dir)?,
        // Editors look for types there.
        Language::Js | Language::Ts => files::renew(&project.work().join("sdk"), files::SDK_JS)?,
        Language::Python => files::renew(&project.work().join("sdk"), files::SDK_PYTHON)?,
        Language::C => files::renew(&project.work().join("sdk"), files::SDK_C)?,
    }
    Ok(written.into_iter().map(|(path, _)| path.into()).collect())
}

/// Fails if the folder exists and is not empty.
pub(super) fn is_free(dir: &Path) -> Result<(), Problem> {
    match fs::read_dir(dir).map(|mut entries| entries.next().is_none()) {
        Ok(true) => Ok(()),
        Ok(false) => Err(Problem::new(format!("{} already exists and is not empty", dir.display()))
            .hint("use another name, or another directory with --dir")),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(e) => Err(files::problem("read", dir, &e)),
    }
}

/// Returns the files of a new project, as paths and texts.
fn files_of(project: &Project) -> Result<Vec<(String, String)>, Problem> {
    if files::TEMPLATES.iter().all(|(path, _)| !path.starts_with(&format!("{}/", project.language))) {
        return Err(Problem::new(format!("there is no template for {} yet", project.language.title())));
    }
    let mut found = vec![(PROJECT_FILE.to_owned(), project.text() + &describe_template(&project.roles))];
    let language = format!("{}/", project.language);
    let several = project.roles.len() > 1;
    for (path, text) in files::TEMPLATES {
        let own = path.strip_prefix(language.as_str());
        // A language's own file replaces the common one.
        let common = path.strip_prefix("common/").filter(|place| {
            let own = format!("{language}{place}");
            files::TEMPLATES.iter().all(|(path, _)| *path != own)
        });
        let Some(place) = own.or(common).filter(|place| belongs(project, place)) else { continue };
        let mut text = filled(project, text);
        if let Some(role) = place.strip_prefix("scenarios/").and_then(|file| file.strip_suffix(".yaml"))
            && project.language == Language::Rust
            && several
        {
            text = group_settings(&text, &role.replace("-c", "C"));
        }
        found.push((name_of(project.language, place, several), text));
    }
    if project.language == Language::Rust && several {
        found.push(("src/lib.rs".to_owned(), rust_root(project)));
    }
    Ok(found)
}

/// Whether a template's file belongs to this project. A file that is named after a role belongs only to projects with
/// that role.
fn belongs(project: &Project, place: &str) -> bool {
    let stem = place.rsplit('/').next().and_then(|file| file.split('.').next()).unwrap_or_default().replace('_', "-");
    // Go keeps tests beside the code that they test.
    let stem = stem.strip_suffix("-test").unwrap_or(&stem);
    Role::ALL.into_iter().all(|role| role.name() != stem || project.roles.contains(&role))
}

/// Returns the name of a template's file in a project. A Rust plugin with one role has a single source file.
fn name_of(language: Language, place: &str, several: bool) -> String {
    match place {
        "gitignore" => ".gitignore".to_owned(),
        "cargo-config.toml" => ".cargo/config.toml".to_owned(),
        "go-mod" => "go.mod".to_owned(),
        "cargo.toml" => "Cargo.toml".to_owned(),
        place if language == Language::Rust && place.starts_with("src/") && !several => "src/lib.rs".to_owned(),
        place => place.to_owned(),
    }
}

fn filled(project: &Project, text: &str) -> String {
    // With several roles, the crate's root exports them.
    let exports = |line: &&str| project.roles.len() == 1 || !line.starts_with("runner_plugin::export!");
    let text: String = text.split_inclusive('\n').filter(exports).collect();
    let roles: Vec<&str> = project.roles.iter().map(|role| role.question()).collect();
    text.replace("@name@", &project.name)
        .replace("@language@", project.language.title())
        .replace("@roles@", &roles.join(" "))
}

/// Rewrites scenarios for a Rust plugin with several roles, which has a group of settings for each role.
fn group_settings(scenarios: &str, group: &str) -> String {
    let mut text = String::new();
    for line in scenarios.lines() {
        match line.strip_prefix("settings: ") {
            Some(settings) => text.push_str(&format!("settings: {{ {group}: {settings} }}")),
            None => text.push_str(&line.replace("problems: [", &format!("problems: [{group}."))),
        }
        text.push('\n');
    }
    text
}

/// Returns the root of a Rust plugin with several roles. Each role has a file and its own group of settings.
fn rust_root(project: &Project) -> String {
    let names: Vec<(String, &str, &str)> = project
        .roles
        .iter()
        .map(|role| match role {
            Role::HealthCheck => ("health_check".to_owned(), "Reserve", "HealthCheck"),
            Role::Promotion => ("promotion".to_owned(), "CaughtUp", "Promotion"),
            Role::Notifier => ("notifier".to_owned(), "Teller", "Notifier"),
        })
        .collect();
    let mut text = String::from("//! One plugin with several roles: each has a file, and its own group of settings.\n\n");
    text.push_str("use runner_plugin::prelude::*;\nuse serde::Deserialize;\n\n");
    names.iter().for_each(|(module, _, _)| text.push_str(&format!("mod {module};\n")));
    text.push_str("\n/// The settings, grouped by role.\n#[derive(Debug, Default, Deserialize)]\n");
    text.push_str("#[serde(rename_all = \"camelCase\", deny_unknown_fields, default)]\npub struct Roles {\n");
    names.iter().for_each(|(module, ty, _)| text.push_str(&format!("    {module}: {module}::{ty},\n")));
    text.push_str(
        "}\n\nimpl Plugin for Roles {\n    fn validate(&self) -> Vec<Problem> {\n        let mut problems = Vec::new();\n",
    );
    for (module, _, _) in &names {
        let key = module.replace("_c", "C");
        text.push_str(&format!(
            "        problems.extend(self.{module}.validate().into_iter().map(|p| Problem::new(format!(\"{key}.{{}}\", p.path), p.message)));\n"
        ));
    }
    text.push_str("        problems\n    }\n}\n");
    for (module, _, role) in &names {
        let (function, given, passed) = match *role {
            "HealthCheck" => {
                ("check", "cluster: &Cluster, newcomer: &Newcomer) -> Result<Vec<Finding>>", "cluster, newcomer")
            }
            "Promotion" => (
                "evaluate",
                "cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict>",
                "cluster, candidate, window",
            ),
            _ => ("notify", "events: &[Event]) -> Result<()>", "events"),
        };
        text.push_str(&format!(
            "\nimpl {role} for Roles {{\n    fn {function}(&self, {given} {{\n        self.{module}.{function}({passed})\n    }}\n}}\n"
        ));
    }
    let exported: Vec<&str> = names.iter().map(|(_, _, role)| *role).collect();
    text + &format!("\nrunner_plugin::export!(Roles: {});\n", exported.join(", "))
}

/// Returns the part of the project file that `plugin inspect` shows.
fn describe_template(roles: &[Role]) -> String {
    let (description, settings) = match roles {
        [Role::HealthCheck] => (
            "Checks that every voter answers, and that enough voters may be lost.",
            r#"{ minFaultTolerance = "How many voters the cluster must be able to lose." }"#,
        ),
        [Role::Promotion] => (
            "Approves a learner whose newest samples are close to the leader.",
            r#"{ maxLag = "How many entries the learner may be behind.", samples = "How many samples must be good." }"#,
        ),
        [Role::Notifier] => ("Logs what has happened.", r#"{ prefix = "The text before every message." }"#),
        _ => ("", "{}"),
    };
    format!(
        "# What an operator sees who inspects the component.\nversion = \"0.1.0\"\ndescription = {description:?}\nsettings = {settings}\n"
    )
}
