//! `runner kubeadm`, and a link named `kubeadm`. It takes none of runner's flags, so it runs before they are parsed.

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use runner_core::Failure;
use runner_kubeadm::shim::{Route, choose_route, real};

const NAME: &str = "kubeadm";

pub(crate) const DETAILS: &str = "\
A control-plane join with stacked etcd becomes `runner kubeadm-join`, under this node's policy. Every other call is the real \
kubeadm's, with the same arguments, output and exit status. A link named kubeadm that leads to this program does the same.

The real kubeadm is the one in RUNNER_KUBEADM, else the first kubeadm.real or kubeadm beside the link or on the PATH. runner's \
own settings come from its variables, the profile and the policy.";

/// Arguments of `runner kubeadm`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Args {
    /// kubeadm's arguments
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

/// Returns the arguments for kubeadm, if this process's words are a call of it. A lone request for help is about runner's command.
pub(crate) fn find_arguments(words: &[OsString]) -> Option<&[OsString]> {
    match words {
        [called, arguments @ ..] if Path::new(called).file_name().is_some_and(|name| name == NAME) => Some(arguments),
        [_, _, only] if only == "-h" || only == "--help" => None,
        [_, command, arguments @ ..] if command == NAME => Some(arguments),
        _ => None,
    }
}

/// Replaces this process with the one that handles the call. `called` is its first word, and `program` its own name.
pub(crate) fn run(called: &Path, arguments: &[OsString], program: &str) -> Result<ExitCode, Failure> {
    let kubeadm = real::find(called)?;
    let cannot_run = |error: io::Error| Failure::bad_input(format!("cannot run {}: {error}", kubeadm.path.display()));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(cannot_run)?;
    let route = runtime.block_on(choose_route(&kubeadm.path, arguments))?;
    // This ends a kubeadm that was only asked a question.
    drop(runtime);

    let pass_on =
        |words: &[OsString]| Command::new(&kubeadm.path).args(words).env(real::TRIED_VARIABLE, &kubeadm.tried).exec();
    let error = match route {
        Route::Kubeadm => pass_on(arguments),
        Route::KubeadmWith(arguments) => pass_on(&arguments),
        Route::Join(arguments) => {
            let mut own = Command::new(std::env::current_exe().map_err(cannot_run)?);
            own.arg0(program)
                .args(["kubeadm-join", "--lenient-config", "--kubeadm"])
                .arg(&kubeadm.path)
                .args(arguments)
                .exec()
        }
        Route::Failed(output) => {
            let _ = io::stdout().write_all(&output.stdout);
            let _ = io::stderr().write_all(&output.stderr);
            return Ok(output
                .status
                .code()
                .and_then(|code| u8::try_from(code).ok())
                .map_or(ExitCode::FAILURE, ExitCode::from));
        }
    };
    Err(cannot_run(error))
}

/// Refuses a call that was parsed as runner's, because one of runner's flags came first.
pub(crate) fn refuse_flags() -> Failure {
    Failure::bad_input("kubeadm must be the first argument, as all others are kubeadm's")
        .hint("give runner's settings as variables, such as RUNNER_PROFILE, RUNNER_POLICY and RUNNER_LABELS")
}
