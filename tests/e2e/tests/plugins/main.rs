//! Tests of plugins: real components in every language, what they may use, and what runner does with them.

mod authoring;
mod builtins;
mod capabilities;
mod capabilities_of_the_node;
mod cel;
mod contract;
mod cookbook;
mod descriptions;
mod dice;
mod go_guests;
mod node_policy;
mod obedience;
mod plugin_tests;
mod policy;
mod policy_tests;
mod probes;
mod recordings;
mod reference_plugins;
mod rego;
mod secrets;
mod verdicts;
mod wasi_http;
