//! The types of a profile.

use serde::Deserialize;

use super::certificates::CertificateFiles;
use super::values::{AbsolutePath, FlagName, KeyPrefix, KubeName, PkiName, Program, UnitName};
use crate::policy::{ApiVersion, Backup, Gate, HumanDuration, Plugin, PluginName, Reason, Source, Spelled, Timeouts, Watch};
use crate::trust::TrustEntry;
use runner_core::terms::{LauncherKind, OnApprovalTimeout, Seed, SilentLearner, StaleLearner};

/// A distribution's profile. Whatever it does not set has its built-in default.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Profile {
    /// The version of the format: `runner.dev/v1alpha1`.
    pub api_version: ApiVersion,
    /// The distribution's name, for messages and reports.
    pub name: PluginName,
    /// The profile's version, for messages and reports, if any.
    #[serde(default)]
    pub version: Option<String>,
    /// A folder that is put before every path, including the built-in ones: a node's file system that is mounted there,
    /// or an image that is being built. `None` leaves the paths as they are. Plugins' sources are not affected: they
    /// are relative to the profile's own folder.
    #[serde(default)]
    pub root: Option<AbsolutePath>,
    /// The paths of files and folders.
    #[serde(default)]
    pub paths: Paths,
    /// The member's ports.
    #[serde(default)]
    pub ports: Ports,
    /// Who starts the member, and how.
    #[serde(default)]
    pub launcher: Launcher,
    /// The names of the files below `paths.pki`.
    #[serde(default)]
    pub pki: PkiNames,
    /// The defaults of the built-in promotion gate.
    #[serde(default)]
    pub gate: Gate,
    /// The default time limits.
    #[serde(default)]
    pub timeouts: Timeouts,
    /// The default for what to do if the cluster already has another node's learner.
    #[serde(default)]
    pub stale_learner: Option<Spelled<StaleLearner>>,
    /// The default for what to do if the joining learner has all the data but does not serve.
    #[serde(default)]
    pub silent_learner: Option<Spelled<SilentLearner>>,
    /// Has no effect, as in a policy.
    #[serde(default)]
    pub seed: Option<Spelled<Seed>>,
    /// The default for what to do with a learner that is not approved in time.
    #[serde(default)]
    pub on_approval_timeout: Option<Spelled<OnApprovalTimeout>>,
    /// The loosest promotion gate that users may choose.
    #[serde(default)]
    pub floors: Floors,
    /// The names of runner's objects in Kubernetes and etcd.
    #[serde(default)]
    pub names: Names,
    /// The mandatory plugins, which are always asked.
    #[serde(default)]
    pub plugins: Vec<Plugin>,
    /// Mandatory plugins whose settings may be changed by a policy and the command line, and whose grants by a policy.
    #[serde(default)]
    pub adjustable: Vec<PluginName>,
    /// The flags that are refused.
    #[serde(default)]
    pub banned: Vec<Banned>,
    /// Files that replace those of the pki folder.
    #[serde(default)]
    pub certificates: CertificateFiles,
    /// The name under which users call the program.
    #[serde(default)]
    pub program_name: Option<PluginName>,
    /// Whose signed policies the node obeys.
    #[serde(default)]
    pub trust: Vec<TrustEntry>,
    /// The backup of a run whose policies have none.
    #[serde(default)]
    pub backup: Option<Backup>,
    /// The watcher's defaults.
    #[serde(default)]
    pub watch: Watch,
}

/// The paths of files and folders. `None` uses the built-in default.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Paths {
    /// The folder with the certificates.
    pub pki: Option<AbsolutePath>,
    /// etcd's data directory.
    pub data: Option<AbsolutePath>,
    /// The folder for the runs' journals.
    pub state: Option<AbsolutePath>,
    /// The folder for compiled plugins.
    pub cache: Option<AbsolutePath>,
    /// The folder for accepted plugins.
    pub plugins: Option<AbsolutePath>,
    /// The folder in which the kubelet looks for static pods.
    pub manifests: Option<AbsolutePath>,
    /// An administrator's kubeconfig on this node.
    pub kubeconfig: Option<AbsolutePath>,
    /// The etcd program.
    pub etcd: Option<Program>,
    /// The node's policy.
    pub policy: Option<AbsolutePath>,
}

/// The member's ports. `None` uses the built-in default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Ports {
    /// The port for other members.
    pub peer: Option<u16>,
    /// The port for clients.
    pub client: Option<u16>,
    /// The port for metrics, over plain HTTP on loopback.
    pub metrics: Option<u16>,
}

/// Who starts the member, and how. `None` uses the built-in default.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Launcher {
    /// The kind of launcher.
    pub kind: Option<LauncherKind>,
    /// The image of a static pod's etcd.
    pub image: Option<String>,
    /// The name of the systemd unit, without `.service`.
    pub unit_name: Option<UnitName>,
    /// The folder for the systemd unit.
    pub unit_dir: Option<AbsolutePath>,
    /// Further arguments for etcd, each as `--name=value`.
    pub etcd_args: Vec<String>,
}

/// The names of the certificates: paths below the pki folder, to which `.crt` and `.key` are added. `None` uses the
/// built-in default.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PkiNames {
    /// The CA.
    pub ca: Option<PkiName>,
    /// The CA of the certificates that members show each other, if it is another one.
    pub peer_ca: Option<PkiName>,
    /// The member's certificate for clients.
    pub server: Option<PkiName>,
    /// The member's certificate for other members.
    pub peer: Option<PkiName>,
    /// runner's own client certificate.
    pub client: Option<PkiName>,
    /// The API server's client certificate for etcd; `""` if it has none of its own.
    pub apiserver: Option<PkiName>,
}

/// The loosest promotion gate that users may choose. `None` sets no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Floors {
    /// The largest allowed `maxLag`.
    pub max_lag: Option<u64>,
    /// The shortest allowed `stability`.
    pub stability: Option<HumanDuration>,
}

/// The names of runner's objects in Kubernetes and etcd. `None` uses the built-in default.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Names {
    /// The namespace of the ConfigMap.
    pub namespace: Option<KubeName>,
    /// Has no effect, but stored profiles have it.
    pub lease: Option<KubeName>,
    /// The ConfigMap that shows the runs in progress.
    pub progress: Option<KubeName>,
    /// The prefix of the lock's keys in etcd. Two joining nodes exclude each other only if both use the same prefix.
    pub lock: Option<KeyPrefix>,
}

/// A flag that is refused.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Banned {
    /// The flag with its dashes, such as `--insecure`.
    pub flag: FlagName,
    /// Why the flag is refused. Users who give the flag see this text.
    pub reason: Reason,
}

impl Profile {
    /// Returns the profile's name and version, for messages.
    pub fn title(&self) -> String {
        match &self.version {
            Some(version) => format!("{} {version}", self.name.0),
            None => self.name.0.clone(),
        }
    }

    /// Returns the name of a mandatory plugin: its own, or else the one that its source gives it.
    pub fn plugin_name(plugin: &Plugin) -> String {
        plugin.name.as_ref().map_or_else(|| name_of(&plugin.source), |name| name.0.clone())
    }
}

/// The beginning of the source of a plugin that is built into the program.
const EMBEDDED: &str = "embedded:";

/// Returns the name of a plugin that is part of the program: the vendor's own, or a reference plugin.
pub(super) fn name_in_program(source: &Source) -> Option<&str> {
    [EMBEDDED, Source::BUILTIN_PREFIX].iter().find_map(|prefix| source.0.strip_prefix(prefix))
}

/// Returns the name that a source gives its plugin: the name of a built-in plugin, or the file's name without `.wasm`.
fn name_of(source: &Source) -> String {
    let last = name_in_program(source).unwrap_or(&source.0);
    let last = last.rsplit('/').next().unwrap_or(last);
    last.strip_suffix(".wasm").unwrap_or(last).to_owned()
}
