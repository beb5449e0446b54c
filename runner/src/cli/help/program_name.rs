//! Puts a distribution's name for the binary into the help and the other built-in texts, which say `runner`.

use clap::builder::StyledStr;
use clap::{Arg, Command};

const BUILT_IN_NAME: &str = "runner";

/// What may stand around the name in a sentence. A path such as `/etc/runner` has other characters, and stays as it is.
const PUNCTUATION: [char; 9] = ['`', '(', ')', ',', '.', ';', ':', ' ', '\n'];

/// Returns the command with this name in the texts of all its flags and subcommands.
pub(crate) fn rename(mut command: Command, name: &str) -> Command {
    if name == BUILT_IN_NAME {
        return command;
    }
    if let Some(text) = rename_in_help(command.get_about(), name) {
        command = command.about(text);
    }
    if let Some(text) = rename_in_help(command.get_long_about(), name) {
        command = command.long_about(text);
    }
    if let Some(text) = rename_in_help(command.get_after_help(), name) {
        command = command.after_help(text);
    }
    if let Some(text) = rename_in_help(command.get_after_long_help(), name) {
        command = command.after_long_help(text);
    }
    command.mut_args(|argument| rename_in_argument(argument, name)).mut_subcommands(|inner| rename(inner, name))
}

fn rename_in_argument(mut argument: Arg, name: &str) -> Arg {
    if let Some(text) = rename_in_help(argument.get_help(), name) {
        argument = argument.help(text);
    }
    if let Some(text) = rename_in_help(argument.get_long_help(), name) {
        argument = argument.long_help(text);
    }
    argument
}

fn rename_in_help(text: Option<&StyledStr>, name: &str) -> Option<String> {
    text.map(|text| replace_name(&text.to_string(), name))
}

/// Returns a built-in text with this name for the binary.
pub(crate) fn replace_name(text: &str, name: &str) -> String {
    let mut replaced = String::new();
    for word in text.split_inclusive([' ', '\n']) {
        if word.trim_matches(PUNCTUATION).trim_end_matches("'s") == BUILT_IN_NAME {
            replaced.push_str(&word.replace(BUILT_IN_NAME, name));
        } else {
            replaced.push_str(word);
        }
    }
    replaced
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn render_all(command: &mut Command) -> String {
        let inner: String = command.get_subcommands_mut().map(render_all).collect();
        command.render_long_help().to_string() + &inner
    }

    #[test]
    fn no_command_in_the_help_has_the_built_in_name_and_paths_stay() {
        let help = render_all(&mut rename(Cli::command().name("acme").term_width(0), "acme"));
        let left = help.lines().filter(|line| line.contains("`runner ") || line.trim_start().starts_with("runner "));
        assert_eq!(left.collect::<Vec<_>>(), [""; 0]);
        assert!(help.contains("`acme ") && help.contains("/etc/runner/profile.toml"));
    }
}
