//! The released conversion into [`Failure`].

use runner_core::compat::Failure;
use runner_core::pipeline;

use crate::SupplyError;

impl From<SupplyError> for Failure {
    fn from(error: SupplyError) -> Self {
        pipeline::Failure::from(error).into()
    }
}
