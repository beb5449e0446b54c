//! Errors between runner and the Kubernetes API, told apart by what the operator can do about them.

use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::{message, runner};
use std::path::PathBuf;

/// What the reason of [`ApiError::Unreachable`] begins with if the server sheds load.
pub(super) const BUSY_PREFIX: &str = "it is overloaded: ";

/// Why a request to the API failed, in one sentence; [`hint`](Self::hint) says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiError {
    /// No kubeconfig and no service account leads to the API.
    #[error("no kubeconfig for the Kubernetes API was found: KUBECONFIG is not set, and {} does not exist", admin.display())]
    NoWay {
        /// The path of kubeadm's kubeconfig, which does not exist.
        admin: PathBuf,
    },
    /// The kubeconfig or service account that leads to the API cannot be used.
    #[error("the Kubernetes API cannot be reached with {source_name}: {reason}")]
    Unusable {
        /// The kubeconfig or service account.
        source_name: String,
        /// Why it cannot be used.
        reason: String,
    },
    /// The API does not answer, or cannot answer at the moment.
    #[error("the Kubernetes API cannot be reached: {reason}")]
    Unreachable {
        /// Why there is no answer.
        reason: String,
    },
    /// The API denies the request.
    #[error("the Kubernetes API denies runner access to {what}: {reason}")]
    Denied {
        /// What was asked for.
        what: String,
        /// The API's message, which names the user and the verb.
        reason: String,
    },
    /// Another client has created or changed the object in the meantime.
    #[error("{what} was changed by another client in the meantime: {reason}")]
    Conflict {
        /// What was asked for.
        what: String,
        /// The API's message.
        reason: String,
    },
    /// The object does not exist, or the API does not know its kind.
    #[error("the Kubernetes API does not have {what}")]
    NotFound {
        /// What was asked for.
        what: String,
    },
    /// The API considers the request invalid.
    #[error("the Kubernetes API does not accept {what}: {reason}")]
    Rejected {
        /// What was asked for.
        what: String,
        /// The API's message.
        reason: String,
    },
    /// The answer is not one of the Kubernetes API, or is larger than expected.
    #[error("the Kubernetes API sent an unexpected response to a request for {what}")]
    Garbage {
        /// What was asked for.
        what: String,
    },
}

impl ApiError {
    /// What to do about the error, in one sentence.
    pub fn hint(&self) -> Message {
        let hint: &str = match self {
            Self::NoWay { .. } => "pass --kubeconfig, or --kubernetes off to run without the Kubernetes API",
            Self::Unusable { .. } => "check the kubeconfig with `kubectl --kubeconfig FILE version`, or give another one",
            Self::Unreachable { reason } if reason.starts_with(BUSY_PREFIX) => {
                "try again later; membership changes need only etcd"
            }
            Self::Unreachable { .. } => {
                "check the address in the kubeconfig and that the API server is running; membership changes need only etcd"
            }
            Self::Denied { .. } => {
                return message!("apply the permissions that {} prints, or pass another --kubeconfig", runner!(Rbac));
            }
            Self::Conflict { .. } => "find out which other client changes it; retrying is safe",
            Self::NotFound { .. } => "check that the kubeconfig leads to the cluster that this etcd belongs to",
            Self::Rejected { .. } => "check that --node-name is the node's name in Kubernetes",
            Self::Garbage { .. } => {
                "check that the address in the kubeconfig is that of an API server and not of another service"
            }
        };
        hint.into()
    }

    /// A stable identifier in kebab-case, for findings.
    pub fn code(&self) -> Code {
        match self {
            Self::NoWay { .. } => Code::KubernetesUnknown,
            Self::Unusable { .. } => Code::KubernetesUnusable,
            Self::Unreachable { .. } => Code::KubernetesUnreachable,
            Self::Denied { .. } => Code::KubernetesDenied,
            Self::Conflict { .. } => Code::KubernetesConflict,
            Self::NotFound { .. } => Code::KubernetesNotFound,
            Self::Rejected { .. } => Code::KubernetesRejected,
            Self::Garbage { .. } => Code::KubernetesGarbage,
        }
    }

    /// Whether the same request may succeed a little later.
    pub fn passing(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Conflict { .. })
    }
}
