//! Tests of the stand-in for the API server, through the `kube` crate: everything that runner and its tests rely on,
//! word by word.
//!
//! If `RUNNER_TEST_KUBECONFIG=<file>` names a real cluster, the same tests are run there too, and fail if its answers
//! differ. The kubeconfig's user has to be an administrator, because the tests create a namespace, a Node and a Role,
//! and impersonate another user. They change and remove only what they have created: namespaces named `runner-suite-…`,
//! and Nodes with such names.

mod events;
mod faults;
mod leases;
mod lists;
mod objects;
mod rights;
mod server;
mod writes;
