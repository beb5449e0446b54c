//! Checks and completes the URLs of the command line.

use runner_core::Failure;

/// Parses a value of `--endpoints`.
pub fn endpoint(text: &str, insecure: bool) -> Result<String, Failure> {
    parse_endpoint(text, insecure).map_err(|failure| name_flag("--endpoints", failure))
}

/// Checks an endpoint. Adds `https://`, or `http://` without TLS, if the endpoint has no scheme.
pub(crate) fn parse_endpoint(text: &str, insecure: bool) -> Result<String, Failure> {
    let text = text.trim().trim_end_matches('/');
    if text.split_once(':').is_some_and(|(scheme, rest)| matches!(scheme, "unix" | "unixs") && rest.parse::<u16>().is_err())
    {
        return Err(Failure::bad_input(format!("{text:?} is a Unix socket, and runner reaches members over TCP"))
            .hint("give a member's client URL, such as https://10.0.0.1:2379"));
    }
    let scheme = if insecure { "http" } else { "https" };
    let url = if text.contains("://") { text.to_owned() } else { format!("{scheme}://{text}") };
    check_parts(&url, insecure)?;
    Ok(url)
}

/// Refuses a URL that no member can have: a wrong scheme, no host, no port, or a path.
pub fn check_url(url: &str, flag: &str, insecure: bool) -> Result<(), Failure> {
    check_parts(url, insecure).map_err(|failure| name_flag(flag, failure))
}

fn name_flag(flag: &str, mut failure: Failure) -> Failure {
    failure.message.prepend(format!("{flag}: "));
    failure
}

fn check_parts(url: &str, insecure: bool) -> Result<(), Failure> {
    let wrong = |what: &str| Failure::bad_input(format!("{url:?} {what}")).hint("give a URL such as https://10.0.0.1:2379");
    let Some((scheme, rest)) = url.split_once("://") else { return Err(wrong("is not a URL")) };
    match (scheme, insecure) {
        ("https", false) | ("http", true) => {}
        ("http", false) => {
            return Err(wrong("does not use TLS").hint(
                "if the cluster uses none: --insecure allows http, --insecure=peers only for peer URLs, --insecure=clients only for \
                 client URLs",
            ));
        }
        ("https", true) => {
            return Err(wrong("uses TLS, but --insecure is given")
                .hint("omit --insecure, or say which URLs are http: --insecure=peers or --insecure=clients"));
        }
        _ => return Err(wrong("is neither http nor https")),
    }
    if rest.contains(['/', '?', '#', '@']) {
        return Err(wrong("has more than a host and a port"));
    }
    let Some((host, port)) = rest.rsplit_once(':') else { return Err(wrong("has no port")) };
    if port.parse::<u16>().map_or(true, |p| p == 0) {
        return Err(wrong("has no usable port"));
    }
    let bracketed = host.starts_with('[') && host.ends_with(']');
    match bracketed {
        true if host[1..host.len() - 1].parse::<std::net::Ipv6Addr>().is_err() => {
            Err(wrong("has no IPv6 address in its brackets"))
        }
        false if host.is_empty() => Err(wrong("has no host")),
        false if host.contains(':') => Err(wrong("has an IPv6 address without brackets")),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use runner_core::url::host;

    use super::*;

    fn refused(url: &str, insecure: bool) -> String {
        check_url(url, "--peer-url", insecure).unwrap_err().problem.message.plain()
    }

    #[test]
    fn urls_that_cannot_be_a_members() {
        insta::assert_snapshot!(refused("10.0.0.1:2380", false), @r#"--peer-url: "10.0.0.1:2380" is not a URL"#);
        insta::assert_snapshot!(refused("http://10.0.0.1:2380", false), @r#"--peer-url: "http://10.0.0.1:2380" does not use TLS"#);
        insta::assert_snapshot!(refused("https://10.0.0.1", false), @r#"--peer-url: "https://10.0.0.1" has no port"#);
        insta::assert_snapshot!(refused("https://fd00::1:2380", false), @r#"--peer-url: "https://fd00::1:2380" has an IPv6 address without brackets"#);
        insta::assert_snapshot!(refused("https://a:2380/x", false), @r#"--peer-url: "https://a:2380/x" has more than a host and a port"#);
        assert!(check_url("https://[fd00::1]:2380", "", false).is_ok());
        assert!(check_url("http://node-1:2380", "", true).is_ok());
    }

    #[test]
    fn endpoints_get_their_scheme() {
        assert_eq!(endpoint("10.0.0.1:2379", false).unwrap(), "https://10.0.0.1:2379");
        assert_eq!(endpoint("http://10.0.0.1:2379/", true).unwrap(), "http://10.0.0.1:2379");
        assert_eq!(host("https://[fd00::1]:2380"), "fd00::1");
    }
}
