//! Compares an HTTP request with a scenario's expectation. Spellings that mean the same in HTTP are equal (RFC 9110).

use serde_json::{Map, Value};
use url::Url;

use super::pattern::Pattern;
use runner_config::capabilities::Header;

/// Whether the URL fits the pattern. The case of the scheme and the host, a default port, an empty path, a fragment and
/// needless percent-encoding make no difference. Neither does the order of the query's parameters, which clients choose.
pub(super) fn is_url_match(pattern: &str, url: &str) -> bool {
    let fits = |pattern: &str, url: &str| Pattern(pattern.to_owned()).fits(url);
    fits(pattern, url) || fits(&normalize_url(pattern), &normalize_url(url))
}

/// Whether a header of this name, in any case, fits the pattern. Several lines also count as one, joined by commas.
pub(super) fn has_header(headers: &[Header], name_pattern: &str, value_pattern: &str) -> bool {
    let name_pattern = Pattern(name_pattern.to_ascii_lowercase());
    let value_pattern = Pattern(value_pattern.trim().to_owned());
    let named = headers.iter().filter(|header| name_pattern.fits(&header.name.to_ascii_lowercase()));
    let values: Vec<&str> = named.map(|header| header.value.trim()).collect();
    !values.is_empty() && (values.iter().any(|value| value_pattern.fits(value)) || value_pattern.fits(&values.join(", ")))
}

/// Returns the fields of a body in the format `application/x-www-form-urlencoded`.
pub(super) fn parse_form(body: &[u8]) -> Map<String, Value> {
    url::form_urlencoded::parse(body).map(|(name, value)| (name.into_owned(), value.into())).collect()
}

/// A pattern such as `*/hooks` is no URL, and only its percent-encoding is normalized.
fn normalize_url(text: &str) -> String {
    let Ok(mut url) = Url::parse(text) else { return normalize_escapes(text) };
    url.set_fragment(None);
    if url.query().is_some_and(|query| query.contains('=')) {
        let mut parameters: Vec<(String, String)> = url.query_pairs().into_owned().collect();
        // The sort is stable, because the order of one name's values has a meaning.
        parameters.sort_by(|(a, _), (b, _)| a.cmp(b));
        url.query_pairs_mut().clear().extend_pairs(parameters);
    }
    normalize_escapes(url.as_str())
}

/// Decodes the characters that never need an escape, and writes the other escapes in capitals.
fn normalize_escapes(text: &str) -> String {
    let mut parts = text.split('%');
    let mut normalized = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.get(..2).filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) => {
                normalized.push_str(&format!("{}{}", char::from(byte), &part[2..]));
            }
            Some(byte) => normalized.push_str(&format!("%{byte:02X}{}", &part[2..])),
            None => normalized.push_str(&format!("%{part}")),
        }
    }
    normalized
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_urls_match() {
        for (pattern, url, expected) in [
            ("https://a.example", "https://a.example/", true),
            ("https://a.example/", "HTTPS://A.Example:443", true),
            ("https://a.example/~b/ü", "https://a.example/%7eb/%c3%bc#top", true),
            ("https://*.example:443/*", "https://a.example/b?c", true),
            ("*/a%2fb", "https://a.example/a%2Fb", true),
            ("https://a.example/100%", "https://a.example/100%", true),
            ("https://a.example/?node=a%20*&x=1", "https://a.example/?x=1&node=a+b", true),
            ("https://a.example/?x=1&x=2", "https://a.example/?x=2&x=1", false),
            ("https://a.example/b", "https://a.example/B", false),
            ("https://a.example/a/b", "https://a.example/a%2Fb", false),
            ("https://a.example/", "https://a.example:8443/", false),
            ("https://a.example/", "http://a.example/", false),
            ("https://a.example/", "https://a.example/?b", false),
        ] {
            assert_eq!(is_url_match(pattern, url), expected, "{pattern} {url}");
        }
    }

    #[test]
    fn only_the_names_of_headers_ignore_case() {
        let header = |name: &str, value: &str| Header { name: name.into(), value: value.into() };
        let headers = [header("Authorization", "Bearer t"), header("accept", "a"), header("Accept", " b")];
        assert!(has_header(&headers, "authorization", "Bearer *"));
        assert!(has_header(&headers, "ACCEPT", "b") && has_header(&headers, "accept", "a, b"));
        assert!(!has_header(&headers, "authorization", "bearer t") && !has_header(&headers, "cookie", "*"));
    }
}
