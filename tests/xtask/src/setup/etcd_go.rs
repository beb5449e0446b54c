//! etcd built with Go: each folder of `tests/etcd/` is a program of a few lines whose `go.mod` pins etcd's version.

use std::time::Duration;

use anyhow::Result;

use super::{
    etcd::{self, Source},
    go,
};
use crate::{context::Context, say, scratch::Scratch};

const FIX: &str = "install Go 1.26 or newer (with an older one: GOTOOLCHAIN=auto), then cargo xtask setup";
/// How long a build may take: it takes some 75 s on two idle cores, and this is twenty times that, for a slow or busy
/// machine.
const LIMIT: Duration = Duration::from_secs(1500);

/// The sources, oldest version first.
pub(crate) const SOURCES: &[Source] = &[
    Source { line: "3.5", name: "tests/etcd/v3.5", obtain, fix: FIX },
    Source { line: "3.6", name: "tests/etcd/v3.6", obtain, fix: FIX },
    Source { line: "3.7", name: "tests/etcd/v3.7", obtain, fix: FIX },
];

/// Whether a server was built from this source, whose `go.mod` now pins another version.
pub(super) fn is_outdated(context: &Context, source: &str, version: &str) -> bool {
    let pin = format!("go.etcd.io/etcd/server/v3 v{version}");
    SOURCES.iter().any(|known| known.name == source)
        && std::fs::read_to_string(context.source(source).join("go.mod"))
            .is_ok_and(|module| !module.lines().any(|line| line.ends_with(&pin)))
}

fn obtain(context: &Context, source: &Source) -> Result<()> {
    let mut build = go::build(context, source.name, "")?;
    say::timed(&format!("etcd {}: building {} with Go", source.line, source.name), || {
        let scratch = Scratch::new(&context.tools, &format!("etcd-go-{}", source.line))?;
        // Go names the programs after their packages.
        build.arg("-o").arg(scratch.path()).arg("./...");
        context.quiet(&format!("etcd-go-{}", source.line), &mut build, LIMIT)?;
        etcd::publish(context, source, &scratch, scratch.path())
    })
}
