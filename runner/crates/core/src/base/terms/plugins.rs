//! Words about plugins: their findings, log lines and verdicts, how they fail, and whether their answers count.

use crate::terms::words;

words! {
    /// How serious a finding is.
    #[derive(PartialOrd, Ord)]
    pub enum Severity {
        /// For information only.
        Info = "info",
        /// A possible problem. The join continues.
        Warning = "warning",
        /// A reason to refuse the join.
        Error = "error",
    }

    /// The level of a plugin's log line.
    pub enum LogLevel {
        /// Details for the plugin's author.
        Debug = "debug",
        /// Normal operation.
        Info = "info",
        /// Something looks wrong.
        Warn = "warn",
        /// Something is wrong.
        Error = "error",
    }

    /// The result of asking a plugin.
    pub enum VerdictKind {
        /// The health check has no objection to the join.
        Pass = "pass",
        /// The learner may become a voter.
        Approve = "approve",
        /// The learner may not become a voter yet.
        Wait = "wait",
        /// The join is refused.
        Reject = "reject",
        /// The notifier was told how the run ended.
        Told = "told",
        /// The plugin failed to answer.
        Failed = "failed",
        /// The plugin failed to answer, and its failure policy is `ignore`.
        Ignored = "ignored",
        /// The plugin is in monitor mode: its answer does not count.
        Monitored = "monitored",
    }

    /// What happens to the join if a plugin fails to answer.
    pub enum FailurePolicy {
        /// The join is refused or undone. If the plugin is a notifier, the failure is only reported.
        Fail = "fail",
        /// The failure is reported, and the join continues without the plugin's answer.
        Ignore = "ignore",
    }

    /// Whether a plugin's answer counts.
    #[derive(Default)]
    pub enum Mode {
        /// The answer counts: it can refuse or delay a join.
        #[default]
        Enforce = "enforce",
        /// The plugin is asked and its answer is reported, but the answer never refuses or delays a join.
        Monitor = "monitor",
    }

    /// How a plugin failed to answer.
    pub enum FaultKind {
        /// The plugin returned an error.
        Error = "error",
        /// The plugin trapped, or the call hit a bug in runner.
        Trap = "trap",
        /// The plugin used more processor time than its limit.
        Cpu = "cpu",
        /// The call took longer than its limit, host calls included.
        Timeout = "timeout",
        /// The plugin asked for more memory than its limit.
        Memory = "memory",
        /// The plugin kept more handles than its limit.
        Handles = "handles",
        /// The plugin exchanged too many bytes, returned too many findings, or made too many capability requests.
        Bytes = "bytes",
        /// The plugin could not be loaded or instantiated.
        Instantiate = "instantiate",
    }
}
