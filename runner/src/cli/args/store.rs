//! What the subcommands for plugins' supply share: the arguments for the store, registries and keys, the output, and
//! the question whether to accept a plugin.

use std::path::PathBuf;

use runner_core::{Failure, message, runner};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_policy::store::{STORE_VARIABLE, StoreFolder};
use runner_supply::{Access, PublicKey, Store, SupplyError};

use crate::cli::invocation::context::{Context, Output};
use crate::cli::print::confirm::confirmed;

/// Arguments about the plugin store.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct StoreArgs {
    /// The directory for accepted plugins and their lock [default: /var/lib/runner/plugins, or
    /// ~/.local/share/runner/plugins if not root]
    #[arg(long = "store", visible_alias = "plugin-store", value_name = "DIR", env = STORE_VARIABLE)]
    folder: Option<PathBuf>,
}

/// Arguments about registries.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Registry")]
pub(crate) struct RegistryArgs {
    /// Trust these certificates (PEM) in addition to the system's
    #[arg(long, value_name = "FILE", env = "RUNNER_REGISTRY_CA")]
    registry_ca: Option<PathBuf>,
    /// Use HTTP without TLS; credentials are then sent to loopback addresses only
    #[arg(long)]
    plain_http: bool,
}

/// Arguments about signatures.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Signature")]
pub(crate) struct KeyArgs {
    /// Require a signature by this key: a cosign.pub, or another public key in PEM (ECDSA P-256, Ed25519)
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// The repository that the signature was made for, if the source is a mirror of it
    #[arg(long, value_name = "HOST/REPOSITORY", requires = "key")]
    pub(crate) signed_as: Option<String>,
}

impl StoreArgs {
    #[cfg(test)]
    pub(crate) fn at(folder: PathBuf) -> Self {
        Self { folder: Some(folder) }
    }

    /// Returns the same store for a process in another folder.
    pub(crate) fn to_absolute(&self) -> StoreFolder {
        StoreFolder(self.folder.clone().map(absolute))
    }

    /// Opens the store, and creates it if it does not exist.
    pub(crate) fn create(&self, defaults: &Defaults) -> Result<Store, Failure> {
        Ok(Store::create(&self.folder(defaults)?)?)
    }

    /// Opens the store, or returns `None` if it does not exist.
    pub(crate) fn open(&self, defaults: &Defaults) -> Result<Option<Store>, Failure> {
        self.to_absolute().open(defaults)
    }

    /// Opens the store, or fails if it does not exist.
    pub(crate) fn existing(&self, defaults: &Defaults) -> Result<Store, Failure> {
        let folder = self.folder(defaults)?;
        let none = || Failure::bad_input(format!("there is no plugin store at {}", folder.display()));
        Store::open(&folder)?.ok_or_else(|| {
            none().hint(message!("create it with {}, or give another one with --store", runner!(PluginAdd, "SOURCE")))
        })
    }

    fn folder(&self, defaults: &Defaults) -> Result<PathBuf, Failure> {
        self.to_absolute().locate(defaults)
    }
}

impl RegistryArgs {
    pub(crate) fn access(&self) -> Access {
        Access { ca: self.registry_ca.clone(), plain_http: self.plain_http }
    }
}

impl KeyArgs {
    pub(crate) fn key(&self) -> Result<Option<PublicKey>, Failure> {
        Ok(self.key.as_deref().map(PublicKey::read).transpose()?)
    }
}

/// Prints progress to stderr. The text is cleaned for the terminal, as it contains names from outside.
pub(crate) fn progress(context: &Context) -> impl Fn(&str) + Send + Sync + use<> {
    let printer = context.printer;
    move |text: &str| printer.say(&printer.stderr.style.dim(&printer.stderr.style.clean(text)))
}

/// Prints a result, as text or as JSON.
pub(crate) fn show(context: &Context, text: &str, document: &impl serde::Serialize) {
    let shown = match context.global.output {
        Output::Text => {
            text.trim_end().lines().map(|line| context.printer.stdout.style.clean(line)).collect::<Vec<_>>().join("\n")
        }
        Output::Json => serde_json::to_string_pretty(document).unwrap_or_default(),
    };
    let _ = context.printer.data(&shown);
}

/// Asks the operator to accept something. With `yes`, the operator has accepted it already.
///
/// # Errors
///
/// Fails if the operator declines, or if there is no terminal to ask on.
pub(crate) fn accept(what: &str, question: &str, yes: bool) -> Result<(), SupplyError> {
    if yes {
        return Ok(());
    }
    match confirmed(question) {
        Some(true) => Ok(()),
        Some(false) => Err(SupplyError::Declined(what.to_owned())),
        None => Err(SupplyError::NobodyToAsk(what.to_owned())),
    }
}
