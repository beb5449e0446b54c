//! Arguments that name a signed policy.

use std::path::Path;

use runner_core::Failure;
use runner_supply::{Reference, Source};

/// Returns the reference, if an argument that takes a policy's file names an artifact instead.
pub(crate) fn parse_artifact(argument: &Path) -> Result<Option<Reference>, Failure> {
    let text = argument.to_string_lossy();
    if Source::is_oci(&text) {
        return parse_reference(&text).map(Some).map_err(Failure::bad_input);
    }
    // cosign takes the same reference without a scheme.
    let has_version = text.rsplit('/').next().is_some_and(|last| last.contains(':'));
    match parse_reference(&format!("oci://{text}")) {
        Ok(reference) if has_version && !argument.exists() => {
            Err(Failure::bad_input(format!("there is no file {text}"))
                .hint(format!("for a signed policy, write {reference}")))
        }
        _ => Ok(None),
    }
}

/// Parses the reference of a policy.
pub(crate) fn parse_reference(text: &str) -> Result<Reference, String> {
    text.parse().map_err(|error| match error {
        runner_supply::SupplyError::BadSource { text, why } => {
            format!("{text:?} is not a reference like oci://host[:port]/repository:tag: {why}")
        }
        error => error.to_string(),
    })
}
