//! Kubernetes' functions for URLs. They follow Go's `net/url`, which keeps what a browser's parser would normalize, such as
//! a default port and the case of a host.

use std::collections::HashMap;
use std::net::Ipv6Addr;

use cel::objects::Opaque;
use percent_encoding::{percent_decode_str, percent_encode_byte};

use super::{Failure, Function, wrap};

pub(super) const NAME: &str = "kubernetes.URL";

pub(super) const FUNCTIONS: &[Function] = &[
    ("url(string): url", |it| {
        let text = it.text(0)?;
        let (before, fragment) = text.split_once('#').unwrap_or((text, ""));
        let url = Url::parse(text, false).and(decode(fragment)).and(Url::parse(before, true));
        let url = url.map(|url| wrap(Url { fragment: fragment.to_owned(), ..url }));
        url.ok_or_else(|| Failure::of_text(text, "a URL such as https://example.com/path, or an absolute path"))
    }),
    ("isURL(string): bool", |it| Ok(Url::parse(it.text(0)?, false).is_some().into())),
    ("getScheme(.url): string", |it| Ok(it.get::<Url>(0)?.scheme.as_str().into())),
    ("getHost(.url): string", |it| Ok(it.get::<Url>(0)?.host.as_str().into())),
    ("getHostname(.url): string", |it| Ok(split_port(&it.get::<Url>(0)?.host).0.trim_matches(['[', ']']).into())),
    ("getPort(.url): string", |it| Ok(split_port(&it.get::<Url>(0)?.host).1.into())),
    ("getEscapedPath(.url): string", |it| Ok(it.get::<Url>(0)?.path.as_str().into())),
    ("getQuery(.url): map<string,list<string>>", |it| Ok(it.get::<Url>(0)?.read_query().into())),
];

/// The characters that every part may have as they are, beside letters and digits.
const PLAIN: &str = "-_.~$&+,:;=";

#[derive(Debug, Default, PartialEq, Eq)]
struct Url {
    scheme: String,
    /// What follows the scheme if that is no path, as in `mailto:ops`.
    opaque: String,
    user: Option<String>,
    /// With the port.
    host: String,
    /// Escaped.
    path: String,
    query: Option<String>,
    fragment: String,
}

impl Opaque for Url {
    fn runtime_type_name(&self) -> &str {
        NAME
    }
}

impl Url {
    /// Reads an absolute URL or path. Kubernetes validates a URL as the target of a request, and then reads it as a
    /// reference, in which `//a` has a host.
    fn parse(text: &str, is_reference: bool) -> Option<Self> {
        if text.contains(|c: char| c.is_ascii_control()) {
            return None;
        }
        let is_scheme = |it: &str| it.starts_with(|c: char| c.is_ascii_alphabetic()) && has_only(it, &["+-."]);
        let (scheme, rest) = text.split_once(':').filter(|(scheme, _)| is_scheme(scheme)).unwrap_or(("", text));
        let (mut rest, query) = rest.split_once('?').map_or((rest, None), |(rest, query)| (rest, Some(query.to_owned())));
        let mut url = Self { scheme: scheme.to_ascii_lowercase(), query, ..Self::default() };
        if !rest.starts_with('/') && text != "*" {
            return (!scheme.is_empty()).then(|| Self { opaque: rest.to_owned(), ..url });
        }
        if let Some(after) =
            rest.strip_prefix("//").filter(|after| !scheme.is_empty() || (is_reference && !after.starts_with('/')))
        {
            let authority;
            (authority, rest) = after.split_at(after.find('/').unwrap_or(after.len()));
            let (user, host) = authority.rsplit_once('@').map_or((None, authority), |(user, host)| (Some(user), host));
            if user.is_some_and(|user| !has_only(user, &[PLAIN, "!'()*%@"]) || decode(user).is_none()) {
                return None;
            }
            (url.user, url.host) = (user.map(str::to_owned), url.parse_host(host)?);
        }
        url.path = escape_path(rest)?;
        Some(url)
    }

    fn parse_host(&self, host: &str) -> Option<String> {
        let (name, port) = split_port(host);
        let is_valid = match name.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            Some(inner) => inner.split_once("%25").map_or(inner, |(address, _)| address).parse::<Ipv6Addr>().is_ok(),
            None => {
                let escapes_ascii = name.split('%').skip(1).any(|code| code < "8" && !code.starts_with("25"));
                let has_second_port = name.contains(':') && matches!(self.scheme.as_str(), "http" | "https");
                !(escapes_ascii || has_second_port || name.contains('['))
            }
        };
        let is_plain = has_only(&host.replace(|c: char| !c.is_ascii(), ""), &[PLAIN, "!'()*[]<>\"%"]);
        decode_text(host).filter(|_| is_valid && is_plain && port.bytes().all(|byte| byte.is_ascii_digit()))
    }

    /// Leaves out the pairs that are malformed.
    fn read_query(&self) -> HashMap<String, Vec<String>> {
        let mut values: HashMap<String, Vec<String>> = HashMap::new();
        let query = self.query.as_deref().unwrap_or_default().replace('+', " ");
        for pair in query.split('&').filter(|pair| !pair.is_empty() && !pair.contains(';')) {
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            if let Some((key, value)) = decode_text(key).zip(decode_text(value)) {
                values.entry(key).or_default().push(value);
            }
        }
        values
    }
}

fn split_port(host: &str) -> (&str, &str) {
    host.rsplit_once(':').filter(|_| !(host.starts_with('[') && host.ends_with(']'))).unwrap_or((host, ""))
}

/// Keeps a path that is escaped well, and escapes any other anew.
fn escape_path(path: &str) -> Option<String> {
    let bytes = decode(path)?;
    if has_only(path, &[PLAIN, "/@!'()*[]%"]) {
        return Some(path.to_owned());
    }
    let escape = |byte: u8| match char::from(byte).to_string() {
        plain if has_only(&plain, &[PLAIN, "/@"]) => plain,
        _ => percent_encode_byte(byte).to_owned(),
    };
    Some(bytes.into_iter().map(escape).collect())
}

/// Whether the text has only ASCII letters, digits, and characters of the sets.
fn has_only(text: &str, sets: &[&str]) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || sets.iter().any(|set| set.contains(c)))
}

/// Returns `None` if a `%` lacks its two digits.
fn decode(text: &str) -> Option<Vec<u8>> {
    let has_code = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    text.split('%').skip(1).all(has_code).then(|| percent_decode_str(text).collect())
}

fn decode_text(text: &str) -> Option<String> {
    decode(text).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}
