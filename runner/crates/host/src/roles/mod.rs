//! The roles of the contract. Finds out which ones a component has; each role has a file with its call.

use wasmtime::Store;
use wasmtime::component::{Instance, InstancePre};

use super::bindings::exports::runner::plugin::{configuration, description, health_check, notifier, promotion};
use super::interface::ComponentInterface;
use super::role::Role;
use super::state::Ctx;

pub(super) mod configuration_role;
pub(super) mod description_role;
pub(super) mod health_check_role;
pub(super) mod notifier_role;
pub(super) mod promotion_role;

/// The exports of a component: looked up once, then used by every call.
#[derive(Clone)]
pub(super) struct Exports {
    pub(super) configuration: Option<configuration::GuestIndices>,
    pub(super) description: Option<description::GuestIndices>,
    pub(super) health_check: Option<health_check::GuestIndices>,
    pub(super) promotion: Option<promotion::GuestIndices>,
    pub(super) notifier: Option<notifier::GuestIndices>,
}

impl Exports {
    /// Looks up the exports that the component claims to have. Fails if an interface lacks a function of the contract.
    pub(super) fn find(pre: &InstancePre<Ctx>, interface: &ComponentInterface) -> wasmtime::Result<Self> {
        let claims = |role| interface.roles.contains(&role);
        Ok(Self {
            configuration: interface.configuration.then(|| configuration::GuestIndices::new(pre)).transpose()?,
            description: interface.description.then(|| description::GuestIndices::new(pre)).transpose()?,
            health_check: claims(Role::HealthCheck).then(|| health_check::GuestIndices::new(pre)).transpose()?,
            promotion: claims(Role::Promotion).then(|| promotion::GuestIndices::new(pre)).transpose()?,
            notifier: claims(Role::Notifier).then(|| notifier::GuestIndices::new(pre)).transpose()?,
        })
    }

    /// Loads every export once, because the types of a role's functions are only compared then.
    pub(super) fn check_types(&self, store: &mut Store<Ctx>, instance: &Instance) -> wasmtime::Result<()> {
        if let Some(indices) = &self.configuration {
            indices.load(&mut *store, instance)?;
        }
        if let Some(indices) = &self.description {
            indices.load(&mut *store, instance)?;
        }
        if let Some(indices) = &self.health_check {
            indices.load(&mut *store, instance)?;
        }
        if let Some(indices) = &self.promotion {
            indices.load(&mut *store, instance)?;
        }
        if let Some(indices) = &self.notifier {
            indices.load(&mut *store, instance)?;
        }
        Ok(())
    }
}
