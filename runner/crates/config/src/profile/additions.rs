//! The keys of a profile that [`Profile`](super::Profile) and its tables lack. Other programs build those types field by field, so
//! these keys are decoded apart.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::certificates;
use super::values::AbsolutePath;
use crate::document::{Diagnostic, ExtraKey, Node};
use crate::policy::{Backup, PluginName, Watch, metrics};
use crate::trust::{TrustEntry, decode_entries};

pub(super) const KEYS: &[ExtraKey] = &[
    ExtraKey { parent: &[], name: certificates::TABLE },
    ExtraKey { parent: &[], name: "programName" },
    ExtraKey { parent: &[], name: "trust" },
    ExtraKey { parent: &[], name: "backup" },
    ExtraKey { parent: &[], name: "watch" },
    ExtraKey { parent: &["paths"], name: "policy" },
    ExtraKey { parent: &["launcher"], name: "etcdArgs" },
    ExtraKey { parent: &["plugins"], name: metrics::KEY },
];

/// What a profile sets with those keys.
#[derive(Clone, Debug, PartialEq)]
pub struct Additions {
    /// The name under which users call the program.
    pub program_name: Option<String>,
    /// The node's policy.
    pub policy: Option<PathBuf>,
    /// Further arguments for etcd, each as `--name=value`.
    pub etcd_args: Vec<String>,
    /// The backup of a run whose policies have none.
    pub backup: Option<Backup>,
    /// The watcher's defaults.
    pub watch: Watch,
    /// Whose signed policies the node obeys.
    pub trust: Vec<TrustEntry>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Tables {
    program_name: Option<PluginName>,
    paths: Paths,
    launcher: Launcher,
    backup: Option<Backup>,
    watch: Watch,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Paths {
    policy: Option<AbsolutePath>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Launcher {
    etcd_args: Vec<String>,
}

impl Additions {
    pub(super) fn decode(document: &Node, path: &Path) -> Result<Self, Diagnostic> {
        let Tables { program_name, paths, launcher, backup, watch } = document.decode(path)?;
        if let Some((key, what)) = backup.as_ref().and_then(Backup::trouble) {
            return Err(document.diagnostic(path, &["backup", key], what));
        }
        if let Some((key, what)) = watch.trouble() {
            return Err(document.diagnostic(path, &["watch", key], what));
        }
        for (index, argument) in launcher.etcd_args.iter().enumerate() {
            let name = argument.split('=').next().unwrap_or_default();
            if !name.starts_with("--") || name.contains(char::is_whitespace) {
                let keys = ["launcher", "etcdArgs", &index.to_string()];
                return Err(document.diagnostic(path, &keys, "write each argument as one text, `--name=value`"));
            }
        }
        Ok(Self {
            program_name: program_name.map(|name| name.0),
            policy: paths.policy.map(|path| path.0),
            etcd_args: launcher.etcd_args,
            backup,
            watch,
            trust: decode_entries(document, path)?,
        })
    }
}
