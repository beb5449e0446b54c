//! The names that released versions had for items that have since been renamed or moved.
//!
//! Each module adds to the public module of the same name. An old name is a deprecated type alias
//! or function where possible. The compiler ignores `#[deprecated]` on a re-export, but only a
//! re-export serves for a trait, for `use Enum::*`, and for the constructor of a tuple or unit
//! struct; those names compile without a warning.

/// Declares hidden, deprecated type aliases. The new paths start at the crate's root.
macro_rules! alias {
    ($($old:ident $(<$lifetime:lifetime>)? = $($new:ident)::+;)+) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("use `runner", $("::", stringify!($new),)+ "`")]
        pub type $old $(<$lifetime>)? = crate::$($new)::+ $(<$lifetime>)?;
    )+};
}

pub(crate) mod authoring {
    alias! { Trouble = Problem; }
}

#[cfg(any(test, feature = "test-support"))]
pub(crate) mod cluster {
    #[doc(hidden)]
    pub mod simulated {
        pub use runner_simulated::{
            Builder, By, Call, CatchUp, CrashPoint, Fault, Faults, Incident, Moment, Mutation, MutationKind, Op,
            SimulatedCluster, SimulatedLauncher, SimulatedLock, Simulation, When,
        };
    }
}

pub(crate) mod policy {
    #[doc(hidden)]
    pub use runner_config::policy::HumanDuration as Span;
    #[doc(hidden)]
    pub use runner_core::terms::{FailurePolicy, Mode, OnApprovalTimeout, StaleLearner};

    alias! {
        Mistake = config::policy::Diagnostic;
        Place = config::policy::Location;
    }
}

pub(crate) mod profile {
    #[doc(hidden)]
    pub use runner_core::terms::LauncherKind;
}

pub(crate) mod kubeadm {
    #[doc(hidden)]
    pub use runner_launch::kubeadm::KubeadmError as Quit;

    alias! {
        Line = kubeadm::CommandLine;
        Makings<'a> = kubeadm::PlanInput;
    }
}

pub(crate) mod kubernetes {
    alias! {
        Entry = kubernetes::ProgressEntry;
        Notices = kubernetes::WarningLog;
        Settings = kubernetes::KubernetesSettings;
        Side = kubernetes::KubernetesSession;
    }
}

pub(crate) mod launch {
    #[doc(hidden)]
    pub use runner_launch::MemberExit as Ended;
}

pub(crate) mod pipeline {
    #[doc(hidden)]
    pub use crate::pipeline::{GateDecision as Opinion, PolicyEngine as Policy};

    alias! {
        Fault = pipeline::PluginFault;
        LaunchError = Problem;
        Parts = pipeline::Services;
        PolicyError = Problem;
    }

    #[doc(hidden)]
    #[deprecated = "use `runner::terms::Step`, and its method `name` for the text"]
    pub type StepName = &'static str;
}

pub(crate) mod adoption {
    #[doc(hidden)]
    pub use runner_core::pipeline::adoption::Adoption as Standing;
    use runner_core::pipeline::adoption::{Adoption, decide};

    use crate::{cluster::MemberList, pipeline::DataDir};

    alias! { Stop = pipeline::adoption::Blocker; }

    #[doc(hidden)]
    #[deprecated = "use `runner::pipeline::adoption::decide`"]
    pub fn standing(list: &MemberList, peer_urls: &[String], dir: Option<&DataDir>, path: &str) -> Adoption {
        decide(list, peer_urls, dir, path)
    }
}

pub(crate) mod plugins {
    alias! {
        Circumstances = plugins::CallContext;
        Face = plugins::ComponentNames;
        Problem = plugins::SettingProblem;
        Refused = plugins::Refusal;
        Specimen = plugins::StandalonePlugin;
    }
}

pub(crate) mod scenario {
    #[doc(hidden)]
    pub use runner_devkit::scenario::ResponseForm as ReplyForm;
    use runner_devkit::scenario::{Scenario, of_bytes};

    alias! { AskPattern = scenario::RequestPattern; }

    #[doc(hidden)]
    #[deprecated = "use `runner::scenario::of_bytes`"]
    pub fn parse(text: &str, file: &str) -> Result<Vec<Scenario>, String> {
        of_bytes(file.as_ref(), text.as_bytes()).map_err(|diagnostic| diagnostic.to_string())
    }
}

pub(crate) mod supply {
    alias! {
        Talk<'a> = supply::ProgressFn;
        Wanted = supply::FetchSpec;
    }
}

#[doc(hidden)]
pub mod surroundings {
    pub use crate::capabilities::{
        CapabilityProvider as Surroundings, HostRequest as Ask, HostResponse as Reply, NoCapabilities as Nothing, Resolve,
        SystemResolver,
    };

    alias! {
        Certificate = capabilities::Certificate;
        ClockOffset = capabilities::ClockOffset;
        Entry = capabilities::Entry;
        Header = capabilities::Header;
        HttpRequest = capabilities::HttpRequest;
        HttpResponse = capabilities::HttpResponse;
        Latency = capabilities::Latency;
        Live = capabilities::SystemProvider;
        MemberStatus = capabilities::MemberStatus;
        Refused = capabilities::HostError;
        Site = capabilities::HostContext;
        Space = capabilities::Space;
    }

    #[deprecated = "use `runner::capabilities::response_limit`"]
    pub fn room() -> usize {
        crate::capabilities::response_limit()
    }

    #[deprecated = "use `runner::capabilities::with_response_limit`"]
    pub async fn within<T>(room: usize, answer: impl Future<Output = T>) -> T {
        crate::capabilities::with_response_limit(room, answer).await
    }
}
