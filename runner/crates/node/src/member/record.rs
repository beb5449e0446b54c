//! Writes this node's member into a journal, and makes it again from a journal's set-up.

use runner_core::close::record_founding;
use runner_core::cluster::MemberList;
use runner_core::pipeline::{Failure, Identity, RunPlan};
use runner_launch::Installation;
use runner_recovery::LocalMember;
use runner_tls::pki;

use crate::setup::member_setup::MemberSetup;
use crate::setup::trust::Connection;
use crate::state::MemberState;

/// Creates the launcher and the client of a member.
pub(crate) fn connect(plan: &RunPlan, setup: &serde_json::Value) -> Result<LocalMember, Failure> {
    let config = MemberSetup::decode(setup)?;
    let trust = &config.trust;
    let user = trust.user.as_ref().filter(|user| user.password().is_ok()).map(|user| user.name().to_owned());
    let client_name = user.or_else(|| pki::read_common_name(trust.cert.as_ref()?));
    Ok(LocalMember::new(plan.clone(), find_installation(&config)?, config.cluster_without_quorum()?, client_name))
}

fn find_installation(config: &MemberSetup) -> Result<Installation, Failure> {
    config.launcher.installation().ok_or_else(|| Failure::bad_input("runner does not start this member"))
}

/// Lets the flags for the connection take the place of those in a journal's set-up.
pub(crate) fn use_connection(setup: &mut serde_json::Value, connection: Connection<'_>) -> Result<(), Failure> {
    setup["trust"] = serde_json::json!(connection(Some(&MemberSetup::decode(setup)?.trust)));
    Ok(())
}

/// Writes a finished run, so that later commands know the member. Can be repeated.
pub(crate) fn record_member(
    state: &MemberState,
    plan: &RunPlan,
    setup: &serde_json::Value,
    identity: Identity,
    members: MemberList,
) -> Result<(), Failure> {
    let Some(empty) = state.journal_for_founding(&plan.run)? else { return Ok(()) };
    state.replace_journal(empty, |journal| record_founding(journal, plan.clone(), setup.clone(), members, identity))
}
