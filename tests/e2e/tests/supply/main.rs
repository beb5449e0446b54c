//! Tests of where plugins come from: the store, registries, signatures and bundles.

mod access;
mod registries;
mod resolver;
mod signed_policies;
mod sigstore;
mod store;
mod user_files;
mod versions;
