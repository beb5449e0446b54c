//! Why a node cannot obey a signed policy, and how the operator gets what the node lacks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use runner_config::policy::Spec;
use runner_config::trust::SecretName;
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message, runner};
use runner_supply::{Reference, SupplyError};

use super::node_trust::{TRUST_VARIABLE, name_repository};

const COPY_TRUST_HINT: &str = "copy the trust file and its key from a control-plane node that has them; never trust a repository or a \
                               key only because the cluster names it";

/// What keeps a node from a signed policy.
#[derive(Clone, Debug)]
pub enum Obstacle {
    /// This trust file has no entry for the repository, and the profile has none.
    NoEntry { file: PathBuf },
    /// The store lacks the policy. The error is the registry's, if the node has asked there.
    NotKept { secrets_dir: PathBuf, error: Option<Failure> },
    /// The node's trust file, its key or its store cannot be used.
    OfNode(Problem),
    /// The node must not obey this policy.
    Rejected(Problem),
}

impl Obstacle {
    /// Sorts an error of a fetch or a verification.
    pub(super) fn of_error(error: SupplyError, secrets_dir: &Path) -> Self {
        let hint = match &error {
            SupplyError::Unreachable { .. } | SupplyError::CredentialsInTheClear(_) => {
                "if the registry is up, check `registryCa` and `plainHttp` in the trust entry".into()
            }
            SupplyError::NotFound(_)
            | SupplyError::Denied { .. }
            | SupplyError::Credentials { .. }
            | SupplyError::Registry { .. } => Message::join(error.hints(), "; "),
            SupplyError::Store { .. } => return Self::OfNode(error.into()),
            SupplyError::NotSigned { .. } => {
                let hint =
                    "if this is your policy, sign that digest with `cosign sign --key`, or push it again with --sign-key";
                return Self::Rejected(Problem::new(error.to_string()).hint(hint));
            }
            SupplyError::BadSignature { .. } => {
                let hint = "find out who has signed it; if your team has a new key, this node's trust entry needs that key";
                return Self::Rejected(Problem::new(error.to_string()).hint(hint));
            }
            _ => return Self::Rejected(error.into()),
        };
        let mut failure = Failure::from(error);
        failure.hints = if hint.is_empty() { Vec::new() } else { vec![hint] };
        Self::NotKept { secrets_dir: secrets_dir.to_owned(), error: Some(failure) }
    }

    /// Returns the error of a command that was given this reference.
    pub fn explain(self, reference: &Reference) -> Failure {
        match self {
            Self::NoEntry { file } => {
                let text = format!("there is no trust entry for {} in {}", name_repository(reference), file.display());
                let hint = if file.exists() {
                    "compare the name with the entries' `repositories`: the port counts, and only a final `/*` covers a prefix"
                } else {
                    "that file does not exist: check the repository's name, and add a `[[trust]]` with its `key` and `repositories`"
                };
                Failure::bad_input(text).hint(hint).hint(format!(
                    "this machine needs the same entry as the cluster's nodes; {TRUST_VARIABLE} names another file"
                ))
            }
            Self::NotKept { error: Some(failure), .. } => failure,
            Self::NotKept { .. } => Failure::new(Outcome::BadInput, format!("this node has not fetched {reference}")),
            Self::OfNode(problem) | Self::Rejected(problem) => Failure::bad_input(problem),
        }
    }

    /// Returns the refusal of a change under the cluster's policy of this name. It lists all that the node lacks. `spec` is the
    /// copy in the key, which is good enough for that list.
    pub(super) fn refuse_change(self, name: &str, reference: &Reference, spec: &Spec) -> Failure {
        let (mut lacks, mut hints): (Vec<Message>, Vec<Message>) = (Vec::new(), Vec::new());
        let mut registry_hints = Vec::new();
        let secrets = match self {
            Self::Rejected(problem) => {
                let message = message!("this node does not accept the cluster's policy {name}: {}", problem.message);
                let hint = message!(
                    "if the other nodes refuse the policy, too, its owner can apply another version, or end it with {}",
                    runner!(PolicyDelete, name).mentioned()
                );
                return Failure::refusal(Code::PolicyUnusable, Problem { message, ..problem }.hint(hint));
            }
            Self::OfNode(problem) => {
                let message = message!("this node cannot use the cluster's policy {name}: {}", problem.message);
                return Failure::refusal(Code::PolicyUnusable, Problem { message, ..problem });
            }
            Self::NoEntry { file } => {
                lacks.push(message!("a trust entry for {} in {}", name_repository(reference), file.display()));
                lacks.push("a verified copy of the policy, which runner fetches once that entry exists".into());
                hints.push(COPY_TRUST_HINT.into());
                let names = Vec::from_iter(list_secret_names(spec).into_iter().map(|name| name.0));
                (!names.is_empty())
                    .then(|| format!("the secrets {} in the directory `secrets` beside that file", names.join(", ")))
            }
            Self::NotKept { secrets_dir, error } => {
                lacks.push(match &error {
                    Some(failure) => message!("a verified copy of the policy, because {}", failure.message),
                    None => "a verified copy of the policy, which it has not fetched yet".into(),
                });
                registry_hints.extend(error.into_iter().flat_map(|failure| failure.problem.hints));
                describe_missing_secrets(spec, &secrets_dir)
            }
        };
        if let Some(secrets) = secrets {
            lacks.push(secrets.into());
            hints.push("copy those secrets from a control-plane node that has them, and keep their mode 0600".into());
        }
        let bundle = format!("policy-{name}.tar.gz");
        hints.push(message!(
            "if this node cannot reach the registry, run {} on a node that has the policy, copy the file, and run {} here",
            runner!(PluginBundle, bundle, "--policy", reference).elsewhere(),
            runner!(PluginUnbundle, bundle)
        ));
        hints.extend(registry_hints);
        let message = message!("for the cluster's policy {name}, this node lacks {}", Message::join(lacks, "; and "));
        Failure::refusal(Code::PolicyUnusable, Problem { message, hints })
    }
}

/// Names the policy's secrets that are not in this directory, if there are any. Reads none of them.
pub(super) fn describe_missing_secrets(spec: &Spec, secrets_dir: &Path) -> Option<String> {
    let names = list_secret_names(spec).into_iter().map(|name| name.0);
    let missing: Vec<_> = names.filter(|name| !secrets_dir.join(name).exists()).collect();
    (!missing.is_empty()).then(|| format!("the secrets {} in {}", missing.join(", "), secrets_dir.display()))
}

fn list_secret_names(spec: &Spec) -> BTreeSet<SecretName> {
    spec.plugins.iter().flat_map(|plugin| SecretName::list_granted(&plugin.grants).unwrap_or_default()).collect()
}
