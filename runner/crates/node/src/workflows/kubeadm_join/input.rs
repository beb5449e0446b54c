//! Tells whether the node's files were written for the input that kubeadm gets now.

use std::path::{Path, PathBuf};

use runner_config::document::MAX_SIZE;
use runner_core::pipeline::Failure;
use runner_core::{runner, user_file};
use sha2::{Digest as _, Sha256};
use x509_parser::pem::Pem;

const HASH_FLAG: &str = "--discovery-token-ca-cert-hash";

/// Returns a digest of kubeadm's arguments, its configuration file and the patches. The secrets in them cannot be read from the digest.
pub(super) fn compute_digest(arguments: &[String], config: &Path, patches: Option<&Path>) -> String {
    let entries = patches.and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).chain([config.to_owned()]).collect();
    files.retain(|file| file.is_file());
    files.sort();

    let texts: Vec<_> = files.iter().map(|file| user_file::read_text(file, MAX_SIZE).ok()).collect();
    hash(serde_json::json!([arguments, texts]).to_string().as_bytes())
}

/// Fails if the arguments pin another CA than the node has. Returns whether the two could be compared.
///
/// kubeadm would not notice: with `--control-plane`, it takes an existing `admin.conf` in place of the discovery (`newJoinData` in `join.go`).
pub(super) fn check_same_ca(arguments: &[String], kubernetes: &Path) -> Result<bool, Failure> {
    let lists = arguments.iter().filter_map(|word| word.strip_prefix(HASH_FLAG)?.strip_prefix('='));
    let pins: Vec<_> = lists.flat_map(|list| list.split(',')).filter(|pin| !pin.is_empty()).map(str::to_lowercase).collect();
    let file = kubernetes.join("pki/ca.crt");
    let text = user_file::read_text(&file, MAX_SIZE).unwrap_or_default();
    let blocks = Pem::iter_from_buffer(text.as_bytes()).map_while(Result::ok);
    let own: Vec<_> = blocks.filter_map(|block| Some(hash(block.parse_x509().ok()?.public_key().raw))).collect();
    if pins.is_empty() || own.is_empty() || !kubernetes.join("admin.conf").exists() {
        return Ok(false);
    }
    if own.iter().any(|hash| pins.contains(hash)) {
        return Ok(true);
    }

    Err(Failure::bad_input(format!("this node has another cluster's files: {HASH_FLAG} does not match {}", file.display()))
        .hint("nothing was changed; check that this is the right node and the right line")
        .hint(format!(
            "to move the node, take its etcd member away with {} if it has one, and only then reset the node",
            runner!("leave").mentioned()
        )))
}

fn hash(bytes: &[u8]) -> String {
    let digits: Vec<_> = Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect();
    format!("sha256:{}", digits.concat())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_input_changes_the_digest() {
        let (folder, patches) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let config = folder.path().join("join.yaml");
        let compute = |argument: &str, text, patch| {
            std::fs::write(&config, text).unwrap();
            std::fs::write(patches.path().join("kube-apiserver.yaml"), patch).unwrap();
            compute_digest(&[argument.to_owned()], &config, Some(patches.path()))
        };
        assert_eq!(compute("a", "a", "a"), compute("a", "a", "a"));
        let digests = [compute("a", "a", "a"), compute("b", "a", "a"), compute("a", "b", "a"), compute("a", "a", "b")];
        assert_eq!(BTreeSet::from(digests).len(), 4);
    }
}
