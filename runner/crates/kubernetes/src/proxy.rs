//! The proxy on the way to the API server. kube's rules differ from kubectl's: it applies `NO_PROXY`
//! to a kubeconfig's own proxy, sends loopback through a proxy, and refuses empty exceptions.

use std::net::IpAddr;

use http::Uri;
use ipnet::IpNet;

/// Returns the proxy for `server`: the kubeconfig's `own`, or else that of the environment.
pub(super) fn choose(
    server: &Uri,
    own: Option<String>,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<Uri>, String> {
    let read = |names: [&str; 2]| names.into_iter().filter_map(&variable).find(|value| !value.is_empty());
    let exceptions = read(["NO_PROXY", "no_proxy"]).unwrap_or_default();
    let inherited = read(["HTTPS_PROXY", "https_proxy"]).filter(|_| !excepted(server, &exceptions));
    let proxy = own.filter(|url| !url.is_empty()).or(inherited);
    proxy.map(|url| url.parse().map(with_scheme).map_err(|error| format!("the proxy is not a URL: {error}"))).transpose()
}

/// Whether no proxy leads to this server, by the rules of Go (`useProxy` and `init`,
/// golang.org/x/net/http/httpproxy/proxy.go). hyper-util has such a function too, but it knows neither ports, nor `*` for
/// an IP address.
fn excepted(server: &Uri, exceptions: &str) -> bool {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']).to_lowercase();
    let port = server.port_u16().unwrap_or(if server.scheme_str() == Some("http") { 80 } else { 443 });
    let ip = host.parse::<IpAddr>().ok();
    if host == "localhost" || ip.is_some_and(|ip| ip.is_loopback()) {
        return true;
    }
    exceptions.split(',').map(|exception| exception.trim().to_lowercase()).any(|exception| {
        if exception == "*" {
            return true;
        }
        if let Ok(network) = exception.parse::<IpNet>() {
            return ip.is_some_and(|ip| network.contains(&ip));
        }
        let (name, of_port) = split(&exception);
        if of_port.is_some_and(|of_port| of_port != port) {
            return false;
        }
        match (ip, name.parse::<IpAddr>()) {
            (Some(ip), Ok(other)) => ip == other,
            (Some(_), Err(_)) | (None, Ok(_)) => false,
            (None, Err(_)) => within(&host, name),
        }
    })
}

/// Splits an exception into its host and its port, if it has one.
fn split(exception: &str) -> (&str, Option<u16>) {
    let bare = |host: &'_ str| host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).map(str::len);
    let (host, port) = match exception.rsplit_once(':') {
        // An IPv6 address without brackets has no port.
        Some((host, port)) if !host.contains(':') || bare(host).is_some() => match port.parse() {
            Ok(port) => (host, Some(port)),
            Err(_) => (exception, None),
        },
        _ => (exception, None),
    };
    (host.trim_matches(['[', ']']), port)
}

/// Whether the host is in this domain. `.example.com` and `*.example.com` do not include `example.com` itself.
fn within(host: &str, domain: &str) -> bool {
    let domain = domain.strip_prefix('*').unwrap_or(domain);
    match domain.strip_prefix('.') {
        Some("") => false,
        Some(_) => host.ends_with(domain),
        None if domain.is_empty() => false,
        None => host == domain || host.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.')),
    }
}

/// Adds `http://` to a proxy without a scheme, such as `proxy.example.com:3128`, as Go does.
fn with_scheme(proxy: Uri) -> Uri {
    match proxy.scheme() {
        Some(_) => proxy,
        None => format!("http://{proxy}").parse().unwrap_or(proxy),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_go_decides() {
        let is = |server: &str, exceptions: &str| excepted(&server.parse().unwrap(), exceptions);
        for (server, exceptions) in [
            ("https://10.0.0.1:6443", "10.0.0.0/8,127.0.0.1,.cluster.local"),
            ("https://10.0.0.1:6443", "*"),
            ("https://10.0.0.1:6443", "x, 10.0.0.1:6443"),
            ("https://[fd00::1]:6443", "fd00::1"),
            ("https://[fd00::1]:6443", "[fd00::1]:6443"),
            ("https://api.example.com:6443", ".EXAMPLE.com"),
            ("https://api.example.com:6443", "*.example.com"),
            ("https://api.example.com:6443", "example.com:6443"),
            ("https://example.com", "example.com:443"),
            ("https://127.0.0.1:6443", ""),
            ("https://localhost:6443", ""),
            ("https://[::1]:6443", ""),
        ] {
            assert!(is(server, exceptions), "{server} {exceptions}");
        }
        for (server, exceptions) in [
            ("https://10.0.0.1:6443", ""),
            ("https://10.0.0.1:6443", "192.168.0.0/16,.example.com,,."),
            ("https://10.0.0.1:6443", "10.0.0.1:443"),
            ("https://10.0.0.1:6443", "0.1"),
            ("https://example.com:6443", ".example.com"),
            ("https://myexample.com:6443", "example.com"),
        ] {
            assert!(!is(server, exceptions), "{server} {exceptions}");
        }
    }

    #[test]
    fn a_proxy_of_the_environment_has_exceptions() {
        let proxy = |own: bool, exceptions: &str| {
            let address = "proxy.example.com:3128";
            let variable = |name: &str| Some(if name == "NO_PROXY" { exceptions } else { address }.to_owned());
            let chosen = choose(&"https://10.0.0.1:6443".parse().unwrap(), own.then(|| address.to_owned()), variable);
            chosen.unwrap().map(|url| url.to_string())
        };
        let there = Some("http://proxy.example.com:3128/".to_owned());
        assert_eq!((proxy(false, ""), proxy(false, "*"), proxy(true, "*")), (there.clone(), None, there));
    }
}
