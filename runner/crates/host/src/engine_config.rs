//! The settings that all compiled code depends on. The build script compiles the built-in plugins with them, too.

use wasmtime::Config;

pub(super) fn create() -> Config {
    let mut config = Config::new();
    config.wasm_component_model(true).epoch_interruption(true);
    // The component model's own interface supports only 32-bit memories, and no toolchain for it produces others.
    config.wasm_memory64(false);
    // Stripped guests have no function names to show. A trap's kind and the plugin's last log lines tell more.
    config.wasm_backtrace_max_frames(None);
    // Only backtraces and debuggers read these tables.
    config.generate_address_map(false).native_unwind_info(false).debug_symbols(false);
    config
}
