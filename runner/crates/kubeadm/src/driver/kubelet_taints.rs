//! Makes the kubelet register its Node with taints, as kubeadm does for a worker. A control-plane node gets its taints only in
//! kubeadm's last phases.

use std::fs;
use std::path::Path;

use runner_core::{Problem, whole_file};
use runner_launch::restart_unit;

/// kubeadm writes this file beside the kubelet's configuration (`WriteKubeletDynamicEnvFile`).
const FILE: &str = "kubeadm-flags.env";
const ASSIGNMENT: &str = "KUBELET_KUBEADM_ARGS=\"";
const FLAG: &str = "--register-with-taints=";

/// Adds the taints, each as `key[=value]:effect`, to the kubelet's flags, and restarts the kubelet if one was missing.
pub async fn register_with_taints(kubelet_config: &Path, taints: &[String]) -> Result<(), Problem> {
    let path = kubelet_config.with_file_name(FILE);
    let old = fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let new = add_taints(&old, taints)
        .ok_or_else(|| format!("{} does not set KUBELET_KUBEADM_ARGS as kubeadm does", path.display()))?;
    if new == old {
        return Ok(());
    }
    whole_file::write_public(&path, new.as_bytes()).map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    restart_unit("kubelet")
        .await
        .map_err(|problem| problem.hint("restart the kubelet yourself, and run the same command again"))
}

fn add_taints(text: &str, taints: &[String]) -> Option<String> {
    let (before, rest) = text.split_once(ASSIGNMENT)?;
    let (flags, after) = rest.rsplit_once('"')?;
    let mut words: Vec<&str> = flags.split(' ').filter(|word| !word.is_empty()).collect();
    // The kubelet uses only the last such flag.
    let present = words.iter().rev().find_map(|word| word.strip_prefix(FLAG)).unwrap_or_default();
    let mut all: Vec<&str> = present.split(',').filter(|taint| !taint.is_empty()).collect();
    let missing: Vec<&str> = taints.iter().map(String::as_str).filter(|taint| !all.contains(taint)).collect();
    if missing.is_empty() {
        return Some(text.to_owned());
    }
    all.extend(missing);
    let flag = format!("{FLAG}{}", all.join(","));
    words.retain(|word| !word.starts_with(FLAG));
    words.push(&flag);
    Some(format!("{before}{ASSIGNMENT}{}\"{after}", words.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_operators_flags_and_taints_stay() {
        let file = |flags: &str| format!("{ASSIGNMENT}{flags}\"\n");
        let cases = [
            ("", "--register-with-taints=cp:NoSchedule"),
            ("--node-ip=10.0.0.4", "--node-ip=10.0.0.4 --register-with-taints=cp:NoSchedule"),
            ("--register-with-taints=a=b:NoExecute --v=2", "--v=2 --register-with-taints=a=b:NoExecute,cp:NoSchedule"),
            ("--register-with-taints=cp:NoSchedule --v=2", "--register-with-taints=cp:NoSchedule --v=2"),
        ];
        for (old, new) in cases {
            assert_eq!(add_taints(&file(old), &["cp:NoSchedule".to_owned()]), Some(file(new)));
            assert_eq!(add_taints(&file(old), &[]), Some(file(old)));
        }
    }
}
