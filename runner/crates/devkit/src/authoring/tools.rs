//! Finds and runs the tools of the languages. They are on the `PATH` or in the project; an error says how to get a
//! missing one.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use runner_core::Problem;

/// How many of the last lines of a failed tool's output are shown.
const SHOWN_LINES: usize = 40;

/// Returns the first executable with this name on the `PATH`, if any.
pub fn on_path(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|folder| folder.join(name)).find(|file| is_executable(file))
}

/// Whether this is a file that at least one user may execute.
pub fn is_executable(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    file.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
}

/// Returns the path of a tool on the `PATH`.
///
/// # Errors
///
/// Fails if the tool is not there. The error says what the tool is for (`purpose`), and how to get it (`get`).
pub fn need(name: &str, purpose: &str, get: &[&str]) -> Result<PathBuf, Problem> {
    let missing = || {
        let trouble = Problem::new(format!("there is no `{name}` on the PATH; {purpose}"));
        get.iter().fold(trouble, |trouble, hint| trouble.hint(*hint))
    };
    on_path(name).ok_or_else(missing)
}

/// Asks a tool for something, such as its version, and returns what it wrote to stdout. Nothing is shown.
///
/// # Errors
///
/// Fails if the tool cannot be started, or if it fails. The error has the last lines of its output.
pub fn run(command: &mut Command) -> Result<String, Problem> {
    let output = execute(command)?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(stdout);
    }
    let words = format!("{}\n{stdout}", String::from_utf8_lossy(&output.stderr));
    let lines: Vec<&str> = words.lines().filter(|line| !line.trim().is_empty()).collect();
    let end =
        lines[lines.len().saturating_sub(SHOWN_LINES)..].iter().map(|line| format!("\n    {line}")).collect::<String>();
    Err(Problem::new(format!("{} failed ({}):{end}", name(command), output.status)))
}

/// Runs a tool whose output is for the author. All of the output goes to stderr, because runner's stdout is for data.
pub(crate) fn show(command: &mut Command) -> Result<(), Problem> {
    read_stdout(command.stdout(std::io::stderr())).map(drop)
}

/// Runs a tool, and returns its stdout. The tool's messages go straight to stderr.
pub(crate) fn read_stdout(command: &mut Command) -> Result<String, Problem> {
    let output = execute(command.stderr(Stdio::inherit()))?;
    if !output.status.success() {
        return Err(Problem::new(format!("{} failed ({}); its output is above", name(command), output.status)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// The tool prints no backtrace: that of a tool written in Rust would push the reason off the screen.
fn execute(command: &mut Command) -> Result<Output, Problem> {
    command.stdin(Stdio::null()).env("RUST_BACKTRACE", "0").env("RUST_LIB_BACKTRACE", "0");
    command.output().map_err(|e| Problem::new(format!("cannot start {}: {e}", name(command))))
}

/// Returns the hint for a folder of installed tools that do not run.
pub(crate) fn suggest_reinstall(folder: &Path) -> String {
    let folder = runner_core::text::quote_for_shell(&folder.to_string_lossy());
    format!("the tools may be from another machine: run `rm -r {folder}`, and build again without --offline")
}

/// Returns the file name of a command's program.
fn name(command: &Command) -> String {
    Path::new(command.get_program()).file_name().map(OsStr::to_string_lossy).unwrap_or_default().into_owned()
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn a_failure_keeps_the_tools_words() {
        let failed = run(Command::new("sh").args(["-c", "echo out; echo err >&2; exit 3"])).unwrap_err();
        assert_eq!(failed.message.plain(), "sh failed (exit status: 3):\n    err\n    out");
        assert_eq!(run(Command::new("sh").args(["-c", "echo out"])).unwrap(), "out\n");
    }

    #[test]
    fn a_missing_tool_says_how_to_get_it() {
        let missing = need("no-such-tool-here", "it makes tea", &["apt-get install tea"]).unwrap_err();
        assert_eq!(missing.message.plain(), "there is no `no-such-tool-here` on the PATH; it makes tea");
        assert_eq!(missing.hints.plain(), ["apt-get install tea"]);
    }
}
