//! Goes on with an unfinished join, undoes it, or closes it.

use runner_core::pipeline::close::NodeFiles as _;
use runner_core::pipeline::{JournalState, Operation, close};
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message, runner};
use runner_launch::UNFINISHED;
use runner_policy::profile_rules;
use runner_policy::resumption::GivenPolicy;

use super::join::execute_run;
use super::reset::{RunFiles, print_notice};
use crate::connection::urls::endpoint;
use crate::host::Host;
use crate::member::setup::MemberSetup;
use crate::state::{MemberState, StateDir};

/// Which run is meant.
pub struct WhichRun {
    pub folder: StateDir,
    /// The name of its member, or `None` for the only unfinished run.
    pub name: Option<String>,
    /// Client URLs to try first.
    pub endpoints: Vec<String>,
    /// Whether a member may leave although the cluster's endpoint needs it.
    pub ignores_api_endpoint: bool,
}

/// Closes the run without undoing it.
pub fn abandon(args: &WhichRun, host: &dyn Host) -> Result<(), Failure> {
    let (name, state) = chosen(args)?;
    let mut journal = state.unfinished_journal()?;
    let discard_copy = |state: &JournalState| {
        let config = MemberSetup::of_state(state).map_err(|failure| failure.problem);
        config.and_then(|(_, config)| RunFiles(&config).discard_copy(state)).map_err(|problem| {
            Problem::new(problem.message).hint(format!("remove `{UNFINISHED}` in the member's data directory"))
        })
    };
    close::abandon(&mut journal, &name, discard_copy, &|notice| print_notice(host, notice))
}

/// Finds the run by its member's name. Refuses a name without a run, as opening its journal would create one.
fn chosen(args: &WhichRun) -> Result<(String, MemberState), Failure> {
    let folder = &args.folder;
    let name = match &args.name {
        Some(name) => name.clone(),
        None => only_one(folder)?,
    };
    let state = folder.member(&name);
    if !state.journal_path().is_file() {
        return Err(Failure::bad_input(format!("there is no run of {name} in {}", folder.path.display())));
    }
    Ok((name, state))
}

/// Resumes the run with what the command says about its policy, or without that undoes the run.
pub async fn run(args: &WhichRun, policy: Option<GivenPolicy>, host: &dyn Host) -> Result<Outcome, Failure> {
    let operation = if policy.is_some() { Operation::Resume } else { Operation::Rollback };
    let (_, state) = chosen(args)?;
    let mut journal = state.unfinished_journal()?;
    let (mut plan, mut setup) = MemberSetup::of_unfinished(&journal, &state, |text| host.warn(text))?;
    let given: Result<Vec<_>, _> = args.endpoints.iter().map(|e| endpoint(e, setup.trust.insecure)).collect();
    plan.endpoints.splice(0..0, given?);
    if args.ignores_api_endpoint {
        setup.run.endpoint_check = None;
    }
    // A run pauses once. Only `kubeadm-join` can ask for that again.
    if let Some(proof) = &mut setup.node_proof {
        proof.terms.pauses &= !journal.state().has_paused;
    }
    let judged = journal.state().promoted || journal.state().undo_intended;
    if operation == Operation::Resume && !judged {
        profile_rules::check_resumed(host.defaults(), &setup.run.policy.plugins)?;
    }
    if let Some(lost) = setup.trust.lost() {
        let notify = |notice| print_notice(host, notice);
        let files = RunFiles(&setup);
        return close::close_without_certificate(operation, &lost, &plan, &mut journal, &files, &notify).await;
    }
    match policy {
        Some(policy) => setup.run.notes.extend(setup.run.policy.resume(policy, journal.state(), host.defaults())?),
        None => setup.run.policy.drop_absent_plugins(&host.defaults().distribution, |text| host.warn(text)),
    }
    execute_run(operation, plan, &setup, journal, &state, host).await
}

/// Returns the only member with an unfinished run.
fn only_one(state: &StateDir) -> Result<String, Failure> {
    let mut unfinished = Vec::new();
    for name in state.members() {
        // A journal that cannot be read is an error, as its run may be unfinished.
        if state.member(&name).peek()?.is_some_and(|seen| seen.state.unfinished()) {
            unfinished.push(name);
        }
    }
    match unfinished.as_slice() {
        [name] => Ok(name.clone()),
        [] => Err(Failure::bad_input(format!("no run in {} is unfinished", state.path.display()))
            .hint(message!("there is nothing to resume or to undo; {} shows the members", runner!(Status)))),
        names => {
            Err(Failure::bad_input(format!("several runs are unfinished: {}", names.join(", ")))
                .hint("choose one with --name"))
        }
    }
}
