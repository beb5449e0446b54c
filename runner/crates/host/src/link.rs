//! The linker of one component: it gets what it was granted or declares optional, and nothing else.

use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, HasSelf, InstancePre, Linker, ResourceType};
use wasmtime_wasi::p2::bindings::LinkOptions;

use super::bindings::runner::plugin::{
    change, clock, etcd, facts, http, kubernetes, logging, probes, random, secrets, settings,
};
use super::interface::ComponentInterface;
use super::interface_name::{Granted, InterfaceName};
use super::state::Ctx;
use super::{wasi_http, wasi_random};
use runner_config::grants::Capability;

/// The patch version that this runner implements.
const OURS: &str = "0.1.5";

/// A component that is ready to be instantiated, and the names of its imports that this runner lacks.
pub(super) struct Linked {
    pub(super) pre: InstancePre<Ctx>,
    pub(super) missing: Vec<String>,
}

/// Stands for a resource type of a later release. This runner creates no such resource, so it drops none.
enum Unknown {}

/// Links a component whose imports were already checked against the grants.
pub(super) fn link(component: &Component, interface: &ComponentInterface, granted: Granted<'_>) -> wasmtime::Result<Linked> {
    let mut linker = Linker::new(component.engine());
    facts::add_to_linker::<_, HasSelf<Ctx>>(&mut linker, |ctx| ctx)?;
    logging::add_to_linker::<_, HasSelf<Ctx>>(&mut linker, |ctx| ctx)?;
    clock::add_to_linker::<_, HasSelf<Ctx>>(&mut linker, |ctx| ctx)?;
    settings::add_to_linker::<_, HasSelf<Ctx>>(&mut linker, |ctx| ctx)?;
    change::add_to_linker::<_, HasSelf<Ctx>>(&mut linker, |ctx| ctx)?;
    for capability in Capability::ALL.into_iter().filter(|capability| granted.has(*capability)) {
        add(&mut linker, capability)?;
    }
    if interface.wasi {
        // Include the function that WASI calls unstable, because the guests of some toolchains import whole interfaces.
        let mut options = LinkOptions::default();
        options.network_error_code(true);
        wasmtime_wasi::p2::add_to_linker_with_options_async(&mut linker, &options)?;
        wasi_random::link(&mut linker)?;
    }
    if interface.imports_interface(wasi_http::TYPES) {
        wasi_http::link(&mut linker, component)?;
    }
    let missing = fill_missing(&mut linker, component, granted)?;
    Ok(Linked { pre: linker.instantiate_pre(component)?, missing })
}

/// Links one capability.
fn add(linker: &mut Linker<Ctx>, capability: Capability) -> wasmtime::Result<()> {
    match capability {
        Capability::Random => random::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
        Capability::Http => http::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
        Capability::Kubernetes => kubernetes::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
        Capability::Probes => probes::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
        Capability::Etcd => etcd::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
        Capability::Secrets => secrets::add_to_linker::<_, HasSelf<Ctx>>(linker, |ctx| ctx),
    }
}

/// Defines what a component of a later patch version imports and this runner lacks, and returns the names. The
/// functions fail with their name when they are called. JavaScript and Python guests import whole interfaces, so
/// without this they would be refused for functions that they never call.
fn fill_missing(linker: &mut Linker<Ctx>, component: &Component, granted: Granted<'_>) -> wasmtime::Result<Vec<String>> {
    let engine = component.engine();
    let mut missing = Vec::new();
    for (name, import) in component.component_type().imports(engine) {
        let ComponentItem::ComponentInstance(theirs) = import.ty else { continue };
        let Some(interface) = InterfaceName::parse(name).filter(|i| i.granted_by_contract(granted)) else { continue };
        let mut ours = linker.instance(&format!("runner:plugin/{}@{OURS}", interface.name))?;
        for (item, import) in theirs.exports(engine) {
            let full = format!("{name}#{item}");
            // Both calls fail if the host already has an item with this name, and then nothing is missing.
            let filled = match import.ty {
                ComponentItem::ComponentFunc(_) => {
                    let text = format!("this runner has no {full}");
                    ours.func_new(item, move |_, _, _, _| Err(wasmtime::Error::msg(text.clone()))).is_ok()
                }
                ComponentItem::Resource(_) => ours.resource(item, ResourceType::host::<Unknown>(), |_, _| Ok(())).is_ok(),
                _ => false,
            };
            if filled {
                missing.push(full);
            }
        }
    }
    Ok(missing)
}
