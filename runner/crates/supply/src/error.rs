//! Why a plugin is not fetched, not accepted or not used: each reason with its message and its hints.

use std::path::PathBuf;

use super::Digest;
use runner_core::message::Message;
use runner_core::terms::Outcome;
use runner_core::user_file::describe_excess;
use runner_core::{Failure, Problem, message, runner};

/// What the reason of [`SupplyError::Unreachable`] begins with if the registry is busy or down.
pub(super) const BUSY_PREFIX: &str = "it answers ";

/// What went wrong between a plugin's source and its use.
///
/// Text from a registry is cut and cleaned before it becomes part of an error. Credentials never do.
#[derive(Debug, thiserror::Error)]
pub enum SupplyError {
    // What was asked for.
    /// The text is not a source of a plugin.
    #[error("{text:?} is not a plugin source: {why}")]
    BadSource {
        /// The source.
        text: String,
        /// Why not, as a sentence without a full stop.
        why: &'static str,
    },
    /// The text is not a digest.
    #[error("{0:?} is not a digest")]
    BadDigest(String),
    /// The text cannot be a plugin's name.
    #[error("{0:?} is not a valid plugin name")]
    BadName(String),
    /// The file cannot be read or written.
    #[error("{doing} {path}: {reason}", path = .path.display())]
    File {
        /// What failed: `cannot read`.
        doing: &'static str,
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// Something is larger than allowed.
    #[error("{what} is {excess}", excess = describe_excess(*.size, *.limit))]
    TooLarge {
        /// What is too large.
        what: String,
        /// Its size, or how much of it was read.
        size: u64,
        /// The largest allowed size.
        limit: u64,
    },
    /// The component cannot be used. The message is the plugin host's.
    #[error("{}", .0.message.quote())]
    Unusable(Problem),

    // The store and its lock.
    /// The store, or a file in it, cannot be used.
    #[error("the plugin store cannot be used: {path}: {reason}", path = .path.display())]
    Store {
        /// The store.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// Another runner is changing the store.
    #[error("another runner is changing the plugin store {path}", path = .0.display())]
    Busy(PathBuf),
    /// The file is not a lock that runner wrote.
    #[error("the lock file {path} cannot be used: {reason}", path = .path.display())]
    BadLock {
        /// The lock.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// The lock was changed by something other than runner.
    #[error("{path} was changed by something other than runner: its seal does not match its content", path = .0.display())]
    BrokenSeal(PathBuf),
    /// A newer runner wrote the lock.
    #[error("{path} has version {found}, but this runner supports versions up to {known}", path = .path.display())]
    NewerLock {
        /// The lock.
        path: PathBuf,
        /// Its version.
        found: u32,
        /// The newest version that this runner knows.
        known: u32,
    },
    /// No locked plugin has this name or source.
    #[error("no plugin {0} has been accepted")]
    NotLocked(String),
    /// A locked plugin already has this name.
    #[error("a plugin named {0} is already accepted")]
    NameTaken(String),
    /// The reference names another manifest than the lock.
    #[error("{source_text} asks for the manifest {asked}, but {name} was accepted with {locked}")]
    OtherManifest {
        /// What was asked for.
        source_text: String,
        /// The plugin.
        name: String,
        /// The digest that was asked for.
        asked: Digest,
        /// The digest in the lock.
        locked: String,
    },

    // The store or a source differs from what was accepted.
    /// The component is missing from the store.
    #[error("the component of {name} is missing from the store: {path}", path = .path.display())]
    ComponentMissing {
        /// The plugin.
        name: String,
        /// Where it should be.
        path: PathBuf,
    },
    /// The component in the store was changed.
    #[error("the component of {name} in the store was changed: its digest is {found}, but {locked} was accepted")]
    ComponentChanged {
        /// The plugin.
        name: String,
        /// The digest of the file as it is now.
        found: Digest,
        /// The digest in the lock.
        locked: Digest,
    },
    /// A file was changed since it was accepted as a source.
    #[error("{path} was changed since it was accepted as {name}: its digest is {found}, but {locked} was accepted", path = .path.display())]
    SourceChanged {
        /// The file.
        path: PathBuf,
        /// The plugin.
        name: String,
        /// The digest of the file as it is now.
        found: Digest,
        /// The digest in the lock.
        locked: Digest,
    },
    /// The lock and the component name different contracts.
    #[error("the lock file says that {name} was built for runner:plugin {locked}, but its component says {found}")]
    OtherContract {
        /// The plugin.
        name: String,
        /// The contract in the lock.
        locked: String,
        /// The contract in the component.
        found: String,
    },
    /// The lock and the component name different imports.
    #[error("the imports of {name} differ from the accepted ones: {difference}")]
    OtherImports {
        /// The plugin.
        name: String,
        /// The difference in words.
        difference: String,
    },
    /// The signature that is kept for a component is missing, or differs from the accepted one.
    #[error("the stored signature of {name} cannot be used: {reason}")]
    KeptSignature {
        /// The plugin.
        name: String,
        /// The reason.
        reason: String,
    },

    // Fetching.
    /// The fetched content has another digest than was asked for.
    #[error("{what} has the digest {found}, but {expected} was expected")]
    WrongDigest {
        /// What was fetched.
        what: String,
        /// Its digest.
        found: Digest,
        /// The digest that was asked for.
        expected: Digest,
    },
    /// The artifact is not a plugin in the CNCF layout.
    #[error("{what} is not a plugin in the CNCF Wasm layout: {why}")]
    NotAPlugin {
        /// The reference.
        what: String,
        /// The reason.
        why: String,
    },
    /// The registry does not have the artifact.
    #[error("{0} is not in the registry")]
    NotFound(String),
    /// The registry refuses access: the credentials are missing, or not good for it.
    #[error("the registry {host} refuses access to {what}: {why}")]
    Denied {
        /// The registry.
        host: String,
        /// What was asked for.
        what: String,
        /// Why, and which credentials were used; never the credentials themselves.
        why: String,
    },
    /// The registry asks for credentials over plain HTTP, where they are not sent.
    #[error("the registry {0} asks for credentials over plain HTTP")]
    CredentialsInTheClear(String),
    /// The credentials cannot be read from docker's configuration.
    #[error("the credentials for {host} cannot be read: {reason}")]
    Credentials {
        /// The registry.
        host: String,
        /// The reason.
        reason: String,
    },
    /// The registry does not answer.
    #[error("the registry {host} cannot be reached: {reason}")]
    Unreachable {
        /// The registry.
        host: String,
        /// The reason.
        reason: String,
    },
    /// The registry's answer makes no sense, or is an error.
    #[error("the registry {host} {reason}")]
    Registry {
        /// The registry.
        host: String,
        /// What the registry did, as the rest of a sentence that begins with its name.
        reason: String,
    },

    // Signatures.
    /// The file is not a key that runner can use.
    #[error("{path} is not a key that runner can use: {reason}", path = .path.display())]
    BadKey {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The plugin has no signature.
    #[error("{what} is not signed, but a signature by {key} is required")]
    NotSigned {
        /// The source.
        what: String,
        /// The key.
        key: String,
    },
    /// The plugin has signatures, but no good one.
    #[error("{what} has no valid signature by {key}: {why}")]
    BadSignature {
        /// The source.
        what: String,
        /// The key.
        key: String,
        /// The reason, for each signature that was tried.
        why: String,
    },

    // Bundles.
    /// The archive is not a bundle, or is harmful.
    #[error("the bundle {path} cannot be used: {reason}", path = .path.display())]
    BadBundle {
        /// The archive.
        path: PathBuf,
        /// The reason.
        reason: String,
    },

    // The operator's answer.
    /// No operator was there to accept the plugin.
    #[error("{0} was not accepted: there is no terminal to ask for confirmation")]
    NobodyToAsk(String),
    /// The operator declined the plugin.
    #[error("{0} was not accepted; nothing was changed")]
    Declined(String),
}

impl SupplyError {
    /// What to do about the error, one sentence per hint.
    pub fn hints(&self) -> Vec<Message> {
        let one = |hint: &str| vec![Message::from(hint)];
        match self {
            Self::BadSource { .. } => one("use the path of a .wasm file, or oci://host[:port]/repository[:tag][@sha256:…]"),
            Self::BadDigest(_) => one("a digest is `sha256:` and 64 lowercase hexadecimal digits"),
            Self::BadName(_) => one("use at most 64 letters, digits and . _ -, and begin with a letter or a digit"),
            Self::Unusable(error) => error.hints.clone(),
            Self::Store { .. } => one(
                "the store and its files must belong to you and be writable by you alone; --store or RUNNER_PLUGIN_DIR names another store",
            ),
            Self::Busy(_) => one("wait until it has finished, then try again"),
            Self::BadLock { .. } | Self::BrokenSeal(_) => {
                one("restore the lock file from a backup or a bundle, or move the store aside and add the plugins again")
            }
            Self::NewerLock { .. } => one("use the version of runner that wrote it, or a newer one"),
            Self::NotLocked(_) => vec![
                message!(
                    "if you trust the plugin, run {} to accept it; --key FILE requires a signature",
                    runner!(PluginAdd, "SOURCE")
                ),
                message!("run {} to see the accepted plugins", runner!(PluginList)),
            ],
            Self::NameTaken(name) => {
                vec![message!(
                    "run {} to see the difference and accept it; only if this is \
                     an unrelated plugin, give it another name with --name",
                    runner!(PluginUpdate, name, "SOURCE")
                )]
            }
            Self::SourceChanged { name, .. } => {
                vec![message!(
                    "run {} to see the difference; it asks before it accepts anything",
                    runner!(PluginUpdate, name)
                )]
            }
            Self::OtherManifest { name, source_text, .. } => vec![message!(
                "run {} to see the difference; it asks before it accepts anything",
                runner!(PluginUpdate, name, source_text)
            )],
            Self::ComponentMissing { name, .. } | Self::ComponentChanged { name, .. } | Self::KeptSignature { name, .. } => {
                vec![message!(
                    "find out who changed the store, then run {} to fetch the plugin \
                     again (with --key FILE if its signature is lost)",
                    runner!(PluginUpdate, name)
                )]
            }
            Self::OtherContract { name, .. } | Self::OtherImports { name, .. } => {
                vec![message!(
                    "find out who changed the lock file, then run {} to see the difference; \
                     it asks before it accepts anything",
                    runner!(PluginUpdate, name)
                )]
            }
            Self::WrongDigest { .. } => one(
                "find out which digest is right before you accept anything: the source was changed, or the digest belongs to \
                 another version",
            ),
            Self::NotAPlugin { .. } => vec![message!(
                "push it with {}, `wkg oci push` or another tool that supports the CNCF Wasm layout",
                runner!(PluginPush)
            )],
            Self::NotFound(reference) if reference.contains("@sha256:") => one(
                "check the repository, and use the digest that `push` has printed after the `@`; a plugin's or a policy's own \
                 digest is a different one",
            ),
            Self::NotFound(_) => one(
                "check the repository and the tag; a registry may also report this if you are not logged in (`docker login`)",
            ),
            Self::Denied { host, .. } => vec![message!(
                "log in with `docker login {host}` or `podman login {host}`; DOCKER_CONFIG and REGISTRY_AUTH_FILE name other places"
            )],
            Self::CredentialsInTheClear(_) => one(
                "use TLS (--registry-ca names the certificate of a private CA); over plain HTTP, credentials are sent to loopback only",
            ),
            Self::Credentials { .. } => {
                one("log in again with `docker login`; DOCKER_CONFIG names the directory of config.json")
            }
            Self::Unreachable { reason, .. } if reason.starts_with(BUSY_PREFIX) => {
                one("try again later; plugins that are already accepted need no registry")
            }
            Self::Unreachable { .. } => one(
                "name the certificate of a private CA with --registry-ca; use --plain-http only if the registry has no TLS",
            ),
            Self::BadKey { .. } => one(
                "to sign, use an unencrypted private key, such as `openssl genpkey -algorithm ed25519` prints; to verify, use \
                 a cosign.pub, or what `openssl pkey -pubout` prints",
            ),
            Self::NotSigned { .. } => vec![message!(
                "sign it with `cosign sign --key` (an index: with `--recursive`; a file: `cosign sign-blob --key --bundle \
                 FILE.sigstore.json`), or with {}",
                runner!(PluginPush, "--sign-key")
            )],
            Self::BadSignature { .. } => one("do not use it until you know who signed it; --key names the key to trust"),
            Self::NobodyToAsk(_) => one("run the command on a terminal, or pass --yes after you have read the difference"),
            Self::BadBundle { .. } => vec![message!(
                "create it with {}, and compare its digest (`sha256sum`) with the one that this command prints",
                runner!(PluginBundle)
            )],
            Self::File { .. } | Self::TooLarge { .. } | Self::Registry { .. } | Self::Declined(_) => Vec::new(),
        }
    }

    fn outcome(&self) -> Outcome {
        match self {
            Self::Unreachable { .. } => Outcome::Unreachable,
            _ => Outcome::BadInput,
        }
    }
}

impl From<Problem> for SupplyError {
    fn from(error: Problem) -> Self {
        Self::Unusable(error)
    }
}

impl From<SupplyError> for Problem {
    fn from(error: SupplyError) -> Self {
        Self { message: error.to_string().into(), hints: error.hints() }
    }
}

impl From<SupplyError> for Failure {
    fn from(error: SupplyError) -> Self {
        let outcome = error.outcome();
        Problem::from(error).into_failure(outcome)
    }
}
