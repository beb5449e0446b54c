//! The members before and after a run.

use maud::{Markup, html};

use super::text::show;
use crate::record::summary::{Member, Summary};

pub(super) fn render(summary: &Summary) -> Markup {
    let before = summary.members_before.as_deref();
    let after = summary.members_after.as_deref();
    // The later list comes first: it has the name of a member that had not started before.
    let mut members: Vec<&Member> = after.into_iter().chain(before).flatten().collect();
    members.sort_by_key(|member| &member.id);
    members.dedup_by_key(|member| &member.id);
    members.sort_by_key(|member| (member.name.is_empty(), &member.name));

    html! {
        section #members {
            h2 { "Members" }
            @if members.is_empty() {
                p.note { "The record does not name the members." }
            } @else {
                table {
                    thead { tr { th { "Name" } th { "Id" } th { "Peer URLs" } th { "Before" } th { "After" } th { "Change" } } }
                    tbody { @for member in members { (render_row(member, before, after)) } }
                    tfoot { tr { td colspan="3" { "Voters" } td { (count_voters(before)) } td { (count_voters(after)) } td {} } }
                }
            }
        }
    }
}

fn render_row(member: &Member, before: Option<&[Member]>, after: Option<&[Member]>) -> Markup {
    let was = before.map(|list| find_role(list, member));
    let is = after.map(|list| find_role(list, member));
    let change = match was.zip(is) {
        Some((None, Some(_))) => Some(("good", "added")),
        Some((Some(_), None)) => Some(("bad", "removed")),
        Some((Some("learner"), Some("voter"))) => Some(("good", "promoted")),
        _ => None,
    };
    let describe = |role: Option<Option<&'static str>>| role.map_or("unknown", |role| role.unwrap_or("–"));
    html! {
        tr {
            td.name { @if member.name.is_empty() { span.note { "not started" } } @else { (show(&member.name)) } }
            td.short { code { (show(&member.id)) } }
            td { @for url in &member.peer_urls { div { (show(url)) } } }
            td.short { (describe(was)) }
            td.short { (describe(is)) }
            td.short { @if let Some((tone, word)) = change { span.badge.(tone) { (word) } } }
        }
    }
}

fn find_role(list: &[Member], member: &Member) -> Option<&'static str> {
    list.iter().find(|other| other.id == member.id).map(|found| if found.learner { "learner" } else { "voter" })
}

fn count_voters(list: Option<&[Member]>) -> String {
    list.map_or_else(|| "unknown".to_owned(), |list| list.iter().filter(|member| !member.learner).count().to_string())
}
