//! The parts of a member's URL.

/// Returns the host of a URL that has a port, without brackets.
pub fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.rsplit_once(':').map_or(rest, |(host, _)| host).trim_start_matches('[').trim_end_matches(']')
}

/// Whether the URL leads to the machine on which it is used.
pub fn is_loopback(url: &str) -> bool {
    host(url) == "localhost" || host(url).parse().is_ok_and(|address: std::net::IpAddr| address.is_loopback())
}
