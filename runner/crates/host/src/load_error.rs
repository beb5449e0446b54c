//! The reasons not to use a component, each with its message and its hints.

use std::path::Path;

use super::builtin::Builtin;
use super::interface_name::InterfaceName;
use super::limits::MAX_SIZE;
use super::setting_problem::SettingProblem;
use super::text;
use runner_config::grants::Capability;
use runner_core::message::Message;
use runner_core::policy::PluginFault;
use runner_core::{Problem, message, runner};

/// The contract version that this runner speaks, as messages show it.
pub(super) const CONTRACT: &str = "runner:plugin 0.1";

/// Why a plugin is not used. The messages continue after the plugin's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum LoadError {
    #[error("cannot be read: {0}")]
    Unreadable(String),
    #[error("is not built into this program")]
    NotBuiltIn,
    #[error("is not a file")]
    NotAFile,
    #[error("is an empty file")]
    Empty,
    #[error("is {} large, but a component may have at most {}", text::bytes(*.0), text::bytes(MAX_SIZE))]
    TooLarge(u64),
    #[error("is not the component that the policy pins: its digest is {found}, expected {pinned}")]
    NotPinned { found: String, pinned: String },
    #[error("is not WebAssembly")]
    NotWasm,
    #[error("is WebAssembly in the text format")]
    TextForm,
    #[error("is a core module, not a component")]
    CoreModule,
    #[error("is precompiled code (.cwasm), which could do anything on this machine")]
    Precompiled,
    #[error("is a truncated component: the file ends too early")]
    Truncated,
    #[error("is not a valid component: {0}")]
    Invalid(String),
    #[error("has none of the roles that runner asks for ({0})")]
    NoRole(String),
    #[error("was built for runner:plugin {0}, but this runner supports 0.1")]
    OtherContract(String),
    #[error("imports what it was not granted: {}", .0.join(", "))]
    NotGranted(Vec<String>),
    #[error("has an invalid grant: {0}")]
    GrantNotThere(String),
    #[error("does not fit the contract: {0}")]
    WrongShape(String),
    #[error("cannot be started: it {}", .0.message)]
    DoesNotStart(PluginFault),
    #[error("could not check its settings: it {}", .0.message)]
    SettingsNotChecked(PluginFault),
    #[error("could not describe itself: {}", .0.message)]
    NotDescribed(PluginFault),
    #[error("refuses its settings: {}", problems(.0))]
    BadSettings(Vec<SettingProblem>),
    #[error("has settings that are not a JSON object")]
    SettingsNotAnObject,
    #[error("does not have the role {0}")]
    LacksRole(&'static str),
    #[error("shares its name with another plugin")]
    SameName,
    #[error("could not be loaded: {0}")]
    Internal(String),
}

impl LoadError {
    /// Returns what to do about it, one line each.
    pub(super) fn hints(&self) -> Vec<Message> {
        let one = |hint: &str| vec![Message::from(hint)];
        match self {
            Self::Unreadable(_) | Self::NotAFile => one("give the path of a component: a .wasm file that runner can read"),
            Self::NotBuiltIn => {
                let names: Vec<&str> = Builtin::all().iter().map(|builtin| builtin.name).collect();
                one(&format!("the built-in plugins are {}", names.join(", ")))
            }
            Self::Empty | Self::Truncated => one("build or copy it again, and compare the sizes"),
            Self::TooLarge(_) => one("strip it: a large component is mostly debug information"),
            Self::NotPinned { .. } => vec![
                message!(
                    "`digest` takes the component's digest, which {} prints, and not that of a registry's manifest",
                    runner!(PluginInspect)
                ),
                "if the component has changed, find out who changed it; if that was intended, pin its new digest".into(),
            ],
            Self::NotWasm => one("give a WebAssembly component; a directory is searched for *.wasm only"),
            Self::TextForm => one("convert it to the binary format: `wasm-tools parse plugin.wat -o plugin.wasm`"),
            Self::CoreModule => vec![
                "in Rust, set `linker = \"wasm-component-ld\"` for the target wasm32-unknown-unknown and build again".into(),
                "turn a module with embedded WIT into a component: `wasm-tools component new module.wasm -o plugin.wasm`"
                    .into(),
            ],
            Self::Precompiled => {
                one("give the component that it was compiled from; runner compiles it and caches the result")
            }
            Self::Invalid(_) => {
                one("`wasm-tools validate plugin.wasm` shows where; build components with tools for WASI 0.2, without async")
            }
            Self::NoRole(_) => vec![
                "export at least one of runner:plugin/health-check, /promotion, /notifier (with @0.1.x)".into(),
                "build it for one of the worlds health-check-plugin, promotion-plugin, notifier-plugin".into(),
            ],
            Self::OtherContract(_) => {
                one("build it against this runner's contract, or use a runner that supports the plugin's contract")
            }
            Self::NotGranted(names) => {
                let capabilities: Vec<_> =
                    names.iter().filter_map(|name| InterfaceName::parse(name)?.capability()).collect();
                let mut hints: Vec<_> = Vec::new();
                for hint in capabilities.iter().map(|c| Message::from(to_grant(*c))) {
                    if !hints.contains(&hint) {
                        hints.push(hint);
                    }
                }
                if capabilities.len() < names.len() {
                    let text = "apart from capabilities, a plugin may import only facts, logging, clock and settings of";
                    hints.push(message!(
                        "{text} {CONTRACT}, and an empty WASI 0.2 (cli, clocks, filesystem, io, random, sockets)"
                    ));
                }
                hints.push(message!("see what it asks for with {}", runner!(PluginInspect)));
                hints
            }
            Self::GrantNotThere(_) => {
                one("give this node what the grant names, as the other nodes have it; or correct the grant")
            }
            Self::WrongShape(_) => one("build it against an unchanged wit/plugin.wit"),
            Self::DoesNotStart(fault) | Self::SettingsNotChecked(fault) | Self::NotDescribed(fault) => {
                fault.log.iter().map(|line| message!("it logged: {line}")).collect()
            }
            Self::BadSettings(_) => one("correct the plugin's settings"),
            Self::SettingsNotAnObject => one("write them as `{ \"name\": value, … }`"),
            Self::LacksRole(_) => vec![message!("see its roles with {}", runner!(PluginInspect))],
            Self::SameName => one("give each plugin a name of its own"),
            Self::Internal(_) => Vec::new(),
        }
    }

    /// Returns the error that the operator sees: which plugin, what is wrong, and what to do.
    pub(super) fn of(self, plugin: &str) -> Problem {
        Problem { message: message!("plugin `{plugin}` {self}"), hints: self.hints() }
    }

    /// Whether a grant of a capability would remove the error, or a part of it.
    pub(super) fn lacks_grant(&self) -> bool {
        let Self::NotGranted(imports) = self else { return false };
        imports.iter().any(|import| InterfaceName::parse(import).and_then(|name| name.capability()).is_some())
    }

    /// Does the same as [`Self::of`] for a plugin of the command line. Only a policy can give grants, so the hint is a policy.
    pub(super) fn of_flag(self, plugin: &str, path: &Path) -> Problem {
        let mut grants = Vec::new();
        if let Self::NotGranted(imports) = &self {
            let is_imported = |wanted: &Capability| {
                imports.iter().any(|import| InterfaceName::parse(import).and_then(|it| it.capability()) == Some(*wanted))
            };
            let imported = Capability::ALL.into_iter().filter(is_imported);
            grants.extend(imported.map(|it| format!("{}: {}", it.name(), it.example())));
        }
        let mut problem = self.of(plugin);
        if !grants.is_empty() {
            let source = serde_json::Value::from(path.to_string_lossy());
            problem.hints = vec![
                message!(
                    "only a policy can give grants. Save this line as policy.yaml, put in your own values, and pass that file to \
                     --plugins in the place of the plugin: `{{apiVersion: runner.dev/v1alpha1, kind: JoinPolicy, \
                     metadata: {{name: local}}, spec: {{plugins: [{{source: {source}, grants: {{{}}}}}]}}}}`",
                    grants.join(", ")
                ),
                "that file takes the place of this node's policy; if the node has one, add the entry to it instead".into(),
            ];
        }
        problem
    }
}

/// Joins several errors into one, with all messages and each hint once. Returns `None` if there are no errors.
pub(super) fn join(errors: Vec<Problem>) -> Option<Problem> {
    let mut errors = errors.into_iter();
    let mut all = errors.next()?;
    for error in errors {
        all.message = message!("{}; {}", all.message, error.message);
        for hint in error.hints {
            if !all.hints.contains(&hint) {
                all.hints.push(hint);
            }
        }
    }
    Some(all)
}

/// Returns the hint that says how to grant a capability.
fn to_grant(capability: Capability) -> String {
    let (name, example) = (capability.name(), capability.example());
    format!(
        "it wants to {}; to allow that, add to its grants in the policy file, for example: {name}: {example}",
        capability.wish()
    )
}

fn problems(problems: &[SettingProblem]) -> String {
    /// More problems than this mean a wrong file, not a mistake.
    const SHOWN: usize = 10;
    let shown = problems.iter().take(SHOWN).map(|p| match p.path.as_str() {
        "" => p.message.clone(),
        path => format!("`{path}`: {}", p.message),
    });
    let mut text = shown.collect::<Vec<_>>().join("; ");
    if problems.len() > SHOWN {
        text += &format!("; and {} more", problems.len() - SHOWN);
    }
    text
}

/// Returns an error with all its causes, on one line.
pub(super) fn describe_causes(error: &wasmtime::Error) -> String {
    runner_core::text::one_line(&format!("{error:#}"), super::text::MAX_TEXT)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn bad_settings_name_each_field() {
        let problem = |path: &str, message: &str| SettingProblem { path: path.into(), message: message.into() };
        let error = LoadError::BadSettings(vec![problem("window.min", "is not a version"), problem("", "is too long")]);
        let error = error.of("steady");
        assert_eq!(
            error.message.plain(),
            "plugin `steady` refuses its settings: `window.min`: is not a version; is too long"
        );
    }
}
