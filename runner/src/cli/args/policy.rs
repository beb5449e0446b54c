//! Arguments that choose a run's policy, and say what it is to know about the run.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, TypedValueParser as _};
use runner_core::Failure;
use runner_core::policy::change::Labels;
use runner_policy::paths::absolute;
use runner_policy::request::POLICY_VARIABLE;
use runner_policy::resumption::GivenPolicy;

/// The variable with further labels, for a command line that another tool writes.
const LABELS_VARIABLE: &str = "RUNNER_LABELS";

/// The most characters of a label's key or value, and of the reason for an override.
const MAX_TEXT_LENGTH: usize = 512;

/// Arguments about the policy as a whole.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Plugins")]
pub(crate) struct PolicyArgs {
    /// A policy file that must allow the change, beside this node's own; may be given several times [default: /etc/runner/policy.yaml, if it exists]
    #[arg(long, value_name = "FILE", env = POLICY_VARIABLE, value_parser = OsStringValueParser::new().try_map(parse_path))]
    pub(super) policy: Vec<PathBuf>,
    /// A label of this run and of the member that joins, for the policy; may be given several times, or as a list with commas.
    /// RUNNER_LABELS holds further labels
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_labels)]
    label: Vec<Vec<(String, String)>>,
    /// In an emergency, go on whatever the policy's plugins say. The reason is recorded, and notifiers are told.
    /// runner's own checks and a profile's mandatory plugins still apply
    #[arg(long, value_name = "REASON", value_parser = parse_reason)]
    pub(crate) override_policy: Option<String>,
}

/// Arguments about the policy of a run that is resumed.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Plugins")]
pub(crate) struct ResumedPolicyArgs {
    /// A policy that must allow the change, beside the run's own as it was and as it is today; may be given several times
    #[arg(long, value_name = "FILE", env = POLICY_VARIABLE, value_parser = OsStringValueParser::new().try_map(parse_path))]
    policy: Vec<PathBuf>,
    /// In an emergency, go on whatever the policy's plugins say. The reason is recorded, and notifiers are told.
    /// runner's own checks and a profile's mandatory plugins still apply
    #[arg(long, value_name = "REASON", value_parser = parse_reason)]
    override_policy: Option<String>,
}

impl From<ResumedPolicyArgs> for GivenPolicy {
    fn from(args: ResumedPolicyArgs) -> Self {
        Self { files: args.policy.into_iter().map(absolute).collect(), override_reason: args.override_policy }
    }
}

/// Returns the flag that says the same as the variable with labels, if that is set.
pub(crate) fn spell_labels_variable() -> Option<String> {
    std::env::var(LABELS_VARIABLE).ok().filter(|list| !list.is_empty()).map(|list| format!("--label={list}"))
}

impl PolicyArgs {
    /// Returns the run's labels: those of the variable and the flags, which must agree.
    pub(crate) fn collect_labels(&self) -> Result<Labels, Failure> {
        let list = std::env::var_os(LABELS_VARIABLE).filter(|list| !list.is_empty());
        let of_variable = list.map(|list| parse_labels(&list.to_string_lossy())).transpose();
        let of_variable = of_variable.map_err(|why| Failure::bad_input(format!("{LABELS_VARIABLE}: {why}")))?;

        let mut labels = Labels::default();
        for (source, lists) in [(LABELS_VARIABLE, of_variable.as_slice()), ("--label", &self.label)] {
            for (key, value) in lists.iter().flatten() {
                if labels.insert(key.clone(), value.clone()).is_some_and(|earlier| earlier != *value) {
                    return Err(Failure::bad_input(format!("{source}: {key} has two values"))
                        .hint(format!("give each key once; {LABELS_VARIABLE} counts, too")));
                }
            }
        }
        Ok(labels)
    }
}

/// An empty value is an unset variable in a script, and no wish to go without a policy.
fn parse_path(text: OsString) -> Result<PathBuf, String> {
    if text.is_empty() { Err(format!("name a file, or unset {POLICY_VARIABLE}")) } else { Ok(text.into()) }
}

/// A comma begins another label if `KEY=` follows it, as in the kubelet's `--node-labels`. Any other comma belongs to the value.
fn parse_labels(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut labels: Vec<String> = Vec::new();
    for part in text.split(',') {
        match labels.last_mut() {
            Some(last) if !part.split_once('=').is_some_and(|(key, _)| is_key(key.trim())) => last.extend([",", part]),
            _ => labels.push(part.to_owned()),
        }
    }
    labels.iter().map(|label| parse_label(label.trim_end_matches([',', ' ']))).collect()
}

fn is_key(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
}

fn parse_label(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write it as KEY=VALUE, for example ticket=CHG0012345")?;
    let (key, value) = (key.trim(), value.trim_matches(' '));
    if !is_key(key) {
        return Err("a key consists of letters, digits, `-`, `_`, `.` and `/`".to_owned());
    }
    Ok((check_text(key)?, check_text(value)?))
}

fn parse_reason(text: &str) -> Result<String, String> {
    if text.trim().is_empty() {
        return Err("say why, for example \"INC-4711: cp-2 has burnt down\"".to_owned());
    }
    check_text(text.trim_matches(['\r', '\n', '\t']))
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
    fn labels_and_reasons_are_one_short_line() {
        assert_eq!(parse_label("a.io/b=x=y"), Ok(("a.io/b".to_owned(), "x=y".to_owned())));
        let split =
            |text| parse_labels(text).unwrap().iter().map(|(key, value)| format!("{key}:{value}")).collect::<Vec<_>>();
        assert_eq!(split("zone=a,ticket=CHG1, rack = 2,"), ["zone:a", "ticket:CHG1", "rack:2"]);
        assert_eq!(split("note=one, two,by=me"), ["note:one, two", "by:me"]);
        for wrong in ["ticket", "=1", "a b=1", "a=1\n2", &format!("a={}", "x".repeat(513))] {
            assert!(parse_label(wrong).is_err(), "{wrong}");
        }
        assert!(parse_reason(" ").is_err() && parse_reason("\u{1b}[31m").is_err());
    }
}
