//! Finds this node's member for a recovery: in the state folder, or else in the files that start it.

use std::sync::Arc;

use runner_core::close::record_founding;
use runner_core::cluster::{Member, MemberList};
use runner_core::pipeline::{Failure, Identity, JoinPlan, Journal};
use runner_core::refusal::CommandError;
use runner_core::runner;
use runner_launch::Installation;
use runner_recovery::LocalMember;
use runner_tls::pki;

use super::choice::{Source, choose_source};
use super::found::{Action, FoundMember};
use super::installed::choose_launcher;
use super::own_member::read_stored_members;
use crate::host::Host;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::planned::{self, Planned, RunLimits};
use crate::setup::run_config::RunConfig;
use crate::setup::trust::Connection;
use crate::state::{MemberState, StateDir};

/// This node's member, as a new run describes it.
pub(crate) struct KnownMember {
    pub plan: JoinPlan,
    pub setup: serde_json::Value,
    pub(crate) is_insecure: bool,
    /// The members that its journal has seen last.
    pub(crate) remembered: Vec<Member>,
}

impl KnownMember {
    pub(crate) async fn find(
        folder: &StateDir,
        name: Option<String>,
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Result<Self, Failure> {
        let defaults = host.defaults();
        for member in folder.members().iter().filter(|member| name.as_ref().is_none_or(|name| name == *member)) {
            if folder.member(member).peek()?.is_some_and(|seen| seen.state.unfinished()) {
                return Err(Failure::bad_input(format!("a join of {member} is unfinished on this node"))
                    .hint("recover on another survivor, if there is one")
                    .hint(format!(
                        "if the quorum is lost for good, close that run with {}",
                        runner!("rollback --abandon")
                    )));
            }
        }

        let name = match choose_source(folder, name, defaults).await? {
            Source::Files(found) => return Self::adopt(&found, Action::Recover, connection, host),
            Source::Journal(name) => name,
            Source::Left(failure) => return Err(failure),
        };
        if !folder.installed_members().is_empty() {
            let state = folder.member(&folder.the_member(name.clone())?);
            if let Some((planned, mut config, remembered)) = read_installed(&state)? {
                config.trust = connection(Some(&config.trust));
                return Self::describe(planned, &config, remembered, host);
            }
        }

        let Some(found) = FoundMember::find(name.as_deref(), defaults).await? else {
            if !folder.former_members().is_empty() {
                return Err(Failure::bad_input(
                    "this node's member has left its cluster, so there is nothing to recover here",
                )
                .hint("run this on a surviving member's node"));
            }
            let member = name.map_or_else(|| "member".to_owned(), |name| format!("member {name}"));
            let text = format!(
                "runner starts no {member} on this node ({}), and neither does a manifest or a unit",
                folder.path.display()
            );
            return Err(Failure::bad_input(text)
                .hint("run this on a surviving member's node, with the --state-dir that runner has used there")
                .hint("if you have moved etcd.yaml out of the manifests folder, put it back: runner stops the pod itself")
                .hint(format!(
                    "only if the quorum is lost for good, and this node has a member's data: stop its etcd, run {} with the old CA and \
                     another --data-dir, and recover with --snapshot OLD_DATA_DIR/member/snap/db",
                    runner!("init")
                ))
                .hint(format!(
                    "if no node is left: run {} here with the old CA, and recover with --snapshot",
                    runner!("init")
                )));
        };
        Self::adopt(&found, Action::Recover, connection, host)
    }

    /// Describes a member that has no journal, for this action.
    pub(crate) fn adopt(
        found: &FoundMember,
        action: Action,
        connection: Connection<'_>,
        host: &dyn Host,
    ) -> Result<Self, Failure> {
        let spec = found.spec.clone();
        Self::describe(
            make_planned(spec.name, spec.peer_urls, spec.client_urls),
            &found.configure(action, connection)?,
            Vec::new(),
            host,
        )
    }

    /// Returns a journal in memory that describes the member with these ids, and with the members that its database has.
    pub(crate) fn sketch_journal(&self, identity: Identity) -> Result<Journal, Failure> {
        let members = read_stored_members(&find_installation(&read_config(&self.setup)?)?);
        let list = MemberList { cluster_id: identity.cluster_id, members };
        let mut journal = Journal::in_memory(&Arc::default()).map_err(|error| Failure::bad_input(error.to_string()))?;
        record_founding(&mut journal, self.plan.clone(), self.setup.clone(), list, identity).map(|()| journal)
    }

    fn describe(planned: Planned, config: &RunConfig, remembered: Vec<Member>, host: &dyn Host) -> Result<Self, Failure> {
        let limits = RunLimits::of(host.defaults());
        let endpoints = planned.client_urls.clone();
        Ok(Self {
            plan: planned::plan(planned, endpoints, limits),
            setup: serde_json::to_value(config).map_err(|error| Failure::bad_input(error.to_string()))?,
            is_insecure: config.trust.insecure,
            remembered,
        })
    }
}

/// Returns the configuration in a journal's set-up.
pub fn read_config(setup: &serde_json::Value) -> Result<RunConfig, Failure> {
    serde_json::from_value(setup.clone())
        .map_err(|error| Failure::bad_input(format!("the journal was written by another version of runner: {error}")))
}

/// Creates the launcher and the client of a member.
pub(crate) fn connect(plan: &JoinPlan, setup: &serde_json::Value) -> Result<LocalMember, Failure> {
    let config = read_config(setup)?;
    let trust = &config.trust;
    let user = trust.user.as_ref().filter(|user| user.password().is_ok()).map(|user| user.name().to_owned());
    let client_name = user.or_else(|| pki::read_common_name(trust.cert.as_ref()?));
    Ok(LocalMember::new(plan.clone(), find_installation(&config)?, config.cluster_without_quorum()?, client_name))
}

fn find_installation(config: &RunConfig) -> Result<Installation, Failure> {
    config.launcher.installation().ok_or_else(|| Failure::bad_input("runner does not start this member"))
}

/// Lets the flags for the connection take the place of those in a journal's set-up.
pub(crate) fn use_connection(setup: &mut serde_json::Value, connection: Connection<'_>) -> Result<(), Failure> {
    setup["trust"] = serde_json::json!(connection(Some(&read_config(setup)?.trust)));
    Ok(())
}

/// Writes a finished run, so that later commands know the member. Can be repeated.
pub(crate) fn record_member(
    state: &MemberState,
    plan: &JoinPlan,
    setup: &serde_json::Value,
    identity: Identity,
    members: MemberList,
) -> Result<(), Failure> {
    let Some(empty) = state.journal_for_founding(&plan.run)? else { return Ok(()) };
    state.replace_journal(empty, |journal| record_founding(journal, plan.clone(), setup.clone(), members, identity))
}

/// Makes the data in the member's data directory that of this node's member, for `runner start --restored`.
pub(crate) fn adopt_restored(state: &MemberState, host: &dyn Host) -> Result<(), CommandError> {
    let held = state.member_journal()?;
    if held.journal.state().unfinished() {
        return Err(Failure::bad_input("a join is unfinished on this node")
            .hint(format!("if its cluster is gone for good, close it with {}", runner!("rollback --abandon")))
            .into());
    }
    let (planned, config, remembered) = read_installed(state)?
        .ok_or_else(|| Failure::bad_input("runner does not start this member").hint("start it as you did before"))?;
    let mut known = KnownMember::describe(planned, &config, remembered, host)?;
    let (identity, members) = runner_recovery::adopt_restored(&find_installation(&config)?, &known.plan)?;
    if held.journal.state().identity() == Some(identity) {
        return Ok(());
    }

    drop(held);
    known.plan.endpoints.extend(known.remembered.into_iter().flat_map(|member| member.client_urls));
    Ok(record_member(state, &known.plan, &known.setup, identity, members)?)
}

/// Returns the member that runner starts, with the members that it has seen, or `None` if runner starts none.
fn read_installed(state: &MemberState) -> Result<Option<(Planned, RunConfig, Vec<Member>)>, Failure> {
    let runs = state.member_runs()?;
    let (Some(newest), Some(launcher)) = (runs.first(), choose_launcher(&runs).map(ChosenLauncher::follow_manifest)) else {
        return Ok(None);
    };
    let (plan, config) = RunConfig::of_state(&newest.state)?;
    let remembered = newest.state.members.clone().unwrap_or_default().members;
    Ok(Some((make_planned(plan.name, plan.peer_urls, plan.client_urls), RunConfig { launcher, ..config }, remembered)))
}

fn make_planned(name: String, peer_urls: Vec<String>, client_urls: Vec<String>) -> Planned {
    Planned { name, peer_urls, client_urls, sans: Default::default() }
}
