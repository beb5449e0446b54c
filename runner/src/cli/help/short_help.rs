//! `-h`, which fits one screen and begins with an example, and the groups of commands.

use clap::{Arg, Command};

const GROUPS: [(&str, &[&str]); 7] = [
    ("Add a node", &["init", "check", "join", "kubeadm-join", "kubeadm"]),
    ("Change members", &["promote", "replace", "remove", "leave", "watch"]),
    ("Read a cluster", &["status", "history", "plan", "snapshot", "explain"]),
    ("After an outage", &["start", "resume", "rollback", "recover", "fence"]),
    ("Look after a node", &["runs", "report", "certs"]),
    ("Plugins and policy", &["plugin", "policy", "profile"]),
    ("Other", &["demo", "rbac", "alerts", "completion", "man", "version"]),
];

const JOIN_FLAGS: &str = "endpoints advertise-address launcher policy plugins";

/// Each command, the arguments of its example, and the flags that `-h` shows.
const PAGES: [(&str, &str, &str); 60] = [
    ("", "join --endpoints https://10.0.0.1:2379", ""),
    ("init", "--advertise-address 10.0.0.1", "name advertise-address launcher data-dir dry-run"),
    ("check", "--endpoints https://10.0.0.1:2379", JOIN_FLAGS),
    ("join", "--endpoints https://10.0.0.1:2379", "endpoints advertise-address launcher policy plugins dry-run"),
    (
        "kubeadm-join",
        "10.0.0.1:6443 --token TOKEN --control-plane \\\n    --discovery-token-ca-cert-hash HASH --certificate-key KEY",
        "config replace policy print",
    ),
    ("kubeadm", "join --config join.yaml", ""),
    ("promote", "cp-4", "replace endpoints policy"),
    ("replace", "cp-2 --endpoints https://10.0.0.1:2379", "yes dry-run endpoints launcher policy"),
    ("remove", "cp-2", "yes dry-run endpoints policy"),
    ("leave", "", "yes dry-run endpoints policy"),
    ("watch", "--all --voters 3", "all voters endpoints policy"),
    ("status", "", "check watch endpoints"),
    ("history", "", "snapshot endpoints pki-dir"),
    ("plan", "--remove cp-2 --join", "remove promote join down endpoints"),
    ("snapshot", "before-the-upgrade.db", "endpoints pki-dir"),
    ("explain", "quorum-at-risk", ""),
    ("start", "", "name"),
    ("fence", "", "state-dir"),
    ("recover", "", "snapshot copy dry-run yes"),
    ("resume", "", "name state-dir endpoints"),
    ("rollback", "", "name state-dir endpoints"),
    ("runs", "", "state-dir"),
    ("report", "--to change-1234.html", "to state-dir"),
    ("certs", "renew --dry-run", ""),
    ("certs renew", "--dry-run", "within dry-run pki-dir"),
    ("demo", "", "etcd plugins megabytes keep"),
    ("rbac", "", ""),
    ("alerts", "", ""),
    ("completion", "bash", ""),
    ("version", "", ""),
    ("man", "/usr/local/share/man/man1", ""),
    ("plugin", "inspect builtin:cel-rules", ""),
    ("plugin new", "caught-up --lang go --role promotion", "lang role"),
    ("plugin build", "caught-up", "offline"),
    ("plugin wit", "", ""),
    ("plugin inspect", "builtin:cel-rules", "policy"),
    ("plugin add", "oci://registry.example/team/zones:1 --key cosign.pub", "name key digest"),
    ("plugin list", "--builtin", "builtin other-versions store"),
    ("plugin verify", "", "store"),
    ("plugin update", "zones", "key store"),
    ("plugin remove", "zones", "other-versions store"),
    ("plugin pull", "oci://registry.example/team/zones:1 --to zones.wasm", "to key"),
    ("plugin push", "zones.wasm oci://registry.example/team/zones:1", "plain-http"),
    ("plugin bundle", "plugins.tar --policy policy.yaml", "policy store"),
    ("plugin unbundle", "plugins.tar", "store"),
    ("plugin test", ".", "only policy watch"),
    ("plugin replay", "cp-2", "plugin scenarios"),
    ("policy", "check policy.yaml", ""),
    ("policy check", "policy.yaml", "store"),
    ("policy test", "policy.yaml", "only junit"),
    ("policy push", "policy.yaml oci://registry.example/policies/prod:2", "sign-key plain-http"),
    ("policy pull", "oci://registry.example/policies/prod:2", "store"),
    ("policy apply", "policy.yaml", "yes dry-run endpoints"),
    ("policy get", "production", "file endpoints"),
    ("policy delete", "production", "yes endpoints"),
    ("policy require", "policy.yaml", "add lift endpoints"),
    ("policy schema", "", ""),
    ("profile", "show", ""),
    ("profile show", "", ""),
    ("profile check", "profile.toml", ""),
];

/// Lists the program's commands by group in `--help`. clap has no groups of commands.
pub(crate) fn group_commands(program: Command) -> Command {
    let mut groups = String::new();
    for (title, names) in GROUPS {
        let commands = names
            .iter()
            .filter_map(|name| Some(Command::new(name).about(program.find_subcommand(name)?.get_about()?.clone())));
        let mut group = Command::new("group")
            .subcommands(commands)
            .disable_help_subcommand(true)
            .term_width(80)
            .help_template("{subcommands}");
        groups += &format!("{title}:\n{}\n", group.render_help());
    }
    let example = format_example(program.get_name(), "");
    program.help_template(format!(
        "{example}{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}{{after-help}}"
    ))
}

/// Whether this invocation prints the short help, if it prints any.
pub(crate) fn is_requested() -> bool {
    std::env::args_os().len() == 1 || std::env::args_os().any(|argument| argument == "-h")
}

/// Cuts down the help of every command. What the commands accept stays the same.
pub(crate) fn shorten(program: Command) -> Command {
    let name = program.get_name().to_owned();
    shorten_command(program, &name, "")
}

fn shorten_command(command: Command, program: &str, path: &str) -> Command {
    let Some((_, _, flags)) = PAGES.iter().find(|(name, ..)| *name == path) else { return command };
    let names: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
    let body = match (path, names.len()) {
        ("", _) => GROUPS.map(|(title, names)| format!("  {title:20}{}", names.join(", "))).join("\n"),
        (_, 0..=5) => "{all-args}".to_owned(),
        _ => format!("Commands:\n  {}", names.chunks(5).map(|row| row.join(", ")).collect::<Vec<_>>().join(",\n  ")),
    };
    let full_name = format!("{program} {path}").trim_end().to_owned();
    let example = format_example(program, path);
    command
        .help_template(format!("{example}{{about}}\n\n{{usage-heading}} {{usage}}\n\n{body}\n\nMore: {full_name} --help"))
        .mut_args(|argument| shorten_argument(argument, flags))
        .mut_subcommands(|inner| {
            let path = format!("{path} {}", inner.get_name());
            shorten_command(inner, program, path.trim_start())
        })
}

/// Returns the paragraph with which the help of this command begins.
pub(super) fn format_example(program: &str, path: &str) -> String {
    let Some((_, arguments, _)) = PAGES.iter().find(|(name, ..)| *name == path) else { return String::new() };
    let words: Vec<_> = [program, path, arguments].into_iter().filter(|words| !words.is_empty()).collect();
    format!("Example:\n  {}\n\n", words.join(" "))
}

/// Hides an unusual flag, and keeps the first clause of the others' help.
fn shorten_argument(argument: Arg, flags: &str) -> Arg {
    let is_shown = argument.get_long().is_none_or(|long| flags.split(' ').any(|flag| flag == long));
    let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let end = ["; ", ". ", " [", ", for example"].iter().filter_map(|stop| help.find(stop)).min().unwrap_or(help.len());
    argument.help(help[..end].to_owned()).hide(!is_shown).hide_env(true).help_heading(None)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn list_paths(command: &Command, path: &str) -> Vec<String> {
        let inner = command.get_subcommands().flat_map(|inner| list_paths(inner, &format!("{path} {}", inner.get_name())));
        inner.chain([path.to_owned()]).collect()
    }

    #[test]
    fn every_short_help_fits_one_screen_and_begins_with_a_valid_example() {
        for path in list_paths(&Cli::command(), "runner") {
            let program = shorten(Cli::command()).term_width(80);
            let help = program.try_get_matches_from(path.split(' ').chain(["-h"])).unwrap_err().to_string();
            assert!(help.lines().count() <= 24 && help.lines().all(|line| line.chars().count() <= 80), "{help}");
            let example = help.strip_prefix("Example:").expect(&path).split("\n\n").next().unwrap();
            let words = example.split_whitespace().filter(|word| *word != "\\");
            Cli::command().try_get_matches_from(words).unwrap_or_else(|error| panic!("{example}: {error}"));

            let (_, _, flags) = PAGES.iter().find(|page| page.0 == path["runner".len()..].trim()).unwrap();
            assert!(flags.split_whitespace().all(|flag| help.contains(&format!("--{flag}"))), "{flags}: {help}");
        }
    }

    #[test]
    fn init_does_not_offer_the_launcher_that_it_refuses() {
        let render = |name| shorten(Cli::command()).try_get_matches_from(["runner", name, "-h"]).unwrap_err().to_string();
        assert!(render("join").contains("external") && !render("init").contains("external"));
    }

    #[test]
    fn every_command_is_in_one_group() {
        let program = Cli::command();
        let mut commands: Vec<&str> = program.get_subcommands().map(Command::get_name).collect();
        let mut grouped = GROUPS.map(|(_, names)| names).concat();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }
}
