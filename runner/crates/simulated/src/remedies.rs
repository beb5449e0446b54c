//! Reads the remedies back from what a run has printed, so that a test can follow them.

use runner_core::cluster::remedy::{Only, Remedy};
use runner_core::printed_command::render_plainly;

const CONDITIONS: [Only; 7] = [
    Only::GoneForGood,
    Only::NobodyJoins,
    Only::NotStarted,
    Only::Learner,
    Only::NotInUse,
    Only::WasReset,
    Only::ClusterGone,
];

const ABANDON: &str = "`runner rollback --abandon`";
const REMOVE: &str = "`runner remove ";
const MOVE: &str = "move ";
const ASIDE: &str = " aside";

/// Returns the remedies that a printed text contains, in the order of the text.
pub fn read_remedies(text: &str) -> Vec<Remedy> {
    let mut found: Vec<(usize, Remedy)> = Vec::new();
    for plain in [Remedy::Resume, Remedy::Rollback, Remedy::Start] {
        found.extend(text.match_indices(&*render_plainly(&plain.to_string())).map(|(at, _)| (at, plain.clone())));
    }
    for (at, _) in text.match_indices(ABANDON) {
        found.push((at, Remedy::Abandon { only: read_condition(&text[..at]) }));
    }
    for (at, command) in text.match_indices(REMOVE) {
        let rest = &text[at + command.len()..];
        let end = rest.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(rest.len());
        if let Ok(id) = rest[..end].parse() {
            found.push((at, Remedy::remove(id, read_condition(&text[..at]))));
        }
    }
    for (at, _) in text.match_indices(MOVE) {
        let rest = &text[at + MOVE.len()..];
        if let Some(path) = rest.split_once(ASIDE).map(|(path, _)| path).filter(|path| path.starts_with('/')) {
            found.push((at, Remedy::move_aside(path, read_condition(&text[..at]))));
        }
    }
    found.sort_by_key(|(at, _)| *at);
    found.into_iter().map(|(_, remedy)| remedy).collect()
}

/// Returns the condition at the end of `before`, the text that precedes a command.
fn read_condition(before: &str) -> Only {
    CONDITIONS.into_iter().find(|only| before.ends_with(only.clause())).unwrap_or(Only::Always)
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::{Member, MemberId, MemberList};
    use runner_core::pipeline::adoption::{Adoption, decide};
    use runner_core::pipeline::{DataDir, Identity};

    use super::*;

    #[test]
    fn what_is_printed_is_read_again() {
        let id = MemberId(0xbeef);
        let all = [
            Remedy::Resume,
            Remedy::Rollback,
            Remedy::Start,
            Remedy::Abandon { only: Only::ClusterGone },
            Remedy::remove(id, Only::GoneForGood),
            Remedy::remove(id, Only::NobodyJoins),
            Remedy::remove(id, Only::NotStarted),
            Remedy::remove(id, Only::Learner),
            Remedy::remove(id, Only::Always),
            Remedy::move_aside("/var/lib/etcd", Only::NotInUse),
        ];
        for remedy in &all {
            assert_eq!(read_remedies(&format!("then {remedy}, and wait")), std::slice::from_ref(remedy));
        }
        let text: Vec<String> = all.iter().map(ToString::to_string).collect();
        assert_eq!(read_remedies(&text.join("; ")), all);
        assert_eq!(read_remedies("bring it back; move on"), []);
    }

    #[test]
    fn a_part_of_a_members_data_is_only_moved_after_a_reset() {
        let (id, urls) = (MemberId(0xa), vec!["https://10.0.0.9:2380".to_owned()]);
        let make_member =
            |learner| Member { id, name: "n".to_owned(), peer_urls: urls.clone(), client_urls: Vec::new(), learner };
        let removed = Identity { cluster_id: 7, member_id: MemberId(0xb) };
        let part = |owner| DataDir::Incomplete { what: "a part".to_owned(), owner };
        for dir in [part(None), part(Some(Identity { cluster_id: 8, member_id: id })), part(Some(removed))] {
            for members in [vec![], vec![make_member(false)], vec![make_member(true)]] {
                let useless = members.is_empty() && dir == part(Some(removed));
                let Adoption::Blocked(blocker) = decide(&MemberList { cluster_id: 7, members }, &urls, Some(&dir), "/d")
                else {
                    panic!("must stop")
                };
                let code = if useless { "data-of-removed-member" } else { "data-incomplete" };
                let only = if useless { Only::NotInUse } else { Only::WasReset };
                let remedies = if dir == part(None) { vec![] } else { vec![Remedy::move_aside("/d", only)] };
                assert_eq!((blocker.code, read_remedies(&blocker.remedy)), (code, remedies));
            }
        }
    }
}
