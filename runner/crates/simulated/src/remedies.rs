//! Lists what a run has advised, so that a test can follow the advice.

use runner_core::cluster::remedy::Remedy;
use runner_core::message::{Message, Only, Part, PrintedCommand, Verb};

/// Returns the remedies of a message, in their order.
pub fn list_remedies(message: &Message) -> Vec<Remedy> {
    let mut remedies = Vec::new();
    let mut only = Only::Always;
    for part in message.parts() {
        match part {
            Part::Command(command) => remedies.extend(identify(command, only)),
            Part::MoveAside(path) => remedies.push(Remedy::move_aside(path, only)),
            Part::Text(_) | Part::Condition(_) => {}
        }
        only = if let Part::Condition(condition) = part { *condition } else { Only::Always };
    }
    remedies
}

fn identify(command: &PrintedCommand, only: Only) -> Option<Remedy> {
    match (command.verb, command.arguments.as_slice()) {
        (Verb::Resume, []) => Some(Remedy::Resume),
        (Verb::Rollback, []) => Some(Remedy::Rollback),
        (Verb::Start, []) => Some(Remedy::Start),
        (Verb::Rollback, [_]) if command.has_flag("abandon") => Some(Remedy::Abandon { only }),
        (Verb::Remove, [id]) => Some(Remedy::remove(id.parse().ok()?, only)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use runner_core::code::Code;

    use runner_core::cluster::{Member, MemberId, MemberList};
    use runner_core::message;
    use runner_core::pipeline::adoption::{Adoption, decide};
    use runner_core::ports::{DataDir, Identity};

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
            assert_eq!(list_remedies(&message!("then {}, and wait", remedy.clone())), std::slice::from_ref(remedy));
        }
        assert_eq!(list_remedies(&Message::join(all.clone(), "; ")), all);
        assert_eq!(list_remedies(&"bring it back; move on".into()), []);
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
                let code = if useless { Code::DataOfRemovedMember } else { Code::DataIncomplete };
                let only = if useless { Only::NotInUse } else { Only::WasReset };
                let remedies = if dir == part(None) { vec![] } else { vec![Remedy::move_aside("/d", only)] };
                assert_eq!((blocker.code, list_remedies(&blocker.remedy)), (code, remedies));
            }
        }
    }
}
