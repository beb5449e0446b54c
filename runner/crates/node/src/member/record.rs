//! Writes this node's member into a journal, and makes it again from a journal's set-up.

use runner_core::Failure;
use runner_core::cluster::MemberList;
use runner_core::pipeline::RunPlan;
use runner_core::pipeline::close::record_founding;
use runner_core::ports::Identity;
use runner_launch::Installation;
use runner_recovery::LocalMember;
use runner_tls::pki;

use crate::host::Host;
use crate::member::setup::MemberSetup;
use crate::state::MemberState;

/// Creates the launcher and the client of a member.
pub(crate) fn connect(plan: &RunPlan, setup: &serde_json::Value, host: &dyn Host) -> Result<LocalMember, Failure> {
    let config = MemberSetup::decode(setup)?;
    let trust = &config.trust;
    let user = trust.user.as_ref().filter(|user| user.password().is_ok()).map(|user| user.name().to_owned());
    let client_name = user.or_else(|| pki::read_common_name(trust.cert.as_ref()?));
    Ok(LocalMember::new(plan.clone(), find_installation(&config)?, config.connect_without_quorum(host)?.etcd, client_name))
}

fn find_installation(config: &MemberSetup) -> Result<Installation, Failure> {
    config.launcher.installation().ok_or_else(|| Failure::bad_input("runner does not start this member"))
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
