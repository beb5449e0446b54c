//! The kubeconfigs of the stand-in.

use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::json;

/// Writes a kubeconfig into `folder`. It contains the CA's certificate, as kubeadm's does. It is written as JSON, which
/// is valid YAML.
pub(super) fn kubeconfig(folder: &Path, ca: &Path, url: &str, user: &str, token: &str) -> PathBuf {
    std::fs::create_dir_all(folder).expect("the folder can be made");
    let ca = BASE64_STANDARD.encode(std::fs::read(ca).expect("it was written"));
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{ "name": "here", "cluster": { "server": url, "certificate-authority-data": ca } }],
        "users": [{ "name": user, "user": { "token": token } }],
        "contexts": [{ "name": "here", "context": { "cluster": "here", "user": user } }],
        "current-context": "here",
    });
    let path = folder.join("kubeconfig");
    std::fs::write(&path, config.to_string()).expect("the folder can be written");
    path
}
