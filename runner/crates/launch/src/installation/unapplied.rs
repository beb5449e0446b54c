//! Finds settings that a repeated command names, but the running etcd does not have.

use std::path::Path;

use runner_core::Problem;

use super::Installation;
use crate::{flags, process_table};

impl Installation {
    /// Returns the problem if the member runs with other values than its additional flags ask for.
    pub fn find_unapplied_flags(&self) -> Option<Problem> {
        self.find_unapplied(&self.member().extra_args)
    }

    /// Does the same for these arguments.
    pub fn find_unapplied(&self, arguments: &[String]) -> Option<Problem> {
        let member = self.member();
        let names = arguments.iter().filter_map(|argument| flags::name(argument));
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
            let wanted =
                arguments.iter().rev().filter_map(|argument| flags::split(argument)).find(|(other, _)| other == name);
            wanted.and_then(|(_, value)| value).is_some_and(|value| running.as_deref() != Some(value))
        });
        (!names.is_empty()).then(|| {
            let text = format!("this member's etcd runs without the requested value of --{}", names.join(", --"));
            Problem::new(text).hint(match self.own_path() {
                Some(path) => format!("while all other voters are healthy, edit {} and restart the member", path.display()),
                None if matches!(self, Self::Process(_)) => {
                    "while all other voters are healthy, stop this member's etcd, and run the same command again".to_owned()
                }
                None => "while all other voters are healthy, restart the member with these flags".to_owned(),
            })
        })
    }
}
