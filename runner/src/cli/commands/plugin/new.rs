//! `runner plugin new`

use std::path::PathBuf;

use clap::ValueEnum;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use runner_config::grants::Capability;
use runner_core::Failure;
use runner_devkit::authoring;
use runner_devkit::authoring::{Language, Project};
use runner_host::Role;

use crate::cli::help::program_name::replace_name;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner plugin new`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin's name, in lowercase letters, digits and dashes; also the directory's name, unless --dir is given
    name: String,
    /// The language that it is written in; `cel` and `rego` write rules instead of a program
    #[arg(long, value_enum)]
    lang: Written,
    /// A role that it plays; may be given several times
    #[arg(long = "role", value_name = "ROLE", required = true, value_parser = role())]
    roles: Vec<Role>,
    /// A capability that it may use; may be given several times
    #[arg(long = "capability", value_name = "CAPABILITY", value_parser = capability())]
    capabilities: Vec<Capability>,
    /// The directory, which must be empty or not exist yet [default: NAME]
    #[arg(long)]
    dir: Option<PathBuf>,
}

/// How a plugin is written.
#[derive(Clone, Copy, Debug)]
enum Written {
    /// As a program in this language.
    In(Language),
    /// As rules for the reference plugin `cel-rules`.
    Rules,
    /// As rules for the reference plugin `rego`.
    Rego,
}

impl ValueEnum for Written {
    fn value_variants<'a>() -> &'a [Self] {
        const ALL: [Written; 8] = {
            let [a, b, c, d, e, f] = Language::ALL;
            [
                Written::In(a),
                Written::In(b),
                Written::In(c),
                Written::In(d),
                Written::In(e),
                Written::In(f),
                Written::Rules,
                Written::Rego,
            ]
        };
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::In(language) => language.to_possible_value(),
            Self::Rules => Some(PossibleValue::new("cel").help("CEL, Kubernetes' expression language; needs no compiler")),
            Self::Rego => {
                Some(PossibleValue::new("rego").help("Rego, the language of Open Policy Agent; needs no compiler"))
            }
        }
    }
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    let dir = args.dir.unwrap_or_else(|| PathBuf::from(&args.name));
    let (mut roles, mut capabilities) = (args.roles, args.capabilities);
    roles.sort();
    roles.dedup();
    capabilities.sort();
    capabilities.dedup();
    let (files, next) = match args.lang {
        Written::In(language) => {
            let project = Project { dir: dir.clone(), name: args.name.clone(), language, roles, capabilities };
            (authoring::create(&project), "runner plugin build && runner plugin test .")
        }
        Written::Rules if !capabilities.is_empty() => {
            return Err(Failure::bad_input(
                "--capability: rules in CEL take `requests` and `objects` in their settings instead",
            ));
        }
        Written::Rego if !capabilities.is_empty() => {
            return Err(Failure::bad_input("--capability: rules in Rego see only the facts and their data"));
        }
        Written::Rego => (runner_devkit::authoring::create_rego_rules(&args.name, &dir, &roles), "runner plugin test ."),
        Written::Rules => (authoring::create_rules(&args.name, &dir, &roles), "runner plugin test ."),
    };
    let files = files.map_err(Failure::bad_input)?;
    let shown = dir.display();
    match context.global.output {
        Output::Text => {
            context.printer.say(&format!("created {} in {shown}:", args.name));
            files.iter().for_each(|file| context.printer.say(&format!("  {}", file.display())));
            let next = replace_name(next, context.defaults.get_program_name());
            context.printer.say_verbatim(&format!("next: cd {shown} && {next}"));
        }
        Output::Json => {
            let shown = serde_json::json!({ "folder": dir, "files": files });
            let _ = context.printer.data(&shown.to_string());
        }
    }
    Ok(ExitStatus::Success)
}

fn role() -> impl TypedValueParser<Value = Role> {
    let named = |name: String| Role::ALL.into_iter().find(|role| role.name() == name);
    PossibleValuesParser::new(Role::ALL.map(Role::name)).try_map(move |name| named(name).ok_or("it is not a role"))
}

fn capability() -> impl TypedValueParser<Value = Capability> {
    let named = |name: String| Capability::of_name(&name).ok_or("it is not a capability");
    PossibleValuesParser::new(Capability::ALL.map(Capability::name)).try_map(named)
}
