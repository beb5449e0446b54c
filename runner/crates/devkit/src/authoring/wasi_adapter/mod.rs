//! Turns a core module of Go or C into a component: adds the world's types, and the adapter that takes WASI's place.

use wit_component::{ComponentEncoder, StringEncoding};

use crate::authoring::{Project, contract};
use runner_core::Problem;

/// The module that a program imports WASI from. The SDKs import the adapter's own functions from it, too.
pub(super) const WASI: &str = "wasi_snapshot_preview1";

/// The compiled `deny.wat`.
const DENY: &[u8] = include_bytes!("deny.wasm");

/// Makes the component.
pub(super) fn assemble(project: &Project, mut module: Vec<u8>) -> Result<Vec<u8>, Problem> {
    let fail = |e: &dyn std::fmt::Display| Problem::new(format!("cannot assemble the component: {e:#}"));
    let (resolve, world) = contract::resolve(project)?;
    wit_component::embed_component_metadata(&mut module, &resolve, world, StringEncoding::UTF8).map_err(|e| fail(&e))?;
    let mut adapter = DENY.to_vec();
    let (resolve, world) = contract::resolve_text(&print_adapter_world())?;
    wit_component::embed_component_metadata(&mut adapter, &resolve, world, StringEncoding::UTF8).map_err(|e| fail(&e))?;
    let mut encoder = ComponentEncoder::default();
    let linked = encoder.validate(true).module(&module).and_then(|encoder| encoder.adapter(WASI, &adapter));
    linked.and_then(|encoder| encoder.encode()).map_err(|e| fail(&e))
}

/// Returns the adapter's own imports as WIT.
fn print_adapter_world() -> String {
    let version = contract::VERSION;
    let imports = ["logging", "clock", "random"].map(|name| format!("import runner:plugin/{name}@{version};")).join(" ");
    format!("package local:adapter; world {} {{ {imports} }}", contract::WORLD)
}
