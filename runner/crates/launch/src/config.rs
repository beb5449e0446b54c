//! The configuration of each launcher. It is written into the journal, so that `resume` builds the same launcher.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::data_dir::{self, Directories, wal_dir};
use super::flags::{self, WAL_DIR};
use super::{PodPatch, refuse};
use runner_core::Problem;
use runner_core::ports::{DEFAULT_ELECTION_TIMEOUT, DEFAULT_MAX_LEARNERS};
use runner_tls::ClientTls;

/// The configuration of a member that a launcher starts itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct MemberConfig {
    /// The data directory. Created with mode 0700 if it is missing.
    pub data_dir: PathBuf,
    /// The URLs on which the member listens for other members; `None` for its advertised peer URLs. Only the addresses
    /// given here can be checked before the cluster is changed; the others are checked right before the start.
    pub listen_peer_urls: Option<Vec<String>>,
    /// The URLs on which the member listens for clients; `None` for its advertised client URLs. See `listen_peer_urls`.
    pub listen_client_urls: Option<Vec<String>>,
    /// The URL on which the member serves its metrics early in its start, `http://127.0.0.1:2381` for example; `None`
    /// for no such listener.
    pub metrics_url: Option<String>,
    /// The member's certificates; `None` for plain `http`.
    pub tls: Option<MemberTls>,
    /// The `--initial-cluster-token` of a new cluster, so that two clusters that are set up alike do not get the same
    /// id. Not used in a join.
    pub cluster_token: Option<String>,
    /// Additional flags for etcd, passed on as its version spells them. Flags that runner sets itself are refused here;
    /// see [`Self::add_args`].
    pub extra_args: Vec<String>,
    /// Additional environment variables for etcd. It inherits no `ETCD_…` variable from runner's own environment,
    /// except `ETCD_UNSUPPORTED_ARCH`.
    pub env: BTreeMap<String, String>,
}

/// How to run etcd as a process of this node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ProcessConfig {
    /// The etcd program: a path, or a bare name that is looked up in `PATH`.
    pub etcd: PathBuf,
    /// The file to which etcd's output is appended, with mode 0600. It must not be inside the data directory.
    pub log_file: PathBuf,
    /// The configuration of the member.
    #[serde(flatten)]
    pub member: MemberConfig,
}

/// How to have the kubelet run etcd as a static pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct StaticPodConfig {
    /// The image, `registry.k8s.io/etcd:3.6.5-0` for example.
    pub image: String,
    /// The etcd version in the image, if the image's tag does not tell it.
    pub etcd_version: Option<String>,
    /// The folder in which the kubelet looks for manifests. `None` for the one in the kubelet's configuration, or
    /// [`MANIFESTS_DIR`] if that names none.
    pub manifests_dir: Option<PathBuf>,
    /// The kubelet's configuration file, of which `staticPodPath` and `podLogsDir` are used. It may be missing or
    /// unreadable.
    pub kubelet_config: PathBuf,
    /// How long etcd may take to come up before the kubelet restarts it: sizes the startup probe, as kubeadm's
    /// `timeouts.controlPlaneComponentHealthCheck` does.
    #[serde(with = "seconds")]
    pub startup_timeout: Duration,
    /// kubeadm's patches for etcd's pod: `patches.directory` in its documents.
    pub patches: Vec<PodPatch>,
    /// The configuration of the member.
    #[serde(flatten)]
    pub member: MemberConfig,
}

/// The folder in which the kubelet looks for manifests on a kubeadm node.
pub const MANIFESTS_DIR: &str = "/etc/kubernetes/manifests";

/// The path of the kubelet's configuration on a kubeadm node.
pub const KUBELET_CONFIG: &str = "/var/lib/kubelet/config.yaml";

impl Default for StaticPodConfig {
    /// kubeadm's paths and times, and no image.
    fn default() -> Self {
        Self {
            image: String::new(),
            etcd_version: None,
            manifests_dir: None,
            kubelet_config: PathBuf::from(KUBELET_CONFIG),
            startup_timeout: Duration::from_secs(4 * 60),
            patches: Vec::new(),
            member: MemberConfig::default(),
        }
    }
}

/// How to run etcd as a unit of this node's systemd.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SystemdConfig {
    /// The etcd program: a path, or a bare name that is looked up in `PATH`.
    pub etcd: PathBuf,
    /// The unit's name, without `.service`.
    pub unit: String,
    /// The folder for the unit and its environment file.
    pub unit_dir: PathBuf,
    /// The configuration of the member.
    #[serde(flatten)]
    pub member: MemberConfig,
}

/// The folder for the administrator's own units.
pub const UNIT_DIR: &str = "/etc/systemd/system";

impl Default for SystemdConfig {
    /// `etcd.service` in [`UNIT_DIR`], and no program.
    fn default() -> Self {
        Self {
            etcd: PathBuf::new(),
            unit: "etcd".to_owned(),
            unit_dir: PathBuf::from(UNIT_DIR),
            member: MemberConfig::default(),
        }
    }
}

/// The configuration of a member that runner does not start itself: what it needs to tell the operator how to start
/// etcd.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ExternalConfig {
    /// The etcd version that the operator will run, if known: some flags are spelt differently in each version.
    pub version: Option<String>,
    /// The data directory, as the member will see it.
    pub data_dir: PathBuf,
    /// Whether `data_dir` is on this node, so that runner can look into it.
    pub local: bool,
    /// The URLs on which the member listens for other members; `None` for its advertised peer URLs.
    pub listen_peer_urls: Option<Vec<String>>,
    /// The URLs on which the member listens for clients; `None` for its advertised client URLs.
    pub listen_client_urls: Option<Vec<String>>,
    /// The URL on which the member serves its metrics, if runner can read them.
    pub metrics_url: Option<String>,
    /// The member's certificates, as the member will see them; `None` for plain `http`.
    pub tls: Option<MemberTls>,
}

/// The PEM files with a member's certificates and keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberTls {
    /// The CA that clients' and other members' certificates must come from.
    pub ca: PathBuf,
    /// The CA that other members' certificates must come from; `None` if it is `ca`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_ca: Option<PathBuf>,
    /// The certificate that the member shows to other members, as server and as client.
    pub peer_cert: PathBuf,
    /// The key of `peer_cert`.
    pub peer_key: PathBuf,
    /// The certificate that the member shows to clients.
    pub server_cert: PathBuf,
    /// The key of `server_cert`.
    pub server_key: PathBuf,
    /// Whether those of these files that are missing will be created before the member starts. Only for a check.
    #[serde(skip)]
    pub made_later: bool,
}

#[cfg(test)]
impl MemberTls {
    /// Returns the files of kubeadm's names in this folder.
    pub(crate) fn in_folder(folder: &str) -> Self {
        let file = |name: &str| PathBuf::from(folder).join(name);
        Self {
            ca: file("ca.crt"),
            peer_ca: None,
            peer_cert: file("peer.crt"),
            peer_key: file("peer.key"),
            server_cert: file("server.crt"),
            server_key: file("server.key"),
            made_later: false,
        }
    }
}

impl MemberTls {
    /// Returns the TLS files with which another member connects to this member's peer port.
    pub fn as_peer(&self) -> ClientTls {
        ClientTls {
            ca: Some(self.peer_ca.as_ref().unwrap_or(&self.ca).clone()),
            cert: Some(self.peer_cert.clone()),
            key: Some(self.peer_key.clone()),
            server_name: None,
        }
    }
}

/// Whether any of the URLs uses TLS. If they are not known, the certificates are for them.
fn use_tls(urls: Option<&[String]>) -> bool {
    urls.is_none_or(|urls| urls.iter().any(|url| flags::uses_tls(url)))
}

impl MemberConfig {
    /// Returns the TLS files with which the member connects to other members, or `None` if they use no TLS.
    pub fn as_peer(&self) -> Option<ClientTls> {
        self.tls.as_ref().filter(|_| use_tls(self.listen_peer_urls.as_deref())).map(MemberTls::as_peer)
    }

    /// Returns the certificates, keys and CAs that the member's URLs need.
    pub fn tls_files(&self) -> Vec<&PathBuf> {
        let Some(tls) = &self.tls else { return Vec::new() };
        let (peers, clients) = (use_tls(self.listen_peer_urls.as_deref()), use_tls(self.listen_client_urls.as_deref()));
        let for_peers = [tls.peer_ca.as_ref().unwrap_or(&tls.ca), &tls.peer_cert, &tls.peer_key];
        let for_clients = [&tls.ca, &tls.server_cert, &tls.server_key];
        for_peers.into_iter().filter(|_| peers).chain(for_clients.into_iter().filter(|_| clients)).collect()
    }

    /// Whether the member connects to others as everybody does: with its peer certificate, and from the address that the
    /// routes choose.
    pub fn connects_as_usual(&self) -> bool {
        let other_address =
            flags::values(&self.extra_args, "feature-gates").any(|gates| gates.contains("SetMemberLocalAddr=true"));
        let other_certificate = flags::last(&self.extra_args, "peer-client-cert-file").is_some()
            || self.env.contains_key("ETCD_PEER_CLIENT_CERT_FILE");
        !other_address && !other_certificate
    }

    /// Returns the directory of etcd's write-ahead log if the operator keeps it apart from the data (`--wal-dir`). `None` if it
    /// is at its usual place in the data directory.
    pub fn wal_dir(&self) -> Option<PathBuf> {
        let given = flags::last(&self.extra_args, WAL_DIR).filter(|given| !given.is_empty()).map(PathBuf::from);
        given.filter(|given| *given != self.data_dir.join(wal_dir::USUAL))
    }

    /// Returns the directories in which the member keeps its data.
    pub(super) fn directories(&self) -> Directories {
        let wal = self.wal_dir().map(|wal| if wal.is_absolute() { data_dir::normal(&wal) } else { wal });
        Directories { data: self.data_dir.clone(), wal: wal.filter(|wal| *wal != self.data_dir.join(wal_dir::USUAL)) }
    }

    /// Replaces the data directory's path by another path of the same directory, also in that of a log inside. A pod mounts
    /// only the one, and not a link that leads there.
    fn set_data_dir(&mut self, path: PathBuf) {
        let given = std::mem::replace(&mut self.data_dir, path);
        if let Some(inner) = self.wal_dir().and_then(|wal| Some(wal.strip_prefix(&given).ok()?.to_owned())) {
            flags::set(&mut self.extra_args, WAL_DIR, &self.data_dir.join(inner).display().to_string());
        }
    }

    /// Makes relative paths absolute, because the runner that resumes the run may be started in another folder.
    pub(super) fn make_absolute(&mut self) {
        self.set_data_dir(data_dir::resolved(&self.data_dir));
        if let Some(tls) = &mut self.tls {
            let files = [&mut tls.ca, &mut tls.peer_cert, &mut tls.peer_key, &mut tls.server_cert, &mut tls.server_key];
            files.into_iter().chain(&mut tls.peer_ca).for_each(|file| *file = data_dir::normal(file));
        }
    }
}

/// The flag `--quota-backend-bytes`. For etcd, zero or no value means the default, and a negative number means no quota
/// (`NewBackendQuota`, server/storage/quota.go).
pub(super) const QUOTA: &str = "quota-backend-bytes";

/// etcd's `DefaultQuotaBytes`, the same from 3.4 to 3.7.
pub(super) const DEFAULT_QUOTA: u64 = 2 << 30;

impl MemberConfig {
    /// Returns the size of the database in bytes at which the member raises NOSPACE, or `None` if it never does. A
    /// value that is not a number is ignored here, because etcd itself refuses it.
    pub(super) fn quota(&self) -> Option<u64> {
        let variable = self.env.get("ETCD_QUOTA_BACKEND_BYTES").map(String::as_str);
        let said = flags::last(&self.extra_args, QUOTA).or(variable).and_then(|value| value.parse::<i64>().ok());
        match said.unwrap_or(0) {
            0 => Some(DEFAULT_QUOTA),
            bytes => u64::try_from(bytes).ok(),
        }
    }
}

/// etcd's default for `--heartbeat-interval`.
const DEFAULT_HEARTBEAT: Duration = Duration::from_millis(100);

/// The longest election timeout with which etcd starts (`maxElectionMs`, `server/embed/config.go`).
const LONGEST_ELECTION: Duration = Duration::from_secs(50);

impl MemberConfig {
    /// Returns the value of `--max-learners`.
    pub(super) fn max_learners(&self) -> usize {
        let variable = self.env.get("ETCD_MAX_LEARNERS").map(String::as_str);
        flags::last(&self.extra_args, "max-learners")
            .or(variable)
            .and_then(|value| value.parse().ok())
            .unwrap_or(DEFAULT_MAX_LEARNERS)
    }

    /// Returns the value of `--election-timeout`.
    pub(super) fn election_timeout(&self) -> Duration {
        self.milliseconds("election-timeout", "ETCD_ELECTION_TIMEOUT").unwrap_or(DEFAULT_ELECTION_TIMEOUT)
    }

    /// Refuses times with which etcd does not start (`Validate` in `server/embed/config.go`, the same from 3.4 to 3.7).
    pub(super) fn check_times(&self) -> Result<(), Problem> {
        let election = self.election_timeout();
        let heartbeat = self.milliseconds("heartbeat-interval", "ETCD_HEARTBEAT_INTERVAL").unwrap_or(DEFAULT_HEARTBEAT);
        let (given, other) = (election.as_millis(), heartbeat.as_millis());
        let hint = "all members of a cluster should have the same two values: see the flags of a running one";
        if heartbeat.is_zero() || heartbeat * 5 > election {
            let text = format!(
                "etcd does not start: --election-timeout={given} is less than five times --heartbeat-interval={other}"
            );
            return Err(refuse(text, &[hint]));
        }
        if election > LONGEST_ELECTION {
            let most = LONGEST_ELECTION.as_millis();
            return Err(refuse(format!("etcd does not start: --election-timeout={given} is more than {most}"), &[hint]));
        }
        Ok(())
    }

    /// Returns the value of a flag that is given in milliseconds, or of its variable. A value that is not a number is ignored
    /// here, because etcd itself refuses it.
    fn milliseconds(&self, flag: &str, variable: &str) -> Option<Duration> {
        let said = flags::last(&self.extra_args, flag).or(self.env.get(variable).map(String::as_str))?;
        said.parse().ok().map(Duration::from_millis)
    }
}

impl MemberTls {
    /// Returns the paths of all files.
    pub fn files(&self) -> Vec<&PathBuf> {
        [&self.ca, &self.peer_cert, &self.peer_key, &self.server_cert, &self.server_key]
            .into_iter()
            .chain(&self.peer_ca)
            .collect()
    }
}

/// Serialises a duration as whole seconds.
mod seconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(time: &Duration, to: S) -> Result<S::Ok, S::Error> {
        time.as_secs().serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        u64::deserialize(from).map(Duration::from_secs)
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn a_journal_of_the_time_before_there_were_other_launchers_still_loads() {
        let old = r#"{"etcd":"/bin/etcd","dataDir":"/d","logFile":"/l","listenPeerUrls":["http://a:1"],"tls":null,"env":{"A":"b"}}"#;
        let read: ProcessConfig = serde_json::from_str(old).unwrap();
        assert_eq!(read.member.data_dir, PathBuf::from("/d"));
        assert_eq!(read.member.listen_peer_urls, Some(vec!["http://a:1".to_owned()]));
        assert_eq!(read.member.env, BTreeMap::from([("A".to_owned(), "b".to_owned())]));
        let written = serde_json::to_string(&read).unwrap();
        assert_eq!(serde_json::from_str::<ProcessConfig>(&written).unwrap(), read);
    }

    #[test]
    fn the_quota_is_what_etcd_will_take_for_it() {
        let quota = |args: &[&str], env: Option<&str>| {
            let extra_args = args.iter().map(|a| (*a).to_owned()).collect();
            let env = env.map(|value| ("ETCD_QUOTA_BACKEND_BYTES".to_owned(), value.to_owned())).into_iter().collect();
            MemberConfig { extra_args, env, ..MemberConfig::default() }.quota()
        };
        assert_eq!(quota(&[], None), Some(2 << 30));
        assert_eq!(quota(&["--quota-backend-bytes=0"], None), Some(2 << 30));
        assert_eq!(quota(&["--quota-backend-bytes=8589934592"], None), Some(8 << 30));
        assert_eq!(quota(&["-quota-backend-bytes", "100", "--name=x"], None), Some(100));
        assert_eq!(quota(&["--quota-backend-bytes=1", "--quota-backend-bytes=2"], None), Some(2));
        assert_eq!(quota(&["--quota-backend-bytes=-1"], None), None);
        assert_eq!(quota(&[], Some("100")), Some(100));
    }

    #[test]
    fn the_log_may_be_apart_from_the_data() {
        let wal_dir = |argument: &str| {
            let extra_args = vec![argument.to_owned()];
            MemberConfig { data_dir: "/data".into(), extra_args, ..MemberConfig::default() }.wal_dir()
        };
        assert_eq!(wal_dir("--wal-dir=/fast/wal"), Some("/fast/wal".into()));
        assert_eq!([wal_dir("--wal-dir="), wal_dir("--wal-dir=/data/member/wal/"), wal_dir("--name=x")], [None, None, None]);
    }

    #[test]
    fn a_log_behind_a_link_is_in_the_data_directory_that_the_link_leads_to() {
        let (real, link) = (PathBuf::from("/disk/etcd"), PathBuf::from("/var/lib/etcd"));
        let directories = |log: &str| {
            let extra_args = vec!["-wal-dir".to_owned(), link.join(log).display().to_string(), "--name=x".to_owned()];
            let mut member = MemberConfig { data_dir: link.clone(), extra_args, ..MemberConfig::default() };
            member.set_data_dir(real.clone());
            assert_eq!(member.extra_args, ["--name=x".to_owned(), format!("--wal-dir={}", real.join(log).display())]);
            member.directories()
        };
        assert_eq!(directories("fast/wal"), Directories { data: real.clone(), wal: Some(real.join("fast/wal")) });
        assert_eq!(directories("member/wal"), Directories::of(&real));
    }

    #[test]
    fn only_the_certificates_of_urls_with_tls_are_needed() {
        let files = |peers: &str, clients: &str| {
            let member = MemberConfig {
                tls: Some(MemberTls::in_folder("/pki")),
                listen_peer_urls: Some(vec![peers.to_owned()]),
                listen_client_urls: Some(vec![clients.to_owned()]),
                ..MemberConfig::default()
            };
            let files = member.tls_files().into_iter().filter_map(|file| file.file_stem()?.to_str());
            (files.map(str::to_owned).collect::<Vec<_>>().join(" "), member.as_peer().is_some())
        };
        assert_eq!(files("http://a:1", "https://a:2"), ("ca server server".to_owned(), false));
        assert_eq!(files("https://a:1", "http://a:2"), ("ca peer peer".to_owned(), true));
    }

    #[test]
    fn the_election_timeout_is_the_one_that_etcd_is_told() {
        let extra_args = vec!["--election-timeout=12500".to_owned()];
        let member = MemberConfig { extra_args, ..MemberConfig::default() };
        assert_eq!(member.election_timeout(), Duration::from_millis(12_500));
        assert_eq!(MemberConfig::default().election_timeout(), DEFAULT_ELECTION_TIMEOUT);
    }

    #[test]
    fn times_with_which_etcd_does_not_start_are_refused() {
        let check = |args: &[&str]| {
            let extra_args = args.iter().map(|argument| (*argument).to_owned()).collect();
            MemberConfig { extra_args, ..MemberConfig::default() }.check_times().map_err(|problem| problem.message)
        };
        assert_eq!(check(&[]), Ok(()));
        assert_eq!(check(&["--heartbeat-interval=250", "--election-timeout=5000"]), Ok(()));
        assert!(check(&["--heartbeat-interval=250"]).unwrap_err().plain().contains("less than five times"));
        assert!(check(&["--heartbeat-interval=0"]).is_err());
        assert!(check(&["--election-timeout=50001"]).unwrap_err().plain().ends_with("is more than 50000"));
    }

    #[test]
    fn what_a_journal_does_not_say_is_the_default() {
        let read: StaticPodConfig = serde_json::from_str(r#"{"image":"etcd:3.6.5-0","startupTimeout":60}"#).unwrap();
        assert_eq!(read.startup_timeout, Duration::from_secs(60));
        assert_eq!(read.kubelet_config, PathBuf::from(KUBELET_CONFIG));
        assert_eq!(serde_json::from_str::<SystemdConfig>("{}").unwrap(), SystemdConfig::default());
    }
}
