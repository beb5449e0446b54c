//! What a run that does not go through the pipeline has done. Its operation and its steps are plain words.

use jiff::Timestamp;

use crate::{Problem, clock};

/// A run, from its start until [`Self::finish`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PlainRecord {
    /// The run's id.
    pub run: String,
    /// What the run does.
    pub operation: &'static str,
    /// The name of the member that it is about.
    pub member: String,
    /// When this process began to work on it.
    pub started: Timestamp,
    /// When it ended.
    pub finished: Timestamp,
    /// How it ended.
    pub outcome: &'static str,
    /// The command's exit status.
    pub exit_status: u8,
    /// Its steps so far.
    pub steps: Vec<PlainStep>,
    /// Whether it has changed the cluster or the node.
    pub is_changed: bool,
    /// The warnings that the operator has seen.
    pub warnings: Vec<String>,
    /// Its last message.
    pub problem: Problem,
}

/// One step of such a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PlainStep {
    /// One word.
    pub name: &'static str,
    /// When it began.
    pub started: Timestamp,
    /// How long it took.
    pub duration_ms: u64,
    /// Why the run failed in it.
    pub error: Option<String>,
    /// What it does.
    pub summary: String,
}

impl PlainRecord {
    /// Begins the record now.
    pub fn begin(run: String, operation: &'static str, member: String) -> Self {
        let (now, steps, warnings, problem) = (clock::now(), Vec::new(), Vec::new(), Problem::new(""));
        Self {
            run,
            operation,
            member,
            started: now,
            finished: now,
            outcome: "",
            exit_status: 0,
            steps,
            is_changed: false,
            warnings,
            problem,
        }
    }

    /// Ends the present step, and begins the next.
    pub fn begin_step(&mut self, name: &'static str, summary: &str) {
        self.end_step();
        self.steps.push(PlainStep {
            name,
            started: self.finished,
            duration_ms: 0,
            error: None,
            summary: summary.to_owned(),
        });
    }

    /// Notes a warning that the operator has seen.
    pub fn add_warning(&mut self, text: &str) {
        self.warnings.push(text.to_owned());
    }

    /// Ends the last step and the run.
    pub fn finish(&mut self, outcome: &'static str, exit_status: u8, problem: Problem) {
        self.end_step();
        if let Some(last) = self.steps.last_mut().filter(|_| exit_status != 0) {
            last.error = Some(problem.message.clone());
        }
        (self.outcome, self.exit_status, self.problem) = (outcome, exit_status, problem);
    }

    /// Returns how long the run took.
    pub fn measure_millis(&self) -> u64 {
        count_millis(self.started, self.finished)
    }

    fn end_step(&mut self) {
        self.finished = clock::now();
        if let Some(last) = self.steps.last_mut() {
            last.duration_ms = count_millis(last.started, self.finished);
        }
    }
}

fn count_millis(from: Timestamp, to: Timestamp) -> u64 {
    u64::try_from(to.duration_since(from).as_millis()).unwrap_or(0)
}
