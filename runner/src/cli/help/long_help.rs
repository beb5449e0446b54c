//! `--help`, which begins with an example, and leaves the rare flags to the manual pages.

use clap::{Arg, Command};

use super::short_help::format_example;

/// The flags that few clusters need, or that a message names where it is needed.
const RARE_FLAGS: &str = "metrics-file store \
    cacert cert key user password-file trusted-ca-file cert-file key-file peer-trusted-ca-file peer-cert-file peer-key-file \
    kubernetes node-name mark-control-plane ignore-api-endpoint lenient-config kubeadm-defaults \
    peer-port client-port peer-url client-url metrics-url supervise plugin-failure \
    max-lag stability lock-timeout stale-learner silent-learner learner-timeout start-timeout stall-timeout approval-timeout \
    etcd-version manifests-dir kubelet-config unit-name unit-dir from-data \
    discovery-file discovery-token discovery-token-unsafe-skip-ca-verification tls-bootstrap-token cri-socket apiserver-bind-port \
    ignore-static-pod ignore-node-not-ready node-timeout for-other-node \
    after-removal only-here give-up-recovery bump-revision ignore-member";

/// The commands that have few flags, or whose flags only share a name with a rare one, such as the `--key` of a signature.
const COMPLETE_COMMANDS: [&str; 4] = ["certs", "demo", "plugin", "profile"];

/// Which flags the help lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    Common,
    All,
}

/// Returns which flags this invocation's help lists, or `None` if it prints no help.
pub(crate) fn find_request() -> Option<Detail> {
    let has_any = |words: [&str; 2]| std::env::args_os().any(|argument| words.iter().any(|word| argument == *word));
    let detail = if has_any(["-v", "--verbose"]) { Detail::All } else { Detail::Common };
    has_any(["--help", "help"]).then_some(detail)
}

/// Arranges the help of every command. What the commands accept stays the same.
pub(crate) fn arrange(program: Command, detail: Detail) -> Command {
    let name = program.get_name().to_owned();
    program.mut_subcommands(|command| {
        let path = command.get_name().to_owned();
        let detail = if COMPLETE_COMMANDS.contains(&path.as_str()) { Detail::All } else { detail };
        arrange_command(command, &name, &path, detail)
    })
}

fn arrange_command(command: Command, program: &str, path: &str, detail: Detail) -> Command {
    let is_rare = |argument: &Arg| {
        detail == Detail::Common && argument.get_long().is_some_and(|long| RARE_FLAGS.split(' ').any(|rare| rare == long))
    };
    let mut template =
        format_example(program, path) + "{about-with-newline}\n{usage-heading} {usage}\n\n{all-args}{after-help}";
    if command.get_arguments().any(is_rare) {
        let page = path.replace(' ', "-");
        template += &format!(
            "\n\nAll flags, such as those for certificates and time limits:\n  {program} {path} --help -v\n  man {program}-{page}"
        );
    }
    command
        .help_template(template)
        .mut_args(|argument| if is_rare(&argument) { argument.hide(true) } else { argument })
        .mut_subcommands(|inner| {
            let path = format!("{path} {}", inner.get_name());
            arrange_command(inner, program, &path, detail)
        })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn render(detail: Detail, words: &str) -> String {
        arrange(Cli::command(), detail).try_get_matches_from(words.split(' ')).unwrap_err().to_string()
    }

    #[test]
    fn the_help_begins_with_an_example_and_shows_a_rare_flag_only_on_request() {
        let common = render(Detail::Common, "runner join --help");
        assert!(common.starts_with("Example:\n  runner join --"), "{common}");
        assert!(common.contains("--plugins <") && !common.contains("--stall-timeout <"), "{common}");
        assert!(render(Detail::All, "runner join --help -v").contains("--stall-timeout <"));
        assert!(render(Detail::Common, "runner plugin add --help").contains("--key <"));
    }

    #[test]
    fn every_rare_flag_exists() {
        let program = Cli::command();
        let commands = program.get_subcommands().chain([&program]);
        let flags: Vec<_> = commands.flat_map(Command::get_arguments).filter_map(Arg::get_long).collect();
        assert_eq!(Vec::from_iter(RARE_FLAGS.split(' ').filter(|rare| !flags.contains(rare))), [""; 0]);
    }
}
