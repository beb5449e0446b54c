//! The joins under way, as Kubernetes shows them. Changes nothing.

use k8s_openapi::api::core::v1::ConfigMap;
use serde::Serialize;

use super::progress::ProgressEntry;
use super::{Api, ApiError, Names};

/// The joins that Kubernetes shows.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Joins {
    /// The nodes' progress entries. A node has one while its join is under way, and after a run that was left
    /// unfinished.
    pub entries: Vec<ProgressEntry>,
}

/// Reads the progress ConfigMap. An entry does not prove that its join still runs: a runner that was killed leaves it behind.
///
/// # Errors
/// The API does not answer, or denies access.
pub async fn joins(api: &Api, names: &Names) -> Result<Joins, ApiError> {
    let namespace = Some(names.namespace.as_str());
    let map = there(api.get::<ConfigMap>(namespace, &names.progress).await)?;
    let data = map.and_then(|map| map.data).unwrap_or_default();
    Ok(Joins { entries: data.iter().filter_map(|(node, text)| ProgressEntry::read(node, text)).collect() })
}

/// Turns [`ApiError::NotFound`] into `None`.
fn there<T>(got: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match got {
        Ok(object) => Ok(Some(object)),
        Err(ApiError::NotFound { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}
