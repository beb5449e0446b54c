//! Scenarios: files with the facts that a plugin gets and what is expected of it, to test it or a whole policy without
//! a cluster.

pub use change::ChangeFacts;
pub use cluster::{ClusterFacts, Healthy, MemberFacts, MemberRole};
pub use expect::{
    Decision, Expect, ExpectedFinding, ExpectedProblem, ExpectedVerdict, ExpectedWait, FindingFields, ProblemFields,
};
pub use facts::{LagFacts, NewcomerFacts, SampleFacts, SamplesFacts};
pub use file::Scenario;
pub use host_calls::{HostCall, RequestPattern, ResponseForm};
pub use junit::{format_junit, format_junit_error};
pub use pattern::Pattern;
pub use policy::{PolicyPlugin, play_policy};
pub use read::{Subject, of_bytes, read, read_for};
pub use report::{Difference, Report};
pub use run::play;
pub use shorthand::{Size, Time};

#[cfg(test)]
mod by_hand;
mod change;
mod cluster;
mod compare;
mod expect;
mod facts;
mod file;
mod history;
mod host_calls;
mod http_match;
mod junit;
mod metrics;
mod pattern;
mod policy;
mod read;
mod report;
mod run;
mod shorthand;
pub(crate) mod situation;
