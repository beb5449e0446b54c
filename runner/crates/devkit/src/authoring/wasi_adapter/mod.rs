//! Turns a core module of Go or C into a component: adds the world's types, and the adapter that takes WASI's place.

use wit_component::{ComponentEncoder, StringEncoding};

use crate::authoring::{Project, contract};
use runner_core::Problem;

/// The module that a program imports WASI from. The SDKs import the adapter's own functions from it, too.
pub(super) const WASI: &str = "wasi_snapshot_preview1";

/// The compiled `deny.wat`: one version refuses random bytes, the other takes them from the contract's `random`.
const DENY: &[u8] = include_bytes!("deny.wasm");
const DENY_BUT_RANDOM: &[u8] = include_bytes!("deny-random.wasm");

/// Makes the component.
pub(super) fn assemble(project: &Project, mut module: Vec<u8>, has_random: bool) -> Result<Vec<u8>, Problem> {
    let fail = |e: &dyn std::fmt::Display| Problem::new(format!("cannot assemble the component: {e:#}"));
    let (resolve, world) = contract::resolve(project)?;
    wit_component::embed_component_metadata(&mut module, &resolve, world, StringEncoding::UTF8).map_err(|e| fail(&e))?;
    let mut adapter = if has_random { DENY_BUT_RANDOM } else { DENY }.to_vec();
    let (resolve, world) = contract::resolve_text(&print_adapter_world(has_random))?;
    wit_component::embed_component_metadata(&mut adapter, &resolve, world, StringEncoding::UTF8).map_err(|e| fail(&e))?;
    let mut encoder = ComponentEncoder::default();
    let linked = encoder.validate(true).module(&module).and_then(|encoder| encoder.adapter(WASI, &adapter));
    linked.and_then(|encoder| encoder.encode()).map_err(|e| fail(&e))
}

/// Returns the adapter's own imports as WIT.
fn print_adapter_world(has_random: bool) -> String {
    let version = contract::VERSION;
    let random = if has_random { format!("import runner:plugin/random@{version};") } else { String::new() };
    let always = format!("import runner:plugin/logging@{version}; import runner:plugin/clock@{version};");
    format!("package local:adapter; world {} {{ {always} {random} }}", contract::WORLD)
}
