//! Tools for plugin authors: the project file, new projects from a template, and builds into a component with the tools
//! of the project's language.
//!
//! Each language's module knows only its own tools, and writes a component to the place that the [`Job`] names. What
//! all languages share (the contract, the check of the result, the message about a missing tool) is here, once.

pub use build::{Built, Job, build};
pub use new::create;
pub use project::{Language, PROJECT_FILE, Project};
pub use rules::{create_rego_rules, create_rules};

pub mod contract;
pub mod tools;

mod build;
mod files;
mod go;
mod new;
mod project;
mod rules;
mod wasi_adapter;
