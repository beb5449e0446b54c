//! The version of an etcd program.

use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};
use std::str::FromStr;
use std::thread;
use std::time::Duration;

use super::{flags, refuse};
use runner_core::Problem;

/// How long `etcd --version` may take. It does nothing but print.
const PATIENCE: Duration = Duration::from_secs(10);

/// How often to check whether `etcd --version` has ended.
const EVERY: Duration = Duration::from_millis(2);

/// An etcd release that runner can start: 3.4 to 3.7, and 3.8, because etcd announces the removal
/// of a flag one minor version ahead.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct EtcdVersion {
    /// The minor version: 5 for 3.5.
    pub minor: u32,
    /// The patch version: 16 for 3.5.16.
    pub patch: u32,
    text: String,
}

impl FromStr for EtcdVersion {
    type Err = Problem;

    /// Parses a version such as `3.6.16` or `3.7.0-rc.0`. Refuses a release that runner does not know, because its
    /// flags may mean something else.
    fn from_str(text: &str) -> Result<Self, Problem> {
        let mut parts = text.split(['.', '-', '+']).map(str::parse::<u32>);
        match (parts.next(), parts.next(), parts.next()) {
            (Some(Ok(3)), Some(Ok(minor @ 4..=8)), Some(Ok(patch))) => Ok(Self { minor, patch, text: text.to_owned() }),
            (Some(Ok(_)), Some(Ok(_)), Some(Ok(_))) => {
                let hint = "use etcd 3.4 to 3.8, or a runner version that knows this etcd";
                Err(refuse(format!("runner does not know the flags of etcd {text}"), &[hint]))
            }
            _ => Err(refuse(format!("`{text}` is not an etcd version"), &[])),
        }
    }
}

/// The hint for a program that is no etcd.
const HINT: &str = "give the path of an etcd server, for example --etcd /usr/local/bin/etcd";

/// Asks the program for its version. Blocks for about 30 ms, and for 10 s at most.
pub(super) fn probe(etcd: &Path) -> Result<EtcdVersion, Problem> {
    let answer = run(etcd, &[])?;
    match answer.stdout.lines().find_map(|line| line.strip_prefix("etcd Version: ")) {
        Some(version) => version.trim().parse(),
        None => {
            let text = format!("{} is not an etcd server: `--version` does not say `etcd Version:`", etcd.display());
            Err(refuse(text, &[HINT]))
        }
    }
}

/// Asks the program whether it knows these arguments and can read their values: etcd reads its whole command line before
/// it prints its version (`parse` in server/etcdmain/config.go). Blocks like [`probe`].
///
/// # Errors
/// Tells etcd's own words.
pub(super) fn accepts(etcd: &Path, arguments: &[String]) -> Result<(), Problem> {
    let answer = run(etcd, arguments)?;
    let words = answer.stderr.lines().map(str::trim).find(|line| !line.is_empty());
    match (answer.success, words) {
        (false, Some(words)) => Err(refuse(format!("{} refuses an argument: {words}", etcd.display()), &[flags::HINT])),
        _ => Ok(()),
    }
}

/// The result of `etcd --version`.
struct Answer {
    success: bool,
    stdout: String,
    stderr: String,
}

/// Runs `etcd --version` with these further arguments. They come after it, so that none can take it for its value: a real
/// member would start.
fn run(etcd: &Path, arguments: &[String]) -> Result<Answer, Problem> {
    let name = etcd.display();
    let mut command = Command::new(etcd);
    command.arg("--version").args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    super::keep_environment_away(&mut command);
    let mut child = command.spawn().map_err(|e| refuse(format!("cannot run {name}: {e}"), &[HINT]))?;
    let mut waited = Duration::ZERO;
    // It writes a page at most, which fits into the pipe. So it does not block although nothing is read until it has
    // ended.
    let status = loop {
        match child.try_wait().map_err(|e| refuse(format!("cannot wait for {name}: {e}"), &[]))? {
            Some(status) => break status,
            None if waited >= PATIENCE => {
                let _ = child.kill();
                let _ = child.wait();
                return Err(refuse(format!("`{name} --version` did not answer within {} s", PATIENCE.as_secs()), &[HINT]));
            }
            None => thread::sleep(EVERY),
        }
        waited += EVERY;
    };
    Ok(Answer { success: status.success(), stdout: start_of(child.stdout.take()), stderr: start_of(child.stderr.take()) })
}

fn start_of(pipe: Option<impl Read>) -> String {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        let _ = pipe.take(4096).read_to_end(&mut bytes);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use runner_core::message;

    use super::*;

    #[test]
    fn known_versions_are_read_and_others_refused() {
        for (text, minor) in [("3.4.23", 4), ("3.5.16", 5), ("3.6.0", 6), ("3.7.0-rc.1", 7), ("3.8.0", 8)] {
            assert_eq!(text.parse::<EtcdVersion>().unwrap().minor, minor);
        }
        let refusal = |text: &str| text.parse::<EtcdVersion>().unwrap_err().message;
        for text in ["3.3.25", "3.9.0", "4.0.0"] {
            assert_eq!(refusal(text), message!("runner does not know the flags of etcd {text}"));
        }
        for text in ["", "3", "3.5", "v3.5.1", "3.x.1", "99999999999.1.1"] {
            assert_eq!(refusal(text), message!("`{text}` is not an etcd version"));
        }
    }

    #[test]
    fn what_is_not_an_etcd_is_said() {
        let message = |path: &str| probe(Path::new(path)).unwrap_err().message;
        assert_eq!(message("/no/such/etcd"), "cannot run /no/such/etcd: No such file or directory (os error 2)".into());
        assert_eq!(message("/bin/true"), "/bin/true is not an etcd server: `--version` does not say `etcd Version:`".into());
    }
}
