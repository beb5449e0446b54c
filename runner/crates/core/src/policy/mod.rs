//! What a policy's plugins are told about a change, what they answer, and what their answers mean.

pub use answer::{Answer, Newcomer, PluginFault, Sample, Verdict};
pub use gate::Gate;
pub use waiver::Waiver;

pub mod call_facts;
pub mod change;
pub mod decision;
pub mod summary;

mod answer;
mod gate;
mod waiver;
