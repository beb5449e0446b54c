//! One look at the cluster, and what `runner status` prints of it.

use std::cmp::Reverse;

use runner_core::cluster::ClusterError;
use runner_core::cluster::history::HistoryReport;
use runner_core::code::Code;
use runner_core::diagnosis::{Cause, Diagnosis, diagnose};
use runner_core::message::{Message, Renderer as _};
use runner_core::terms::{Outcome, Severity};
use runner_core::{Failure, Finding, clock, message};
use runner_kubernetes as kubernetes;
use runner_kubernetes::{Api, Joins};
use runner_node::state::unfinished::UnfinishedRun;
use runner_policy::rehearsal::Rehearsal;
use runner_policy::store::StoreFolder;
use runner_report::text::fit_lines;
use runner_report::{Stream, status};
use serde_json::{Value, json};

use crate::cli::invocation::context::Context;
use crate::cli::invocation::renderer::CommandRenderer;
use crate::cli::print::joins;
use runner_node::own_policy::{OwnPolicy, RequirementStatus};
use runner_node::workflows::inquiry::Inquiry;
use runner_policy::stored_status::StoredStatus;

pub(super) struct Reading {
    pub(super) diagnosis: Diagnosis,
    /// Why the endpoints do not lead to one cluster with a quorum.
    pub(super) failure: Option<Failure>,
    pub(super) runs: Vec<UnfinishedRun>,
    local_members: Vec<String>,
    /// The joins that Kubernetes knows of, if it was asked.
    joins: Option<Result<Joins, String>>,
    /// The policy that the cluster requires, if it requires one or does not tell.
    requirement: Option<Result<RequirementStatus, String>>,
    stored: Vec<StoredStatus>,
    rehearsal: Option<Rehearsal>,
    /// The end of the history, if a voter answers.
    history: Option<Result<HistoryReport, ClusterError>>,
    /// Knows the connection that etcdctl's commands need.
    renderer: CommandRenderer,
}

impl Reading {
    /// A rehearsal loads the plugins, which is too much for a look every second.
    pub(super) async fn take(inquiry: &Inquiry, runs: Vec<UnfinishedRun>, rehearses: bool, context: &Context) -> Self {
        let mut diagnosis = diagnose(&*inquiry.client, &inquiry.known).await;
        let replacements = runs.iter().filter_map(|run| run.warn_of_replacement(diagnosis.view.as_ref()?));
        let replacements: Vec<Cause> = replacements.map(Cause::from).collect();
        diagnosis.causes.extend(replacements);
        let (mut requirement, mut stored, mut rehearsal) = (None, Vec::new(), None);
        if let Some((view, endpoint)) =
            diagnosis.view.as_ref().and_then(|view| Some((view, view.endpoints().into_iter().next()?)))
        {
            match inquiry.client.read_policy_keys(&endpoint).await {
                Ok(keys) => {
                    let own = OwnPolicy::read(StoreFolder::of_variable(), &context.defaults);
                    requirement =
                        own.judge(&keys, &context.renderer).map_err(|failure| context.render(&failure.message)).transpose();
                    stored = StoredStatus::list(&keys, &own.supply, &context.renderer);
                    if rehearses && view.leader_view().is_some() {
                        rehearsal = Box::pin(own.rehearse(inquiry, view, &keys, true, None, context)).await;
                    }
                    if rehearsal.as_ref().is_some_and(|it| !it.unusable.is_empty() || !it.left_out.is_empty()) {
                        stored.iter_mut().for_each(StoredStatus::note_unusable_plugin);
                    }
                    diagnosis.causes.extend(rehearsal.iter().flat_map(Rehearsal::list_warnings).map(Cause::from));
                    diagnosis.causes.sort_by_key(|cause| Reverse(cause.severity));
                }
                Err(error) => requirement = Some(Err(error.to_string())),
            }
        }
        let history = match &diagnosis.view {
            Some(view) => HistoryReport::read(&*inquiry.client, view, diagnosis.has_quorum == Some(true), false).await,
            None => None,
        };
        // Without etcd, the API would only keep the answer waiting.
        let settings = inquiry.kubernetes.as_ref().filter(|_| diagnosis.error.is_none());
        let api = settings.map(|settings| Api::new(settings.kubeconfig.clone()));
        if let (Some(api), Some(view)) = (&api, &diagnosis.view) {
            // The question about the joins reports an API that does not answer.
            let unfinished = kubernetes::find_unfinished_nodes(api, view).await.unwrap_or_default();
            diagnosis.causes.extend(unfinished.into_iter().map(Cause::from));
            diagnosis.causes.sort_by_key(|cause| Reverse(cause.severity));
        }
        if let Some(installer) = context.renderer.get_installer() {
            diagnosis.causes.iter_mut().for_each(|cause| installer.amend(cause));
        }
        let failure = explain_failure(&diagnosis, inquiry.unreached.as_ref());
        let renderer = context.renderer.for_run(&diagnosis.choose_endpoints(&inquiry.known.endpoints), &inquiry.trust);
        let joins = match api {
            Some(api) => {
                let joins = kubernetes::joins(&api, &context.defaults.kubernetes).await;
                Some(joins.map_err(|error| error.to_string()))
            }
            None => None,
        };
        Self {
            diagnosis,
            failure,
            runs,
            local_members: inquiry.local_members.clone(),
            joins,
            requirement,
            stored,
            rehearsal,
            history,
            renderer,
        }
    }

    pub(super) fn render_text(&self, stream: Stream, context: &Context) -> String {
        let mut lines = Vec::new();
        if let Some(Ok(seen)) = &self.joins {
            let width = stream.width.unwrap_or(usize::MAX);
            lines.extend(joins::text(seen, clock::now(), stream.style, width));
        }
        lines.extend(self.requirement.iter().map(|requirement| match requirement {
            Ok(requirement) => requirement.render_text(),
            Err(error) => stream.style.clean(&format!("cannot read which policy the cluster requires: {error}")),
        }));
        for text in self.stored.iter().map(|policy| context.render(&policy.describe())) {
            lines.extend(text.lines().map(|line| stream.style.clean(line)));
        }
        lines.extend(
            self.rehearsal.iter().flat_map(Rehearsal::describe).map(|line| stream.style.clean(&context.render(&line))),
        );
        lines.extend(self.describe_history().iter().map(|line| stream.style.clean(line)));

        let members = status::diagnosis::render_members(&self.diagnosis, stream.style, stream.width);
        let details = lines.iter().map(|line| fit_lines(line, stream.width)).collect();
        let is_verbose = context.global.verbose > 0;
        let causes = status::diagnosis::render_causes(&self.list_causes(), stream.style, stream.width, is_verbose);
        [members, details, causes].concat().join("\n")
    }

    /// Adds why the endpoints cannot be used, unless a cause says that already.
    fn list_causes(&self) -> Vec<Cause<String>> {
        let mut causes = self.diagnosis.causes.clone();
        let is_explained = causes.iter().any(|cause| cause.severity > Severity::Info);
        if let Some(failure) = self.failure.as_ref().filter(|_| !is_explained) {
            causes.insert(0, Finding::error(Code::ClusterUnreachable, &failure.message).into());
        }
        causes.iter().map(|cause| cause.render(&self.renderer)).collect()
    }

    fn describe_history(&self) -> Vec<String> {
        match &self.history {
            Some(Ok(report)) => {
                let last = report.find_last_change().map(|entry| format!("last change: {}", entry.describe()));
                let difference =
                    report.difference.iter().map(|it| format!("not in the history yet: {}", it.describe_change()));
                let warnings = report.warnings.first().filter(|_| self.failure.is_none()).cloned();
                last.into_iter().chain(difference).chain(warnings).collect()
            }
            Some(Err(error)) => vec![format!("cannot read the cluster's history: {error}")],
            None => Vec::new(),
        }
    }

    pub(super) fn render_json(&self) -> Value {
        let mut value = status::diagnosis::render_json(&self.diagnosis, &self.renderer);
        value["unfinishedRuns"] = json!(self.runs);
        value["localMembers"] = json!(self.local_members);
        match &self.requirement {
            Some(Ok(requirement)) => value["policyRequirement"] = json!(requirement),
            Some(Err(error)) => value["policyRequirement"] = json!({ "error": error }),
            None => {}
        }
        if !self.stored.is_empty() {
            value["clusterPolicies"] = json!(self.stored);
        }
        if let Some(rehearsal) = &self.rehearsal {
            value["rehearsal"] = rehearsal.render_json(&self.renderer);
        }
        match &self.history {
            Some(Ok(report)) => {
                let HistoryReport { difference, warnings, .. } = report;
                value["history"] =
                    json!({ "lastChange": report.find_last_change(), "difference": difference, "warnings": warnings });
            }
            Some(Err(error)) => value["history"] = json!({ "error": error.to_string() }),
            None => {}
        }
        match &self.failure {
            Some(failure) => value["error"] = json!(self.renderer.render(&failure.message)),
            None => value["joins"] = json!(self.joins.as_ref().and_then(|joins| joins.as_ref().ok())),
        }
        value
    }

    pub(super) fn describe_kubernetes_error(&self) -> Option<String> {
        let error = self.joins.as_ref()?.as_ref().err()?;
        Some(format!("cannot read from Kubernetes whether a join is in progress: {error}"))
    }

    /// Returns what counts as a change: not times, sizes and indexes, which differ with every look.
    pub(super) fn summarize(&self) -> Value {
        let view = self.diagnosis.view.as_ref();
        let members = view.iter().flat_map(|view| &view.members);
        let members = members.map(|seen| (&seen.member, seen.healthy(), seen.status.as_ref().ok().map(|s| &s.version)));
        let causes = self.diagnosis.causes.iter().map(|cause| (&cause.code, cause.member));
        let joins = self.joins.iter().flatten().flat_map(|joins| &joins.entries).map(|entry| (&entry.node, &entry.phase));
        json!({
            "leader": view.map(|view| view.leader),
            "members": members.collect::<Vec<_>>(),
            "causes": causes.collect::<Vec<_>>(),
            "joins": joins.collect::<Vec<_>>(),
            "runs": self.runs,
            "stored": self.stored,
            "requirement": self.requirement.as_ref().map(|requirement| requirement.as_ref().ok()),
        })
    }
}

/// Returns the command's failure. It has the next steps as hints unless they are printed below the members.
fn explain_failure(diagnosis: &Diagnosis, unreached: Option<&Failure>) -> Option<Failure> {
    let error = diagnosis.error.as_ref()?;
    let message = match (diagnosis.has_quorum, unreached) {
        (Some(false), _) => Message::from("cannot read the cluster: the members that answer have no quorum"),
        (_, Some(failure)) => failure.message.clone(),
        (_, None) => message!("cannot read the cluster: {error}"),
    };
    let mut failure = Failure::new(Outcome::Unreachable, message);
    if diagnosis.view.is_none() {
        for (number, cause) in diagnosis.causes.iter().enumerate() {
            failure.hints.extend((number > 0).then(|| cause.message.clone()));
            failure.hints.extend(cause.next_steps.iter().cloned());
        }
    }
    Some(failure)
}
