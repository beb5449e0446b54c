//! The member's log: opens the file, reads its last lines, and explains what they mean.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use rustix::fs::OFlags;
use serde_json::Value;

use super::refuse;
use runner_core::Problem;

/// The beginning of the line that runner writes before each start, so that the last lines of an earlier start are not
/// taken for those of this one.
const MARK: &str = "--- runner starts etcd";

/// How much of the file's end is read, in bytes.
const TAIL: u64 = 64 * 1024;

/// The number of characters to which a line is shortened.
const WIDTH: usize = 400;

const REMOVED: &str = "the member was removed from the cluster";

/// What etcd logs when it cannot continue, and what it means. Each text is a part of a line, from the sources of etcd
/// 3.4 to 3.7.
const MEANINGS: &[(&str, &str)] = &[
    (
        "member count is unequal",
        "the cluster's member list changed while the member started, and the member was given the old list",
    ),
    (
        "no match found for existing member",
        "the cluster has a member whose peer URLs are missing from the member list that this member was given",
    ),
    (
        "incompatible with current running cluster",
        "this etcd version cannot join the cluster, or no member reported its version: use the cluster's minor version, or try again",
    ),
    (
        "has already been bootstrapped",
        "this member has run before, according to the cluster, but its data directory was empty",
    ),
    ("permanently removed from the cluster", REMOVED),
    ("membership: ID removed", REMOVED),
    (
        "too many learner members in cluster",
        "the cluster has as many learners as this etcd allows (--max-learners, one by default)",
    ),
    ("of the backend is missing", "the data directory has lost its database and can no longer be used"),
    (
        "is out of range [lastIndex",
        "the member has run before and has lost its write-ahead log: remove it from the cluster and add it again",
    ),
    ("failed to find local ID in cluster members", "the member is not in the member list in its own data"),
    ("couldn't find local name", "the member's name is not in the member list that it was given"),
    (
        "cannot fetch cluster info from peer urls",
        "no member of the cluster answered at its peer URL: check the address, the port, the certificates, and the network's MTU",
    ),
    (
        "could not retrieve cluster information from the given URLs",
        "no member of the cluster answered at its peer URL: check the address, the port, the certificates, and the network's MTU",
    ),
    (
        "found data inconsistency with peers",
        "its data differs from another member's, so one of them is corrupt: `etcdctl endpoint hashkv --cluster --rev=N` shows whose hash \
         differs, where N is the revision that `etcdctl get x --write-out=json` shows (with two members it cannot show which one is right: \
         remove neither before you know); do not join any member before this is fixed",
    ),
    ("cluster ID mismatch", "its data belongs to a different cluster than the members that it was given"),
    ("address already in use", "one of its ports is in use by another program"),
    ("cannot assign requested address", "one of the addresses that it should listen on is not an address of this node"),
    ("no space left on device", "the disk is full"),
    ("read-only file system", "the data directory is on a read-only file system"),
    ("permission denied", "it has no permission to read or write one of its files"),
    ("is not a valid flag", "it does not know one of the flags that it was given"),
    ("flag provided but not defined", "it does not know one of the flags that it was given"),
    ("unrecognized level", "it does not know its log level"),
    ("unknown level", "it does not know its log level"),
    ("conflicting environment variable", "an ETCD_… variable sets the same option as a flag"),
];

/// Opens the log for a new start: appends a mark, and creates the file (mode 0600) and its folder if they are missing.
/// Fails if the file is a symbolic link.
pub(super) fn open(path: &Path, version: &str, name: &str) -> Result<File, Problem> {
    let cannot = |e: std::io::Error| refuse(format!("cannot write the member's log {}: {e}", path.display()), &[]);
    if let Some(folder) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(cannot)?;
    }
    let mut options = OpenOptions::new();
    options.append(true).create(true).mode(0o600).custom_flags(OFlags::NOFOLLOW.bits() as i32);
    let mut file = options.open(path).map_err(cannot)?;
    writeln!(file, "{MARK} {version} as {name} at {}", runner_core::clock::now()).map_err(cannot)?;
    Ok(file)
}

/// Returns the last lines since the last start, in readable form, oldest first. Empty if the log cannot be read, for
/// example because the member was never started.
pub(super) fn tail(path: &Path, lines: usize) -> Vec<String> {
    last(&read_last_start(path), lines)
}

/// Returns the end of what the last start has logged, as etcd wrote it.
pub(super) fn read_last_start(path: &Path) -> String {
    let bytes = end_of(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    text.rfind(MARK).map_or(&*text, |at| text[at..].split_once('\n').map_or("", |(_, rest)| rest)).to_owned()
}

/// Returns the last lines of a text that etcd wrote, in readable form, oldest first.
pub(super) fn last(text: &str, lines: usize) -> Vec<String> {
    let mut shown = Vec::new();
    let mut in_noise = false;
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        // After a panic Go prints a page of stack, and after an unknown flag the usage of all flags. Only the line
        // before that is useful. An entry of the log is JSON, or begins with the date in etcd 3.4.
        let is_log_entry = line.starts_with(|first: char| first == '{' || first.is_ascii_digit());
        in_noise = (in_noise && !is_log_entry) || line.starts_with("goroutine ") || line == "Usage:";
        if !in_noise {
            shown.push(readable(line));
        }
    }
    shown.drain(..shown.len().saturating_sub(lines));
    shown
}

/// Returns the last lines of the latest start that has crashed, although a later start may have logged more. Returns the
/// last lines of the whole text if it has no fatal line.
pub(super) fn last_of_crash(text: &str, lines: usize) -> Vec<String> {
    let mut shown = last(text, usize::MAX);
    if let Some(fatal) = shown.iter().rposition(|line| is_fatal(line)) {
        shown.truncate(fatal + 1);
    }
    shown.drain(..shown.len().saturating_sub(lines));
    shown
}

/// Whether etcd gives up with this readable line.
pub(super) fn is_fatal(line: &str) -> bool {
    // etcd 3.4 marks such a line with C, for critical.
    line.starts_with("fatal") || line.starts_with("panic") || line.contains(" C | ")
}

/// Returns the meaning of the last lines, or `None` if it is not known.
pub(super) fn meaning(lines: &[String]) -> Option<&'static str> {
    let told = |line: &String| MEANINGS.iter().find(|(part, _)| line.contains(part)).map(|(_, sentence)| *sentence);
    let grave = |line: &&String| ["fatal", "panic", "error"].iter().any(|level| line.starts_with(level));
    // Errors are searched first: a warning may be about a problem that has gone away.
    lines.iter().rev().filter(grave).find_map(told).or_else(|| lines.iter().rev().find_map(told))
}

/// Returns the meaning of a removal, if a line tells of one. etcd logs several lines for each other member after it.
pub(super) fn find_removal(lines: &[String]) -> Option<&'static str> {
    let is_logged = |part: &str| lines.iter().any(|line| line.contains(part));
    MEANINGS.iter().find(|(part, meaning)| *meaning == REMOVED && is_logged(part)).map(|_| REMOVED)
}

/// Returns the end of the file, at most 64 KiB.
pub(super) fn end_of(path: &Path) -> std::io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL)))?;
    let mut bytes = Vec::new();
    file.take(TAIL).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Makes a line of etcd's JSON log readable:
/// `{"level":"fatal","msg":"discovery failed","error":"…"}` becomes `fatal: discovery failed: …`. Other lines stay.
fn readable(line: &str) -> String {
    let Ok(Value::Object(entry)) = serde_json::from_str(line) else { return cut(line) };
    let text = |key: &str| entry.get(key).and_then(Value::as_str).filter(|text| !text.is_empty());
    let Some(message) = text("msg") else { return cut(line) };
    let parts = [text("level"), Some(message), text("error")];
    cut(&parts.into_iter().flatten().collect::<Vec<_>>().join(": "))
}

/// Replaces control characters, which a terminal would obey, with spaces, and shortens the line to [`WIDTH`].
fn cut(line: &str) -> String {
    let mut out: String = line.chars().map(|c| if c.is_control() { ' ' } else { c }).take(WIDTH).collect();
    if line.chars().nth(WIDTH).is_some() {
        out.push('…');
    }
    out
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    /// Proves that the usage text after an unknown flag is left out. The output is that of etcd 3.4 to 3.6.
    #[test]
    fn a_flag_that_it_does_not_know_is_its_last_word() {
        let text = "{\"level\":\"info\",\"msg\":\"starts\"}\nflag provided but not defined: -no-such-flag\nUsage:\n\n  etcd [flags]\n    Start\n";
        assert_eq!(last(text, 5), ["info: starts", "flag provided but not defined: -no-such-flag"]);
    }

    /// The journal's last lines can begin anywhere, and etcd 3.4 does not log JSON.
    #[test]
    fn a_stack_ends_where_a_text_log_goes_on() {
        let stack = "goroutine 1 [running]:\nmain.main()\n\t/x.go:1\n";
        let start = "2026-01-01 10:00:00.000000 I | etcdmain: etcd Version: 3.4.23";
        let text = format!("{stack}{start}\npanic: unknown level\n\n{stack}");
        assert_eq!(last(&text, 5), [start, "panic: unknown level"]);
    }

    #[test]
    fn only_the_last_start_is_told() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log/etcd.log");
        assert!(tail(&path, 20).is_empty());
        for word in ["first", "second"] {
            writeln!(open(&path, "3.6.16", "n1").unwrap(), "{{\"level\":\"info\",\"msg\":\"{word}\"}}").unwrap();
        }
        assert_eq!(tail(&path, 20), ["info: second"]);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_linked_log_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("etcd.log");
        symlink(folder.path().join("elsewhere"), &link).unwrap();
        assert!(open(&link, "3.6.16", "n1").is_err());
        assert!(!folder.path().join("elsewhere").exists());
    }

    #[test]
    fn last_words_are_readable_and_without_stacks() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("etcd.log");
        let words = "\
{\"level\":\"warn\",\"ts\":\"x\",\"msg\":\"slow\",\"took\":\"1s\"}
panic: tocommit(7) is out of range [lastIndex(0)]. Was the raft log corrupted?

goroutine 1 [running]:
main.main()
\t/x.go:1
{\"level\":\"fatal\",\"msg\":\"discovery failed\",\"error\":\"member count is unequal\",\"stacktrace\":\"a\\nb\"}
plain \u{1b}[31mwords
";
        fs::write(&path, words).unwrap();
        insta::assert_snapshot!(tail(&path, 20).join("\n"), @r"
        warn: slow
        panic: tocommit(7) is out of range [lastIndex(0)]. Was the raft log corrupted?
        fatal: discovery failed: member count is unequal
        plain  [31mwords
        ");
        assert_eq!(tail(&path, 1).len(), 1);
        let long = format!("{{\"level\":\"info\",\"msg\":\"{}\"}}\n", "x".repeat(1000)).repeat(200);
        fs::write(&path, long).unwrap();
        assert!(tail(&path, 20).iter().all(|line| line.chars().count() <= WIDTH + 1));
    }

    #[test]
    fn the_gravest_line_gives_the_meaning() {
        let lines = |lines: &[&str]| lines.iter().map(|l| (*l).to_owned()).collect::<Vec<_>>();
        let log = lines(&[
            "warn: permission denied",
            "fatal: discovery failed: member count is unequal",
            "info: bye: no space left on device",
        ]);
        assert!(meaning(&log).unwrap().contains("the old list"));
        assert_eq!(
            meaning(&lines(&["warn: open x: permission denied"])),
            Some("it has no permission to read or write one of its files")
        );
        assert_eq!(meaning(&lines(&["info: fine"])), None);
    }
}
