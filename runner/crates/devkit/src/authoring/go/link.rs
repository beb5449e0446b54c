//! Turns Go's core module into a component, if the module agrees with the project file.

use wasmparser::{Parser, Payload};

use crate::authoring::wasi_adapter::{self, WASI};
use crate::authoring::{PROJECT_FILE, Project};
use runner_config::grants::Capability;
use runner_core::Problem;
use runner_host::Role;

/// Makes the component. Fails if the program and its project file contradict each other.
pub(super) fn link(project: &Project, module: &[u8]) -> Result<Vec<u8>, Problem> {
    let imports = imports(module).map_err(|e| Problem::new(format!("cannot read the module that go built: {e}")))?;
    let calls = |name: &str| imports.iter().any(|(module, import)| module == WASI && import == name);
    same_roles(project, calls)?;
    same_capabilities(project, &imports)?;

    wasi_adapter::assemble(project, module.to_vec())
}

/// Returns the imports of a core module, each as the module's name and the import's name.
fn imports(module: &[u8]) -> wasmparser::Result<Vec<(String, String)>> {
    let mut found = Vec::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => {
                for import in section.into_imports() {
                    let import = import?;
                    found.push((import.module.to_owned(), import.name.to_owned()));
                }
            }
            Payload::CodeSectionStart { .. } => break,
            _ => {}
        }
    }
    Ok(found)
}

/// Checks that the code registers exactly the roles that the project file names. A role that only the code registers
/// would never be asked, and a role that only the project file names would fail in each call.
fn same_roles(project: &Project, calls: impl Fn(&str) -> bool) -> Result<(), Problem> {
    for role in Role::ALL {
        let (marker, function) = match role {
            Role::HealthCheck => ("runner_health_check", "plugin.HealthCheck"),
            Role::Promotion => ("runner_promotion", "plugin.Promotion"),
            Role::Notifier => ("runner_notifier", "plugin.Notifier"),
        };
        match (project.roles.contains(&role), calls(marker)) {
            (true, false) => {
                let trouble =
                    Problem::new(format!("{PROJECT_FILE} names the role {role}, but the code never calls {function}"));
                return Err(trouble.hint(format!("register it: func init() {{ {function}(...) }}")));
            }
            (false, true) => {
                let trouble =
                    Problem::new(format!("the code calls {function}, but {PROJECT_FILE} does not name the role {role}"));
                return Err(trouble.hint(format!("add \"{role}\" to `roles`")));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that the project file names every capability that the code uses, because the project file is what people
/// read.
fn same_capabilities(project: &Project, imports: &[(String, String)]) -> Result<(), Problem> {
    let uses = |capability: &Capability| {
        let interface = format!("runner:plugin/{}@", capability.name());
        imports.iter().any(|(module, _)| module.starts_with(&interface))
    };
    let silent =
        Capability::GRANTABLE.into_iter().filter(uses).find(|capability| !project.capabilities.contains(capability));
    match silent.map(Capability::name) {
        Some(name) => {
            let what =
                format!("the code uses runner.dev/plugin/{name}, but {PROJECT_FILE} does not name the capability {name}");
            Err(Problem::new(what).hint(format!("add \"{name}\" to `capabilities`")))
        }
        None => Ok(()),
    }
}
