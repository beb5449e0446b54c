//! Checks a member's configuration before the cluster is changed.

use std::fs::File;
use std::path::Path;

use super::data_dir::wal_dir;
use super::flags::Flag;
use super::url::{self, Listen};
use super::{MemberConfig, ProcessConfig, data_dir, flags, mounts, refuse};
use runner_core::Problem;
use runner_core::ports::MemberSpec;

/// The hint for a member whose certificates are not where runner looks for them.
pub const MEMBER_FILES_HINT: &str = "give the member's files under any name with --trusted-ca-file, --cert-file and \
                                     --key-file; --cert and --key are only for runner's own connections";

/// Checks the configuration of a process: what [`member`] checks, and the log file.
pub(super) fn process(config: &ProcessConfig) -> Result<(), Problem> {
    member(&config.member, flags::outputs())?;
    let directories = config.member.directories();
    if [Some(directories.data), directories.wal].iter().flatten().any(|directory| config.log_file.starts_with(directory)) {
        let text = format!("the log file {} is inside the data directory", config.log_file.display());
        return Err(refuse(text, &["put it outside the data directory, which is removed when a join is rolled back"]));
    }
    data_dir::writable(&config.log_file)
}

/// Checks the flags, folders and files. Does not check the ports, because our own member may be using them. `ours` are
/// flags that not every launcher sets. Changes nothing.
pub(super) fn member(config: &MemberConfig, ours: Vec<Flag>) -> Result<(), Problem> {
    flags::arguments(ours, &config.extra_args)?;
    flags::environment(&config.env)?;
    config.check_times()?;
    data_dir::guard(&config.data_dir)?;
    data_dir::writable(&config.data_dir)?;
    wal_dir::check(&config.directories())?;
    if data_dir::are_new(&config.directories())? {
        mounts::check_fstab(&config.directories())?;
    }
    let made_later = config.tls.as_ref().is_some_and(|tls| tls.made_later);
    for file in config.tls_files().into_iter().filter(|file| !made_later || file.exists()) {
        readable(file)?;
    }
    Ok(())
}

/// Checks the listen URLs in the configuration: each must be valid and fit the certificates. With `free`, this node
/// must also be able to listen on them now.
pub(super) fn given_addresses(config: &MemberConfig, free: bool) -> Result<(), Problem> {
    let (peer, client) = (config.listen_peer_urls.as_deref(), config.listen_client_urls.as_deref());
    addresses(config, peer.unwrap_or_default(), client.unwrap_or_default(), free)
}

/// Checks all URLs on which this member will listen: each must be valid and fit the certificates, and this node must be
/// able to listen on them now.
pub(super) fn its_addresses(config: &MemberConfig, spec: &MemberSpec) -> Result<(), Problem> {
    let peer = config.listen_peer_urls.as_deref().unwrap_or(&spec.peer_urls);
    let client = config.listen_client_urls.as_deref().unwrap_or(&spec.client_urls);
    addresses(config, peer, client, true)
}

/// Checks these listen URLs and the metrics URL. With `free`, this node must also be able to listen on them now.
fn addresses(config: &MemberConfig, peer: &[String], client: &[String], free: bool) -> Result<(), Problem> {
    // All ports are held until the end, so that two of the member's own addresses that exclude each other are found.
    let mut held = Vec::new();
    let mut ask = |address: &str, listen: Listen| {
        if free {
            held.push(url::free(address, listen.address)?);
        }
        Ok::<_, Problem>(())
    };
    for urls in [peer, client] {
        let listens = urls.iter().map(|address| url::listen(address)).collect::<Result<Vec<_>, _>>()?;
        let secure = listens.iter().any(|listen| listen.tls);
        for (address, listen) in urls.iter().zip(listens) {
            if listen.tls && config.tls.is_none() {
                return Err(refuse(format!("{address} needs certificates, but none are configured"), &[]));
            }
            if secure && !listen.tls {
                let text = format!("{address} uses no TLS, but the member's other URLs for the same purpose do");
                return Err(refuse(text, &["use https for all of them"]));
            }
            ask(address, listen)?;
        }
    }
    if let Some(address) = &config.metrics_url {
        let listen = url::listen(address)?;
        if listen.tls {
            let hint = "use an http URL on 127.0.0.1, as kubeadm does";
            return Err(refuse(
                format!(
                    "the metrics URL {address} is https: a member that runner starts serves its metrics over plain HTTP"
                ),
                &[hint],
            ));
        }
        ask(address, listen)?;
    }
    for address in flags::values(&config.extra_args, flags::METRICS).flat_map(|urls| urls.split(',')) {
        ask(address, url::listen(address)?)?;
    }
    Ok(())
}

fn readable(path: &Path) -> Result<(), Problem> {
    let cannot = |e: std::io::Error| refuse(format!("cannot read {}: {e}", path.display()), &[MEMBER_FILES_HINT]);
    let found = File::open(path).and_then(|file| file.metadata()).map_err(cannot)?;
    if found.is_file() { Ok(()) } else { Err(refuse(format!("{} is not a file", path.display()), &[])) }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;
    use crate::MemberTls;

    fn config(folder: &Path) -> ProcessConfig {
        let member = MemberConfig { data_dir: folder.join("data"), ..MemberConfig::default() };
        ProcessConfig { log_file: folder.join("etcd.log"), member, ..ProcessConfig::default() }
    }

    #[test]
    fn bad_files_are_refused_each_with_a_sentence() {
        let folder = tempfile::tempdir().unwrap();
        let good = config(folder.path());
        assert_eq!(process(&good), Ok(()));
        let message = |change: &dyn Fn(&mut ProcessConfig)| {
            let mut bad = good.clone();
            change(&mut bad);
            process(&bad).unwrap_err().message.plain().replace(folder.path().to_str().unwrap(), "DIR")
        };
        assert_eq!(
            message(&|c| c.log_file = c.member.data_dir.join("log")),
            "the log file DIR/data/log is inside the data directory"
        );
        std::fs::write(folder.path().join("file"), "").unwrap();
        let below = folder.path().join("file/data");
        assert!(message(&|c| c.member.data_dir = below.clone()).starts_with("cannot access DIR/file/data"));
        let absent = folder.path().join("ca.crt");
        let tls = MemberTls {
            ca: absent.clone(),
            peer_ca: None,
            peer_cert: absent.clone(),
            peer_key: absent.clone(),
            server_cert: absent.clone(),
            server_key: absent,
            made_later: false,
        };
        let said = message(&|c| c.member.tls = Some(tls.clone()));
        assert_eq!(said, "cannot read DIR/ca.crt: No such file or directory (os error 2)");
        assert!(message(&|c| c.member.extra_args = vec!["--name=x".into()]).contains("runner sets it itself"));
    }

    #[test]
    fn urls_must_fit_the_certificates() {
        let folder = tempfile::tempdir().unwrap();
        let plain = config(folder.path()).member;
        let check = |c: &MemberConfig, url: &str| addresses(c, &[url.to_owned()], &[], false).map_err(|e| e.message);
        assert_eq!(check(&plain, "http://127.0.0.1:1"), Ok(()));
        assert!(check(&plain, "https://127.0.0.1:1").unwrap_err().plain().contains("needs certificates"));
        let mixed = MemberConfig { tls: Some(MemberTls::in_folder("/pki")), ..plain.clone() };
        let urls = ["https://127.0.0.1:1".to_owned(), "http://127.0.0.1:2".to_owned()];
        assert!(addresses(&mixed, &urls, &[], false).unwrap_err().message.plain().contains("uses no TLS"));
        assert_eq!(addresses(&mixed, &urls[..1], &urls[1..], false), Ok(()));
        let metrics = MemberConfig { metrics_url: Some("https://127.0.0.1:1".into()), ..plain };
        assert!(check(&metrics, "http://127.0.0.1:1").unwrap_err().plain().contains("over plain HTTP"));
    }
}
