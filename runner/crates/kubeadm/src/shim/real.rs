//! Finds the real kubeadm, on a node where its name leads to runner.

use std::env;
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use runner_core::Failure;

/// Names the real kubeadm, if it is not found by its name.
const PROGRAM_VARIABLE: &str = "RUNNER_KUBEADM";

/// Lists the programs that were taken for the real kubeadm on the way to this process. So each of them leads back to runner, as a
/// script or a copy does.
pub const TRIED_VARIABLE: &str = "RUNNER_KUBEADM_TRIED";

const NAMES: [&str; 2] = ["kubeadm.real", "kubeadm"];

/// The program that is taken for the real kubeadm.
pub struct RealKubeadm {
    pub path: PathBuf,
    /// The value of [`TRIED_VARIABLE`] for it.
    pub tried: OsString,
}

/// Looks for kubeadm beside the program that was called, and then on the PATH.
pub fn find(called: &Path) -> Result<RealKubeadm, Failure> {
    let list = |variable| env::var_os(variable).map(|list| env::split_paths(&list).collect::<Vec<_>>()).unwrap_or_default();
    let mut tried = list(TRIED_VARIABLE);
    let known: Vec<_> =
        tried.iter().map(PathBuf::as_path).chain([Path::new("/proc/self/exe")]).filter_map(identify).collect();

    let named = env::var_os(PROGRAM_VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from);
    // A relative folder would make the choice depend on where the command is typed.
    let folders = list("PATH").into_iter().filter(|folder| folder.is_absolute());
    let beside = called.parent().filter(|folder| !folder.as_os_str().is_empty()).map(Path::to_owned);
    let candidates = match &named {
        Some(path) => vec![path.clone()],
        None => beside.into_iter().chain(folders).flat_map(|folder| NAMES.map(|name| folder.join(name))).collect(),
    };
    let found = candidates.into_iter().find(|path| identify(path).is_some_and(|file| !known.contains(&file)));
    let path = found.and_then(|path| std::path::absolute(path).ok()).ok_or_else(|| match named {
        Some(path) => {
            Failure::bad_input(format!("{PROGRAM_VARIABLE}: {} is no program, or leads back to runner", path.display()))
                .hint("name the real kubeadm")
        }
        None => Failure::bad_input("runner stands in for kubeadm, but the real kubeadm is not on the PATH")
            .hint(format!("put it beside the link as kubeadm.real, or name it in {PROGRAM_VARIABLE}")),
    })?;

    tried.push(path.clone());
    let tried =
        env::join_paths(tried).map_err(|error| Failure::bad_input(format!("cannot use {}: {error}", path.display())))?;
    Ok(RealKubeadm { path, tried })
}

/// Returns the device and the inode of a program, or `None` if this is none.
fn identify(path: &Path) -> Option<(u64, u64)> {
    let metadata = path.metadata().ok().filter(|metadata| metadata.is_file() && metadata.mode() & 0o111 != 0)?;
    Some((metadata.dev(), metadata.ino()))
}
