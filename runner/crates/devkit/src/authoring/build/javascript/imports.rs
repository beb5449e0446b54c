//! The modules that a JavaScript plugin gets when it imports an interface of the contract. Each checks the arguments of
//! the interface's functions, as the runtime traps on a wrong one, and serves every version that sources may name.

use std::path::Path;

use serde_json::{Value, json};
use wit_parser::{Function, FunctionKind, Interface, Resolve, Type, TypeDefKind, WorldItem};

use super::camel;
use crate::authoring::{Project, contract, files};
use runner_config::grants::Capability;
use runner_core::Problem;

/// The name under which these modules import the real interfaces, whose own names lead back to these modules.
const HOST: &str = "runner-host";

/// Writes a module for every interface into `work`, the project's absolute work folder. Returns the arguments that make
/// esbuild use them.
pub(super) fn write(project: &Project, work: &Path) -> Result<Vec<String>, Problem> {
    // Undeclared capabilities have a module too: the bundle then shows that they are used.
    let (resolve, world) = contract::resolve(&Project { capabilities: Capability::ALL.into(), ..project.clone() })?;
    let mut aliases = vec![format!("--alias:{HOST}=runner:plugin")];
    for item in resolve.worlds[world].imports.values() {
        let WorldItem::Interface { id, .. } = item else { continue };
        let interface = &resolve.interfaces[*id];
        let Some(name) = &interface.name else { continue };
        let file = work.join(format!("imports/{name}.js"));
        files::write(&file, &print_module(&resolve, name, interface))?;
        for version in contract::SUPPORTED_VERSIONS {
            aliases.push(format!("--alias:runner:plugin/{name}@{version}={}", file.display()));
        }
    }
    Ok(aliases)
}

fn print_module(resolve: &Resolve, name: &str, interface: &Interface) -> String {
    let mut lines = vec![
        "// Written by `runner plugin build`.".to_owned(),
        format!("import * as host from '{HOST}/{name}@{}';", contract::VERSION),
        "import { guard } from '../sdk/arguments.js';".to_owned(),
    ];
    let mut exports = Vec::new();
    for (resource, _) in interface.types.iter().filter(|(_, id)| resolve.types[**id].kind == TypeDefKind::Resource) {
        let class = convert_to_class_name(resource);
        lines.push(format!("export const {class} = host.{class};"));
        exports.push(class);
    }
    for function in interface.functions.values() {
        let item = camel(function.item_name());
        match function.kind {
            FunctionKind::Freestanding => {
                let parameters = describe_parameters(resolve, function, 0);
                lines.push(format!("export const {item} = guard('{name}.{item}', host.{item}, {parameters});"));
                exports.push(item);
            }
            // The first parameter of a method is `this`.
            FunctionKind::Method(resource) if function.params.len() > 1 => {
                let resource = resolve.types[resource].name.as_deref().unwrap_or_default();
                let method = format!("{}.prototype.{item}", convert_to_class_name(resource));
                let parameters = describe_parameters(resolve, function, 1);
                lines.push(format!("{method} = guard('{resource}.{item}', {method}, {parameters});"));
            }
            _ => {}
        }
    }
    lines.push(format!("export default {{ {} }};\n", exports.join(", ")));
    lines.join("\n")
}

fn convert_to_class_name(resource: &str) -> String {
    camel(&format!("-{resource}"))
}

fn describe_parameters(resolve: &Resolve, function: &Function, skipped: usize) -> Value {
    let parameters = function.params.iter().skip(skipped);
    parameters.map(|parameter| json!([camel(&parameter.name), describe(resolve, parameter.ty)])).collect()
}

/// Describes a type as the SDK's `arguments.js` expects it.
fn describe(resolve: &Resolve, ty: Type) -> Value {
    let kind = match ty {
        Type::String => return json!({ "kind": "string" }),
        Type::U32 => return json!({ "kind": "number", "max": u32::MAX }),
        Type::Id(id) => &resolve.types[id].kind,
        _ => return json!({ "kind": "unchecked" }),
    };
    match kind {
        TypeDefKind::Type(inner) => describe(resolve, *inner),
        TypeDefKind::List(Type::U8) => json!({ "kind": "bytes" }),
        TypeDefKind::List(item) => json!({ "kind": "list", "of": describe(resolve, *item) }),
        TypeDefKind::Option(inner) => json!({ "kind": "option", "of": describe(resolve, *inner) }),
        TypeDefKind::Enum(choice) => {
            let cases: Vec<&str> = choice.cases.iter().map(|case| case.name.as_str()).collect();
            json!({ "kind": "enum", "cases": cases })
        }
        TypeDefKind::Record(record) => {
            let fields = record.fields.iter().map(|field| json!([camel(&field.name), describe(resolve, field.ty)]));
            json!({ "kind": "record", "fields": fields.collect::<Value>() })
        }
        _ => json!({ "kind": "unchecked" }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authoring::Language;
    use runner_host::Role;

    #[test]
    fn every_argument_in_the_contract_is_checked() {
        let work = tempfile::tempdir().unwrap();
        let project = Project {
            dir: "p".into(),
            name: "p".into(),
            language: Language::Js,
            roles: vec![Role::Promotion],
            capabilities: Vec::new(),
        };
        write(&project, work.path()).unwrap();
        for name in super::super::ALWAYS.into_iter().chain(Capability::ALL.map(Capability::name)) {
            let module = std::fs::read_to_string(work.path().join(format!("imports/{name}.js"))).unwrap();
            assert!(module.contains("guard('") && !module.contains("unchecked"), "{module}");
        }
    }
}
