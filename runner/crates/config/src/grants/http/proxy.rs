//! The proxy of a grant.

use serde::{Deserialize, Serialize};
use url::Url;

/// The address of an HTTP proxy: `http://host:port`. It has no credentials, so it may be shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{}", super::origin(_0))]
#[serde(try_from = "String", into = "String")]
pub struct Proxy(Url);

impl Proxy {
    /// Returns the address as a URL.
    pub fn url(&self) -> &Url {
        &self.0
    }
}

impl TryFrom<String> for Proxy {
    type Error = &'static str;

    /// No error repeats the text, which may contain a password.
    fn try_from(text: String) -> Result<Self, Self::Error> {
        if text.contains('@') {
            return Err("the policy is shown and kept with the run, so give user and password as proxyCredentials");
        }
        if text.starts_with("https://") {
            return Err("a proxy is reached by http://; requests to https:// are encrypted through it all the same");
        }
        let is_bare = |url: &Url| url.path() == "/" && url.query().is_none() && url.fragment().is_none();
        match super::read_url(&text) {
            Ok(url) if url.scheme() == "http" && url.port() != Some(0) && is_bare(&url) => Ok(Self(url)),
            _ => Err("write the proxy as http://host:port"),
        }
    }
}

impl From<Proxy> for String {
    fn from(proxy: Proxy) -> Self {
        proxy.to_string()
    }
}
