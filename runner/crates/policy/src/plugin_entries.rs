//! Converts the plugin entries of policies and profiles for a run: resolves their sources, and converts numbers into the
//! host's types.

use std::path::{Path, PathBuf};

use runner_config::grants::{Grants, SecretSource};
use runner_config::policy::{self, Diagnostic, PolicyFile};
use runner_core::Failure;
use runner_core::cluster::requirement::PolicyId;
use runner_core::policy::Waiver;
use runner_host as plugins;
use runner_host::Limits;
use runner_supply::{Digest, Resolved, Store};

use super::chosen_plugin::ChosenPlugin;
use super::resolver;
use super::rule_files::RuleFiles;
use crate::paths::{absolute, locate_component};

/// Returns what a policy grants the plugin in this file.
pub fn granted(policy: &Path, component: &Path, store: Option<&Store>) -> Result<Grants, Failure> {
    let file = PolicyFile::read(&absolute(policy.to_owned())).map_err(Failure::bad_input)?;
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| absolute(path.to_owned()));
    let of_file = |plugin: &&policy::Plugin| real(&locate_component(file.folder(), &plugin.source.0)) == real(component);
    let of_folder = |plugin: &&policy::Plugin| {
        let folder = real(&file.folder().join(&plugin.source.0));
        folder.is_dir() && real(component).parent() == Some(&folder)
    };
    let of_store = |plugin: &&policy::Plugin| {
        let found = resolver::resolve_entry(plugin, file.folder(), store);
        found.iter().flatten().any(|resolved| real(&resolved.path) == real(component))
    };
    let plugins = &file.policy.spec.plugins;
    let found = plugins.iter().find(of_file).or_else(|| plugins.iter().find(of_folder));
    let plugin = found.or_else(|| plugins.iter().find(of_store)).ok_or_else(|| {
        let text = format!("{} has no plugin whose source is {}", policy.display(), component.display());
        Failure::bad_input(text).hint("a plugin that is not in the policy is granted nothing")
    })?;
    Ok(from_folder(plugin.grants.clone(), file.folder()))
}

/// A plugin of a policy, with the number of its entry and its component's digest.
pub struct Entry {
    pub index: usize,
    pub plugin: ChosenPlugin,
    pub digest: String,
}

/// Returns a policy's plugins in the order of the file, and its id. An entry that cannot be read leaves the others as they are, and
/// makes the digest one that no whole policy has.
///
/// A plugin from the store is used as it was accepted, or not at all.
pub fn read_entries(
    file: &PolicyFile,
    rule_files: RuleFiles<'_>,
    store: Option<&Store>,
) -> Result<(Vec<Result<Entry, Diagnostic>>, PolicyId), Diagnostic> {
    read_entries_with(file, rule_files, &|index, plugin| list_of_node(file, index, plugin, store))
}

/// An entry's components with their digests, before anything of the entry is applied to them.
pub(super) type Components = Result<Vec<(ChosenPlugin, Digest)>, Diagnostic>;

/// Returns the components that the entry with this number names on this node.
pub(super) fn list_of_node(file: &PolicyFile, index: usize, plugin: &policy::Plugin, store: Option<&Store>) -> Components {
    let found = components(file.folder(), plugin, store, &|key, what| file.plugin_diagnostic(index, key, what))?;
    let convert = |resolved: Resolved| {
        let digest = resolved.digest;
        (ChosenPlugin::resolved(resolved), digest)
    };
    Ok(found.into_iter().map(convert).collect())
}

/// Does the same as [`read_entries`] with the components that `list_components` finds for each entry.
pub(super) fn read_entries_with(
    file: &PolicyFile,
    rule_files: RuleFiles<'_>,
    list_components: &dyn Fn(usize, &policy::Plugin) -> Components,
) -> Result<(Vec<Result<Entry, Diagnostic>>, PolicyId), Diagnostic> {
    let (mut entries, mut content) = (Vec::new(), file.to_canonical_json()?);
    for (index, plugin) in file.policy.spec.plugins.iter().enumerate() {
        let at = |key: &str, what: String| file.plugin_diagnostic(index, key, what);
        let read = |(plain, digest): (ChosenPlugin, Digest)| {
            let digest = digest.to_string();
            let mut plugin = ChosenPlugin { metrics: plugin.list_queries(), ..applied(file.folder(), plugin, plain) };
            if let serde_json::Value::Object(settings) = &mut plugin.settings {
                plugin.rule_files = rule_files.inline(&plugin.path, settings).map_err(|what| at("settings", what))?;
            }
            Ok(Entry { index, plugin, digest })
        };
        match list_components(index, plugin) {
            Ok(found) => entries.extend(found.into_iter().map(read)),
            Err(diagnostic) => entries.push(Err(diagnostic)),
        }
    }
    for entry in &mut entries {
        let Ok(Entry { index, plugin, digest }) = entry else {
            content.push_str("\nunread");
            continue;
        };
        if !plugin.rule_files.is_empty() {
            plugin.settings.sort_all_objects();
            content.push_str(&format!("\n{index} {}", plugin.settings));
        }
        // A built-in plugin counts by its name, so that the policy is the same after an upgrade of runner.
        if !plugins::Builtin::is_source(&plugin.path) {
            content.push_str(&format!("\n{index} {} {digest}", plugin.name));
        }
    }
    Ok((entries, PolicyId::new(file.policy.metadata.name.0.clone(), Digest::of(content.as_bytes()).to_string())))
}

/// Returns the component files of an entry: one file, or those of a folder. Sources are relative to `folder`; `at`
/// creates a diagnostic for one of the entry's keys.
pub fn components(
    folder: &Path,
    plugin: &policy::Plugin,
    store: Option<&Store>,
    at: &dyn Fn(&str, String) -> Diagnostic,
) -> Result<Vec<Resolved>, Diagnostic> {
    let found = resolver::resolve_entry(plugin, folder, store).map_err(|failure| {
        let mut diagnostic = at("source", failure.message.quote());
        diagnostic.hints = failure.problem.hints;
        diagnostic
    })?;
    let own =
        [("name", plugin.name.is_some()), ("digest", plugin.digest.is_some()), ("settings", !plugin.settings.is_empty())];
    if found.len() > 1
        && let Some((key, _)) = own.into_iter().find(|(_, given)| *given)
    {
        let path = locate_component(folder, &plugin.source.0);
        let what =
            format!("the directory {} holds {} components, but this key is for a single one", path.display(), found.len());
        let mut diagnostic = at(key, what);
        diagnostic.hints.push("write a separate entry for each such component, with its file as the source".into());
        return Err(diagnostic);
    }
    Ok(found)
}

/// Applies an entry to its plugin. Paths in the grants are relative to `folder`.
pub fn applied(folder: &Path, plugin: &policy::Plugin, plain: ChosenPlugin) -> ChosenPlugin {
    ChosenPlugin {
        name: plugin.name.as_ref().map_or(plain.name, |name| name.0.clone()),
        settings: plugin.settings.clone().into(),
        failure_policy: plugin.failure_policy.map(|policy| policy.0),
        limits: convert_limits(&plugin.limits),
        grants: from_folder(plugin.grants.clone(), folder),
        // The entry's own digest comes first. If it differs from the accepted one, loading the plugin reports that.
        digest: plugin.digest.as_ref().map(|digest| digest.0.clone()).or(plain.digest),
        mode: plugin.mode.0,
        order: plugin.order,
        waivers: plugin.waivers.iter().map(waiver).collect(),
        triggers: plugin.triggers(),
        ..plain
    }
}

pub(crate) fn convert_limits(given: &policy::Limits) -> Limits {
    let usual = Limits::default();
    Limits {
        cpu: given.cpu.map_or(usual.cpu, |span| span.0),
        wall: given.wall.map_or(usual.wall, |span| span.0),
        memory: given.memory.map_or(usual.memory, |amount| amount.0),
        bytes: given.bytes.map_or(usual.bytes, |amount| amount.0),
        ..usual
    }
}

fn waiver(given: &policy::Waiver) -> Waiver {
    Waiver {
        code: given.code.0.clone(),
        member: given.member.clone(),
        until: given.until.map(|until| until.0),
        reason: given.reason.0.clone(),
    }
}

/// Makes the grants' paths absolute; they are relative to the folder of the file. The run may be resumed from another
/// folder.
fn from_folder(mut grants: Grants, folder: &Path) -> Grants {
    // A grant covers every path that begins with it, so its folder must not contain `..`.
    let given = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let folder = given.canonicalize().unwrap_or_else(|_| given.to_owned());
    let place = |path: &mut PathBuf| *path = absolute(folder.join(&*path));
    for grant in &mut grants.http {
        grant.ca_file.iter_mut().chain(&mut grant.cert_file).chain(&mut grant.key_file).for_each(place);
    }
    let credentials = grants.http.iter_mut().filter_map(|grant| grant.proxy_credentials.as_mut());
    for source in grants.secrets.values_mut().chain(credentials) {
        if let SecretSource::File(path) = source {
            place(path);
        }
    }
    if let Some(probes) = &mut grants.probes {
        probes.fsync.iter_mut().chain(&mut probes.disk_space).chain(&mut probes.certificates).for_each(place);
    }
    grants
}
