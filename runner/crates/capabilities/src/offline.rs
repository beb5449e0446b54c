//! Checks what grants name on a machine that may not be the node, and so may lack its secrets.

use std::collections::BTreeMap;
use std::fs::File;

use async_trait::async_trait;
use parking_lot::Mutex;

use crate::secrets::{self, Secrets};
use crate::{http, refuse_http_grant};
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, NoCapabilities};
use runner_config::grants::{Grants, HttpGrant, SecretSource};

/// A provider that answers no request, but checks the files of grants as a run does. What only the node needs to have
/// is no error if it cannot be read, but a note.
#[derive(Debug, Default)]
pub struct OfflineProvider {
    notes: Mutex<BTreeMap<String, Vec<Note>>>,
}

/// What could not be verified about a plugin's grants.
#[derive(Clone, Debug)]
enum Note {
    /// A run on this machine would be refused, for this reason.
    Refusal(String),
    Unverified(String),
}

impl OfflineProvider {
    /// Returns what could not be verified when this plugin was loaded, one sentence each.
    pub fn list_notes(&self, plugin: &str) -> Vec<String> {
        let describe = |note| match note {
            Note::Refusal(why) => format!("not verified, and a join on this machine would be refused: {why}"),
            Note::Unverified(why) => format!("not verified: {why}"),
        };
        self.read_notes(plugin).into_iter().map(describe).collect()
    }

    /// Returns why a run on this machine would refuse this plugin's grants.
    pub fn list_refusals(&self, plugin: &str) -> Vec<String> {
        let refusals = self.read_notes(plugin).into_iter().filter_map(|note| match note {
            Note::Refusal(why) => Some(why),
            Note::Unverified(_) => None,
        });
        refusals.collect()
    }

    fn read_notes(&self, plugin: &str) -> Vec<Note> {
        self.notes.lock().get(plugin).cloned().unwrap_or_default()
    }
}

#[async_trait]
impl CapabilityProvider for OfflineProvider {
    async fn answer(
        &self,
        plugin: &str,
        grants: &Grants,
        ask: &HostRequest,
        limit: usize,
    ) -> Result<HostResponse, HostError> {
        NoCapabilities.answer(plugin, grants, ask, limit).await
    }

    async fn prepare(&self, plugin: &str, grants: &Grants) -> Result<Vec<(String, String)>, HostError> {
        let mut notes = Vec::new();
        for (index, grant) in grants.http.iter().enumerate() {
            http::check_public_parts(grant).map_err(|why| refuse_http_grant(index, &why))?;
            match find_unreadable_identity(grant) {
                Some(why) => notes.push(Note::Refusal(refuse_http_grant(index, &why).message)),
                None => drop(http::read_identity(grant).map_err(|why| refuse_http_grant(index, &why))?),
            }
            if let Some(source) = &grant.proxy_credentials {
                let check = |text| http::check_login(text).map_err(|why| refuse_http_grant(index, &why));
                notes.extend(note_secret(&format!("http[{index}].proxyCredentials"), source, check));
            }
        }
        for (name, source) in &grants.secrets {
            let check = |text| Secrets::default().keep(plugin, name, text);
            notes.extend(note_secret(&format!("the secret {name:?}"), source, check));
        }

        // A run does not require these either: the join itself may create them.
        if let Some(probes) = &grants.probes {
            let keys = [("fsync", &probes.fsync), ("diskSpace", &probes.disk_space), ("certificates", &probes.certificates)];
            for (key, paths) in keys {
                let missing = paths.iter().filter(|path| !path.exists());
                notes.extend(
                    missing.map(|path| Note::Unverified(format!("probes.{key}: {} is not found here", path.display()))),
                );
            }
        }
        self.notes.lock().insert(plugin.to_owned(), notes);
        Ok(Vec::new())
    }
}

/// Says why the grant's client certificate or its key cannot be opened, if so.
fn find_unreadable_identity(grant: &HttpGrant) -> Option<String> {
    let (cert_file, key_file) = grant.cert_file.as_ref().zip(grant.key_file.as_ref())?;
    if let Err(refused) = secrets::open_private(key_file) {
        return Some(format!("keyFile cannot be used: {}", refused.message));
    }
    let is_readable = cert_file.is_file() && File::open(cert_file).is_ok();
    (!is_readable).then(|| format!("certFile cannot be used: {} is not a file that can be read", cert_file.display()))
}

/// Returns the note about a secret, or `None` if it is here and `check` accepts it.
fn note_secret(
    subject: &str,
    source: &SecretSource,
    check: impl FnOnce(Result<String, HostError>) -> Result<String, HostError>,
) -> Option<Note> {
    match secrets::local(source) {
        Some(text) => check(text).err().map(|refused| Note::Refusal(refused.message)),
        None => Some(Note::Unverified(format!("{subject} is in Kubernetes, which is not asked"))),
    }
}
