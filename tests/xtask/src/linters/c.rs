//! The warnings of the compiler that builds C plugins, as errors.

use std::path::Path;

use anyhow::{Context as _, Result, bail};
use wit_bindgen_core::{
    Files,
    wit_parser::{Resolve, WorldKey},
};

use super::{command_in_root, read, require_all, selection, write};
use crate::{
    context::Context,
    process,
    scratch::Scratch,
    setup::{self, State},
};

/// The warnings of `runner plugin build`. A role's function must take parameters that it may not need.
const WARNINGS: [&str; 4] = ["-Wall", "-Wextra", "-Wno-unused-parameter", "-Werror"];

/// Compiles as a plugin with all roles.
const PLUGIN_FLAGS: [&str; 6] =
    ["-target", "wasm32-wasi", "-std=c11", "-DRUNNER_HEALTH_CHECK", "-DRUNNER_PROMOTION", "-DRUNNER_NOTIFIER"];

/// Compiles each new C file and header: as part of a plugin if it includes the SDK or the bindings,
/// and otherwise for this machine.
pub(crate) fn check(context: &Context) -> Result<()> {
    let files = selection::list_new_files(context, &["c", "h"])?;
    if files.is_empty() {
        return Ok(());
    }
    let _held = context.lock.hold()?;
    // The Python tools of the tests include Zig, whose C compiler is clang.
    if let State::Lacks { why, fix } = setup::python::install(context).state {
        bail!("{why}\nhint: {fix}");
    }
    let scratch = Scratch::new(&context.tools, "lint-c")?;
    write_bindings(context, scratch.path()).context("failed to generate the C bindings")?;

    require_all(files.iter().map(|file| compile(context, file, scratch.path())))
}

fn compile(context: &Context, file: &str, scratch: &Path) -> Result<()> {
    let mut cc = command_in_root(context, context.tools.join("python/bin/python"));
    cc.args(["-m", "ziglang", "cc", "-c"]).args(WARNINGS).arg("-o").arg(scratch.join("unused.o"));
    cc.env("ZIG_LOCAL_CACHE_DIR", scratch).env("ZIG_GLOBAL_CACHE_DIR", scratch);
    if read(&context.source(file))?.contains("plugin.h\"") {
        // System headers cause no warnings: these are exempt or generated.
        cc.args(PLUGIN_FLAGS).args(["-isystem", "plugins/sdk-c", "-isystem"]).arg(scratch);
    }

    if file.ends_with(".h") {
        // Compiled directly, a header would be blamed for each inline function that it does not call.
        let user = scratch.join("header.c");
        write(&user, format!("#include \"{}\"\n", context.source(file).display()))?;
        cc.arg(user);
    } else {
        cc.arg(file);
    }
    process::output(&mut cc).map(drop)
}

/// Writes the `plugin.h` of a world with every role and every capability.
fn write_bindings(context: &Context, folder: &Path) -> Result<()> {
    let mut resolve = Resolve::default();
    let (contract, _) = resolve.push_path(context.source("wit"))?;
    let contract = &resolve.packages[contract];
    let roles = contract.worlds.keys().map(|world| format!("include {};", contract.name.interface_id(world)));
    let is_exported = |id| {
        let mut exports = resolve.worlds.iter().flat_map(|(_, world)| world.exports.keys());
        exports.any(|key| *key == WorldKey::Interface(id))
    };
    let imports = contract.interfaces.iter().filter(|(_, id)| !is_exported(**id));
    let imports = imports.map(|(name, _)| format!("import {};", contract.name.interface_id(name)));
    let items: String = roles.chain(imports).collect();

    let package = resolve.push_str("world.wit", &format!("package local:plugin; world plugin {{ {items} }}"))?;
    let world = resolve.select_world(&[package], None)?;
    let mut files = Files::default();
    wit_bindgen_c::Opts::default().build().generate(&mut resolve, world, &mut files)?;
    files.iter().try_for_each(|(name, bytes)| write(&folder.join(name), bytes))
}
