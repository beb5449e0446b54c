//! `runner completion` and `runner man`: the command line as shells and `man` read it. `docs/reference/cli.md` is its third form.

use std::fs;
use std::path::PathBuf;

use clap_complete::Shell;
use runner_core::Failure;

use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

#[cfg(test)]
mod examples;
#[cfg(test)]
mod page;

/// Arguments of `runner completion`.
#[derive(Debug, clap::Args)]
pub(crate) struct CompletionArgs {
    /// The shell that the script is for
    shell: Shell,
}

/// Arguments of `runner man`.
#[derive(Debug, clap::Args)]
pub(crate) struct ManArgs {
    /// The directory for the pages; it is created if it does not exist
    folder: PathBuf,
}

/// Prints the script for this command line to stdout.
pub(crate) fn completion(args: &CompletionArgs, mut command: clap::Command, context: &Context) -> CommandResult {
    let mut script = Vec::new();
    let name = context.defaults.get_program_name();
    clap_complete::generate(args.shell, &mut command, name, &mut script);
    let _ = context.printer.data(String::from_utf8_lossy(&script).trim_end());
    Ok(ExitStatus::Success)
}

/// Prints what `--version` prints.
pub(crate) fn version(command: &clap::Command, context: &Context) -> ExitStatus {
    let text = match context.global.output {
        Output::Text => command.render_version().trim_end().to_owned(),
        Output::Json => serde_json::json!({ "name": command.get_name(), "version": command.get_version() }).to_string(),
    };
    let _ = context.printer.data(&text);
    ExitStatus::Success
}

/// Writes one page for each command, named as `man` looks for it (`runner-join.1`). Pages of that name are replaced.
pub(crate) fn man(args: &ManArgs, command: clap::Command) -> CommandResult {
    let written =
        fs::create_dir_all(&args.folder).and_then(|()| clap_mangen::generate_to(without_values(command), &args.folder));
    written.map_err(|error| Failure::bad_input(format!("cannot write the pages to {}: {error}", args.folder.display())))?;
    Ok(ExitStatus::Success)
}

/// Leaves out the values that this machine's environment gives to flags.
fn without_values(command: clap::Command) -> clap::Command {
    command.mut_args(|arg| arg.hide_env_values(true)).mut_subcommands(without_values)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::cli::command;
    use runner_policy::defaults::Defaults;

    /// The columns of a help text on the page.
    const WIDTH: usize = 110;

    fn built_in() -> clap::Command {
        let mut command = without_values(command(&Defaults::built_in())).term_width(WIDTH).disable_help_subcommand(true);
        command.build();
        command
    }

    #[test]
    fn the_committed_reference_is_current() {
        let text = page::render(&built_in());
        let there = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/cli.md");
        if std::env::var_os("RUNNER_BLESS").is_some() {
            fs::write(&there, &text).expect("the page can be written");
        }
        let committed = fs::read_to_string(&there).unwrap_or_default();
        assert!(committed == text, "docs/reference/cli.md is out of date: run this test with RUNNER_BLESS=1");
    }

    #[test]
    fn every_command_has_a_page_and_every_shell_a_script() {
        let folder = tempfile::tempdir().expect("a folder");
        clap_mangen::generate_to(built_in(), folder.path()).expect("they can be written");
        let join = fs::read_to_string(folder.path().join("runner-join.1")).expect("the page of `runner join`");
        assert!(join.contains("learner") && join.contains(r"\-\-plugins"), "{join}");
        assert!(folder.path().join("runner-plugin-test.1").exists());
        for shell in <Shell as clap::ValueEnum>::value_variants() {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut built_in(), "runner", &mut script);
            assert!(String::from_utf8_lossy(&script).contains("kubeadm-join"), "{shell}");
        }
    }
}
