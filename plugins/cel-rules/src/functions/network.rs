//! Kubernetes' functions for IP addresses and networks. The interpreter's own give values that `variables` cannot keep.

use std::net::IpAddr;

use cel::Value;
use cel::objects::Opaque;
use ipnet::IpNet;

use super::{Arguments, Failure, Function, wrap};

pub(super) const IP: &str = "net.IP";
pub(super) const CIDR: &str = "net.CIDR";

pub(super) const FUNCTIONS: &[Function] = &[
    ("ip(string): ip", |it| parse_ip(it.text(0)?).map(|address| wrap(Ip(address)))),
    ("isIP(string): bool", |it| Ok(parse_ip(it.text(0)?).is_ok().into())),
    ("ip.isCanonical(string): bool", |it| Ok((parse_ip(it.text(0)?)?.to_string() == it.text(0)?).into())),
    ("string(ip): string", |it| Ok(it.get::<Ip>(0)?.0.to_string().into())),
    ("family(.ip): int", |it| Ok(Value::Int(if it.get::<Ip>(0)?.0.is_ipv4() { 4 } else { 6 }))),
    ("isUnspecified(.ip): bool", |it| Ok(it.get::<Ip>(0)?.0.is_unspecified().into())),
    ("isLoopback(.ip): bool", |it| Ok(it.get::<Ip>(0)?.0.is_loopback().into())),
    ("isLinkLocalMulticast(.ip): bool", |it| Ok(it.get::<Ip>(0)?.is_link_local_multicast().into())),
    ("isLinkLocalUnicast(.ip): bool", |it| Ok(it.get::<Ip>(0)?.is_link_local_unicast().into())),
    ("isGlobalUnicast(.ip): bool", |it| Ok(it.get::<Ip>(0)?.is_global_unicast().into())),
    ("cidr(string): cidr", |it| parse_cidr(it.text(0)?).map(|network| wrap(Cidr(network)))),
    ("isCIDR(string): bool", |it| Ok(parse_cidr(it.text(0)?).is_ok().into())),
    ("string(cidr): string", |it| Ok(read_network(it)?.to_string().into())),
    ("containsIP(.cidr, ip): bool", |it| Ok(read_network(it)?.contains(&it.get::<Ip>(1)?.0).into())),
    ("containsIP(.cidr, string): bool", |it| Ok(read_network(it)?.contains(&parse_ip(it.text(1)?)?).into())),
    ("containsCIDR(.cidr, cidr): bool", |it| Ok(read_network(it)?.contains(&it.get::<Cidr>(1)?.0).into())),
    ("containsCIDR(.cidr, string): bool", |it| Ok(read_network(it)?.contains(&parse_cidr(it.text(1)?)?).into())),
    ("ip(.cidr): ip", |it| Ok(wrap(Ip(read_network(it)?.addr())))),
    ("masked(.cidr): cidr", |it| Ok(wrap(Cidr(read_network(it)?.trunc())))),
    ("prefixLength(.cidr): int", |it| Ok(Value::Int(read_network(it)?.prefix_len().into()))),
];

#[derive(Debug, PartialEq, Eq)]
struct Ip(IpAddr);

#[derive(Debug, PartialEq, Eq)]
struct Cidr(IpNet);

impl Opaque for Ip {
    fn runtime_type_name(&self) -> &str {
        IP
    }
}

impl Ip {
    fn is_link_local_multicast(&self) -> bool {
        match self.0 {
            IpAddr::V4(address) => address.octets().starts_with(&[224, 0, 0]),
            IpAddr::V6(address) => address.segments()[0] & 0xff0f == 0xff02,
        }
    }

    fn is_link_local_unicast(&self) -> bool {
        match self.0 {
            IpAddr::V4(address) => address.is_link_local(),
            IpAddr::V6(address) => address.is_unicast_link_local(),
        }
    }

    /// As in Go, private addresses count.
    fn is_global_unicast(&self) -> bool {
        let is_broadcast = matches!(self.0, IpAddr::V4(address) if address.is_broadcast());
        !(is_broadcast
            || self.0.is_unspecified()
            || self.0.is_loopback()
            || self.0.is_multicast()
            || self.is_link_local_unicast())
    }
}

impl Opaque for Cidr {
    fn runtime_type_name(&self) -> &str {
        CIDR
    }
}

fn read_network(arguments: &Arguments) -> Result<IpNet, Failure> {
    Ok(arguments.get::<Cidr>(0)?.0)
}

/// Kubernetes refuses an IPv4 address in the form of IPv6.
fn parse_ip(text: &str) -> Result<IpAddr, Failure> {
    let address = text.parse::<IpAddr>().ok().filter(|address| address.to_canonical() == *address);
    address.ok_or_else(|| Failure::of_text(text, "an IP address such as 10.0.0.1 or fd00::1"))
}

fn parse_cidr(text: &str) -> Result<IpNet, Failure> {
    let network = text.rsplit_once('/').and_then(|(address, length)| {
        let bits = length.parse::<u8>().ok().filter(|bits| bits.to_string() == length)?;
        IpNet::new(parse_ip(address).ok()?, bits).ok()
    });
    network.ok_or_else(|| Failure::of_text(text, "a network such as 10.0.0.0/24"))
}
