//! The way to a collector, as OpenTelemetry's environment variables describe it.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use opentelemetry_otlp::tonic_types::transport::ClientTlsConfig;
use opentelemetry_otlp::{Protocol, RetryPolicy, WithExportConfig as _, WithHttpConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use tokio_rustls::rustls::RootCertStore;

use crate::http_client::Client;

/// A collector that is down must fail before a command stops waiting for it, so that the warning names the cause.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Shows a warning.
pub type Warn = Arc<dyn Fn(&str) + Send + Sync>;

/// What runner has to know of the variables. The library reads the endpoint, the headers and the rest itself.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    is_grpc: bool,
    is_tls: bool,
    ca_file: Option<Variable>,
    timeout: Duration,
}

#[derive(Debug, PartialEq, Eq)]
struct Variable {
    name: String,
    value: String,
}

/// Sends spans, and warns once when that begins to fail.
pub(crate) struct Exporter {
    inner: opentelemetry_otlp::SpanExporter,
    /// `None` with gRPC.
    http: Option<Arc<Client>>,
    is_failing: AtomicBool,
    warn: Warn,
}

/// What stands for the timeout 0, which means no limit.
const UNLIMITED_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// Returns a sentence for each variable that the exporter would ignore. None holds a value, which may be a token.
pub(crate) fn list_ignored_variables(variable: impl Fn(&str) -> Option<String>) -> Vec<String> {
    let is_number = |value: &str| value.parse::<u64>().is_ok();
    let is_header =
        |pair: &str| pair.split_once('=').is_some_and(|(name, _)| name.trim().parse::<http::HeaderName>().is_ok());
    let mut warnings = Vec::new();
    for prefix in ["OTEL_EXPORTER_OTLP_", "OTEL_EXPORTER_OTLP_TRACES_"] {
        let read = |option: &str| variable(&format!("{prefix}{option}")).filter(|value| !value.is_empty());
        if read("TIMEOUT").is_some_and(|value| !is_number(&value)) {
            warnings.push(format!("{prefix}TIMEOUT is ignored: give a number of milliseconds"));
        }
        if read("HEADERS").is_some_and(|value| !value.split_terminator(',').all(is_header)) {
            warnings.push(format!("a header in {prefix}HEADERS is ignored: write them as NAME=VALUE,NAME=VALUE"));
        }
    }
    warnings
}

impl Settings {
    /// Returns `None` if no spans are wanted. An error never holds an endpoint, which may have a password.
    pub(crate) fn read(variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, String> {
        let read = |name: String| {
            let value = variable(&name).filter(|value| !value.is_empty())?;
            Some(Variable { name, value })
        };
        let read_word = |name: &str| read(name.to_owned()).map(|found| found.value.trim().to_ascii_lowercase());
        let read_option = |option: &str| {
            read(format!("OTEL_EXPORTER_OTLP_TRACES_{option}")).or_else(|| read(format!("OTEL_EXPORTER_OTLP_{option}")))
        };

        if read_word("OTEL_SDK_DISABLED").as_deref() == Some("true") {
            return Ok(None);
        }
        let endpoint = read_option("ENDPOINT");
        match read_word("OTEL_TRACES_EXPORTER").as_deref() {
            None if endpoint.is_some() => {}
            None | Some("none") => return Ok(None),
            Some(names) if names.split(',').any(|name| name.trim() == "otlp") => {}
            Some(other) => return Err(format!("OTEL_TRACES_EXPORTER is {other:?}: set it to otlp or none")),
        }

        let is_grpc = match read_option("PROTOCOL") {
            None => false,
            Some(Variable { name, value }) => match value.trim().to_ascii_lowercase().as_str() {
                "grpc" => true,
                "http/protobuf" => false,
                _ => return Err(format!("{name} is {value:?}: set it to http/protobuf or grpc")),
            },
        };
        let is_tls = endpoint.map(|endpoint| check_endpoint(&endpoint, is_grpc)).transpose()?.unwrap_or(false);
        let timeout = match read_option("TIMEOUT").and_then(|timeout| timeout.value.parse().ok()) {
            Some(0) => UNLIMITED_TIMEOUT,
            millis => millis.map_or(opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Duration::from_millis),
        };
        Ok(Some(Self { is_grpc, is_tls, ca_file: read_option("CERTIFICATE"), timeout }))
    }

    /// Returns the CAs in the given file, or else the system's.
    fn load_roots(&self) -> Result<RootCertStore, String> {
        let mut roots = RootCertStore::empty();
        if self.is_tls {
            roots.add_parsable_certificates(match &self.ca_file {
                Some(Variable { name, value }) => {
                    runner_tls::pem::certificates(Path::new(value)).map_err(|error| format!("{name}: {error}"))?
                }
                None => rustls_native_certs::load_native_certs().certs,
            });
        }
        Ok(roots)
    }
}

/// Returns whether the endpoint may need TLS. Only gRPC's can go without a scheme.
fn check_endpoint(endpoint: &Variable, is_grpc: bool) -> Result<bool, String> {
    let uri = endpoint.value.parse::<http::Uri>().ok().filter(|uri| uri.host().is_some());
    match uri.as_ref().map(http::Uri::scheme_str) {
        Some(Some("http")) => Ok(false),
        Some(Some("https")) => Ok(true),
        Some(None) if is_grpc => Ok(true),
        _ => Err(format!("{} is not a URL like http://collector:{}", endpoint.name, if is_grpc { 4317 } else { 4318 })),
    }
}

impl Exporter {
    /// Connects at the first export. Must be called within a runtime that outlives the exporter.
    pub(crate) fn new(settings: &Settings, warn: Warn) -> Result<Self, String> {
        runner_tls::name_provider();
        let roots = settings.load_roots()?;
        let retries =
            RetryPolicy::recommended().with_max_retries(1).with_initial_delay(RETRY_DELAY).with_max_jitter(RETRY_DELAY);
        let builder = opentelemetry_otlp::SpanExporter::builder();
        let mut http = None;
        let built = if settings.is_grpc {
            let builder =
                builder.with_tonic().with_protocol(Protocol::Grpc).with_timeout(settings.timeout).with_retry_policy(retries);
            match settings.is_tls {
                true => builder.with_tls_config(ClientTlsConfig::new().trust_anchors(roots.roots)).build(),
                false => builder.build(),
            }
        } else {
            let client = Arc::new(Client::new(roots, settings.timeout).map_err(|error| error.to_string())?);
            http = Some(Arc::clone(&client));
            let builder = builder
                .with_http()
                .with_protocol(Protocol::HttpBinary)
                .with_timeout(settings.timeout)
                .with_retry_policy(retries);
            builder.with_shared_http_client(client).build()
        };
        Ok(Self { inner: built.map_err(|error| error.to_string())?, http, is_failing: AtomicBool::new(false), warn })
    }
}

impl SpanExporter for Exporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let result = self.inner.export(batch).await;
        let was_failing = self.is_failing.swap(result.is_err(), Ordering::Relaxed);
        if let (Err(error), false) = (&result, was_failing) {
            let cause = self.http.as_ref().and_then(|client| client.take_cause()).unwrap_or_else(|| match error {
                OTelSdkError::InternalFailure(cause) => cause.clone(),
                other => other.to_string(),
            });
            (self.warn)(&format!("spans were not delivered to the collector: {cause}"));
        }
        result
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.inner.set_resource(resource);
    }
}

/// Shows nothing, as the headers may hold a token.
impl fmt::Debug for Exporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Exporter").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector.example:4318");

    fn read(variables: &[(&str, &str)]) -> Result<Option<Settings>, String> {
        Settings::read(|name| variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn spans_are_sent_only_on_request() {
        assert_eq!(read(&[("OTEL_SERVICE_NAME", "x"), (ENDPOINT.0, "")]), Ok(None));
        assert_eq!(read(&[ENDPOINT, ("OTEL_SDK_DISABLED", "TRUE")]), Ok(None));
        assert_eq!(read(&[ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")]), Ok(None));
        assert!(matches!(read(&[ENDPOINT, ("OTEL_SDK_DISABLED", "false")]), Ok(Some(_))));
        assert!(matches!(read(&[("OTEL_TRACES_EXPORTER", "console, otlp")]), Ok(Some(_))));
    }

    #[test]
    fn variables_for_traces_beat_the_general_ones() {
        let variables = [
            ENDPOINT,
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "collector.example:4317"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "grpc"),
        ];
        assert!(matches!(read(&variables), Ok(Some(Settings { is_grpc: true, is_tls: true, .. }))));
    }

    #[test]
    fn mistakes_name_their_variable_and_no_endpoint() {
        for mistake in [
            ("OTEL_TRACES_EXPORTER", "zipkin"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "collector.example:4318"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://user:pass word@collector.example"),
        ] {
            let error = read(&[ENDPOINT, mistake]).expect_err(mistake.1);
            assert!(error.starts_with(mistake.0) && !error.contains("example"), "{error}");
        }
    }
}
