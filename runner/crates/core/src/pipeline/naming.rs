//! Finds the member that an operator has named.

use crate::Failure;
use crate::cluster::{MemberView, View};

/// Whether any member has this name or id. An id also counts in the forms that runner does not take,
/// such as the decimal one of etcdctl's JSON, so that its member is not reported as gone. So does a member's node.
pub fn is_listed(view: &View, who: &str) -> bool {
    let ids = [u64::from_str_radix(who.trim_start_matches("0x"), 16), who.parse()];
    view.members.iter().any(|seen| seen.member.is_on_node(who) || ids.contains(&Ok(seen.member.id.0)))
}

/// Finds the member with this name or id.
pub fn find_member<'a>(view: &'a View, who: &str) -> Result<&'a MemberView, Failure> {
    if let Some(member) = who.parse().ok().and_then(|id| view.get(id)) {
        return Ok(member);
    }
    let ids = |members: &[&MemberView]| {
        members.iter().map(|m| format!("{} ({})", m.member.label(), m.member.id)).collect::<Vec<_>>().join(", ")
    };
    // A member that has not started has no name.
    let named: Vec<_> = view.members.iter().filter(|m| !who.is_empty() && m.member.name == who).collect();
    match named.as_slice() {
        [member] => Ok(member),
        [] => Err(Failure::bad_input(format!("no member has the name or id {who:?}"))
            .hint(format!("the members are {}", ids(&view.members.iter().collect::<Vec<_>>())))),
        several => {
            Err(Failure::bad_input(format!("several members are called {who}: {}", ids(several))).hint("give the id"))
        }
    }
}
