//! The code that `wit-bindgen` generates: one module for each world of `wit/roles.wit`.
//!
//! Each exported interface has its own world, because only the `export!` of a world links that world's type into a
//! component (`pub_export_macro` makes it available): a role that a plugin does not name is not in its component.

#![allow(
    unsafe_code,
    missing_docs,
    missing_debug_implementations,
    unreachable_pub,
    reason = "generated: the component's ABI is made of raw pointers, and its items have no documentation of their own"
)]

pub mod facts {
    wit_bindgen::generate!({ path: ["../../wit", "wit"], world: "runner:sdk/facts", generate_all });
}

pub mod capabilities {
    wit_bindgen::generate!({ path: ["../../wit", "wit"], world: "runner:sdk/capabilities", generate_all });
}

pub mod configuration {
    wit_bindgen::generate!({
        path: ["../../wit", "wit"],
        world: "runner:sdk/configuration",
        pub_export_macro: true,
        default_bindings_module: "runner_plugin::guest::configuration",
    });
}

pub mod description {
    wit_bindgen::generate!({
        path: ["../../wit", "wit"],
        world: "runner:sdk/description",
        pub_export_macro: true,
        default_bindings_module: "runner_plugin::guest::description",
    });
}

pub mod health_check {
    wit_bindgen::generate!({
        path: ["../../wit", "wit"],
        world: "runner:sdk/health-check",
        with: { "runner:plugin/facts@0.1.5": crate::guest::bindings::facts::runner::plugin::facts },
        pub_export_macro: true,
        default_bindings_module: "runner_plugin::guest::health_check",
    });
}

pub mod promotion {
    wit_bindgen::generate!({
        path: ["../../wit", "wit"],
        world: "runner:sdk/promotion",
        with: { "runner:plugin/facts@0.1.5": crate::guest::bindings::facts::runner::plugin::facts },
        pub_export_macro: true,
        default_bindings_module: "runner_plugin::guest::promotion",
    });
}

pub mod notifier {
    wit_bindgen::generate!({
        path: ["../../wit", "wit"],
        world: "runner:sdk/notifier",
        pub_export_macro: true,
        default_bindings_module: "runner_plugin::guest::notifier",
    });
}
