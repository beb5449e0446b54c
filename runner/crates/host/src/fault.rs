//! The faults of a call: sorts wasmtime's errors and our own limits into the kinds that the pipeline knows.

use wasmtime::Trap;
use wasmtime::component::ResourceTableError;
use wasmtime_wasi::I32Exit;

use super::limits::{Hit, Limits};
use super::state::Ctx;
use super::text;
use runner_core::terms::FaultKind;

/// wasmtime has no types for these two errors, so their text is compared. A test of each fails if the text changes.
const HANDLES_EXCEEDED: &str = "store handle limit exceeded";
const FUEL_EXHAUSTED: &str = "fuel allocated for hostcalls has been exhausted";

/// Returns the kind and the description of an error that ended a call. The description continues after the plugin's
/// name.
pub(super) fn classify(error: &wasmtime::Error, ctx: &Ctx, limits: &Limits) -> (FaultKind, String) {
    if let Some(hit) = error.chain().find_map(|e| e.downcast_ref::<Hit>()) {
        let kind = match hit {
            Hit::Cpu => FaultKind::Cpu,
            Hit::Bytes | Hit::Findings | Hit::Questions => FaultKind::Bytes,
        };
        return (kind, limits.sentence(*hit));
    }
    let root = error.root_cause().to_string();
    if root.contains(FUEL_EXHAUSTED) {
        return (FaultKind::Bytes, limits.sentence(Hit::Bytes));
    }
    let table_full = error.chain().any(|e| matches!(e.downcast_ref(), Some(ResourceTableError::Full)));
    if table_full || root.contains(HANDLES_EXCEEDED) {
        return (FaultKind::Handles, format!("kept more than its {} handles", limits.handles));
    }
    if ctx.memory.refused.is_some() {
        // How the guest ended is only its language's way to give up, and would distract from the limit.
        let limit = text::bytes(limits.memory);
        return (FaultKind::Memory, format!("needed more than its {limit} of memory; `limits.memory` sets this limit"));
    }
    if ctx.entered {
        (FaultKind::Trap, format!("trapped: {}", cause(error)))
    } else {
        (FaultKind::Instantiate, format!("could not be instantiated: {}", cause(error)))
    }
}

/// Returns the cause of an error in a few words.
fn cause(error: &wasmtime::Error) -> String {
    if let Some(exit) = error.chain().find_map(|e| e.downcast_ref::<I32Exit>()) {
        return format!("it exited with status {}", exit.0);
    }
    match error.chain().find_map(|e| e.downcast_ref::<Trap>()) {
        // Compilers turn a panic, an abort and a failed assertion into this.
        Some(Trap::UnreachableCodeReached) => "it reached `unreachable`, which usually means a panic or an abort".to_owned(),
        Some(Trap::StackOverflow) => "its call stack is exhausted".to_owned(),
        Some(trap) => trap.to_string().trim_start_matches("wasm trap: ").to_owned(),
        None => error.root_cause().to_string(),
    }
}
