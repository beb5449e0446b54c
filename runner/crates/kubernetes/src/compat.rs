//! The released method that names a type of [`runner_core::compat`].

use std::sync::Arc;

use runner_core::compat::Platform;

use crate::KubernetesSession;

impl KubernetesSession {
    /// The nodes: checked before the join, and marked after it if the settings say so.
    pub fn platform(&self) -> Arc<dyn Platform> {
        Arc::new(self.make_nodes())
    }
}
