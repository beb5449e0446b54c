//! The real etcd servers: finds the installed ones, and obtains the others.
//!
//! Each server has a folder `target/tools/etcd/<version>/` with `etcd`, its other programs (`etcdctl`, `reference`),
//! and a file `source` that says where it comes from. The sources are, in this order: `RUNNER_ETCD` and `PATH`,
//! Debian's packages, Go. If the user's own etcd covers a release line (3.5), that line is not obtained again, unless
//! its source provides more programs than `etcd`.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

use anyhow::{Context as _, Result, bail};

use super::{Item, Need, State, etcd_debian, etcd_go};
use crate::{
    context::Context,
    parts::Parts,
    process, say,
    scratch::{self, Scratch},
};

/// The release lines that the full test run covers.
const LINES: [&str; 4] = ["3.4", "3.5", "3.6", "3.7"];
/// The variable that names an etcd program to use.
const GIVEN_VARIABLE: &str = "RUNNER_ETCD";
const SOURCE: &str = "source";
const GIVEN: &str = "given as ";

/// An installed server that runs here.
pub(crate) struct Server {
    /// The version that it reports: `3.5.16`.
    pub(crate) version: String,
    /// The path of its program.
    pub(crate) program: PathBuf,
    source: String,
}

/// A source from which a server can be obtained.
pub(crate) struct Source {
    /// The release line that it provides.
    pub(crate) line: &'static str,
    /// The name, which is kept in the server's folder: `Debian bookworm`, `tests/etcd/v3.6`.
    pub(crate) name: &'static str,
    /// Downloads or builds the server and puts it in its folder.
    pub(crate) obtain: fn(&Context, &Source) -> Result<()>,
    /// What the user can do if that fails.
    pub(crate) fix: &'static str,
}

/// Obtains the missing servers of the chosen release lines. Returns one item per line.
pub(crate) fn obtain_lines(context: &Context, parts: &Parts) -> Result<Vec<Item>> {
    let lines: Vec<&str> = LINES.into_iter().filter(|line| parts.has_etcd(line)).collect();
    if lines.is_empty() {
        return Ok(Vec::new());
    }
    adopt_given(context)?;
    let there = at_hand(context)?;
    let wanted = |source: &&Source| lines.contains(&source.line) && !there.iter().any(|server| server.answers(source));
    // Debian's servers are downloaded while Go's are built. Go's builds use every core, so they run one after the
    // other.
    let obtain = |sources: &'static [Source]| -> Vec<(&Source, anyhow::Error)> {
        let missing = sources.iter().filter(wanted);
        missing.filter_map(|source| (source.obtain)(context, source).err().map(|error| (source, error))).collect()
    };
    let failures = thread::scope(|scope| {
        let halves = [etcd_debian::SOURCES, etcd_go::SOURCES].map(|sources| scope.spawn(move || obtain(sources)));
        halves.into_iter().flat_map(|half| half.join().unwrap_or_default()).collect::<Vec<_>>()
    });
    Ok(items(&lines, &at_hand(context)?, &failures))
}

/// Obtains the server of exactly this source, unless it is installed.
pub(crate) fn obtain(context: &Context, source: &Source) -> Result<()> {
    if at_hand(context)?.iter().any(|server| server.source == source.name) {
        return Ok(());
    }
    (source.obtain)(context, source).with_context(|| format!("hint: {}", source.fix))
}

/// Returns the etcd that `RUNNER_ETCD` names, or else the newest installed one. If there is none, obtains the newest of
/// all; if that fails, tries Debian's, then older ones that are built with Go.
pub(crate) fn newest(context: &Context) -> Result<Server> {
    adopt_given(context)?;
    if let Some(program) = std::env::var_os(GIVEN_VARIABLE).map(PathBuf::from) {
        return Ok(Server { version: version(&program)?, program: program.canonicalize()?, source: String::new() });
    }
    let mut misses = Vec::new();
    // The newest comes first, though its build takes more than a minute.
    let (go, debian) = (etcd_go::SOURCES.iter().rev(), etcd_debian::SOURCES.iter().rev());
    for source in go.clone().take(1).chain(debian).chain(go.skip(1)) {
        if let Some(newest) = at_hand(context)?.pop() {
            return Ok(newest);
        }
        if let Err(error) = (source.obtain)(context, source) {
            misses.push(format!("{}: {error:#}", source.name));
        }
    }
    at_hand(context)?.pop().with_context(|| {
        format!(
            "no etcd could be obtained; hint: set {GIVEN_VARIABLE} to the path of an etcd program\n  {}",
            misses.join("\n  ")
        )
    })
}

/// All servers in `target/tools/etcd` that run, ordered by version. A folder whose program does not run is removed,
/// and so is one that is no longer pinned.
pub(crate) fn at_hand(context: &Context) -> Result<Vec<Server>> {
    let Ok(entries) = fs::read_dir(folder(context)) else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for place in entries.flatten().map(|entry| entry.path()) {
        let name = place.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if name.starts_with('.') {
            continue;
        }
        let program = place.join("etcd");
        let source = fs::read_to_string(place.join(SOURCE)).unwrap_or_default();
        match version(&program) {
            Ok(version) if version == name && !etcd_go::is_outdated(context, source.trim(), &version) => {
                found.push(Server { version, program, source: source.trim().to_owned() });
            }
            _ => scratch::remove(&place)?,
        }
    }
    found.sort_by_key(|server| numbers(&server.version));
    Ok(found)
}

/// Returns the newest server of this release line that was built with Go; builds it if there is none.
pub(crate) fn built(context: &Context, line: &str) -> Result<Server> {
    let newest = || anyhow::Ok(at_hand(context)?.into_iter().rev().find(|server| server.is_built(line)));
    if let Some(there) = newest()? {
        return Ok(there);
    }
    let source = etcd_go::SOURCES.iter().find(|source| source.line == line);
    let source = source.with_context(|| format!("no etcd {line} is built with Go"))?;
    (source.obtain)(context, source)?;
    newest()?.with_context(|| format!("etcd {line} is not there after it was built"))
}

/// Moves the folder `programs` into place, after asking its `etcd` for the version.
pub(crate) fn publish(context: &Context, source: &Source, scratch: &Scratch, programs: &Path) -> Result<()> {
    let version = version(&programs.join("etcd"))?;
    if line(&version) != source.line {
        bail!("{} gave etcd {version} where {} was expected", source.name, source.line);
    }
    fs::write(programs.join(SOURCE), source.name)?;
    scratch.publish(programs, &folder(context).join(version))
}

/// Asks the program for its version. Returns an error if it does not run here.
pub(crate) fn version(program: &Path) -> Result<String> {
    let text = process::output(Command::new(program).arg("--version"))?;
    let version = text.lines().find_map(|line| line.strip_prefix("etcd Version: "));
    version.map(|version| version.trim().to_owned()).with_context(|| format!("{} is not an etcd", program.display()))
}

impl Server {
    /// Whether it belongs to this release line and was built with Go: such a program is static, and runs in an empty
    /// image.
    pub(crate) fn is_built(&self, line: &str) -> bool {
        etcd_go::SOURCES.iter().any(|source| source.line == line && source.name == self.source)
    }

    /// Whether this source has nothing to add: the server comes from it, or the user provided one of the same line.
    fn answers(&self, source: &Source) -> bool {
        let given = self.source.starts_with(GIVEN) && line(&self.version) == source.line;
        self.source == source.name || given
    }
}

/// Links the programs that `RUNNER_ETCD` and `PATH` name, and removes links to programs that they no longer name.
fn adopt_given(context: &Context) -> Result<()> {
    let named = std::env::var_os(GIVEN_VARIABLE).map(PathBuf::from);
    if let Some(program) = &named {
        version(program).with_context(|| format!("{GIVEN_VARIABLE} does not name a program that runs"))?;
    }
    let given: Vec<PathBuf> = [named, process::on_path("etcd")].into_iter().flatten().collect();
    let mut there = at_hand(context)?;
    there.retain(|server| {
        let stale =
            server.source.strip_prefix(GIVEN).is_some_and(|path| !given.iter().any(|given| given == Path::new(path)));
        // A link that cannot be removed is kept; that does no harm.
        let removed = stale && server.program.parent().is_some_and(|place| scratch::remove(place).is_ok());
        !removed
    });
    for program in given {
        // If the system's own etcd does not run, that is not for us to report.
        let Ok(version) = version(&program) else { continue };
        if there.iter().any(|server| server.version == version) {
            continue;
        }
        let program = program.canonicalize()?;
        say::line(&format!("etcd {version}: using {}", program.display()));
        let scratch = Scratch::new(&folder(context), "given")?;
        symlink(&program, scratch.path().join("etcd"))?;
        if let Some(client) = program.parent().map(|folder| folder.join("etcdctl")).filter(|client| client.is_file()) {
            symlink(client, scratch.path().join("etcdctl"))?;
        }
        fs::write(scratch.path().join(SOURCE), format!("{GIVEN}{}", program.display()))?;
        scratch.publish(scratch.path(), &folder(context).join(version))?;
    }
    Ok(())
}

fn items(lines: &[&str], there: &[Server], failures: &[(&Source, anyhow::Error)]) -> Vec<Item> {
    let of_line = |name: &str| {
        let versions: Vec<&str> =
            there.iter().filter(|server| line(&server.version) == name).map(|s| s.version.as_str()).collect();
        let state = match failures.iter().find(|(source, _)| source.line == name) {
            _ if !versions.is_empty() => State::Here(versions.join(", ")),
            Some((source, error)) => State::lacks(error, source.fix.to_owned()),
            None => State::Lacks { why: "nothing provides it".to_owned(), fix: format!("{GIVEN_VARIABLE}=/path/to/etcd") },
        };
        Item::new(&format!("etcd {name}"), Need::Tests, state)
    };
    lines.iter().copied().map(of_line).collect()
}

fn folder(context: &Context) -> PathBuf {
    context.tools.join("etcd")
}

/// The release line of a version: `3.5` for `3.5.16`.
fn line(version: &str) -> &str {
    let second_dot = version.match_indices('.').nth(1).map_or(version.len(), |(at, _)| at);
    &version[..second_dot]
}

fn numbers(version: &str) -> Vec<u64> {
    version.split(['.', '-']).map(|part| part.parse().unwrap_or(0)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(version: &str, source: &str) -> Server {
        Server { version: version.to_owned(), program: PathBuf::new(), source: source.to_owned() }
    }

    #[test]
    fn versions_are_ordered_by_number() {
        assert!(numbers("3.10.1") > numbers("3.9.30"));
        assert_eq!((line("3.5.16"), line("3.6.0-rc.1")), ("3.5", "3.6"));
    }

    #[test]
    fn a_given_server_covers_its_line_and_no_other() {
        let [bookworm, trixie] = etcd_debian::SOURCES else { panic!("two suites") };
        assert!(server("3.4.30", "given as /usr/bin/etcd").answers(bookworm));
        assert!(!server("3.4.30", "given as /usr/bin/etcd").answers(trixie));
        assert!(server("3.5.16", trixie.name).answers(trixie));
        assert!(!server("3.5.35", "tests/etcd/v3.5").answers(trixie));
    }

    #[test]
    fn a_lacking_line_says_why_and_what_to_type() {
        let source = &etcd_go::SOURCES[1];
        let items =
            items(&LINES, &[server("3.5.16", "Debian trixie")], &[(source, anyhow::anyhow!("there is no go on the PATH"))]);
        let shown: Vec<(&str, bool)> =
            items.iter().map(|item| (item.name.as_str(), matches!(item.state, State::Here(_)))).collect();
        assert_eq!(shown, [("etcd 3.4", false), ("etcd 3.5", true), ("etcd 3.6", false), ("etcd 3.7", false)]);
        let State::Lacks { why, fix } = &items[2].state else { panic!("3.6 is not there") };
        assert_eq!((why.as_str(), fix.as_str()), ("there is no go on the PATH", source.fix));
    }
}
