//! Recognises addresses that are not public, by IANA's registries of special-purpose addresses (RFC 6890 and its
//! successors).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

/// Special IPv4 networks. The first match counts.
const V4: [(&str, &str); 18] = [
    ("169.254.169.254/32", METADATA),
    ("168.63.129.16/32", METADATA),
    ("100.100.100.200/32", METADATA),
    ("192.0.0.192/32", METADATA),
    ("0.0.0.0/8", "an unspecified address"),
    ("10.0.0.0/8", PRIVATE),
    ("100.64.0.0/10", "a carrier-grade NAT address"),
    ("127.0.0.0/8", LOOPBACK),
    ("169.254.0.0/16", "a link-local address"),
    ("172.16.0.0/12", PRIVATE),
    ("192.0.0.0/24", "an address reserved for protocols"),
    ("192.0.2.0/24", "a documentation address"),
    ("192.88.99.0/24", "a tunnel address"),
    ("192.168.0.0/16", PRIVATE),
    ("198.18.0.0/15", "a benchmarking address"),
    ("198.51.100.0/24", "a documentation address"),
    ("203.0.113.0/24", "a documentation address"),
    ("224.0.0.0/4", "a multicast address"),
];

/// Special IPv6 networks. The first match counts.
const V6: [(&str, &str); 14] = [
    // AWS, and Google Cloud.
    ("fd00:ec2::/32", METADATA),
    ("fd20:ce::/32", METADATA),
    ("::/128", "an unspecified address"),
    ("::1/128", LOOPBACK),
    ("64:ff9b:1::/48", "a private address behind NAT64"),
    ("2001:db8::/32", "a documentation address"),
    ("3fff::/20", "a documentation address"),
    ("2001::/23", "an address reserved for protocols or tunnels"),
    ("2002::/16", "a tunnel address"),
    ("fc00::/7", PRIVATE),
    ("fe80::/10", "a link-local address"),
    ("fec0::/10", PRIVATE),
    ("ff00::/8", "a multicast address"),
    ("100::/64", "a discard-only address"),
];

const METADATA: &str = "a cloud metadata address";
const PRIVATE: &str = "a private address";
const LOOPBACK: &str = "a loopback address";

/// Whether an operator's own server may well have this address.
pub(super) fn is_private_or_loopback(address: IpAddr) -> bool {
    matches!(special(address), Some(PRIVATE | LOOPBACK))
}

/// Returns what kind of special address this is, or `None` for a public one. An IPv4 address inside an IPv6 one is
/// checked, too.
pub(super) fn special(address: IpAddr) -> Option<&'static str> {
    match address.to_canonical() {
        IpAddr::V4(address) => special_v4(address),
        IpAddr::V6(address) => match embedded(address) {
            Some(inner) => special_v4(inner),
            None => special_v6(address),
        },
    }
}

/// Whether a granted network contains this address. A metadata address counts only if the network is that address
/// alone.
pub(super) fn is_in(address: IpAddr, network: &IpNet) -> bool {
    let forms = [Some(address), Some(address.to_canonical()), inner(address)];
    let whole = network.prefix_len() == network.max_prefix_len();
    forms.into_iter().flatten().any(|form| network.contains(&form)) && (whole || special(address) != Some(METADATA))
}

fn inner(address: IpAddr) -> Option<IpAddr> {
    match address {
        IpAddr::V6(address) => embedded(address).map(IpAddr::V4),
        IpAddr::V4(_) => None,
    }
}

/// Returns the IPv4 address that this one leads to by a well-known translation: NAT64 (RFC 6052), 6to4 (RFC 3056), or
/// the old form `::a.b.c.d`.
fn embedded(address: Ipv6Addr) -> Option<Ipv4Addr> {
    let [a, b, c, _, _, _, g, h] = address.segments();
    let v4 = |high: u16, low: u16| Ipv4Addr::from((u32::from(high) << 16) | u32::from(low));
    let zero = |range: std::ops::Range<usize>| address.segments()[range].iter().all(|segment| *segment == 0);
    match (a, b) {
        (0x64, 0xff9b) if zero(2..6) => Some(v4(g, h)),
        // A tunnel's address is special anyway. If the address behind it is special, too, that one describes it better.
        (0x2002, _) => Some(v4(b, c)).filter(|inner| special_v4(*inner).is_some()),
        (0, 0) if zero(2..6) && g != 0 => Some(v4(g, h)).filter(|inner| special_v4(*inner).is_some()),
        _ => None,
    }
}

fn special_v4(address: Ipv4Addr) -> Option<&'static str> {
    find(&V4, address.into()).or_else(|| (address.octets()[0] >= 240).then_some("a reserved or broadcast address"))
}

fn special_v6(address: Ipv6Addr) -> Option<&'static str> {
    // Public addresses are only assigned from 2000::/3.
    let public = address.segments()[0] & 0xe000 == 0x2000;
    find(&V6, address.into()).or_else(|| (!public).then_some("a reserved address"))
}

fn find(networks: &[(&str, &'static str)], address: IpAddr) -> Option<&'static str> {
    let has = |network: &str| network.parse::<IpNet>().is_ok_and(|network| network.contains(&address));
    networks.iter().find(|(network, _)| has(network)).map(|(_, kind)| *kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_can_be_read() {
        for (network, _) in V4.iter().chain(&V6) {
            assert!(network.parse::<IpNet>().is_ok(), "{network}");
        }
    }

    #[test]
    fn special_addresses_are_known_in_every_dress() {
        for address in [
            "0.0.0.0",
            "10.1.2.3",
            "100.64.0.1",
            "100.127.255.255",
            "127.0.0.1",
            "127.255.1.2",
            "169.254.0.1",
            "169.254.169.254",
            "172.16.0.1",
            "172.31.255.255",
            "192.0.0.1",
            "192.0.2.1",
            "192.168.1.1",
            "198.18.0.1",
            "198.51.100.1",
            "203.0.113.1",
            "224.0.0.1",
            "239.1.1.1",
            "240.0.0.1",
            "255.255.255.255",
            "168.63.129.16",
            "::",
            "::1",
            "::ffff:127.0.0.1",
            "::ffff:10.0.0.1",
            "::127.0.0.1",
            "64:ff9b::a9fe:a9fe",
            "64:ff9b::10.0.0.1",
            "64:ff9b:1::1",
            "2002:7f00:1::",
            "2002:808:808::1",
            "2001:0:1::1",
            "2001:db8::1",
            "3fff::1",
            "fc00::1",
            "fd00:ec2::254",
            "fe80::1",
            "fec0::1",
            "ff02::1",
            "100::1",
            "4000::1",
            "::8.8.8.8",
        ] {
            assert!(special(address.parse().unwrap()).is_some(), "{address}");
        }
        for address in
            ["8.8.8.8", "1.1.1.1", "172.32.0.1", "100.128.0.1", "2606:4700::1111", "64:ff9b::8.8.8.8", "::ffff:8.8.8.8"]
        {
            assert_eq!(special(address.parse().unwrap()), None, "{address}");
        }
    }

    #[test]
    fn a_network_names_its_addresses_and_metadata_only_by_itself() {
        let named = |address: &str, network: &str| is_in(address.parse().unwrap(), &network.parse().unwrap());
        assert!(named("10.1.2.3", "10.0.0.0/8") && named("::ffff:10.1.2.3", "10.0.0.0/8"));
        assert!(named("64:ff9b::10.1.2.3", "10.0.0.0/8") && named("fd00::1", "fd00::/8"));
        assert!(!named("11.1.2.3", "10.0.0.0/8") && !named("127.0.0.1", "::/0"));
        for (address, alone) in [("169.254.169.254", "169.254.169.254/32"), ("fd00:ec2::254", "fd00:ec2::254/128")] {
            assert!(named(address, alone), "{address}");
            assert!(!named(address, "0.0.0.0/0") && !named(address, "::/0") && !named(address, "fd00::/8"), "{address}");
        }
        assert!(!named("::ffff:169.254.169.254", "169.254.0.0/16"));
    }
}
