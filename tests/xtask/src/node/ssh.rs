//! Debian's sshd and sudo, through which Ansible enters the nodes. They are only unpacked, so that no service starts on this machine.

use std::path::PathBuf;

use anyhow::Result;

use crate::{context::Context, say, setup::debian::PrivateApt};

/// sshd needs the second package, which few machines have.
const PACKAGES: [&str; 3] = ["openssh-server", "libwrap0", "sudo"];

/// The folder that stands for `/`.
fn folder(context: &Context) -> PathBuf {
    super::folder(context).join("ssh")
}

/// Unpacks the packages, unless they are there.
pub(super) fn unpack(context: &Context) -> Result<()> {
    if folder(context).is_dir() {
        return Ok(());
    }
    say::timed("sshd and sudo: unpacking Debian's packages", || {
        let apt = PrivateApt::open(context, "bookworm")?;
        apt.scratch().publish(&apt.unpack(&PACKAGES)?, &folder(context))
    })
}
