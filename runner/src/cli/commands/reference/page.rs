//! Writes `docs/reference/cli.md`: the help of every command, with the flags that commands share printed once.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use clap::{Arg, Command};

const INTRODUCTION: &str = "\
# Command line

Generated from `--help`; a test keeps it current. Every command takes the options of `runner` itself. Other
flags that several commands take are described once, under [shared flags](#shared-flags).
";

/// A flag as one command's help shows it.
#[derive(Clone)]
struct Flag {
    name: String,
    heading: String,
    help: String,
}

/// Returns the page for a command line that has been built.
pub(super) fn render(program: &Command) -> String {
    let commands = list_commands(program, program.get_name());
    let flags: Vec<Vec<Flag>> = commands.iter().map(|(_, command)| list_flags(command)).collect();
    let shared = find_shared(&flags.concat());

    let mut page = INTRODUCTION.to_owned();
    write_section(&mut page, &format!("## {}", program.get_name()), &render_help(program.clone()));
    for ((path, command), flags) in commands.iter().zip(&flags) {
        let taken: Vec<&Flag> = shared.iter().filter(|shared| flags.iter().any(|flag| flag.help == shared.help)).collect();
        write_section(&mut page, &format!("## {path}"), &render_own_help(command, &taken));
        write_links(&mut page, &taken);
    }

    page.push_str("\n## Shared flags\n");
    for (heading, flags) in group_by_heading(&shared) {
        let help: Vec<&str> = flags.iter().map(|flag| flag.help.as_str()).collect();
        write_section(&mut page, &format!("### {heading}"), &help.join("\n\n"));
    }
    page
}

/// Returns all commands below this one, each with the words that call it.
fn list_commands<'a>(command: &'a Command, path: &str) -> Vec<(String, &'a Command)> {
    let mut commands = Vec::new();
    for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
        let path = format!("{path} {}", inner.get_name());
        commands.push((path.clone(), inner));
        commands.extend(list_commands(inner, &path));
    }
    commands
}

fn is_everywhere(arg: &Arg) -> bool {
    arg.is_global_set() || arg.get_id() == "help"
}

fn list_flags(command: &Command) -> Vec<Flag> {
    let describe = |arg: &Arg| {
        let name = arg.get_long()?.to_owned();
        let alone = command.clone().mut_args(|other| {
            let is_other = other.get_id() != arg.get_id();
            other.hide(is_other)
        });
        let help = render_help(alone.help_template("{options}").next_line_help(true));
        Some(Flag { name, heading: arg.get_help_heading().unwrap_or("Other").to_owned(), help })
    };
    command.get_arguments().filter(|arg| !arg.is_hide_set() && !is_everywhere(arg)).filter_map(describe).collect()
}

/// Returns the flags that several commands describe alike. A name with several meanings is shared
/// only in the most common one, so that a link to it is unambiguous.
fn find_shared(flags: &[Flag]) -> Vec<Flag> {
    let count_uses = |flag: &Flag| flags.iter().filter(|other| other.help == flag.help).count();
    let mut shared: Vec<Flag> = Vec::new();
    for flag in flags.iter().filter(|flag| count_uses(flag) > 1) {
        match shared.iter_mut().find(|other| other.name == flag.name) {
            Some(other) if count_uses(flag) > count_uses(other) => other.clone_from(flag),
            Some(_) => {}
            None => shared.push(flag.clone()),
        }
    }
    shared
}

fn group_by_heading<'a>(flags: impl IntoIterator<Item = &'a Flag>) -> BTreeMap<&'a str, Vec<&'a Flag>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for flag in flags {
        groups.entry(flag.heading.as_str()).or_default().push(flag);
    }
    groups
}

fn render_own_help(command: &Command, shared: &[&Flag]) -> String {
    // Hidden flags would be missing from the usage, too.
    let usage = command.clone().render_usage().to_string();
    let own = command.clone().mut_args(|arg| {
        let is_shared = shared.iter().any(|flag| arg.get_long() == Some(&flag.name));
        if is_shared || is_everywhere(&arg) { arg.hide(true) } else { arg }
    });
    render_help(own.override_usage(usage.trim_start_matches("Usage: ").to_owned()))
}

fn render_help(mut command: Command) -> String {
    let help = command.render_long_help().to_string();
    help.lines().map(str::trim_end).collect::<Vec<_>>().join("\n").trim_end().to_owned()
}

fn write_section(page: &mut String, title: &str, help: &str) {
    write!(page, "\n{title}\n\n```text\n{help}\n```\n").expect("a string has room");
}

fn write_links(page: &mut String, flags: &[&Flag]) {
    if !flags.is_empty() {
        page.push('\n');
    }
    for (heading, flags) in group_by_heading(flags.iter().copied()) {
        let anchor = heading.to_lowercase().replace(|c: char| !c.is_alphanumeric() && c != ' ', "").replace(' ', "-");
        let names: Vec<String> = flags.iter().map(|flag| format!("`--{}`", flag.name)).collect();
        writeln!(page, "- [{heading}](#{anchor}): {}", names.join(", ")).expect("a string has room");
    }
}

#[test]
fn a_flag_is_shared_only_where_it_means_the_same() {
    let command = |name: &'static str, help: &'static str| {
        Command::new(name).arg(Arg::new("store").long("store").help(help).help_heading("This node"))
    };
    let commands = [command("add", "Where it is kept"), command("list", "Where it is kept"), command("push", "The target")];
    let mut program = Command::new("tool").subcommands(commands).disable_help_subcommand(true);
    program.build();

    let page = render(&program);
    assert_eq!(page.matches("Where it is kept").count(), 1, "{page}");
    assert_eq!(page.matches("- [This node](#this-node): `--store`").count(), 2, "{page}");
    assert_eq!(page.matches("Print help").count(), 1, "{page}");
    let (commands, _) = page.split_once("\n## Shared flags").expect("the section");
    assert!(commands.contains("The target") && commands.contains("Usage: tool add [OPTIONS]"), "{page}");
}
