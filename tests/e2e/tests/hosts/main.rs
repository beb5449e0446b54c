//! Tests with hosts: their networks, static pods, systemd, and the profiles of distributions.

mod default_launcher;
mod existing;
mod fence;
mod installed;
mod network;
mod peer_ports;
mod profiles;
mod static_pod;
mod static_pod_hosts;
mod systemd;
mod unwell;
