//! Prints a recovery's progress and its outcome.

use std::io::Write;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use runner_core::plain_record::PlainRecord;
use runner_core::text::quote_for_shell;
use runner_recovery::{Host, JoinMethod, Phase, Recovery, list_next_steps};

use super::member::{read_config, record_member};
use crate::Problem;
use crate::cli::context::{Context, Output};
use crate::cli::run_config::{ChosenLauncher, RunConfig};
use crate::cli::state_dir::MemberState;
use crate::cli::telemetry::start_traces;
use crate::cluster::MemberList;
use crate::pipeline::{Failure, Identity};

/// A file that only kubeadm's control-plane nodes have.
const KUBEADM_ADMIN_CONFIG: &str = "/etc/kubernetes/admin.conf";

/// Connects a recovery to the terminal, to its record and to the member's folder.
pub(super) struct Messages<'a> {
    state: &'a MemberState,
    context: &'a Context,
    record: Mutex<PlainRecord>,
}

impl<'a> Messages<'a> {
    pub(super) fn new(state: &'a MemberState, recovery: &Recovery, context: &'a Context) -> Self {
        let record = PlainRecord::begin(recovery.plan.run.clone(), "recover", recovery.plan.name.clone());
        Self { state, context, record: Mutex::new(record) }
    }

    /// Writes the run's record, and sends its spans. Neither changes the exit status.
    pub(super) fn write_record(&self, recovery: &Recovery, ended: &Result<(), Failure>) {
        let outcome = match (recovery.phase, ended) {
            (Phase::RolledBack, _) => "rolled-back",
            (Phase::Recovered, _) | (_, Ok(())) => "recovered",
            (_, Err(failure)) => failure.outcome.name(),
        };
        let (exit_status, problem) = match ended {
            Ok(()) => (0, Problem::new(format!("the recovery of {} is over: {outcome}", recovery.plan.name))),
            Err(failure) => (failure.outcome.exit_status(), self.context.commands.complete_problem(failure)),
        };
        let mut record = self.lock_record();
        record.finish(outcome, exit_status, problem);
        if let Some(traces) = start_traces(self.context) {
            traces.add_run(&record);
        }

        let path = self.state.record_file(&record.run);
        let written = tempfile::NamedTempFile::new_in(self.state.folder()).and_then(|mut file| {
            writeln!(file, "{:#}", record.to_json())?;
            Ok(file.persist(&path)?)
        });
        if let Err(error) = written {
            self.context
                .printer
                .print_warning(&format!("the run's record could not be written to {}: {error}", path.display()));
        }
    }

    fn lock_record(&self) -> MutexGuard<'_, PlainRecord> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Host for Messages<'_> {
    fn begin_step(&self, name: &'static str, text: &str) {
        self.lock_record().begin_step(name, text);
        let printer = self.context.printer;
        printer.say(&printer.stderr.style.clean(&format!("{name}: {text}")));
    }

    fn warn(&self, text: &str) {
        let text = self.context.commands.complete(text);
        self.lock_record().add_warning(&text);
        self.context.printer.print_warning(&text);
    }

    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure> {
        record_member(self.state, &recovery.plan, &recovery.setup, identity, members)
    }
}

/// Prints how a recovery has ended, and what is left to do.
pub(super) fn print_outcome(recovery: &Recovery, is_changed: bool, context: &Context) -> Result<(), Failure> {
    let printer = context.printer;
    let say = |text: &str| printer.say(&printer.stderr.style.clean(text));
    let name = &recovery.plan.name;
    let mut steps = Vec::new();
    if recovery.phase == Phase::RolledBack {
        let state = if recovery.was_running { "is started again" } else { "is stopped as before" };
        say(&format!("undone: {name} has its old data, and {state}"));
    } else {
        let config = read_config(&recovery.setup)?;
        let flags = list_join_flags(&config, recovery);
        let is_kubeadm = matches!(config.launcher, ChosenLauncher::StaticPod(_)) && Path::new(KUBEADM_ADMIN_CONFIG).exists();
        let method = if is_kubeadm { JoinMethod::Kubeadm } else { JoinMethod::Runner(&flags) };
        steps.extend(list_next_steps(recovery, method).iter().map(|step| context.commands.complete(step)));

        let already = if is_changed { "" } else { " already" };
        say(&format!("recovered{already}: {name} is the only voter, at {}", recovery.plan.client_urls.join(", ")));
        for place in &recovery.old_data {
            say(&format!("its old data is in {}; it holds the cluster's secrets", place.display()));
        }
        say("next:");
        steps.iter().zip(1..).for_each(|(step, number)| say(&format!("  {number}. {step}")));
    }

    if context.global.output == Output::Json {
        let result = serde_json::json!({
            "run": recovery.plan.run, "name": name, "outcome": recovery.phase, "changed": is_changed,
            "clientUrls": recovery.plan.client_urls, "oldData": recovery.old_data, "nextSteps": steps,
        });
        let _ = printer.data(&result.to_string());
    }
    Ok(())
}

/// Returns the flags with which another node's member is started like this one, each after a space.
fn list_join_flags(config: &RunConfig, recovery: &Recovery) -> String {
    let launcher = match &config.launcher {
        ChosenLauncher::StaticPod(pod) => format!("static-pod --image {}", quote_for_shell(&pod.image)),
        ChosenLauncher::Systemd(_) => "systemd".to_owned(),
        _ => "process".to_owned(),
    };
    let is_plain = |urls: &[String]| urls.iter().all(|url| url.starts_with("http://"));
    let insecure = match (is_plain(&recovery.plan.peer_urls), is_plain(&recovery.plan.client_urls)) {
        (true, true) => " --insecure",
        (true, false) => " --insecure=peers",
        (false, true) => " --insecure=clients",
        (false, false) => "",
    };
    format!(" --launcher {launcher}{insecure}")
}
