//! Finds settings that a repeated command names, but the running etcd does not have.

use std::path::Path;

use runner_core::pipeline::Finding;

use super::Installation;
use crate::{flags, process_table};

impl Installation {
    /// Returns a warning if the member runs with other values than the additional flags ask for.
    pub fn find_unapplied_flags(&self) -> Option<Finding> {
        let member = self.member();
        let names = member.extra_args.iter().filter_map(|argument| flags::name(argument));
        // runner merges these with its own values, or spells them as the version needs.
        let mut names: Vec<&str> = names.filter(|name| !flags::is_merged(name) && !name.contains("corrupt-check")).collect();
        if names.is_empty() {
            return None;
        }
        let pid = *process_table::find(&member.data_dir, Path::new("etcd")).first()?;
        names.retain(|name| {
            let plain = name.trim_start_matches("experimental-");
            let running = process_table::option_of(pid, plain)
                .or_else(|| process_table::option_of(pid, &format!("experimental-{plain}")));
            let wanted = member
                .extra_args
                .iter()
                .rev()
                .filter_map(|argument| flags::split(argument))
                .find(|(other, _)| other == name);
            wanted.and_then(|(_, value)| value).is_some_and(|value| running.as_deref() != Some(value))
        });
        (!names.is_empty()).then(|| {
            Finding::warning(
                "flags-not-applied",
                format!("not applied, because runner does not restart a member that runs: --{}", names.join(", --")),
            )
            .with_remedy(match self.own_path() {
                Some(path) => format!("while all other voters are healthy, edit {} and restart the member", path.display()),
                None => "while all other voters are healthy, restart the member with these flags".to_owned(),
            })
        })
    }
}
