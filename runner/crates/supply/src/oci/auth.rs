//! Credentials: read from docker's or podman's configuration, sent only to the registry and its token service, never printed.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use docker_credential::{CredentialRetrievalError, DockerCredential};
use http::HeaderValue;
use serde_json::Value;

use crate::{SupplyError, files};

/// How long a credential helper may take: some wait for the user to touch a security key.
const HELPER: Duration = Duration::from_secs(60);

/// The largest docker configuration that is read, in bytes.
const MAX_CONFIG: u64 = 1 << 20;

/// What a registry asks for in its `WWW-Authenticate`.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Challenge {
    /// A user name and a password with every request.
    Basic,
    /// A token from this service.
    Bearer {
        /// The service's URL.
        realm: String,
        /// The service's name for the registry.
        service: Option<String>,
    },
}

/// Credentials. They have neither `Debug` nor `Display`, so that nothing prints them.
pub(super) enum Credentials {
    /// A name and a password.
    Password(String, String),
    /// A token that stands for both, for the token service only.
    Identity(String),
}

impl Challenge {
    /// Returns the challenge to answer, of those in these headers: a token if there is a service for it, else a password.
    /// `None` if only other kinds of credentials are asked for, such as Kerberos tickets.
    pub(super) fn choose<'a>(headers: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        let known = headers.into_iter().flat_map(challenges).filter_map(|(scheme, given)| Self::of(&scheme, &given));
        known.max_by_key(|challenge| match challenge {
            Self::Bearer { realm, .. } if realm.starts_with("http") => 2,
            Self::Basic => 1,
            Self::Bearer { .. } => 0,
        })
    }

    fn of(scheme: &str, given: &[(String, String)]) -> Option<Self> {
        let get = |name: &str| given.iter().find(|(n, _)| n == name).map(|(_, value)| value.clone());
        match scheme {
            "basic" => Some(Self::Basic),
            "bearer" => Some(Self::Bearer { realm: get("realm")?, service: get("service") }),
            _ => None,
        }
    }
}

impl Credentials {
    /// The header for basic authentication; `None` for a token.
    pub(super) fn basic(&self) -> Option<HeaderValue> {
        let Self::Password(user, password) = self else { return None };
        sensitive(&format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))))
    }
}

/// A header value that is not shown in logs.
pub(super) fn sensitive(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(text).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Returns the credentials for this repository from the first configuration that has any: docker's or podman's. May run a
/// credential helper.
///
/// # Errors
///
/// A configuration cannot be read, or the helper fails. The message omits the helper's output, which may contain a
/// secret.
pub(super) async fn find(host: &str, repository: &str) -> Result<Option<Credentials>, SupplyError> {
    for path in config_files(|variable| std::env::var_os(variable)).into_iter().filter(|path| path.exists()) {
        let bytes = files::read(&path, MAX_CONFIG, "docker's configuration")?;
        let text = String::from_utf8_lossy(&bytes);
        let config = text.trim_start_matches('\u{feff}').parse::<Value>().map_err(|why| {
            let reason = format!("{} is not a valid docker configuration: {why}", path.display());
            SupplyError::Credentials { host: host.to_owned(), reason }
        })?;
        for key in list_keys(&config, host, repository) {
            if let Some(found) = in_file(&path, &config, host, key).await? {
                return Ok(Some(found));
            }
        }
    }
    Ok(None)
}

/// Returns the keys under which a login may be stored: the longest path first, the host last. A
/// helper for the host replaces all its stored logins.
fn list_keys(config: &Value, host: &str, repository: &str) -> Vec<String> {
    let has_helper = config["credHelpers"][host].as_str().is_some_and(|helper| !helper.is_empty());
    let paths = std::iter::successors(Some(repository), |path| Some(path.rsplit_once('/')?.0));
    let paths = paths.map(|path| format!("{host}/{path}")).filter(|key| !has_helper && config["auths"][key].is_object());
    // Docker keeps the credentials for Docker Hub under the address of an API version that is long gone; podman does not.
    let old_key = (host == "docker.io").then(|| "https://index.docker.io/v1/".to_owned());
    paths.chain(old_key).chain([host.to_owned()]).collect()
}

async fn in_file(path: &Path, config: &Value, host: &str, key: String) -> Result<Option<Credentials>, SupplyError> {
    let failed = |reason: &str| SupplyError::Credentials { host: host.to_owned(), reason: reason.to_owned() };
    let helper = config["credHelpers"][&key].as_str().or(config["credsStore"].as_str()).unwrap_or_default();
    let text = config.to_string();
    let asked = tokio::task::spawn_blocking(move || docker_credential::get_credential_from_reader(text.as_bytes(), &key));
    let answer = tokio::time::timeout(HELPER, asked).await;
    match answer
        .map_err(|_| failed(&format!("the credential helper `docker-credential-{helper}` does not answer")))?
        .map_err(|_| failed("reading them panicked (a bug in runner)"))?
    {
        Ok(DockerCredential::UsernamePassword(user, password)) => Ok(Some(Credentials::Password(user, password))),
        Ok(DockerCredential::IdentityToken(token)) => Ok(Some(Credentials::Identity(token))),
        Err(CredentialRetrievalError::NoCredentialConfigured | CredentialRetrievalError::ConfigNotFound) => Ok(None),
        Err(CredentialRetrievalError::HelperFailure { helper, stdout, stderr }) => {
            // Every helper says this if it has no credentials; it is not an error.
            if [stdout, stderr].iter().any(|text| text.contains("credentials not found")) {
                return Ok(None);
            }
            Err(failed(&format!("the credential helper {helper:?} failed")))
        }
        // A configuration that was copied from another machine often names a helper that only that one has. Most
        // registries need no credentials for a public plugin, and the others say that they do.
        Err(CredentialRetrievalError::HelperCommunicationError) => {
            tracing::warn!("the credential helper in {} cannot be run: it is not used for {host}", path.display());
            Ok(None)
        }
        Err(CredentialRetrievalError::MalformedHelperResponse) => {
            Err(failed("the credential helper returned an invalid answer"))
        }
        Err(CredentialRetrievalError::ConfigReadError) => {
            Err(failed(&format!("{} is not a valid docker configuration", path.display())))
        }
        Err(_) => Err(failed(&format!("their entry in {} is damaged", path.display()))),
    }
}

/// Whether this host can only be this machine: a loopback address, or the name that is reserved for it.
pub(super) fn is_loopback(host: &str) -> bool {
    let host = host.trim_start_matches('[').trim_end_matches(']');
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Returns where credentials may be: in the file that was named for podman and its relatives, docker's, and podman's two
/// (containers-auth.json(5)).
fn config_files(variable: impl Fn(&str) -> Option<OsString>) -> Vec<PathBuf> {
    let named = |name: &str| variable(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let at_home = |folder: &str| named("HOME").map(|home| home.join(folder));
    let files = [
        named("REGISTRY_AUTH_FILE"),
        named("DOCKER_CONFIG").or_else(|| at_home(".docker")).map(|folder| folder.join("config.json")),
        // Without that variable, as under sudo, podman uses a folder for the user.
        named("XDG_RUNTIME_DIR").map(|folder| folder.join("containers/auth.json")),
        Some(format!("/run/containers/{}/auth.json", rustix::process::geteuid()).into()),
        named("XDG_CONFIG_HOME").or_else(|| at_home(".config")).map(|folder| folder.join("containers/auth.json")),
    ];
    files.into_iter().flatten().collect()
}

/// A scheme in lower case, and its parameters.
type Asked = (String, Vec<(String, String)>);

/// Splits a header into its challenges. A comma separates both challenges and parameters: a word without a `=` begins the
/// next challenge.
fn challenges(header: &str) -> Vec<Asked> {
    let between = |c: char| c == ',' || c.is_whitespace();
    let mut found: Vec<Asked> = Vec::new();
    let mut rest = header.trim_start_matches(between);
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.find(|c| between(c) || c == '=').unwrap_or(rest.len()));
        let word = word.to_ascii_lowercase();
        rest = match (after.trim_start().strip_prefix('='), found.last_mut()) {
            (Some(value), last) => {
                let value = value.trim_start();
                let (value, next) = match value.strip_prefix('"') {
                    Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                    None => value.split_at(value.find(between).unwrap_or(value.len())),
                };
                last.into_iter().for_each(|(_, given)| given.push((word.clone(), value.to_owned())));
                next
            }
            (None, _) => {
                found.push((word, Vec::new()));
                after
            }
        };
        rest = rest.trim_start_matches(between);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_challenge_is_chosen_that_can_be_answered() {
        let bearer = |realm: &str| Some(Challenge::Bearer { realm: realm.into(), service: Some("r.example".into()) });
        let token = r#"Bearer realm="https://auth.example/token",service="r.example",scope="repository:a:pull,push""#;
        for (headers, chosen) in [
            (vec![r#"Basic realm="x""#], Some(Challenge::Basic)),
            (vec![token], bearer("https://auth.example/token")),
            (vec!["Negotiate", r#"BASIC realm="r""#], Some(Challenge::Basic)),
            (
                vec![r#"Negotiate abc==, Basic realm="a, b", Bearer realm=http://x , service = "r.example""#],
                bearer("http://x"),
            ),
            (vec![r#"Basic realm="r", Bearer realm="My Registry""#], Some(Challenge::Basic)),
            (vec![token, r#"Basic realm="x""#], bearer("https://auth.example/token")),
            (vec!["Bearer", r#"Basic realm="x"#], Some(Challenge::Basic)),
            (vec!["Negotiate"], None),
            (vec!["Bearer"], None),
            (vec!["=", ",,", "", "= =\"", "a=\"b"], None),
            (vec![], None),
        ] {
            assert_eq!(Challenge::choose(headers.iter().copied()), chosen, "{headers:?}");
        }
    }

    #[test]
    fn the_files_of_docker_and_podman_are_known() {
        let with = |set: &[(&str, &str)]| {
            let value = |name: &str| set.iter().find(|(known, _)| *known == name).map(|(_, value)| OsString::from(value));
            let files = config_files(value);
            let all = files.iter().map(|path| path.display().to_string());
            all.filter(|path| !path.starts_with("/run/containers/")).collect::<Vec<_>>()
        };
        assert_eq!(with(&[("HOME", "/h")]), ["/h/.docker/config.json", "/h/.config/containers/auth.json"]);
        let all = [
            ("REGISTRY_AUTH_FILE", "/a.json"),
            ("DOCKER_CONFIG", "/d"),
            ("XDG_RUNTIME_DIR", "/r"),
            ("XDG_CONFIG_HOME", "/c"),
        ];
        assert_eq!(with(&all), ["/a.json", "/d/config.json", "/r/containers/auth.json", "/c/containers/auth.json"]);
        assert_eq!(with(&[("DOCKER_CONFIG", "")]), Vec::<String>::new());
    }

    #[test]
    fn only_this_machine_is_loopback() {
        assert!(is_loopback("127.0.0.1") && is_loopback("[::1]") && is_loopback("localhost"));
        assert!(!is_loopback("10.0.0.1") && !is_loopback("localhost.example") && !is_loopback("127.0.0.1.example"));
    }
}
