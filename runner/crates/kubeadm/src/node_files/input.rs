//! Tells whether the node's files were written for the input that kubeadm gets now.

use std::path::{Path, PathBuf};

use runner_config::document::MAX_SIZE;
use runner_core::user_file;
use runner_supply::Digest;

/// Returns a digest of kubeadm's arguments, these files and the patches. The secrets in them cannot be read from the digest.
pub fn compute_digest(arguments: &[String], named: &[&Path], patches: Option<&Path>) -> String {
    let entries = patches.and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).chain(named.iter().map(PathBuf::from)).collect();
    files.retain(|file| file.is_file());
    files.sort();

    let texts: Vec<_> = files.iter().map(|file| user_file::read_text(file, MAX_SIZE).ok()).collect();
    Digest::of(serde_json::json!([arguments, texts]).to_string().as_bytes()).to_string()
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
            compute_digest(&[argument.to_owned()], &[&config], Some(patches.path()))
        };
        assert_eq!(compute("a", "a", "a"), compute("a", "a", "a"));
        let digests = [compute("a", "a", "a"), compute("b", "a", "a"), compute("a", "b", "a"), compute("a", "a", "b")];
        assert_eq!(BTreeSet::from(digests).len(), 4);
    }
}
