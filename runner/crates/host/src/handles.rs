//! What a guest holds handles to: facts and secrets.
//!
//! The handles of facts share the data that they refer to, so they may be dropped in any order. A guest that drops no
//! handle keeps them all until its call is over.

#![allow(unreachable_pub, reason = "the generated bindings re-export the handles, so they have to be `pub`")]

use std::sync::Arc;

use runner_core::cluster::{AlarmKind, MemberId, MemberView, View};
use runner_core::policy::{Newcomer, Sample};

/// A guest's handle to the cluster.
pub struct ClusterHandle(pub(crate) Arc<View>);

/// A guest's handle to one member.
pub struct MemberHandle {
    pub(crate) view: Arc<View>,
    pub(crate) index: usize,
}

/// A guest's handle to the newcomer.
pub struct NewcomerHandle(pub(crate) Arc<Newcomer>);

/// A guest's handle to a window of samples.
pub struct SamplesHandle(pub(crate) Arc<[Sample]>);

/// A secret that the guest holds a handle to.
pub struct SecretHandle {
    pub(crate) name: String,
    pub(crate) text: String,
}

impl MemberHandle {
    /// Returns the member with this id, or `None` if the view has no such member.
    pub(crate) fn find(view: &Arc<View>, id: MemberId) -> Option<Self> {
        let index = view.members.iter().position(|m| m.member.id == id)?;
        Some(Self { view: view.clone(), index })
    }

    pub(crate) fn get(&self) -> &MemberView {
        &self.view.members[self.index]
    }

    /// Returns the errors that the member reports about itself, and the alarms raised for it.
    pub(crate) fn problems(&self) -> Vec<String> {
        let member = self.get();
        let mut problems = member.status.as_ref().map(|s| s.errors.clone()).unwrap_or_default();
        for alarm in self.view.alarms.iter().filter(|a| a.member == member.member.id) {
            let name = match alarm.kind {
                AlarmKind::Nospace => "NOSPACE",
                AlarmKind::Corrupt => "CORRUPT",
                AlarmKind::Unknown => "UNKNOWN",
            };
            // A member with an alarm also reports it itself, as `memberID:… alarm:NOSPACE`.
            if !problems.iter().any(|p| p.contains(name)) {
                problems.push(name.to_owned());
            }
        }
        problems
    }
}
