//! Checks the types of a TypeScript plugin. esbuild only removes them, and a rule that compares a method in place of
//! its result would allow every change.

use std::path::Path;

use serde_json::{Value, json};

use super::{Job, Package, absolute, find, source, tool};
use crate::authoring::{Language, Project, files, tools};
use runner_core::Problem;

pub(super) const PACKAGE: Package = Package { name: "typescript", command: "tsc", version: "7.1.2" };

/// The first release that knows `"moduleResolution": "bundler"`.
const OLDEST_MAJOR: u32 = 5;

/// The SDK's declarations that no source imports.
const DECLARATIONS: [&str; 3] = ["sdk/contract.d.ts", "sdk/globals.d.ts", "sdk/uncalled.d.ts"];

/// Whether a wrong type fails the build. The project says so, because those of earlier releases must keep building,
/// even with a wrong type and without the compiler.
pub(super) fn is_required(project: &Project) -> bool {
    let text = std::fs::read_to_string(project.dir.join("package.json")).unwrap_or_default();
    let manifest: Value = serde_json::from_str(&text).unwrap_or_default();
    project.language == Language::Ts && manifest["runner"]["checkTypes"] == true
}

/// Whether this manifest is that of a compiler which can do the check.
pub(super) fn is_usable(manifest: &Value) -> bool {
    let major = manifest["version"].as_str().and_then(|version| version.split('.').next()?.parse::<u32>().ok());
    manifest["name"] == PACKAGE.name && major.is_some_and(|major| major >= OLDEST_MAJOR)
}

/// Checks the roles' sources and what they import, with the project's own options. Tests are not part of the plugin.
pub(super) fn check(project: &Project, compiler: &Path) -> Result<(), Problem> {
    let sources = project.roles.iter().map(|role| format!("../{}", source(project.language, *role)));
    let settings = json!({
        "extends": "../tsconfig.json",
        "compilerOptions": { "noEmit": true, "skipLibCheck": true, "allowImportingTsExtensions": true },
        "files": sources.chain(DECLARATIONS.map(str::to_owned)).collect::<Vec<_>>(),
        "include": ["../src/**/*.d.ts"],
    });
    let file = absolute(&project.work()).join("tsconfig.json");
    files::write(&file, &settings.to_string())?;
    tools::show(tool(compiler).args(["--pretty", "false", "--project"]).arg(file)).map_err(|problem| {
        problem.hint("if an error names `Method` or `CallTheMethodFirst`, call the fact, as in `cluster.members().length`")
    })
}

/// Tells the author of a project that does not require the check what it finds, or that it was not made.
pub(super) fn warn(job: &Job<'_>) {
    let project = job.project;
    let what = match find(&absolute(&project.dir), &PACKAGE).map(|compiler| check(project, &compiler)) {
        Some(Ok(())) => return,
        Some(Err(_)) => format!("{} has wrong types; the errors are above", project.name),
        None => format!("the types of {} are not checked", project.name),
    };
    (job.say)(&format!("warning: {what}"));
    (job.say)(r#"hint: to make a wrong type fail the build, add `"runner": { "checkTypes": true }` to package.json"#);
}
