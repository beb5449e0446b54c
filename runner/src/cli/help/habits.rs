//! Tips for arguments that people know from etcdctl, etcd and cosign, and that this command line lacks.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::program_name::replace_name;

/// The words of a command line, and the tip. The first entry whose words are all there applies.
const HABITS: [(&str, &str); 13] = [
    ("backup", "`runner snapshot FILE` saves the database"),
    ("member list", "`runner status` lists the members"),
    ("member add", "to add a member, run `runner join` on the new node"),
    ("member remove", "`runner remove MEMBER` removes a member"),
    ("member promote", "`runner promote LEARNER` promotes a learner"),
    ("endpoint", "`runner status` shows the health of each endpoint"),
    ("status -w table", "`runner status` prints a table by default, and -w means --watch"),
    ("status -w json", "for JSON, pass --output json"),
    ("recover --force-new-cluster", "`runner recover` needs no flag to bootstrap a new cluster"),
    ("push --key", "to sign, pass --sign-key, or run `cosign sign` after the push"),
    ("policy --registry-ca", "this command takes the registry's CA from `registryCa` in the node's trust file"),
    ("policy --plain-http", "this command takes that from `plainHttp` in the node's trust file"),
    ("policy bundle", "`runner plugin bundle FILE --policy REFERENCE` bundles a policy"),
];

/// Replaces clap's guesses in the error with the tip for this command line, if there is one.
pub(crate) fn add_tip(error: &mut clap::Error, words: &[OsString], program: &str) {
    let rejected = match error.kind() {
        ErrorKind::UnknownArgument => error.get(ContextKind::InvalidArg),
        ErrorKind::InvalidSubcommand => error.get(ContextKind::InvalidSubcommand),
        _ => None,
    };
    let Some(ContextValue::String(rejected)) = rejected else { return };
    let Some(tip) = find_tip(words, rejected) else { return };

    error.remove(ContextKind::SuggestedArg);
    error.remove(ContextKind::SuggestedSubcommand);
    let tip = replace_name(tip, program);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

fn find_tip(words: &[OsString], rejected: &str) -> Option<&'static str> {
    let mut typed = Vec::new();
    for word in words.iter().filter_map(|word| word.to_str()) {
        let (word, _) = word.split_once('=').unwrap_or((word, ""));
        typed.push(if word == "members" { "member" } else { word });
    }
    let applies =
        |habit: &str| habit.split(' ').all(|word| typed.contains(&word)) && habit.split(' ').any(|word| word == rejected);
    HABITS.iter().find(|(habit, _)| applies(habit)).map(|(_, tip)| *tip)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn reject(line: &str) -> String {
        let words: Vec<OsString> = format!("runner {line}").split(' ').map(Into::into).collect();
        let mut error = Cli::command().try_get_matches_from(&words).unwrap_err();
        add_tip(&mut error, &words, "runner");
        error.to_string()
    }

    #[test]
    fn each_habit_gets_its_tip_and_another_error_gets_none() {
        for (habit, tip) in HABITS {
            let line = habit.replace("policy --", "policy apply --").replace("push", "policy push");
            assert!(reject(&line).contains(tip), "{}", reject(&line));
        }
        assert!(reject("members add cp-4").contains("runner join"));
        assert!(!reject("policy push --plain-http --typo").contains("trust file"));
    }
}
