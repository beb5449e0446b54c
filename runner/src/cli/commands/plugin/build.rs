//! `runner plugin build`

use std::path::PathBuf;

use runner_core::Failure;
use runner_devkit::authoring;
use runner_devkit::authoring::Project;

use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner plugin build`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The project's directory
    #[arg(default_value = ".")]
    dir: PathBuf,
    /// Where to write the component [default: build/NAME.wasm in the project]
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
    /// Fetch nothing: say what is missing instead of installing it
    #[arg(long)]
    offline: bool,
}

pub(super) fn run(args: &Args, context: &Context) -> CommandResult {
    let project = Project::load(&args.dir).map_err(Failure::bad_input)?;
    let printer = &context.printer;
    let say = |line: &str| printer.say_verbatim(line);
    args.to.iter().try_for_each(|path| crate::cli::invocation::output_file::COMPONENT.check_replaceable(path))?;
    let place = args.to.clone().unwrap_or_else(|| project.component());
    let built = authoring::build(&project, &place, args.offline, context.defaults.plugin_cache().as_deref(), &say)
        .map_err(Failure::bad_input)?;
    let shown = match context.global.output {
        Output::Text => built.description.render_text(&context.renderer),
        Output::Json => format!("{:#}", built.description.render_json(&context.renderer)),
    };
    printer.say(&format!(
        "built in {:.1} s, compiled in {:.1} s; the compiled code is cached",
        built.took.as_secs_f64(),
        built.compiled.as_secs_f64()
    ));
    let _ = printer.data(shown.trim_end());
    Ok(ExitStatus::Success)
}
