//! This node's member as a command asks for it: its name, its URLs, its data and its etcd.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use runner_core::code::Code;
use runner_core::ports::MemberSpec;
use runner_core::url::host;
use runner_core::{Failure, Finding};
use runner_kubeadm::DefaultAddress;
use runner_launch::{ArgOrigin, ExternalConfig, MemberConfig, MemberTls};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::pki::Pki;

use super::trust::Plain;
use crate::connection::urls::check_url;
use crate::member::planned::Planned;

/// What a command says about this node's member. `None` and an empty list leave the choice to the defaults.
#[derive(Clone, Debug, Default)]
pub struct MemberRequest {
    pub name: Option<String>,
    pub advertise_address: Option<IpAddr>,
    pub peer_port: Option<u16>,
    pub client_port: Option<u16>,
    pub peer_url: Vec<String>,
    pub client_url: Vec<String>,
    pub data_dir: Option<PathBuf>,
    pub etcd: Option<PathBuf>,
    pub metrics_url: Option<String>,
    pub etcd_arg: Vec<String>,
}

/// The member, merged from the command line and the defaults.
#[derive(Clone, Debug)]
pub struct MemberSettings {
    pub planned: Planned,
    /// The member's address, if runner has chosen it.
    pub chosen_address: Option<DefaultAddress>,
    pub data_dir: PathBuf,
    metrics_url: String,
    /// A path, or a name without a slash that is looked up on the PATH.
    etcd: PathBuf,
    /// Arguments for etcd, from a configuration that all nodes share.
    shared_args: Vec<String>,
    /// Arguments for etcd, from the command line.
    own_args: Vec<String>,
    etcd_env: BTreeMap<String, String>,
}

impl MemberRequest {
    /// Merges the arguments with the defaults. Refuses names and URLs that a member cannot have.
    pub fn resolve(&self, defaults: &Defaults, plain: Plain) -> Result<MemberSettings, Failure> {
        let needs_address = self.peer_url.is_empty() && self.client_url.is_empty();
        let chosen_address = if needs_address { defaults.node.choose_address(self.advertise_address)? } else { None };
        let planned = self.planned(defaults, plain, chosen_address.as_ref().map(|chosen| chosen.ip))?;
        let default_metrics = of_same_family(&defaults.metrics_url, &planned.peer_urls);
        let listeners = |urls: &[String]| urls.iter().map(|url| listen(url)).collect::<Vec<_>>();
        let node =
            defaults.node.merge_urls(&listeners(&planned.client_urls), &listeners(&planned.peer_urls), &default_metrics);
        let metrics: Vec<String> = self.metrics_url.iter().map(|url| format!("--listen-metrics-urls={url}")).collect();
        Ok(MemberSettings {
            data_dir: self.data_dir(defaults),
            metrics_url: self.metrics_url.clone().unwrap_or(default_metrics),
            chosen_address,
            planned,
            etcd: self.etcd.clone().map_or_else(|| defaults.etcd.clone(), absolute),
            shared_args: node.args_besides(&[self.etcd_arg.as_slice(), &metrics].concat()),
            own_args: self.etcd_arg.clone(),
            etcd_env: defaults.node.etcd_env.clone(),
        })
    }

    /// Returns the member's name. Refuses a name that etcd or the state folder cannot use.
    pub fn name(&self, defaults: &Defaults) -> Result<String, Failure> {
        let name = match &self.name {
            Some(name) => name.clone(),
            None => defaults.node.name.clone().map_or_else(hostname, Ok)?,
        };
        // etcd separates the entries of --initial-cluster by commas, and name from URL by the first `=`. The name is
        // also the name of a folder for the run's journal.
        let usable = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        if name.is_empty() || !name.chars().all(usable) || name.starts_with('.') {
            return Err(Failure::bad_input(format!("--name: {name:?} cannot be a member's name"))
                .hint("use letters, digits, `-`, `_` and `.`, not beginning with a `.`"));
        }
        Ok(name)
    }

    fn planned(&self, defaults: &Defaults, plain: Plain, chosen: Option<IpAddr>) -> Result<Planned, Failure> {
        let name = self.name(defaults)?;
        let address =
            chosen.or(self.advertise_address).or(defaults.node.advertise_address.filter(|ip| !ip.is_unspecified()));
        let urls = |given: &[String], port: u16, flag: &str, insecure: bool| -> Result<Vec<String>, Failure> {
            let scheme = if insecure { "http" } else { "https" };
            let urls = match (given.is_empty(), address) {
                (true, Some(IpAddr::V6(ip))) => vec![format!("{scheme}://[{ip}]:{port}")],
                (true, Some(ip)) => vec![format!("{scheme}://{ip}:{port}")],
                (true, None) => {
                    return Err(Failure::bad_input(format!("{flag} or --advertise-address is needed"))
                        .hint("give one of them, or --config with a kubeadm configuration that has the address"));
                }
                (false, _) => given.iter().map(|u| u.trim_end_matches('/').to_owned()).collect(),
            };
            urls.iter().try_for_each(|url| check_url(url, flag, insecure))?;
            match urls.iter().find(|u| host(u).parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())) {
                Some(url) => Err(Failure::bad_input(format!("{flag}: other nodes cannot reach {url}"))
                    .hint("give this node's own address")),
                None => Ok(urls),
            }
        };
        let peer_urls = urls(&self.peer_url, self.peer_port.unwrap_or(defaults.peer_port), "--peer-url", plain.peers)?;
        let client_urls =
            urls(&self.client_url, self.client_port.unwrap_or(defaults.client_port), "--client-url", plain.clients)?;
        if let Some(both) = peer_urls.iter().find(|u| client_urls.contains(u)) {
            return Err(
                Failure::bad_input(format!("{both} cannot serve both peers and clients")).hint("give two different ports")
            );
        }
        let sans = (defaults.node.server_sans.clone(), defaults.node.peer_sans.clone());
        Ok(Planned { name, peer_urls, client_urls, sans })
    }

    /// Returns the absolute path of the data directory.
    pub fn data_dir(&self, defaults: &Defaults) -> PathBuf {
        absolute(self.data_dir.as_ref().unwrap_or(&defaults.data_dir).clone())
    }
}

impl MemberSettings {
    /// Returns the absolute path of the etcd program.
    ///
    /// # Errors
    ///
    /// Fails if only a name is configured, and no program of that name is on the PATH.
    pub fn program(&self) -> Result<PathBuf, Failure> {
        located(&self.etcd)
    }

    /// Returns the member's configuration, for every launcher that starts it on this node.
    pub fn config(&self, pki: Option<&Pki>) -> MemberConfig {
        MemberConfig {
            data_dir: self.data_dir.clone(),
            // Set explicitly, so that runner can check whether the ports are free before the cluster is changed.
            listen_peer_urls: Some(self.planned.peer_urls.iter().map(|url| listen(url)).collect()),
            listen_client_urls: Some(self.planned.client_urls.iter().map(|url| listen(url)).collect()),
            metrics_url: Some(self.metrics_url.clone()),
            tls: pki.map(member_tls),
            env: self.etcd_env.clone(),
            ..MemberConfig::default()
        }
    }

    /// Adds the arguments for etcd to a configuration. Returns which of them do not apply to this node.
    ///
    /// `existing` says whether the member joins a cluster.
    pub fn add_args(&self, config: &mut MemberConfig, existing: bool) -> Result<Vec<Finding>, Failure> {
        let member = MemberSpec {
            identity: None,
            name: self.planned.name.clone(),
            peer_urls: self.planned.peer_urls.clone(),
            client_urls: self.planned.client_urls.clone(),
            initial_cluster: Vec::new(),
            existing,
            started: false,
        };
        let mut add = |args, origin| config.add_args(&member, args, origin).map_err(Failure::bad_input);
        let ignored = [add(&self.shared_args, ArgOrigin::Cluster)?, add(&self.own_args, ArgOrigin::Node)?].concat();
        let finding = |message| Finding::info(Code::EtcdArgumentIgnored, message);
        Ok(ignored.into_iter().map(finding).collect())
    }

    /// Returns the configuration of a member that runner does not start itself.
    pub fn external(&self, pki: Option<&Pki>) -> Result<ExternalConfig, Failure> {
        if !self.own_args.is_empty() {
            return Err(Failure::bad_input("--etcd-arg does not work with --launcher external")
                .hint("omit it, and add the argument where etcd is started"));
        }
        Ok(ExternalConfig {
            version: None,
            local: self.data_dir.parent().is_some_and(Path::is_dir),
            data_dir: self.data_dir.clone(),
            metrics_url: Some(self.metrics_url.clone()),
            tls: pki.map(member_tls),
            ..ExternalConfig::default()
        })
    }
}

/// Returns the URL to listen on for an advertised URL. etcd binds only to IP addresses, so `0.0.0.0` replaces a host
/// name.
fn listen(url: &str) -> String {
    match host(url).parse::<IpAddr>() {
        Ok(_) => url.to_owned(),
        Err(_) => url.replacen(&format!("://{}", host(url)), "://0.0.0.0", 1),
    }
}

/// Returns the loopback URL with IPv6's loopback address if the node has an IPv6 address, as in kubeadm's manifest.
fn of_same_family(loopback: &str, peer_urls: &[String]) -> String {
    let ipv6 = peer_urls.first().is_some_and(|url| host(url).parse::<IpAddr>().is_ok_and(|ip| ip.is_ipv6()));
    if ipv6 { loopback.replace("://127.0.0.1:", "://[::1]:") } else { loopback.to_owned() }
}

/// Returns a path as it is, and looks up a name without a slash on the PATH.
fn located(program: &Path) -> Result<PathBuf, Failure> {
    if program.components().count() > 1 {
        return Ok(program.to_owned());
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|dir| dir.join(program)).find(|file| file.is_file()).ok_or_else(|| {
        Failure::bad_input(format!("there is no {} on the PATH", program.display()))
            .hint("give its path with --etcd, or use --launcher external if another program starts etcd")
    })
}

fn member_tls(pki: &Pki) -> MemberTls {
    let ((server_cert, server_key), (peer_cert, peer_key)) = (pki.server(), pki.peer());
    MemberTls {
        ca: pki.ca_cert(),
        peer_ca: pki.peer_ca_cert(),
        peer_cert,
        peer_key,
        server_cert,
        server_key,
        made_later: pki.lacks_for_now(),
    }
}

fn hostname() -> Result<String, Failure> {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    // kubeadm lower-cases node names and uses them as the members' names.
    if name.is_empty() {
        Err(Failure::bad_input("this host has no name").hint("pass --name"))
    } else {
        Ok(name.to_lowercase())
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn metrics_are_served_at_the_loopback_address_of_the_nodes_family() {
        let served = |peer_url: &str| of_same_family("http://127.0.0.1:2381", &[peer_url.to_owned()]);
        assert_eq!(served("https://[fd00::2]:2380"), "http://[::1]:2381");
        assert_eq!(served("https://10.0.0.2:2380"), "http://127.0.0.1:2381");
        assert_eq!(served("https://cp-2:2380"), "http://127.0.0.1:2381");
    }

    #[test]
    fn a_programs_name_is_looked_up_and_a_path_is_taken() {
        assert_eq!(located(Path::new("/opt/bin/etcd")).unwrap(), PathBuf::from("/opt/bin/etcd"));
        assert!(located(Path::new("sh")).unwrap().is_absolute());
        insta::assert_snapshot!(located(Path::new("no-such-program")).unwrap_err().message.plain(), @"there is no no-such-program on the PATH");
    }
}
