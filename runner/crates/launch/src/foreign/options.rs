//! Reads etcd's options as etcd does: from its configuration file alone, or else from flags and variables. Units, pods and
//! running processes all come through here.

use std::path::{Path, PathBuf};

use runner_config::document::Format;
use runner_core::ports::MemberSpec;
use runner_core::{Problem, user_file};
use serde_json::Value;

use super::command_line::{UNKNOWN, Variables, takes_value};
use crate::{MemberConfig, MemberTls, flags};

/// The peer URL of an etcd that nobody has configured.
pub const DEFAULT_PEER_URL: &str = "http://localhost:2380";

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Returns where a path that etcd is given is on this node.
pub(super) type Locate<'a> = &'a dyn Fn(&Path) -> Result<PathBuf, Problem>;

/// A member, as the options of its etcd describe it.
#[derive(Clone, Debug)]
pub struct Described {
    /// Its name, its URLs and its first members. What only a running process could tell is empty.
    pub spec: MemberSpec,
    /// Its folders and certificates.
    pub member: MemberConfig,
    /// The certificate and the key that its variables name for etcdctl.
    pub client_files: Option<(PathBuf, PathBuf)>,
    /// Whether each start forces a new cluster.
    pub is_forced: bool,
}

impl Described {
    /// Describes a member of which only the data directory is known.
    pub fn of_data(data_dir: PathBuf) -> Self {
        let member = MemberConfig { data_dir, ..MemberConfig::default() };
        Self { spec: MemberSpec::default(), member, client_files: None, is_forced: false }
    }

    /// Returns what a running process says of itself, with what this description says about the next start.
    pub(super) fn overlay(self, running: Self) -> Self {
        let spec = MemberSpec { existing: self.spec.existing, ..running.spec };
        Self { spec, is_forced: self.is_forced, ..running }
    }
}

/// Describes the etcd that is started with these arguments and variables.
pub(super) fn read_start(arguments: &[String], variables: &Variables, locate: Locate<'_>) -> Result<Described, Problem> {
    let is_value = |at: usize| at.checked_sub(1).is_some_and(|before| takes_value(&arguments[before]));
    if arguments.iter().enumerate().any(|(at, argument)| argument.starts_with(UNKNOWN) && !is_value(at)) {
        return Err("some of etcd's arguments come from a variable or a command that runner cannot read".into());
    }
    let read = |flag: &str| {
        flags::last(arguments, flag).map(str::to_owned).or_else(|| variables.get(&flags::variable(flag)).cloned())
    };
    let is_switched_on = arguments.iter().any(|argument| flags::split(argument) == Some(("force-new-cluster", None)));
    let mut described = match read("config-file").filter(|file| !file.is_empty()) {
        Some(file) => describe_file(&locate_option("config-file", &file, locate)?, locate)?,
        None => describe(&read, locate).map(|it| Described { is_forced: it.is_forced || is_switched_on, ..it })?,
    };
    let find = |name: &str| locate_option(name, variables.get(name)?, locate).ok();
    described.client_files = find("ETCDCTL_CERT").zip(find("ETCDCTL_KEY"));
    Ok(described)
}

/// Describes the etcd that is started with this `--config-file`.
///
/// # Errors
///
/// Fails if the file cannot be read, or is not YAML.
pub fn read_config_file(path: &Path) -> Result<Described, Problem> {
    describe_file(path, &|path| Ok(Path::new("/").join(path)))
}

fn describe_file(path: &Path, locate: Locate<'_>) -> Result<Described, Problem> {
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
    describe(&read, locate)
}

/// A comment may be in any encoding.
pub(super) fn read_text(path: &Path) -> Result<String, Problem> {
    let bytes = user_file::read(path, MAX_FILE_BYTES).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn locate_option(flag: &str, value: &str, locate: Locate<'_>) -> Result<PathBuf, Problem> {
    match value.contains(UNKNOWN) {
        true => Err(format!("etcd's --{flag} comes from a variable or a command that runner cannot read").into()),
        false => locate(Path::new(value)),
    }
}

/// Fills in etcd's defaults (`NewConfig` in server/embed/config.go), but only for an option that is not given.
fn describe(read: &dyn Fn(&str) -> Option<String>, locate: Locate<'_>) -> Result<Described, Problem> {
    let given = |flag: &str| read(flag).filter(|value| !value.is_empty());
    let split = |urls: String| -> Vec<String> {
        urls.split(',').filter(|url| !url.contains(UNKNOWN)).map(|url| url.trim().to_owned()).collect()
    };
    let advertised = |flag: &str, port: u16| match given(flag) {
        Some(urls) if urls.contains(UNKNOWN) => Vec::new(),
        Some(urls) => split(urls),
        None => vec![format!("http://localhost:{port}")],
    };
    let name = given("name").unwrap_or_else(|| "default".to_owned());
    let data_dir = given("data-dir").unwrap_or_else(|| format!("{name}.etcd"));
    let initial_cluster = given("initial-cluster").map(split).unwrap_or_default();
    let pairs = initial_cluster.iter().filter_map(|pair| pair.split_once('='));
    let spec = MemberSpec {
        initial_cluster: pairs.map(|(name, url)| (name.to_owned(), url.to_owned())).collect(),
        name: if name.contains(UNKNOWN) { String::new() } else { name },
        peer_urls: advertised("initial-advertise-peer-urls", 2380),
        client_urls: advertised("advertise-client-urls", 2379),
        existing: given(flags::CLUSTER_STATE).is_some_and(|state| state == flags::EXISTING),
        ..MemberSpec::default()
    };

    let wal_dir = given(flags::WAL_DIR).map(|wal| locate_option(flags::WAL_DIR, &wal, locate)).transpose()?;
    let mut member = MemberConfig {
        data_dir: locate_option("data-dir", &data_dir, locate)?,
        listen_peer_urls: given("listen-peer-urls").filter(|urls| !urls.contains(UNKNOWN)).map(split),
        listen_client_urls: given("listen-client-urls").map(split).filter(|urls| !urls.is_empty()),
        metrics_url: given(flags::METRICS).and_then(|urls| split(urls).into_iter().next()),
        tls: describe_tls(&|flag| locate_option(flag, &given(flag)?, locate).ok()),
        extra_args: Vec::from_iter(wal_dir.map(|wal| format!("--wal-dir={}", wal.display()))),
        ..MemberConfig::default()
    };
    member.make_absolute();
    let is_forced = given("force-new-cluster").is_some_and(|value| is_on(&value));
    Ok(Described { spec, member, client_files: None, is_forced })
}

/// What Go does not read as false counts as true.
pub(super) fn is_on(value: &str) -> bool {
    !["", "0", "f", "false"].contains(&&*value.to_lowercase())
}

/// One side may do without files, with plain HTTP or with certificates that etcd makes itself. It gets the other side's.
fn describe_tls(find: &dyn Fn(&str) -> Option<PathBuf>) -> Option<MemberTls> {
    let (server, peer) = (find("cert-file").zip(find("key-file")), find("peer-cert-file").zip(find("peer-key-file")));
    let (server_cert, server_key) = server.clone().or_else(|| peer.clone())?;
    let (peer_cert, peer_key) = peer.or(server)?;
    let peer_ca = find("peer-trusted-ca-file");
    let ca = find("trusted-ca-file").or_else(|| peer_ca.clone())?;
    Some(MemberTls { ca, peer_ca, peer_cert, peer_key, server_cert, server_key, made_later: false })
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    fn read(line: &str) -> Result<Described, Problem> {
        let arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
        read_start(&arguments, &Variables::new(), &|path| Ok(Path::new("/srv").join(path)))
    }

    #[test]
    fn only_a_missing_option_has_etcds_default() {
        let found = read("--name a --wal-dir=").unwrap();
        assert!(found.spec.peer_urls == [DEFAULT_PEER_URL] && found.member.wal_dir().is_none());
        assert_eq!(found.member.data_dir, Path::new("/srv/a.etcd"));

        let found = read("--name \0 --data-dir=/d --initial-advertise-peer-urls=http://\0:2380").unwrap();
        assert!(found.spec.name.is_empty() && found.spec.peer_urls.is_empty());
        for line in ["--name=\0", "--data-dir=\0/etcd", "--wal-dir \0", "--config-file=\0", "--name=a \0"] {
            assert!(read(line).is_err(), "{line:?}");
        }
    }

    #[test]
    fn a_configuration_file_alone_counts() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "name: n1\ndata-dir: /data\nwal-dir:\nforce-new-cluster: false\n\
             client-transport-security: {cert-file: /s.crt, key-file: /s.key, trusted-ca-file: /ca.crt}\n\
             peer-transport-security: {cert-file: /p.crt, key-file: /p.key}\n";
        std::fs::write(&file, text).unwrap();
        let found = read(&format!("--name=other --force-new-cluster --config-file {}", file.path().display())).unwrap();
        assert_eq!((found.spec.name.as_str(), found.member.wal_dir(), found.is_forced), ("n1", None, false));
        let tls = found.member.tls.unwrap();
        assert_eq!([tls.ca, tls.server_cert, tls.peer_key], ["/ca.crt", "/s.crt", "/p.key"].map(PathBuf::from));

        assert!(read("--config-file=/missing.yml").unwrap_err().message.plain().contains("missing.yml"));
        assert!(read("--force-new-cluster --name=a").unwrap().is_forced);
    }
}
