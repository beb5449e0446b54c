//! Runs `cargo xtask lint` beside the tests. They mostly wait for etcd, and the lint only computes.

use std::{
    fs::File,
    io::{self, Write},
    path::PathBuf,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, Result, ensure};

use crate::{context::Context, say};

/// A lint that is under way.
pub(super) struct Linting {
    child: Child,
    log: PathBuf,
}

impl Linting {
    /// Starts the lint with the lowest priority, so that it takes no time from the tests.
    pub(super) fn start(context: &Context) -> Result<Self> {
        let mut nice = context.command("nice");
        nice.args(["-n", "19"]).arg(context.cargo(&[]).get_program()).args(["xtask", "lint"]);
        Self::spawn(nice.current_dir(&context.root), context.logs().join("lint.log"))
    }

    fn spawn(command: &mut Command, log: PathBuf) -> Result<Self> {
        let file = File::create(&log).with_context(|| format!("failed to write {}", log.display()))?;
        command.stdin(Stdio::null()).stderr(file.try_clone()?).stdout(file);
        Ok(Self { child: command.spawn().context("failed to start the lint")?, log })
    }

    /// Waits for the end of the lint, and writes its output to `out`. Returns an error if it failed.
    pub(super) fn finish(mut self, out: &mut dyn Write) -> Result<()> {
        let status = say::timed("the rest of the lint", || Ok(self.child.wait()?))?;
        let mut log = File::open(&self.log).with_context(|| format!("failed to read {}", self.log.display()))?;
        io::copy(&mut log, out)?;
        ensure!(status.success(), "the lint failed ({status}); to run it again: cargo xtask lint");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::Scratch;

    #[test]
    fn the_status_and_the_output_of_the_lint_are_passed_on() {
        let folder = Scratch::new(&std::env::temp_dir(), &format!("xtask-linting-{}", std::process::id())).unwrap();
        for status in [0, 1] {
            let mut lint = Command::new("sh");
            lint.args(["-c", &format!("echo out; echo err >&2; exit {status}")]);
            let mut out = Vec::new();
            let ended = Linting::spawn(&mut lint, folder.path().join("log")).unwrap().finish(&mut out);
            assert_eq!(ended.is_ok(), status == 0);
            assert_eq!(out, b"out\nerr\n");
        }
    }
}
