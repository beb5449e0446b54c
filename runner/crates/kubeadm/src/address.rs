//! Chooses a node's address by kubeadm's rules (`ResolveBindAddress` in apimachinery's
//! `pkg/util/net`). The certificates that kubeadm creates name only that address.

use std::net::IpAddr;

use runner_core::code::Code;
use runner_core::{Failure, Finding};

const LOOPBACK_INTERFACE: &str = "lo";
const ADDRESS_HINT: &str = "set `localAPIEndpoint.advertiseAddress` in kubeadm's configuration; \
     without one, pass --advertise-address, or --apiserver-advertise-address to kubeadm-join";

/// The address that kubeadm advertises if it is given none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DefaultAddress {
    /// The address.
    pub ip: IpAddr,
    /// The interface of the default route.
    pub interface: String,
}

impl DefaultAddress {
    /// Returns the first global address of a default route's interface, or else of the loopback
    /// interface. Routes of the preferred family come first. Sends nothing.
    ///
    /// # Errors
    ///
    /// Fails if there is no default route, or no such address.
    pub fn find(prefer_ipv6: bool) -> Result<Self, Failure> {
        let fail = |why: String| Failure::bad_input(format!("no advertise address is given, and {why}")).hint(ADDRESS_HINT);
        let unreadable = |error| fail(format!("this node's routes and addresses cannot be read: {error}"));
        let addresses = if_addrs::get_if_addrs().map_err(unreadable)?;
        let ipv4_table = procfs::net::route().map_err(std::io::Error::other).map_err(unreadable)?;
        // A kernel without IPv6 has no such file.
        let ipv6_table = std::fs::read_to_string("/proc/net/ipv6_route").unwrap_or_default();

        let ipv4_routes =
            ipv4_table.iter().filter(|route| route.destination.is_unspecified()).map(|route| (&*route.iface, false));
        let ipv6_routes = ipv6_table.lines().filter_map(parse_ipv6_default).map(|interface| (interface, true));
        let mut routes: Vec<_> = ipv4_routes.chain(ipv6_routes).collect();
        routes.sort_by_key(|(_, is_ipv6)| *is_ipv6 != prefer_ipv6);

        let chosen = routes.into_iter().find_map(|(interface, is_ipv6)| {
            let ip = [interface, LOOPBACK_INTERFACE].into_iter().find_map(|name| {
                // An address with a label is listed as `eth0:label`.
                let own = addresses.iter().filter(|address| address.name.split(':').next() == Some(name));
                own.map(if_addrs::Interface::ip).find(|ip| ip.is_ipv6() == is_ipv6 && is_global(*ip))
            })?;
            Some(Self { ip, interface: interface.to_owned() })
        });
        chosen.ok_or_else(|| fail("this node has no default route with an address to choose".to_owned()))
    }

    /// Whether this address of the node is on another interface than the default route's and the chosen address.
    pub fn is_on_other_interface(&self, address: IpAddr) -> bool {
        let all = if_addrs::get_if_addrs().unwrap_or_default();
        let find_interface = |ip: IpAddr| all.iter().find(|own| own.ip() == ip).and_then(|own| own.name.split(':').next());
        find_interface(address).is_some_and(|other| other != self.interface && Some(other) != find_interface(self.ip))
    }

    /// Returns the note that reports the choice.
    pub fn to_finding(&self) -> Finding {
        let Self { ip, interface } = self;
        Finding::info(
            Code::AdvertiseAddressChosen,
            format!("no advertise address is given: using {ip}, by the default route through {interface}, as kubeadm does"),
        )
        .with_remedy(format!("if the other nodes cannot reach it, {ADDRESS_HINT}"))
    }
}

/// Returns the interface if this line of `/proc/net/ipv6_route` is a default route with a gateway.
fn parse_ipv6_default(line: &str) -> Option<&str> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [destination, _, _, _, gateway, .., interface] = fields[..] else { return None };
    (is_zero(destination) && !is_zero(gateway)).then_some(interface)
}

fn is_zero(hex: &str) -> bool {
    hex.bytes().all(|digit| digit == b'0')
}

/// Whether this is a global unicast address in Go's sense, which includes private ones.
fn is_global(ip: IpAddr) -> bool {
    let is_link_local = match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    !is_link_local && !ip.is_loopback() && !ip.is_multicast()
}
