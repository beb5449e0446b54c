//! The outgoing requests of `wasi:http` 0.2, for guests that use their language's own HTTP client.
//!
//! This module only collects a request and hands out its response. [`Requests`](crate::requests::Requests) sends the
//! request, as it does for `runner:plugin/http`. wasmtime's own implementation is not used, because it keeps headers and
//! bodies that no limit of the call counts, and its tasks would record the requests in a different order each time.

use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, HasSelf, Linker, ResourceType};

use super::state::Ctx;
use bindings::wasi::http::{outgoing_handler, types};
pub(super) use exchange::OpenRequests;

mod bindings;
mod exchange;
mod fields;
mod request;
mod response;

/// The interface with the types, which lets a guest do nothing by itself.
pub(super) const TYPES: &str = "wasi:http/types";

/// The version in `client.wit`. A guest may import any version 0.2.
const VERSION: &str = "0.2.12";

/// The resources that only a server has.
const SERVER_RESOURCES: [&str; 3] = ["incoming-request", "outgoing-response", "response-outparam"];

/// Stands for each of [`SERVER_RESOURCES`]. No such resource is ever created.
enum ServerResource {}

/// Links `wasi:http`. Each request is still checked against the grants.
pub(super) fn link(linker: &mut Linker<Ctx>, component: &Component) -> wasmtime::Result<()> {
    types::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx)?;
    outgoing_handler::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx)?;
    link_server_stubs(linker, component)
}

/// Defines the server's half as functions that fail, because JavaScript and Python guests import whole interfaces.
fn link_server_stubs(linker: &mut Linker<Ctx>, component: &Component) -> wasmtime::Result<()> {
    let mut instance = linker.instance(&format!("{TYPES}@{VERSION}"))?;
    for name in SERVER_RESOURCES {
        instance.resource(name, ResourceType::host::<ServerResource>(), |_, _| Ok(()))?;
    }

    let engine = component.engine();
    for (name, import) in component.component_type().imports(engine) {
        let ComponentItem::ComponentInstance(imported) = import.ty else { continue };
        if !name.starts_with(TYPES) {
            continue;
        }
        for (function, export) in imported.exports(engine) {
            if matches!(export.ty, ComponentItem::ComponentFunc(_)) {
                let message = format!("a plugin can only send HTTP requests, and cannot call {name}#{function}");
                // This fails for the functions of the client, which are defined already.
                let _ = instance.func_new(function, move |_, _, _, _| Err(wasmtime::Error::msg(message.clone())));
            }
        }
    }
    Ok(())
}
