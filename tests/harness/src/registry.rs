//! A real OCI registry on loopback: Debian's `docker-registry`, with all its files in a scratch folder.

use std::env;
use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::binaries::find_service;
use crate::{Scratch, Tls, eventually, free_port, write_ca, write_member};

/// How long the registry may take to start on a machine that is busy with other tests.
const START: Duration = Duration::from_secs(60);

/// The credentials of the registry: a name, its password, and their line in `htpasswd` (bcrypt).
const USER: &str = "tester";
const PASSWORD: &str = "only-for-tests";
const HTPASSWD: &str = "tester:$2a$04$abcdefghijklmnopqrstuuSOASZ5gFdIXxQU/MI4albXfVKBHc6R2\n";
/// `tester:only-for-tests` in base64.
const AUTH: &str = "dGVzdGVyOm9ubHktZm9yLXRlc3Rz";

/// A running registry. Killed when dropped, or when the test process ends.
pub struct Registry {
    /// The address: `127.0.0.1:port`.
    pub host: String,
    /// The certificate of its CA, or `None` without TLS.
    pub ca: Option<PathBuf>,
    /// A folder for `DOCKER_CONFIG` with the right credentials.
    pub docker_config: PathBuf,
    /// The folder in which it stores its content.
    pub storage: PathBuf,
    child: Child,
}

impl Registry {
    /// Starts a registry with its files under `scratch`, with or without TLS, and with or without a password.
    pub async fn start(scratch: &Scratch, name: &str, tls: Tls, with_password: bool) -> Self {
        let folder = scratch.join(name);
        fs::create_dir_all(&folder).expect("the folder can be made");
        let ca = (tls == Tls::On).then(|| {
            let files = write_ca(&folder.join("pki"));
            write_member(&files, &folder.join("tls"), "registry");
            files.client.ca
        });
        Self::serve(folder, ca, with_password).await
    }

    /// Starts a registry whose certificate is its own CA, as `openssl req -x509` makes it.
    pub async fn start_self_signed(scratch: &Scratch, name: &str) -> Self {
        let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).expect("a valid address");
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        let key = rcgen::KeyPair::generate().expect("a key");
        scratch.write(format!("{name}/tls/server.key"), key.serialize_pem());
        let ca = scratch.write(format!("{name}/tls/server.crt"), params.self_signed(&key).expect("a certificate").pem());
        Self::serve(scratch.join(name), Some(ca), false).await
    }

    async fn serve(folder: PathBuf, ca: Option<PathBuf>, with_password: bool) -> Self {
        let host = format!("127.0.0.1:{}", free_port());
        let tls = if ca.is_some() { Tls::On } else { Tls::Off };
        fs::write(folder.join("htpasswd"), HTPASSWD).expect("the folder can be written");
        let config = folder.join("config.yml");
        fs::write(&config, configuration(&folder, &host, tls, with_password)).expect("the folder can be written");
        let docker_config = docker_config(&folder.join("docker"), &host, AUTH);
        let log = fs::File::create(folder.join("log")).expect("the folder can be written");
        let mut command = Command::new(find_service("RUNNER_REGISTRY", "registry/docker-registry"));
        // The folder's path is among the arguments, so that the scratch's watchdog finds the process.
        command.arg("serve").arg(&config).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("REGISTRY_")) {
            command.env_remove(name);
        }
        let child = command.spawn().unwrap_or_else(|e| panic!("the registry does not start: {e}"));
        let mut registry = Self { host, ca, docker_config, storage: folder.join("storage"), child };
        let log = folder.join("log");
        eventually("the registry to listen", START, async || {
            let said = || fs::read_to_string(&log).unwrap_or_default();
            assert!(matches!(registry.child.try_wait(), Ok(None)), "the registry ended\n{}", said());
            TcpStream::connect(&registry.host).map(drop).map_err(|e| format!("{e}\n{}", said()))
        })
        .await;
        registry
    }

    /// The `oci://…` reference of a repository, tag or digest in it.
    pub fn reference(&self, rest: &str) -> String {
        format!("oci://{}/{rest}", self.host)
    }

    /// Creates a folder for `DOCKER_CONFIG` with a wrong password for this registry.
    pub fn wrong_docker_config(&self, folder: &Path) -> PathBuf {
        // `tester:wrong`
        docker_config(folder, &self.host, "dGVzdGVyOndyb25n")
    }

    /// The name and the password that it accepts, also in base64: none of them may ever be printed.
    pub fn secrets(&self) -> [&'static str; 3] {
        [USER, PASSWORD, AUTH]
    }

    /// The file in which it stores the blob with this digest (`sha256:…`).
    pub fn blob_file(&self, digest: &str) -> PathBuf {
        let hex = digest.trim_start_matches("sha256:");
        self.storage.join("docker/registry/v2/blobs/sha256").join(&hex[..2]).join(hex).join("data")
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn docker_config(folder: &Path, host: &str, auth: &str) -> PathBuf {
    fs::create_dir_all(folder).expect("the folder can be made");
    let text = format!(r#"{{"auths":{{"{host}":{{"auth":"{auth}"}}}}}}"#);
    fs::write(folder.join("config.json"), text).expect("the folder can be written");
    folder.to_owned()
}

fn configuration(folder: &Path, host: &str, tls: Tls, with_password: bool) -> String {
    let folder = folder.display();
    let tls = match tls {
        Tls::On => format!("  tls:\n    certificate: {folder}/tls/server.crt\n    key: {folder}/tls/server.key\n"),
        Tls::Off => String::new(),
    };
    let auth = match with_password {
        true => format!("auth:\n  htpasswd:\n    realm: tests\n    path: {folder}/htpasswd\n"),
        false => String::new(),
    };
    format!(
        "version: 0.1\nlog:\n  level: warn\n  accesslog:\n    disabled: true\nstorage:\n  filesystem:\n    rootdirectory: \
         {folder}/storage\nhttp:\n  addr: {host}\n  secret: {folder}\n{tls}{auth}"
    )
}
