//! The OCI image for the watcher's DaemonSet: the program and trust anchors, without a shell.

use std::path::Path;

use anyhow::Result;

use super::{VERSION, inventory::NOTICES_FILE, tools::Tools};
use crate::{process, scratch};

/// Packs the program in `contents` as an image archive.
pub(super) fn write(tools: &Tools<'_>, contents: &Path, architecture: &str, archive: &Path) -> Result<()> {
    let run = |program: &str, arguments: &[&str]| process::output(tools.command(program, contents).args(arguments));
    let anchors = run("python", &["-m", "certifi"])?;
    for (mode, from, to) in [
        ("755", "runner", "root/usr/bin/runner"),
        ("644", anchors.trim(), "root/etc/ssl/certs/ca-certificates.crt"),
        ("644", "LICENSE", "root/usr/share/doc/runner/LICENSE"),
        ("644", NOTICES_FILE, "root/usr/share/doc/runner/NOTICES"),
    ] {
        run("install", &["-D", "--mode", mode, from, to])?;
    }
    run("install", &["--directory", "--mode=1777", "root/tmp"])?;

    // The name in runner/manifests/watch.yaml, so that an imported image is found.
    let image = format!("--image=layout:image.invalid/runner:{VERSION}");
    scratch::remove(&contents.join("layout"))?;
    run("umoci", &["init", "--layout=layout"])?;
    run("umoci", &["new", &image])?;
    run("umoci", &["insert", "--rootless", &image, "root", "/"])?;
    run("umoci", &["config", &image, "--os=linux", "--architecture", architecture, "--config.entrypoint=/usr/bin/runner"])?;
    run("umoci", &["gc", "--layout=layout"])?;
    let mut tar = tools.command("tar", &contents.join("layout"));
    process::stream(tar.args(["--create", "--owner=0", "--group=0", "--file"]).arg(archive).args([
        "oci-layout",
        "index.json",
        "blobs",
    ]))
}
