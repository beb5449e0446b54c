//! Describes a member by the options of its etcd, wherever they are written.

use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::pipeline::MemberSpec;

use crate::{MemberConfig, MemberTls, flags};

/// `read` returns the value of a flag, and `locate` where a path that etcd is given is on this node.
pub(crate) fn describe_member(
    read: &dyn Fn(&str) -> Option<String>,
    locate: &dyn Fn(&Path) -> Result<PathBuf, Problem>,
) -> Result<(MemberSpec, MemberConfig), Problem> {
    let require = |flag: &str| read(flag).ok_or_else(|| Problem::new(format!("its etcd has no --{flag}")));
    let locate = |flag: &str| locate(Path::new(&require(flag)?));
    let split = |urls: String| urls.split(',').map(str::to_owned).collect::<Vec<_>>();

    let initial_cluster = read("initial-cluster").map(split).unwrap_or_default();
    let pairs = initial_cluster.iter().filter_map(|pair| pair.split_once('='));

    let spec = MemberSpec {
        initial_cluster: pairs.map(|(name, url)| (name.to_owned(), url.to_owned())).collect(),
        name: require("name")?,
        peer_urls: split(require("initial-advertise-peer-urls")?),
        client_urls: split(require("advertise-client-urls")?),
        existing: read(flags::CLUSTER_STATE).is_some_and(|state| state == flags::EXISTING),
        ..MemberSpec::default()
    };
    let read_tls = || {
        Some(MemberTls {
            ca: locate("trusted-ca-file").ok()?,
            peer_ca: locate("peer-trusted-ca-file").ok(),
            peer_cert: locate("peer-cert-file").ok()?,
            peer_key: locate("peer-key-file").ok()?,
            server_cert: locate("cert-file").ok()?,
            server_key: locate("key-file").ok()?,
            made_later: false,
        })
    };
    let wal_dir = read(flags::WAL_DIR).map(|_| locate(flags::WAL_DIR)).transpose()?;
    let member = MemberConfig {
        data_dir: locate("data-dir")?,
        listen_peer_urls: read("listen-peer-urls").map(split),
        listen_client_urls: read("listen-client-urls").map(split),
        metrics_url: read(flags::METRICS).and_then(|urls| split(urls).into_iter().next()),
        tls: read_tls(),
        extra_args: Vec::from_iter(wal_dir.map(|wal| format!("--wal-dir={}", wal.display()))),
        ..MemberConfig::default()
    };
    Ok((spec, member))
}
