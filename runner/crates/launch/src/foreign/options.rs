//! Reads etcd's options as etcd does: from its configuration file alone, or else from flags and variables.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use runner_config::document::Format;
use runner_core::pipeline::MemberSpec;
use runner_core::{Problem, user_file};
use serde_json::Value;

use crate::etcd_options::describe_member;
use crate::{MemberConfig, flags};

const MAX_FILE_BYTES: u64 = 1 << 20;

/// A member, as the files that start it describe it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Described {
    /// Its name, its URLs and its first members.
    pub spec: MemberSpec,
    /// Its folders and certificates.
    pub member: MemberConfig,
    /// The certificate and the key that its variables name for etcdctl.
    pub client_files: Option<(PathBuf, PathBuf)>,
    /// Whether each start forces a new cluster.
    pub is_forced: bool,
}

/// Describes the etcd that is started with these arguments and variables, in this folder.
pub(super) fn read_start(arguments: &[String], env: &BTreeMap<String, String>, folder: &Path) -> Result<Described, Problem> {
    let read =
        |flag: &str| flags::last(arguments, flag).map(str::to_owned).or_else(|| env.get(&flags::variable(flag)).cloned());
    let is_switched_on = arguments.iter().any(|argument| flags::split(argument) == Some(("force-new-cluster", None)));
    let mut described = match read("config-file").filter(|file| !file.is_empty()) {
        Some(file) => read_config_file(&folder.join(file), folder)?,
        None => describe(&read, folder).map(|it| Described { is_forced: it.is_forced || is_switched_on, ..it })?,
    };
    described.client_files = env.get("ETCDCTL_CERT").map(PathBuf::from).zip(env.get("ETCDCTL_KEY").map(PathBuf::from));
    Ok(described)
}

/// Describes the etcd that is started with this `--config-file`, in this folder.
///
/// # Errors
///
/// Fails if the file cannot be read, or is not YAML.
pub fn read_config_file(path: &Path, folder: &Path) -> Result<Described, Problem> {
    let documents = Format::new("etcd configuration").kubernetes_yaml(path, read_text(path)?.as_bytes());
    let file = documents.map_err(|error| Problem::new(error.to_string()))?.into_iter().next().unwrap_or_default();
    let read = |flag: &str| {
        let value = match flag.strip_prefix("peer-") {
            Some(key) => &file["peer-transport-security"][key],
            None if flag.ends_with("-file") => &file["client-transport-security"][flag],
            None => &file[flag],
        };
        match value {
            Value::String(text) => Some(text.clone()),
            Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
            _ => None,
        }
    };
    describe(&read, folder)
}

pub(super) fn read_text(path: &Path) -> Result<String, Problem> {
    user_file::read_text(path, MAX_FILE_BYTES)
        .map_err(|error| Problem::new(format!("cannot read {}: {error}", path.display())))
}

/// Fills in etcd's defaults (`NewConfig` in server/embed/config.go).
fn describe(read: &dyn Fn(&str) -> Option<String>, folder: &Path) -> Result<Described, Problem> {
    let given = |flag: &str| read(flag).filter(|value| !value.is_empty());
    let name = given("name").unwrap_or_else(|| "default".to_owned());
    let with_default = |flag: &str| {
        given(flag).or_else(|| match flag {
            "name" => Some(name.clone()),
            "data-dir" => Some(format!("{name}.etcd")),
            "initial-advertise-peer-urls" => Some("http://localhost:2380".to_owned()),
            "advertise-client-urls" => Some("http://localhost:2379".to_owned()),
            _ => None,
        })
    };
    let (spec, member) = describe_member(&with_default, &|path| Ok(folder.join(path)))?;
    let is_forced = given("force-new-cluster").is_some_and(|value| !["0", "f", "false"].contains(&&*value.to_lowercase()));
    Ok(Described { spec, member, client_files: None, is_forced })
}
