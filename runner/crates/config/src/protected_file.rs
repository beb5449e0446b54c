//! Checks who can write a profile or a trust file. They decide what is allowed, so only root and the user may be able to write them.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::document::{Diagnostic, Format};

/// Returns a file's content, if it belongs to root or the user and no other user can write it. Checks the opened
/// file itself, so that renaming it in between changes nothing. Does not check the folders above it.
pub(crate) fn read(format: &Format, path: &Path) -> Result<Vec<u8>, Diagnostic> {
    let (bytes, metadata) = format.read_with_metadata(path)?;
    check(format.noun, path, metadata.uid(), metadata.mode(), rustix::process::geteuid().as_raw())?;
    Ok(bytes)
}

/// Refuses a file that belongs to another user, and one that other users can write.
fn check(noun: &str, path: &Path, owner: u32, mode: u32, user: u32) -> Result<(), Diagnostic> {
    let hint = format!(
        "a {noun} decides what a join may do: it must belong to root or to you, and no other user may be able to write it"
    );
    if owner != 0 && owner != user {
        let what = format!("belongs to user {owner}, who could change what this {noun} allows");
        return Err(Diagnostic::of_file(path, what).hint(hint).hint(format!(
            "check its content, then run `chown root {}`",
            runner_core::text::quote_for_shell(&path.to_string_lossy())
        )));
    }
    if mode & 0o022 != 0 {
        let what = format!("can be written by users other than its owner: its mode is {:04o}", mode & 0o7777);
        return Err(Diagnostic::of_file(path, what).hint(hint).hint(format!(
            "check its content, then run `chmod go-w {}`",
            runner_core::text::quote_for_shell(&path.to_string_lossy())
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(owner: u32, mode: u32) -> String {
        check("profile", Path::new("/etc/p.toml"), owner, mode, 1000)
            .map_or_else(|m| m.to_string(), |()| "accepted".to_owned())
    }

    #[test]
    fn a_profile_is_roots_or_the_users_and_nobody_elses() {
        assert_eq!(refused(0, 0o100_644), "accepted");
        assert_eq!(refused(1000, 0o100_600), "accepted");
        insta::assert_snapshot!(refused(1001, 0o100_644), @"/etc/p.toml: belongs to user 1001, who could change what this profile allows");
        insta::assert_snapshot!(refused(0, 0o100_664), @"/etc/p.toml: can be written by users other than its owner: its mode is 0664");
        insta::assert_snapshot!(refused(1000, 0o100_602), @"/etc/p.toml: can be written by users other than its owner: its mode is 0602");
    }
}
