//! Recognises in etcd's log that a cluster has removed the member: in Rust for any member, and in the shell for runner's units.
//!
//! A unit cannot call runner for this, because runner's binary may be gone, or be in a directory that other users can write to.

use runner_core::cluster::MemberId;

use crate::data_dir::tombstone;

/// The ends of the line, as JSON and in the default format of etcd 3.4 (`run` in etcdserver/server.go). A client's key can appear in
/// the log, but not at the end of a line.
const ENDS: [&str; 2] = [
    r#""msg":"server error","error":"the member has been permanently removed from the cluster"}"#,
    " E | etcdserver: the member has been permanently removed from the cluster",
];

/// What stands before the member's own id, in the same two formats.
const ID_PREFIXES: [&str; 2] = [r#""local-member-id":""#, "starting member "];

/// Whether the log of one start says that this member was removed. The end of a long log of etcd 3.4 names no member.
pub(crate) fn is_logged(log: &str, member: MemberId) -> bool {
    let is_removal = |line: &str| ENDS.iter().any(|end| line.ends_with(end));
    log.lines().any(is_removal) && find_member(log).is_none_or(|logged| logged == member)
}

/// Returns the last member that has named itself in the text.
pub(crate) fn find_member(text: &str) -> Option<MemberId> {
    text.lines().rev().find_map(|line| {
        let (_, rest) = ID_PREFIXES.iter().find_map(|prefix| line.split_once(prefix))?;
        let digits = rest.split(['"', ' ']).next()?;
        u64::from_str_radix(digits, 16).ok().map(MemberId)
    })
}

/// Returns a line that [`find_member`] reads.
pub(crate) fn name_member(member: MemberId) -> String {
    format!("{}{member}\"", ID_PREFIXES[0])
}

/// Returns a script for `ExecStopPost=` that writes a tombstone to `$0` if the start that has just ended has logged the removal.
/// The script has no backslash and no single quote, which systemd would interpret.
pub(crate) fn write_script() -> String {
    let as_pattern = |text: &str| text.replace('"', ".");
    let (end, id_prefix) = (as_pattern(ENDS[0]), as_pattern(ID_PREFIXES[0]));
    let statements = [
        "journalctl --sync".to_owned(),
        "log=$(journalctl -q -o cat -n 200 _SYSTEMD_INVOCATION_ID=$INVOCATION_ID)".to_owned(),
        format!(r#"printf %s "$log" | grep -q "{end}$" || exit 0"#),
        format!(r#"id=$(printf %s "$log" | grep -o "{id_prefix}[0-9a-f]*." | tail -n 1)"#),
        "set -C".to_owned(),
        format!(r#"(echo "{}"; echo "{}"; echo "$id") > "$0""#, tombstone::FIRST_LINE, tombstone::EXPLANATION),
        r#"sync -f "$0""#.to_owned(),
    ];
    statements.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const REMOVAL: &str =
        r#"{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}"#;
    const PLAIN_REMOVAL: &str =
        "2027-01-08 10:00:01.0 E | etcdserver: the member has been permanently removed from the cluster";

    #[test]
    fn only_the_members_own_removal_counts() {
        let stop = |id| format!(r#"{{"msg":"stopped stream reader","local-member-id":"{id}","remote-peer-id":"a1"}}"#);
        let start =
            |id| format!("2027-01-08 10:00:00.0 I | etcdserver: restarting member {id} in cluster 7 at commit index 9");
        let slow_request = serde_json::json!({ "request": REMOVAL, "z": 1 }).to_string();
        let cases = [
            (format!("{REMOVAL}\n{}", stop("a1")), true),
            (format!("{REMOVAL}\n{}", stop("b2")), false),
            (stop("a1"), false),
            (format!("{slow_request}\n{}", stop("a1")), false),
            (format!("{}\n{PLAIN_REMOVAL}", start("a1")), true),
            (format!("{}\n{PLAIN_REMOVAL}", start("b2")), false),
            (PLAIN_REMOVAL.to_owned(), true),
        ];
        for (log, expected) in cases {
            assert_eq!(is_logged(&log, MemberId(0xa1)), expected, "{log}");
        }
    }
}
