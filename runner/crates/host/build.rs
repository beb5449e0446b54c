//! Compiles the built-in plugins, so that no node has to.

use std::path::PathBuf;
use std::{env, fs};

#[path = "src/engine_config.rs"]
mod engine_config;

const COMPONENTS: &str = "../../../plugins/builtin";

fn main() -> wasmtime::Result<()> {
    println!("cargo::rerun-if-changed={COMPONENTS}");
    let mut config = engine_config::create();
    // For a named target, wasmtime uses no extension of this machine's processor. So the code runs wherever runner does.
    config.target(&env::var("TARGET")?)?;
    let engine = wasmtime::Engine::new(&config)?;

    let output = PathBuf::from(env::var("OUT_DIR")?);
    for entry in fs::read_dir(COMPONENTS)? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|extension| extension == "wasm") {
            let code = engine.precompile_component(&fs::read(entry.path())?)?;
            fs::write(output.join(entry.file_name()).with_extension("cwasm"), code)?;
        }
    }
    Ok(())
}
