//! Checks the types of a TypeScript plugin. esbuild only removes them, and a rule that compares a method in place of
//! its result would allow every change.

use std::path::Path;

use serde_json::{Value, json};

use super::{Package, absolute, source, tool};
use crate::authoring::{Project, files, tools};
use runner_core::Problem;

pub(super) const PACKAGE: Package = Package { name: "typescript", command: "tsc", version: "7.1.2" };

/// The first release that knows `"moduleResolution": "bundler"`.
const OLDEST_MAJOR: u32 = 5;

/// The SDK's declarations that no source imports.
const DECLARATIONS: [&str; 3] = ["sdk/contract.d.ts", "sdk/globals.d.ts", "sdk/uncalled.d.ts"];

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
