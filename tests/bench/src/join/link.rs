//! A link of 1 Gbit/s with a round trip of 2 ms, between this process and a host for the new member.
//!
//! The kernel limits the rate. Not every kernel has `netem`, so threads between two tunnel devices delay the packets.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::AsRawFd;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use runner_harness::{Family, Host, Network, Scratch};

pub(super) const NEAR_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 78, 0, 1));
const FAR_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 78, 0, 2));

const DEVICE: &str = "link0";
const ONE_WAY_DELAY: Duration = Duration::from_millis(1);
/// About what a network card takes at once. With small packets, the threads would take the members' processor time.
const MAX_PACKET_BYTES: usize = 60_000;

pub(crate) struct Link {
    pub(super) host: Host,
    _network: Network,
    _scratch: Scratch,
}

impl Link {
    /// Moves the calling thread to the near end. Threads that it starts afterwards are there too.
    pub(crate) fn enter() -> Result<Self> {
        ensure!(rustix::process::geteuid().is_root(), "--link makes network devices, which only root may do");
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let mut host = network.host(&scratch, "new");
        host.addresses = vec![FAR_ADDRESS];
        let near = create_device(NEAR_ADDRESS)?;
        let far = host.inside(|| create_device(FAR_ADDRESS))?;
        relay(near.try_clone()?, far.try_clone()?);
        relay(far, near);
        Ok(Self { host, _network: network, _scratch: scratch })
    }
}

fn create_device(address: IpAddr) -> Result<File> {
    let device = open_tunnel().context("cannot make a tunnel device with /dev/net/tun")?;
    run("ip", &format!("address add {address}/24 dev {DEVICE}"))?;
    run("ip", &format!("link set {DEVICE} mtu {MAX_PACKET_BYTES} up"))?;
    run("tc", &format!("qdisc add dev {DEVICE} root tbf rate 1gbit burst 256kb latency 20ms"))?;
    Ok(device)
}

fn open_tunnel() -> io::Result<File> {
    let file = File::options().read(true).write(true).open("/dev/net/tun")?;
    let ifru_flags = (libc::IFF_TUN | libc::IFF_NO_PI) as libc::c_short;
    let ifr_name = std::array::from_fn(|place| DEVICE.as_bytes().get(place).map_or(0, |byte| *byte as libc::c_char));
    let mut request = libc::ifreq { ifr_name, ifr_ifru: libc::__c_anonymous_ifr_ifru { ifru_flags } };
    #[expect(unsafe_code, reason = "neither std nor rustix has tunnel devices")]
    // SAFETY: The descriptor is open, and this request reads and writes one `ifreq`, which outlives the call.
    let result = unsafe { libc::ioctl(file.as_raw_fd(), libc::TUNSETIFF, &raw mut request) };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(file) }
}

fn run(program: &str, arguments: &str) -> Result<()> {
    let output = Command::new(program).args(arguments.split(' ')).output().context("--link needs iproute2")?;
    ensure!(output.status.success(), "{program} {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// Passes each packet on after the delay, for as long as both devices exist.
fn relay(mut from: File, mut to: File) {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || -> Result<()> {
        let mut packet = vec![0; MAX_PACKET_BYTES];
        loop {
            let length = from.read(&mut packet)?;
            sender.send((Instant::now() + ONE_WAY_DELAY, packet[..length].to_vec()))?;
        }
    });
    thread::spawn(move || -> io::Result<()> {
        for (due, packet) in receiver {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            to.write_all(&packet)?;
        }
        Ok(())
    });
}
