//! The names of a component's imports and exports, read from its own sections without compiling anything.

use serde::Serialize;
use wasmparser::{Parser, Payload};

use super::interface::ComponentInterface;
use super::load_error::LoadError;
use super::source;
use runner_core::Problem;
use runner_core::text::one_line;

/// Most imports and exports that a component may have together. The largest known plugin has 40.
const MAX_NAMES: usize = 1_000;

/// The names of a component's imports and exports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ComponentNames {
    /// The version of the contract that the component was built against, or `None` if it uses nothing of the contract.
    pub contract: Option<String>,
    /// The imports, sorted: what the component asks for.
    pub imports: Vec<String>,
    /// The exports, sorted.
    pub exports: Vec<String>,
}

impl ComponentNames {
    /// Reads the names from a component's bytes. Takes milliseconds for a large component. Does not say whether the
    /// component would run: for that, [`inspect`](super::inspect) it.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a component, or a truncated one. The message calls the component `name`.
    pub fn of(name: &str, bytes: &[u8]) -> Result<Self, Problem> {
        source::check(bytes).and_then(|()| names(bytes)).map_err(|error| error.of(name))
    }
}

fn names(bytes: &[u8]) -> Result<ComponentNames, LoadError> {
    let invalid = |e: wasmparser::BinaryReaderError| match e.message().contains("unexpected end") {
        true => LoadError::Truncated,
        false => LoadError::Invalid(one_line(&e.to_string(), 200)),
    };
    let (mut imports, mut exports, mut depth) = (Vec::new(), Vec::new(), 0_usize);
    for payload in Parser::new(0).parse_all(bytes) {
        match payload.map_err(invalid)? {
            Payload::ModuleSection { .. } | Payload::ComponentSection { .. } => depth += 1,
            Payload::End(_) => depth = depth.saturating_sub(1),
            Payload::ComponentImportSection(section) if depth == 0 => {
                for import in section {
                    imports.push(import.map_err(invalid)?.name.name.to_owned());
                }
            }
            Payload::ComponentExportSection(section) if depth == 0 => {
                for export in section {
                    exports.push(export.map_err(invalid)?.name.name.to_owned());
                }
            }
            _ => {}
        }
        if imports.len() + exports.len() > MAX_NAMES {
            return Err(LoadError::Invalid(format!("it has more than {MAX_NAMES} imports and exports")));
        }
    }
    imports.sort();
    exports.sort();
    let interface = ComponentInterface::of_names(imports, exports);
    let contract = interface.contract.map(|(major, minor, patch)| format!("{major}.{minor}.{patch}"));
    Ok(ComponentNames { contract, imports: interface.imports, exports: interface.exports })
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn names_are_those_of_the_outermost_component() {
        let bytes = wat::parse_str(
            r#"(component
                (import "runner:plugin/clock@0.1.1" (instance))
                (import "a" (func))
                (component (import "inner" (func)))
                (core module (import "core" "f" (func)))
                (instance $i)
                (export "runner:plugin/notifier@0.1.0" (instance $i)))"#,
        )
        .unwrap();
        let names = ComponentNames::of("p", &bytes).unwrap();
        assert_eq!(names.imports, ["a", "runner:plugin/clock@0.1.1"]);
        assert_eq!(names.exports, ["runner:plugin/notifier@0.1.0"]);
        assert_eq!(names.contract.as_deref(), Some("0.1.1"));
        let cut = ComponentNames::of("p", &bytes[..bytes.len() - 3]).unwrap_err();
        assert!(cut.message.plain().contains("truncated"), "{}", cut.message.plain());
        assert!(ComponentNames::of("p", b"no").unwrap_err().message.plain().contains("is not WebAssembly"));
    }
}
