//! What the host knows about the reference plugins that the contract cannot say.

use std::path::Path;

use serde_json::Value;

use super::builtin::Builtin;
use super::component_names::ComponentNames;
use super::interface::ComponentInterface;
use super::judgement::InRemoval;
use super::load::PluginConfig;
use super::role::Role;
use super::source;

const DISK_CHECK: &str = "data-dir-fsync";
const DIRECTORY_SETTING: &str = "directory";
const SKIP_SETTING: &str = "skipNewcomerRules";

/// The default is right for any other plugin.
#[derive(Clone, Debug, Default)]
pub(crate) struct Habits {
    /// The questions for which its settings have no rule. Its consent to those means nothing.
    pub(crate) idle_roles: Vec<Role>,
    /// Whether it measures a disk, which the new member keeps busy after the first question.
    pub(crate) is_asked_once: bool,
    /// Whether it posts to Alertmanager, which forgets its alerts when it restarts.
    pub(crate) repeats_alerts: bool,
}

impl Habits {
    pub(crate) fn of(config: &PluginConfig) -> Self {
        let settings = &config.settings;
        let lacks_list = |key: &str| settings[key].as_array().is_none_or(Vec::is_empty);
        let lacks_words = |words: &[&str]| !words.iter().any(|word| settings.to_string().contains(word));
        let name = config.find_builtin();
        let (lacks_checks, lacks_promotion) = match name {
            Some("cel-rules") => (lacks_list("checks"), lacks_list("promotion")),
            Some("rego") => (lacks_words(&["deny", "violation", "warn"]), lacks_words(&["reject", "wait"])),
            _ => (false, false),
        };
        let idle_roles = [lacks_checks.then_some(Role::HealthCheck), lacks_promotion.then_some(Role::Promotion)];
        Self {
            idle_roles: idle_roles.into_iter().flatten().collect(),
            is_asked_once: name == Some(DISK_CHECK),
            // A copy of the component in a file needs it as well.
            repeats_alerts: settings["format"] == "alertmanager",
        }
    }
}

impl PluginConfig {
    /// Returns the questions that the plugin has rules for, or `None` if its component cannot be read. Compiles nothing.
    pub fn list_active_roles(&self) -> Option<Vec<Role>> {
        let (mut roles, _) = self.read_roles()?;
        let idle_roles = Habits::of(self).idle_roles;
        roles.retain(|role| !idle_roles.contains(role));
        Some(roles)
    }

    /// Returns the roles of a plugin that could not be loaded. Neither its settings nor a file that is not the pinned one tell them.
    pub(crate) fn list_trusted_roles(&self) -> Option<Vec<Role>> {
        let (roles, digest) = self.read_roles()?;
        let is_meant = self.find_builtin().is_some() || self.digest.as_ref().is_none_or(|pinned| *pinned == digest);
        Some(roles).filter(|roles| is_meant && !roles.is_empty())
    }

    /// Also returns the component's digest.
    fn read_roles(&self) -> Option<(Vec<Role>, String)> {
        let component = self.embedded.map_or_else(|| source::read(&self.path), source::Embedded::read).ok()?;
        let names = ComponentNames::of(&self.name, &component.bytes).ok()?;
        Some((ComponentInterface::of_names(names.imports, names.exports).roles, source::digest_text(&component.digest)))
    }

    /// Whether the plugin's answers may depend on the time of the call. Compiles nothing.
    pub fn may_read_clock(&self) -> bool {
        if self.waivers.iter().any(|waiver| waiver.until.is_some()) {
            return true;
        }
        // The interpreters read the clock for every rule, so only the rules' text can tell.
        if matches!(self.find_builtin(), Some("cel-rules" | "rego")) {
            return has_word_of_clock(&self.settings);
        }
        let component = self.embedded.map_or_else(|| source::read(&self.path), source::Embedded::read).ok();
        let names = component.and_then(|component| ComponentNames::of(&self.name, &component.bytes).ok());
        names.is_none_or(|names| names.imports.iter().any(|import| import.contains("clock")))
    }

    /// Lets a plugin without `operations` judge the removal of a working voter. Its author may have thought only of joins.
    pub fn guard_removals(&mut self) {
        self.terms.in_removal = match self.find_builtin() {
            Some("cel-rules" | "rego") => {
                if let Value::Object(settings) = &mut self.settings {
                    settings.entry(SKIP_SETTING).or_insert(true.into());
                }
                InRemoval::AsUsual
            }
            Some(_) => InRemoval::WithoutLeavingMember,
            None => InRemoval::MayLackNewcomer,
        };
    }

    /// Whether this is the built-in check of the disk.
    pub fn is_disk_check(&self) -> bool {
        self.find_builtin() == Some(DISK_CHECK)
    }

    /// Returns the folder that the settings tell the check of the disk to measure.
    pub fn find_measured_folder(&self) -> Option<&Path> {
        self.settings[DIRECTORY_SETTING].as_str().map(Path::new)
    }

    /// Lets the check of the disk measure this folder. A check that may measure no folder at all gets no grant.
    pub fn measure_folder(&mut self, folder: &Path) {
        if let Some(probes) = self.grants.probes.as_mut().filter(|probes| !probes.fsync.is_empty()) {
            probes.fsync.push(folder.to_owned());
        }
        if let Value::Object(settings) = &mut self.settings {
            settings.insert(DIRECTORY_SETTING.to_owned(), folder.to_string_lossy().into());
        }
    }

    /// Returns the pinned digest if an earlier release's version of this built-in plugin had that digest.
    pub(crate) fn find_earlier_pin(&self) -> Option<&str> {
        let builtin = Builtin::find(&self.path).filter(|_| self.embedded.is_none())?;
        self.digest.as_deref().filter(|pinned| builtin.is_earlier_digest(pinned))
    }

    pub(crate) fn find_builtin(&self) -> Option<&'static str> {
        Builtin::find(&self.path).filter(|_| self.embedded.is_none()).map(|builtin| builtin.name)
    }
}

fn has_word_of_clock(settings: &Value) -> bool {
    match settings {
        Value::String(text) => text.split(|it: char| !it.is_alphanumeric()).any(|word| word == "time" || word == "now"),
        Value::Array(items) => items.iter().any(has_word_of_clock),
        Value::Object(fields) => {
            fields.iter().any(|(key, value)| key != "message" && key != "remedy" && has_word_of_clock(value))
        }
        _ => false,
    }
}
