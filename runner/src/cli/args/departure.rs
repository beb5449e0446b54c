//! Arguments about the departure of a working member.

/// The waiver of the check that a removal makes of the Kubernetes API's endpoint.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct DepartureArgs {
    /// Remove a working member although an API server or the cluster's endpoint needs it, or although that cannot be checked
    #[arg(long, help_heading = "Kubernetes")]
    pub(crate) ignore_api_endpoint: bool,
}
