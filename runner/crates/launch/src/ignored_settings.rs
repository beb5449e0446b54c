//! Finds settings in etcd's own formats, which runner does not pass on, and says how to give them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use runner_core::Finding;
use runner_core::code::Code;
use runner_core::text::join_for_shell;

use super::{MemberConfig, flags};

/// The hint for one of etcd's own configuration files.
pub(super) const ETCD_FILE_HINT: &str = "runner does not read etcd's own files: give each setting that the members share as \
     --etcd-arg=--NAME=VALUE, where ETCD_ELECTION_TIMEOUT has the name election-timeout";

/// How much of a file is searched for etcd's settings.
const MAX_FILE_BYTES: u64 = 64 << 10;

impl MemberConfig {
    /// Returns a warning for each of etcd's settings in runner's own environment that the member
    /// does not get. It inherits none: they may have been exported for another member.
    pub fn find_ignored_variables(&self) -> Vec<Finding> {
        let variables: BTreeMap<_, _> = std::env::vars_os().collect();
        variables.iter().filter_map(|(name, value)| self.warn_if_ignored(name.to_str()?, &value.to_string_lossy())).collect()
    }

    fn warn_if_ignored(&self, name: &str, value: &str) -> Option<Finding> {
        let flag = flag_of_variable(name)?;
        let configured = flags::last(&self.extra_args, &flag).or(self.env.get(name).map(String::as_str));
        if value.is_empty() || configured == Some(value) {
            return None;
        }

        let advice = match configured {
            Some(_) => format!("the member is given another value for --{flag}"),
            None if flag == "config-file" => ETCD_FILE_HINT.to_owned(),
            None if flags::owned(&flag).is_some() || flag == flags::OUTPUTS => format!("runner sets --{flag} itself"),
            // The flags for discovery include a password, which must not be printed.
            None if flags::is_forbidden(&flag) || flag.starts_with("discovery") => format!("runner does not use --{flag}"),
            None => format!("to use it, give {}", join_for_shell(&[format!("--etcd-arg=--{flag}={value}")])),
        };
        Some(Finding::warning(Code::EtcdVariableIgnored, format!("the variable {name} is ignored; {advice}")))
    }
}

/// Returns a hint if the file is an environment file or a configuration file of etcd.
pub fn etcd_file_hint(path: &Path) -> Option<&'static str> {
    // Opening a pipe a second time would wait for another writer.
    let file = path.is_file().then(|| File::open(path))?.ok()?;
    let mut bytes = Vec::new();
    file.take(MAX_FILE_BYTES).read_to_end(&mut bytes).ok()?;

    let text = String::from_utf8_lossy(&bytes);
    let keys = text.lines().filter_map(|line| Some(line.split_once(['=', ':'])?.0));
    let mut keys = keys.map(|key| key.trim_matches([' ', '\t', '"', '{', '\u{feff}']).trim_start_matches("export "));
    // Almost every kind of document has a `name`.
    let has_setting = keys.any(|key| (key != "name" && is_etcd_flag(key)) || flag_of_variable(key).is_some());
    (has_setting && !text.contains("apiVersion")).then_some(ETCD_FILE_HINT)
}

/// Returns the flag that etcd reads from this variable, if any.
fn flag_of_variable(name: &str) -> Option<String> {
    let flag = name.strip_prefix("ETCD_")?.to_lowercase().replace('_', "-");
    // Installation scripts export ETCD_VERSION, which is no setting.
    (is_etcd_flag(&flag) && flag != "version").then_some(flag)
}

fn is_etcd_flag(name: &str) -> bool {
    (4..=7).any(|minor| flags::has_flag(minor, name))
}
