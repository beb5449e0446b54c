//! Descriptions of plugin files, as `runner plugin inspect` shows them.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_core::message::{Message, Renderer};
use serde::Serialize;
use serde_json::{Value, json};

use super::components::Compiled;
use super::config::PluginConfig;
use super::interface_name::{Granted, InterfaceName};
use super::load;
use super::load_error::LoadError;
use super::role::Role;
use super::source::{PluginSource, digest_text};
use super::text;
use runner_config::capabilities::{CapabilityProvider, NoCapabilities};
use runner_config::grants::{Capability, Grants};
use runner_core::Problem;
use runner_core::event::{EventSink, NullSink};

/// A component file: its roles, what it imports, and whether this runner would use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ComponentReport {
    /// The path of the file.
    pub path: PathBuf,
    /// The digest of its bytes, `sha256:…`.
    pub digest: String,
    /// Its size in bytes.
    pub size: u64,
    /// The version of the contract that it was built against, or `None` if it uses nothing of the contract.
    pub contract: Option<String>,
    /// Its roles; empty if it is not a plugin.
    pub roles: Vec<Role>,
    /// The names of everything that it imports: what it asks for.
    pub imports: Vec<String>,
    /// The capabilities that it imports. Unless they are optional, they must be granted, or the plugin is not loaded.
    pub capabilities: Vec<Capability>,
    /// Those of its capabilities that need a grant only if its settings use them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub optional_capabilities: Vec<Capability>,
    /// What is granted to it, each entry the end of a sentence, or `None` if no grants were considered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub granted: Option<Vec<String>>,
    /// Whether it checks its settings when it is loaded.
    pub checks_settings: bool,
    /// Whether it imports WASI. It gets no sockets, no environment, and no files but the time zones.
    pub wasi: bool,
    /// The functions and resources of the contract that it imports and this runner lacks. It fails if it calls one of
    /// these.
    pub missing: Vec<String>,
    /// Why this runner would not use it; empty if it would. The settings are not considered.
    #[serde(skip)]
    pub refusals: Vec<Refusal>,
}

/// A reason not to use a component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The reason, as the end of a sentence that begins with the plugin's name.
    pub reason: String,
    /// What to do about it, one line each.
    pub hints: Vec<Message>,
}

impl ComponentReport {
    /// Adds what is granted to the component. A capability that it imports without a grant becomes a reason not to use
    /// it, unless it is optional.
    #[must_use]
    pub fn with_grants(mut self, grants: &Grants) -> Self {
        let lacking = |import: &&String| {
            InterfaceName::parse(import)
                .and_then(|interface| interface.capability())
                .is_some_and(|wanted| !grants.has(wanted) && !self.optional_capabilities.contains(&wanted))
        };
        let lacking: Vec<_> = self.imports.iter().filter(lacking).cloned().collect();
        if !lacking.is_empty() {
            let error = LoadError::NotGranted(lacking);
            self.refusals.push(Refusal { reason: error.to_string(), hints: error.hints() });
        }
        self.granted = Some(grants.sentences());
        self
    }
}

/// Describes a component file. Compiles, links and instantiates the component once, but asks it nothing and does not
/// let it check its settings.
///
/// Blocks, for seconds if the component is large. Keeps the compiled code in `cache_dir`, if that can be used.
/// May still be called from inside an async runtime.
///
/// # Errors
///
/// Fails if the file cannot be read or is not a component. A component that this runner would not use is described,
/// with the reasons.
pub fn inspect(path: impl AsRef<Path>, cache_dir: Option<&Path>) -> Result<ComponentReport, Problem> {
    let source = PluginSource { path: path.as_ref().to_owned(), name: None };
    let compiled = Compiled::read(&source, cache_dir)?;
    let internal = |e: String| LoadError::Internal(e).of(&source.name());
    let mut refusals = compiled.interface.refusals(Granted::Looking);
    let mut missing = Vec::new();
    if refusals.is_empty() {
        match try_start(&compiled, PluginConfig::new(source.clone())).map_err(internal)? {
            Ok(names) => missing = names,
            Err(error) => refusals.push(error),
        }
    }
    Ok(describe(source.path, compiled, missing, refusals))
}

/// Instantiates the component on a separate thread, because the current thread may belong to a runtime that does not
/// allow it to block.
fn try_start(compiled: &Compiled, config: PluginConfig) -> Result<Result<Vec<String>, LoadError>, String> {
    let sink: Arc<dyn EventSink<Message>> = Arc::new(NullSink);
    let provider: Arc<dyn CapabilityProvider> = Arc::new(NoCapabilities);
    let start = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().map_err(|e| e.to_string())?;
        let started = runtime.block_on(load::link_and_instantiate(compiled, &config, Granted::Looking, &provider, &sink));
        Ok(started.map(|(_, missing)| missing))
    };
    let ended = std::thread::scope(|scope| scope.spawn(start).join());
    ended.unwrap_or_else(|_| Err("the thread that loads it panicked".to_owned()))
}

fn describe(path: PathBuf, compiled: Compiled, missing: Vec<String>, refusals: Vec<LoadError>) -> ComponentReport {
    let Compiled { interface, digest, size, .. } = compiled;
    ComponentReport {
        path,
        digest: digest_text(&digest),
        size: size as u64,
        contract: interface.contract.map(|(major, minor, patch)| format!("{major}.{minor}.{patch}")),
        capabilities: interface.list_capabilities(),
        optional_capabilities: interface.list_optional(&serde_json::Value::Null),
        roles: interface.roles,
        granted: None,
        imports: interface.imports,
        checks_settings: interface.configuration,
        wasi: interface.wasi,
        missing,
        refusals: refusals.into_iter().map(|r| Refusal { reason: r.to_string(), hints: r.hints() }).collect(),
    }
}

/// Explains an import of the contract, or of WASI, to the operator.
fn meaning(import: &str) -> &'static str {
    let Some((path, _)) = import.split_once('@') else { return "unknown to this runner" };
    if let Some(capability) = InterfaceName::parse(import).and_then(|interface| interface.capability()) {
        return capability.meaning();
    }
    match path {
        "runner:plugin/facts" => "the cluster as runner observed it",
        "runner:plugin/change" => "the change of the members that it is asked about",
        "runner:plugin/logging" => "log messages for the operator",
        "runner:plugin/clock" => "the time of the call",
        "runner:plugin/settings" => "its own settings",
        "runner:plugin/failures" => "why a request to a capability failed",
        path if path.starts_with("wasi:") => "WASI",
        _ => "unknown to this runner",
    }
}

impl ComponentReport {
    /// Returns the description as a JSON object.
    pub fn render_json(&self, renderer: &dyn Renderer) -> Value {
        let render = |refusal: &Refusal| json!({ "reason": refusal.reason, "hints": renderer.render_all(&refusal.hints) });
        let mut document = json!(self);
        document["refusals"] = self.refusals.iter().map(render).collect();
        document
    }

    /// Returns the description for a terminal.
    pub fn render_text(&self, renderer: &dyn Renderer) -> String {
        fmt::from_fn(|f| self.write(f, renderer)).to_string()
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, renderer: &dyn Renderer) -> fmt::Result {
        writeln!(f, "{}", self.path.display())?;
        writeln!(f, "  digest    {}", self.digest)?;
        writeln!(f, "  size      {}", text::bytes(self.size))?;
        match &self.contract {
            Some(version) => writeln!(f, "  contract  runner:plugin {version}")?,
            None => writeln!(f, "  contract  none")?,
        }
        let settings =
            if self.checks_settings { "checked by the plugin when it is loaded" } else { "not checked by the plugin" };
        writeln!(f, "  settings  {settings}")?;
        block(f, "roles", self.roles.iter().map(|role| format!("{role}: {}", role.question())))?;
        let (wasi, others): (Vec<_>, Vec<_>) = self.imports.iter().partition(|name| name.starts_with("wasi:"));
        let world = (!wasi.is_empty())
            .then(|| format!("WASI, {} interfaces: no files but time zones, no sockets, no environment", wasi.len()));
        block(f, "imports", others.iter().map(|name| format!("{name}: {}", meaning(name))).chain(world))?;
        if !self.capabilities.is_empty() {
            writeln!(f, "\nIt wants to")?;
            for capability in &self.capabilities {
                let note = if self.optional_capabilities.contains(capability) { "optional: " } else { "" };
                writeln!(f, "  {note}{}", capability.wish())?;
            }
        }
        match self.granted.as_deref() {
            None => {}
            Some([]) => writeln!(f, "\nNothing is granted to it.")?,
            Some(sentences) => {
                writeln!(f, "\nIt may")?;
                sentences.iter().try_for_each(|sentence| writeln!(f, "  {sentence}"))?;
            }
        }
        if !self.missing.is_empty() {
            writeln!(f, "\nThe plugin {}.", load::newer(&self.missing))?;
        }
        if self.refusals.is_empty() {
            let needs_grants = self.capabilities.iter().any(|capability| !self.optional_capabilities.contains(capability));
            return match self.granted.is_none() && needs_grants {
                true => writeln!(f, "\nThis runner can use it after a policy file grants it these capabilities."),
                false => writeln!(f, "\nThis runner can use it."),
            };
        }
        for refused in &self.refusals {
            writeln!(f, "\nThis runner refuses it: the plugin {}.", refused.reason)?;
            renderer.render_all(&refused.hints).iter().try_for_each(|hint| writeln!(f, "hint: {hint}"))?;
        }
        Ok(())
    }
}

fn block(f: &mut fmt::Formatter<'_>, title: &str, lines: impl Iterator<Item = String>) -> fmt::Result {
    let mut lines = lines.peekable();
    if lines.peek().is_none() {
        return writeln!(f, "  {title:<8}  none");
    }
    for (i, line) in lines.enumerate() {
        writeln!(f, "  {:<8}  {line}", if i == 0 { title } else { "" })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::WithoutFlags;

    use super::*;

    #[test]
    fn it_reads_like_sentences() {
        let description = ComponentReport {
            path: "plugins/window.wasm".into(),
            digest: "sha256:00".into(),
            size: 41_984,
            contract: Some("0.1.0".into()),
            roles: vec![Role::HealthCheck],
            capabilities: vec![Capability::Http, Capability::Random],
            optional_capabilities: vec![Capability::Random],
            granted: None,
            imports: vec!["runner:plugin/facts@0.1.0".into(), "wasi:io/poll@0.2.6".into(), "wasi:http/types@0.2.6".into()],
            checks_settings: true,
            wasi: true,
            missing: vec![],
            refusals: vec![Refusal {
                reason: "imports what it was not granted: wasi:http/types@0.2.6".into(),
                hints: vec!["drop it".into()],
            }],
        };
        insta::assert_snapshot!(description.render_text(&WithoutFlags), @r"
        plugins/window.wasm
          digest    sha256:00
          size      41 KiB
          contract  runner:plugin 0.1.0
          settings  checked by the plugin when it is loaded
          roles     health-check: is the cluster healthy enough for this node to join?
          imports   runner:plugin/facts@0.1.0: the cluster as runner observed it
                    WASI, 2 interfaces: no files but time zones, no sockets, no environment

        It wants to
          send HTTP requests (to the hosts that you grant)
          optional: get random bytes (recorded with the run)

        This runner refuses it: the plugin imports what it was not granted: wasi:http/types@0.2.6.
        hint: drop it
        ");
    }
}
