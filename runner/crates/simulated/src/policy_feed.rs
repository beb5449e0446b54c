//! The policies that a test adds to a run.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use runner_core::pipeline::{AddedRules, Gate, PolicyFeed, Refreshed};
use runner_core::policy_keys::StoredEntry;

use crate::world::Verdicts;

pub(crate) struct Feed {
    plugins: Arc<Verdicts>,
    /// The gate that the run began with.
    gate: Gate,
    /// The stored policies that the run knows, and the plugins that its file has got.
    known: Mutex<(Vec<StoredEntry>, Option<Arc<Verdicts>>)>,
}

impl Feed {
    pub(crate) fn new(plugins: Arc<Verdicts>, gate: Gate) -> Self {
        Self { plugins, gate, known: Mutex::default() }
    }
}

#[async_trait]
impl PolicyFeed for Feed {
    async fn refresh(&self, stored: &[StoredEntry], reads_files: bool) -> Refreshed {
        let (known, of_file) = &mut *self.known.lock().unwrap();
        let mut has_changed = std::mem::replace(known, stored.to_vec()) != stored;
        if reads_files && of_file.is_none() {
            of_file.clone_from(&self.plugins.of_later_file.lock().unwrap());
            has_changed |= of_file.is_some();
        }
        if !has_changed {
            return Refreshed { rules: None, file_error: None };
        }

        let mut rules = AddedRules::default();
        if !stored.is_empty() {
            rules = self.plugins.stored.lock().unwrap().clone();
            // As in the real program, stored policies bring an engine even without plugins.
            if rules.judges.is_empty() {
                rules.judges.push(Arc::new(Verdicts::default()));
            }
        }
        rules.gate = Some(rules.gate.map_or(self.gate, |gate| gate.tighten(self.gate)));
        rules.judges.extend(of_file.clone().map(|plugins| plugins as _));
        Refreshed { rules: Some(rules), file_error: None }
    }
}
