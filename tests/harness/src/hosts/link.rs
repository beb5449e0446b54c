//! Disturbances of a host's network connection.

use std::net::Ipv4Addr;

use super::{Host, ip, network_tool};

/// A hardware address that no host has: what is sent to it is lost.
const NOBODY: &str = "02:00:00:00:de:ad";

impl Host {
    /// Loses everything that this host sends to the other one; the other direction still works. IPv4 only.
    ///
    /// This uses a wrong entry in the host's neighbour table, so that the sender gets no error.
    pub fn lose_to(&self, other: &Self) {
        let address = other.address();
        assert!(address.is_ipv4(), "only what is sent over IPv4 can be lost in one direction");
        self.inside(|| ip(&format!("neighbour replace {address} lladdr {NOBODY} nud permanent dev eth0")));
    }

    /// Ends [`Host::lose_to`].
    pub fn find_again(&self, other: &Self) {
        let address = other.address();
        self.inside(|| ip(&format!("neighbour del {address} dev eth0")));
    }

    /// Loses everything that this host sends to this port of other hosts, and from this port of its own: the service
    /// behind it is cut off, and all others go on. This uses a blackhole route, so that the sender gets no error. IPv4
    /// only.
    pub fn cut_port(&self, port: u16) {
        self.inside(|| {
            ip(&format!("rule add priority 10 ipproto tcp dport {port} blackhole"));
            ip(&format!("rule add priority 10 ipproto tcp sport {port} blackhole"));
        });
    }

    /// Makes this host's connections to a port of the other one fail at once. IPv4 only.
    pub fn reject_connections_to(&self, other: &Self, port: u16) {
        self.inside(|| ip(&format!("rule add to {} ipproto tcp dport {port} prohibit", other.address())));
    }

    /// Leaves connections to this port without an answer, as a firewall that drops them. IPv4 only.
    pub fn ignore_connections(&self, port: u16) {
        self.inside(|| ip(&format!("rule add ipproto tcp sport {port} blackhole")));
    }

    /// Limits what the host receives to this many kilobits per second.
    pub fn limit_inbound(&self, kilobits: u32) {
        network_tool("tc", &format!("qdisc replace dev {} root tbf rate {kilobits}kbit burst 16kb limit 32kb", self.port));
    }

    /// Ends [`Host::cut_port`].
    pub fn mend_port(&self, port: u16) {
        self.inside(|| {
            ip(&format!("rule del priority 10 ipproto tcp dport {port} blackhole"));
            ip(&format!("rule del priority 10 ipproto tcp sport {port} blackhole"));
        });
    }

    /// Gives the host a further address, and lets it connect to the others from that one: a virtual IP does that to a
    /// node. IPv4 only.
    pub fn connect_from(&self, address: Ipv4Addr) {
        let [a, b, c, _] = address.octets();
        self.inside(|| {
            ip(&format!("address add {address}/24 dev eth0"));
            ip(&format!("route replace {a}.{b}.{c}.0/24 dev eth0 src {address}"));
        });
    }

    /// Limits what the host sends to this many kilobits per second, and drops what would wait for more than 400 ms.
    pub fn slow_down(&self, kilobits: u32) {
        self.inside(|| {
            network_tool("tc", &format!("qdisc replace dev eth0 root tbf rate {kilobits}kbit burst 16kb latency 400ms"))
        });
    }

    /// Ends [`Host::slow_down`].
    pub fn speed_up(&self) {
        self.inside(|| network_tool("tc", "qdisc del dev eth0 root"));
    }
}
