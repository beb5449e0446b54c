//! Arguments that choose a run's policy, and say what it is to know about the run.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, TypedValueParser as _};
use runner_core::change::Labels;

use super::defaults::Defaults;
use super::paths::absolute;
use crate::pipeline::Failure;

/// The variable that names a policy.
const POLICY_VARIABLE: &str = "RUNNER_POLICY";

/// The most characters of a label's key or value, and of the reason for an override.
const MAX_TEXT_LENGTH: usize = 512;

/// Arguments about the policy as a whole.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Plugins")]
pub(super) struct PolicyArgs {
    /// The policy [default: /etc/runner/policy.yaml, if it exists]
    #[arg(long, value_name = "FILE", env = POLICY_VARIABLE, value_parser = OsStringValueParser::new().try_map(parse_path))]
    policy: Option<PathBuf>,
    /// A label of this run and of the member that joins, for the policy; may be given several times
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_label)]
    label: Vec<(String, String)>,
    /// In an emergency, go on whatever the policy's plugins say. The reason is recorded, and notifiers are told.
    /// runner's own checks and a profile's mandatory plugins still apply
    #[arg(long, value_name = "REASON", value_parser = parse_reason)]
    pub(super) override_policy: Option<String>,
}

impl PolicyArgs {
    /// Returns the run's policy file: the one among `--plugins`, else that of `--policy` or its variable, else the
    /// node's. Adds a sentence to `overrides` if another one takes the place of the node's.
    pub(super) fn choose_file(
        &self,
        among_plugins: &[PathBuf],
        defaults: &Defaults,
        overrides: &mut Vec<String>,
    ) -> Result<Option<PathBuf>, Failure> {
        let of_variable = std::env::var_os(POLICY_VARIABLE).map(PathBuf::from);
        let typed = self.policy.iter().filter(|path| Some(*path) != of_variable.as_ref());
        let mut given: Vec<PathBuf> = among_plugins.iter().chain(typed).cloned().map(absolute).collect();
        given.dedup();
        if let [first, second, ..] = given.as_slice() {
            let text = format!("--plugins: {} and {} are two policies", first.display(), second.display());
            return Err(Failure::bad_input(text).hint("a join has one policy: put the plugins of both into one file"));
        }

        let of_node = defaults.find_node_policy();
        let chosen = given.pop().or_else(|| self.policy.clone().map(absolute)).or_else(|| of_node.clone());
        if let Some((chosen, of_node)) = chosen.as_deref().zip(of_node)
            && chosen.canonicalize().ok() != of_node.canonicalize().ok()
        {
            overrides.push(format!("{} is used in place of this node's policy, {}", chosen.display(), of_node.display()));
        }
        Ok(chosen)
    }

    /// Returns the same arguments without a policy.
    pub(super) fn without_file(&self) -> Self {
        Self { policy: None, ..self.clone() }
    }

    /// Returns the run's labels. Fails if a key has two values.
    pub(super) fn collect_labels(&self) -> Result<Labels, Failure> {
        let mut labels = Labels::new();
        for (key, value) in &self.label {
            if labels.insert(key.clone(), value.clone()).is_some_and(|earlier| earlier != *value) {
                return Err(Failure::bad_input(format!("--label: {key} has two values")).hint("give each key once"));
            }
        }
        Ok(labels)
    }
}

/// An empty value is an unset variable in a script, and no wish to go without a policy.
fn parse_path(text: OsString) -> Result<PathBuf, String> {
    if text.is_empty() { Err(format!("name a file, or unset {POLICY_VARIABLE}")) } else { Ok(text.into()) }
}

fn parse_label(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write it as KEY=VALUE, for example ticket=CHG0012345")?;
    if key.is_empty() || !key.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c)) {
        return Err("a key consists of letters, digits, `-`, `_`, `.` and `/`".to_owned());
    }
    Ok((check_text(key)?, check_text(value)?))
}

fn parse_reason(text: &str) -> Result<String, String> {
    if text.trim().is_empty() {
        return Err("say why, for example \"INC-4711: cp-2 has burnt down\"".to_owned());
    }
    check_text(text.trim())
}

fn check_text(text: &str) -> Result<String, String> {
    if text.chars().count() > MAX_TEXT_LENGTH || text.contains(char::is_control) {
        return Err(format!("give one line of at most {MAX_TEXT_LENGTH} characters"));
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nodes_policy_applies_unless_another_is_given_which_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let of_node = folder.path().join("policy.yaml");
        let other = folder.path().join("other.yaml");
        let defaults = Defaults { node_policy: Some(of_node.clone()), ..Defaults::built_in() };
        let choose = |policy: Option<&PathBuf>, among_plugins: &[PathBuf]| {
            let mut overrides = Vec::new();
            let args = PolicyArgs { policy: policy.cloned(), ..PolicyArgs::default() };
            args.choose_file(among_plugins, &defaults, &mut overrides).ok().map(|file| (file, overrides.len()))
        };
        assert_eq!(choose(None, &[]), Some((None, 0)));

        let short = of_node.with_extension("yml");
        std::fs::write(&short, "").unwrap();
        assert_eq!(choose(None, &[]), Some((Some(short), 0)));

        // A link to nothing is a policy that cannot be read, not the absence of one.
        std::os::unix::fs::symlink(folder.path().join("target.yaml"), &of_node).unwrap();
        assert_eq!(choose(None, &[]), Some((Some(of_node.clone()), 0)));

        std::fs::write(&of_node, "").unwrap();
        std::fs::write(&other, "").unwrap();
        assert_eq!(choose(Some(&of_node), &[]), Some((Some(of_node.clone()), 0)));
        assert_eq!(choose(Some(&other), &[]), Some((Some(other.clone()), 1)));
        assert_eq!(choose(None, std::slice::from_ref(&other)), Some((Some(other.clone()), 1)));
        assert_eq!(choose(Some(&of_node), &[other]), None);
    }

    #[test]
    fn labels_and_reasons_are_one_short_line() {
        assert_eq!(parse_label("a.io/b=x=y"), Ok(("a.io/b".to_owned(), "x=y".to_owned())));
        for wrong in ["ticket", "=1", "a b=1", "a=1\n2", &format!("a={}", "x".repeat(513))] {
            assert!(parse_label(wrong).is_err(), "{wrong}");
        }
        assert!(parse_reason(" ").is_err() && parse_reason("\u{1b}[31m").is_err());
    }
}
