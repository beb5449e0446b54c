//! Gives the program its version text: the version, and the commit if the source is a Git checkout.

use std::path::Path;
use std::process::Command;

const COMMIT_DIGITS: usize = 8;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let commit = find_commit().map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo::rustc-env=RUNNER_VERSION_TEXT={}{commit}", env!("CARGO_PKG_VERSION"));
}

fn find_commit() -> Option<String> {
    // Without this, Git would answer for another repository into which the source was copied.
    if !Path::new("../.git").exists() {
        return None;
    }
    // A branch has no file of its own while it is packed, and a clone may keep no log.
    for name in ["HEAD", "refs/heads", "logs/HEAD"] {
        let path = ask_git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    Some(ask_git(&["rev-parse", "--verify", "HEAD"])?.get(..COMMIT_DIGITS)?.to_owned())
}

fn ask_git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
