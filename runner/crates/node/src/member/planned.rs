//! What a new run is to do.

use std::net::IpAddr;

use runner_core::pipeline::{RunLimits, RunPlan};
use runner_core::url::host;
use runner_tls::pki::{NodeNames, Pki};

/// A member's checked name and URLs.
#[derive(Clone, Debug)]
pub struct Planned {
    pub name: String,
    pub peer_urls: Vec<String>,
    pub client_urls: Vec<String>,
    /// Further names for the server's and for the peer's certificate.
    pub sans: (Vec<String>, Vec<String>),
}

impl Planned {
    /// Returns the plan of a new run for this member.
    pub fn into_plan(self, endpoints: Vec<String>, limits: RunLimits) -> RunPlan {
        RunPlan { peer_urls: self.peer_urls, client_urls: self.client_urls, ..RunPlan::new(self.name, endpoints, limits) }
    }

    /// Returns the names and addresses that this node's certificates must contain.
    pub fn node_names(&self) -> NodeNames {
        self.collect_names(&[self.peer_urls.as_slice(), &self.client_urls].concat())
    }

    /// Tells the pki folder which hosts each of the member's certificates must name.
    pub fn require_hosts(&self, pki: Pki) -> Pki {
        pki.reached_at(self.collect_names(&self.client_urls), self.collect_names(&self.peer_urls))
    }

    fn collect_names(&self, urls: &[String]) -> NodeNames {
        let hosts = urls.iter().map(|url| host(url));
        let (server, peer) = self.sans.clone();
        let mut names = NodeNames { name: self.name.clone(), server, peer, ..NodeNames::default() };
        for host in hosts {
            match host.parse::<IpAddr>() {
                Ok(ip) if !names.ips.contains(&ip) => names.ips.push(ip),
                Err(_) if !names.dns.iter().any(|d| d == host) => names.dns.push(host.to_owned()),
                _ => {}
            }
        }
        names
    }
}
