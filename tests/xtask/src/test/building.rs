//! Compiles the test programs in the background.

use std::{
    fs::{self, File},
    path::PathBuf,
    process::{Child, ExitStatus, Stdio},
};

use anyhow::{Context as _, Result, bail};

use super::program::Program;
use crate::{context::Context, say};

/// A compilation that is under way. Dropping it waits for the end of cargo.
pub(super) struct Building {
    cargo: Child,
    /// The file with cargo's messages for programs. They do not go to a pipe, because cargo would stop once it is full.
    messages: PathBuf,
}

impl Building {
    /// Starts cargo, which shows its own progress. `flags` choose the packages and programs.
    pub(super) fn start(context: &Context, flags: &[String]) -> Result<Self> {
        say::line("compiling the tests ...");
        // A parallel run in this target folder has its own file.
        let messages = context.logs().join(format!("cargo-test-{}.json", std::process::id()));
        let failed = || format!("failed to write {}", messages.display());
        fs::create_dir_all(context.logs()).with_context(failed)?;
        let mut cargo = context.cargo(&["test", "--no-run", "--message-format", "json-render-diagnostics"]);
        cargo.args(flags).stdin(Stdio::null()).stdout(File::create(&messages).with_context(failed)?);
        Ok(Self { cargo: cargo.spawn().context("failed to start cargo")?, messages })
    }

    /// Returns an error if the compilation has already failed: then there is no use in going on with anything else.
    pub(super) fn check(&mut self) -> Result<()> {
        match self.cargo.try_wait().context("failed to ask for cargo")? {
            Some(status) => well(status),
            None => Ok(()),
        }
    }

    /// Waits for cargo's end, and returns what it built. Returns an error if something does not compile; cargo has said
    /// what.
    pub(super) fn finish(mut self) -> Result<Vec<Program>> {
        well(self.cargo.wait().context("failed to wait for cargo")?)?;
        let messages = &self.messages;
        let text = fs::read_to_string(messages).with_context(|| format!("failed to read {}", messages.display()))?;
        Program::read_all(&text)
    }
}

fn well(status: ExitStatus) -> Result<()> {
    if !status.success() {
        bail!("something does not compile; cargo says above what");
    }
    Ok(())
}

impl Drop for Building {
    fn drop(&mut self) {
        if matches!(self.cargo.try_wait(), Ok(None)) {
            // If cargo were killed, its compilers would go on working in the target folder.
            say::line("waiting for cargo to end (Ctrl-C ends it) ...");
            let _ = self.cargo.wait();
        }
        let _ = fs::remove_file(&self.messages);
    }
}
