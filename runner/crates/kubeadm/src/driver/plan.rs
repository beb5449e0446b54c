//! Plans which command lines are run, and in which order.

use super::parts::{Done, Part};
use super::phases::{self, Known};

/// A command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    /// The part that it does.
    pub part: Part,
    /// The program and its arguments. For runner's own parts, it is what an operator would type.
    pub words: Vec<String>,
}

/// All command lines of a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The command lines, in order.
    pub lines: Vec<CommandLine>,
}

/// The input for a plan.
#[derive(Clone, Debug)]
pub struct PlanInput<'a> {
    /// The kubeadm program, as it is called.
    pub program: &'a str,
    /// The phases of this kubeadm.
    pub known: Known,
    /// The path of kubeadm's configuration file.
    pub config: &'a str,
    /// The phases that the file itself skips. They must be named again, because `--skip-phases` replaces the file's
    /// list.
    pub skipped_by_file: &'a [String],
    /// The member in whose place the node joins, if there is one.
    pub replaces: Option<&'a str>,
    /// The options of runner's own commands.
    pub runner: &'a [String],
}

impl Plan {
    /// Returns the plan that runner executes itself: all parts in order, without those that are done.
    ///
    /// runner's check comes as early as possible: first of all if the certificates for it are already there
    /// (`can_check`), otherwise right after kubeadm has fetched them. Neither the kubelet nor etcd is started before
    /// it.
    pub fn driven(input: &PlanInput<'_>, done: &Done, can_check: bool) -> Self {
        let mut lines = Vec::new();
        if !done.prepared {
            lines.push(input.kubeadm(Part::Prepare, &[phases::PREFLIGHT, phases::PREPARE]));
        }
        lines.insert(if can_check { 0 } else { lines.len() }, input.runner(Part::Check, &["check"]));
        if !done.kubelet_started {
            lines.push(input.kubeadm(Part::Kubelet, &[phases::KUBELET_START]));
        }
        lines.push(input.member());
        lines.push(input.finish());
        Self { lines }
    }

    /// Returns the plan as three commands for an operator to type: kubeadm up to etcd, the join of the etcd member, and
    /// the rest of kubeadm.
    pub fn documented(input: &PlanInput<'_>) -> Self {
        let before = [phases::PREFLIGHT, phases::PREPARE, phases::KUBELET_START];
        Self { lines: vec![input.kubeadm(Part::Prepare, &before), input.member(), input.finish()] }
    }

    /// Gives kubeadm's commands these arguments in place of `--config`.
    #[must_use]
    pub fn with_kubeadm_arguments(mut self, arguments: &[String]) -> Self {
        for line in self.lines.iter_mut().filter(|line| !matches!(line.part, Part::Check | Part::Member)) {
            if let Some(at) = line.words.iter().position(|word| word.starts_with("--config=")) {
                line.words.splice(at..=at, arguments.iter().cloned());
            }
        }
        self
    }
}

impl PlanInput<'_> {
    fn finish(&self) -> CommandLine {
        let before = [phases::PREFLIGHT, phases::PREPARE, phases::CHECK_ETCD, phases::KUBELET_START];
        let rest: Vec<&str> = self.known.phases().into_iter().filter(|phase| !before.contains(phase)).collect();
        self.kubeadm(Part::Finish, &rest)
    }

    /// Returns a kubeadm command that skips all phases but these, and always those in which the etcd member would join.
    fn kubeadm(&self, part: Part, run: &[&str]) -> CommandLine {
        let etcd = self.known.etcd_phases();
        let all = self.known.phases();
        let mut skip: Vec<&str> = all.into_iter().filter(|phase| !run.contains(phase) || etcd.contains(phase)).collect();
        // A phase inside another one is skipped with it, and is named only if the outer phase runs.
        let inside = |phase: &&&str| phase.split_once('/').is_some_and(|(outer, _)| !skip.contains(&outer));
        let within: Vec<&str> = etcd.iter().filter(inside).copied().collect();
        skip.extend(within);
        let more = self.skipped_by_file.iter().map(String::as_str).filter(|phase| !skip.contains(phase));
        let skip: Vec<&str> = skip.iter().copied().chain(more).collect();
        let words = [
            self.program.to_owned(),
            "join".to_owned(),
            format!("--config={}", self.config),
            format!("--skip-phases={}", skip.join(",")),
        ];
        CommandLine { part, words: words.into() }
    }

    fn member(&self) -> CommandLine {
        match self.replaces {
            Some(old) => self.runner(Part::Member, &["replace", old]),
            None => self.runner(Part::Member, &["join"]),
        }
    }

    fn runner(&self, part: Part, command: &[&str]) -> CommandLine {
        let command = ["runner"].iter().chain(command).map(|word| (*word).to_owned());
        CommandLine { part, words: command.chain(self.runner.iter().cloned()).collect() }
    }
}

impl Part {
    /// Returns a description of the part for the operator.
    pub fn title(self) -> &'static str {
        match self {
            Self::Prepare => "kubeadm prepares the node: certificates, kubeconfigs, manifests",
            Self::Check => "runner checks whether the cluster can take a new member",
            Self::Kubelet => "kubeadm starts the kubelet",
            Self::Member => "runner joins the etcd member",
            Self::Finish => "kubeadm does the rest: bootstrap, labels and taints, waiting for the control plane",
        }
    }
}
