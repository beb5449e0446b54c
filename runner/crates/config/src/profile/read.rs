//! Reads profiles, and checks what the types cannot express.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use runner_core::{message, runner};

use super::certificates::CertificateFiles;
use super::model::{Profile, name_in_program};
use crate::document::{Diagnostic, Format, Location, Node};
use crate::policy::{Backup, metrics};
use crate::{protected_file, trust};

const FORMAT: Format = Format::new("profile");

/// A profile, and the file that it was read from.
#[derive(Clone, Debug, PartialEq)]
pub struct ProfileFile {
    /// The file. For a profile that is built into a program, this is the name that messages use.
    pub path: PathBuf,
    /// The profile.
    pub profile: Profile,
    document: Node,
}

impl ProfileFile {
    /// Reads a profile. The file must belong to root or the user, and no other user may be able to write it. Does not
    /// open the plugins that it names.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place, or why the file is not trusted.
    pub fn read(path: &Path) -> Result<Self, Diagnostic> {
        Self::of_bytes(path, &protected_file::read(&FORMAT, path)?)
    }

    /// Reads a profile from its text, without checking its owner. `path` is what messages call the file; plugins'
    /// sources are relative to its folder.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the text, with its place.
    pub fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        let document = FORMAT.toml(path, bytes)?;
        let begin = |m: Diagnostic| match m.what.starts_with("`apiVersion` is missing") {
            true => m.hint("a profile begins with `apiVersion = \"runner.dev/v1alpha1\"` and `name = \"…\"`"),
            false => m,
        };
        let mut profile: Profile = document.decode(path).map_err(begin).map_err(trust::offer_brackets)?;
        trust::complete_entries(&mut profile.trust, &document, path)?;
        CertificateFiles::check(&document, path)?;
        metrics::check(&profile.plugins, |keys, what| document.diagnostic(path, keys, what))?;
        let file = Self { path: path.to_owned(), profile, document };
        file.check()?;
        Ok(file)
    }

    /// Returns the profile's folder. Plugins' sources are relative to it.
    pub fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// Returns the name, version and file, for messages.
    pub fn title(&self) -> String {
        format!("{} ({})", self.profile.title(), self.path.display())
    }

    /// Returns the location of the value under these keys, or `None` if the profile does not set it. A number is the
    /// position of a list's item, from 0.
    pub fn location(&self, keys: &[&str]) -> Option<Location> {
        self.document.under(keys).map(|node| node.location)
    }

    /// Returns a diagnostic about the value under these keys. If it does not exist, the location is that of the nearest
    /// value above it.
    pub fn diagnostic(&self, keys: &[&str], what: impl Into<String>) -> Diagnostic {
        self.document.diagnostic(&self.path, keys, what)
    }

    /// Checks what the types cannot express.
    fn check(&self) -> Result<(), Diagnostic> {
        let profile = &self.profile;
        self.check_ports()?;
        if let Some((key, what)) = profile.backup.as_ref().and_then(Backup::trouble) {
            return Err(self.diagnostic(&["backup", key], what));
        }
        if let Some((key, what)) = profile.watch.trouble() {
            return Err(self.diagnostic(&["watch", key], what));
        }
        for (index, argument) in profile.launcher.etcd_args.iter().enumerate() {
            let name = argument.split('=').next().unwrap_or_default();
            if !name.starts_with("--") || name.contains(char::is_whitespace) {
                let keys = ["launcher", "etcdArgs", &index.to_string()];
                return Err(self.diagnostic(&keys, "write each argument as one text, `--name=value`"));
            }
        }
        if let Some((key, what)) = profile.gate.trouble() {
            return Err(self.diagnostic(&["gate", key], what));
        }
        if let Some((key, what)) = profile.timeouts.trouble() {
            return Err(self.diagnostic(&["timeouts", key], what));
        }
        if let (Some(usual), Some(most)) = (profile.gate.max_lag, profile.floors.max_lag)
            && usual > most
        {
            let what = format!("{usual} is looser than the profile's own floor of {most}");
            return Err(self.diagnostic(&["gate", "maxLag"], what).hint("give a number that the floor allows"));
        }
        if let (Some(usual), Some(least)) = (profile.gate.stability, profile.floors.stability)
            && usual < least
        {
            let what = format!("{usual} is looser than the profile's own floor of {least}");
            return Err(self.diagnostic(&["gate", "stability"], what).hint("give a time that the floor allows"));
        }
        for (key, name) in [("ca", &profile.pki.ca), ("server", &profile.pki.server), ("peer", &profile.pki.peer)] {
            if name.as_ref().is_some_and(|name| name.0.is_empty()) {
                return Err(self.diagnostic(&["pki", key], "a member needs this certificate: its name cannot be empty"));
            }
        }
        self.check_plugins()?;
        let mut flags = BTreeMap::new();
        for (i, banned) in profile.banned.iter().enumerate() {
            if let Some(first) = flags.insert(&banned.flag.0, i) {
                let what = format!("{} is already banned by banned[{first}]", banned.flag.0);
                return Err(self
                    .diagnostic(&["banned", &i.to_string(), "flag"], what)
                    .hint("keep one entry, with one reason, for each flag"));
            }
        }
        Ok(())
    }

    fn check_ports(&self) -> Result<(), Diagnostic> {
        let ports = &self.profile.ports;
        let mut seen: BTreeMap<u16, &str> = BTreeMap::new();
        for (key, port) in [("peer", ports.peer), ("client", ports.client), ("metrics", ports.metrics)] {
            let Some(port) = port else { continue };
            if port == 0 {
                return Err(self.diagnostic(&["ports", key], "0 is not a valid port"));
            }
            if let Some(other) = seen.insert(port, key) {
                return Err(self.diagnostic(&["ports", key], format!("{port} is already the {other} port")));
            }
        }
        Ok(())
    }

    fn check_plugins(&self) -> Result<(), Diagnostic> {
        let mut names = BTreeMap::new();
        for (i, plugin) in self.profile.plugins.iter().enumerate() {
            let at = |key: &str, what: String| self.diagnostic(&["plugins", &i.to_string(), key], what);
            let name = Profile::plugin_name(plugin);
            if let Some(first) = names.insert(name.clone(), i) {
                return Err(at("name", format!("{name} is already the name of plugins[{first}]"))
                    .hint("give each plugin its own name: verdicts and policies refer to plugins by name"));
            }
            if plugin.digest.is_none() && name_in_program(&plugin.source).is_none() {
                return Err(at("digest", format!("the mandatory plugin {name} has no digest")).hint(message!(
                    "add the digest that {} prints: it keeps others from replacing the component",
                    runner!(PluginInspect)
                )));
            }
            if let Some((key, what)) = plugin.find_mistake() {
                return Err(at(key, what.to_owned()));
            }
        }
        for (i, name) in self.profile.adjustable.iter().enumerate() {
            if !names.contains_key(&name.0) {
                let all = names.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
                let diagnostic = self.diagnostic(
                    &["adjustable", &i.to_string()],
                    format!("the profile has no mandatory plugin {} to adjust", name.0),
                );
                let there =
                    if all.is_empty() { "the profile has no plugins".to_owned() } else { format!("expected one of {all}") };
                return Err(diagnostic.hint(there));
            }
        }
        Ok(())
    }
}
