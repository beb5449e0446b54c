//! The demo's steps: a cluster of one member, data, a client that writes, two joins, and one that is refused.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use runner_core::cluster::View;
use runner_core::message::Message;
use runner_core::pipeline::Interrupt;
use runner_core::terms::Outcome;
use runner_core::{Failure, message};
use tokio_util::sync::CancellationToken;

use super::child::{Children, Messages};
use super::fill::fill;
use super::record::Record;
use super::stage::{Node, Stage};
use super::summary::{Join, Summary};
use super::writer::{self, Writer};
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Settings that make steady-sync refuse every candidate: it wants 600 samples, which take half a minute, and gives up
/// after one second. The join is refused at the promotion and not at the checks, so that there is a started learner to
/// undo.
const REFUSING: &str = r#"steady-sync={"samples": 600, "forMs": 1, "rejectAfterMs": 1000}"#;

/// etcd adds a member only after its voters have been connected for this long. A join would wait, too, and explain why at length.
const SETTLING_TIME: Duration = Duration::from_secs(5);

const NOTIFIER: &str = "builtin:run-summary";
const SHORT_SUMMARY: &str = r#"run-summary={"detail": "short"}"#;

/// How a join is meant to end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Plot {
    Success,
    Refusal,
}

/// The running demo.
pub(super) struct Play<'a> {
    context: &'a Context,
    stage: Stage,
    plugins: Vec<PathBuf>,
    children: Children,
    interrupt: Interrupt,
    writer: Option<Writer>,
}

impl<'a> Play<'a> {
    /// Prepares the demo. Starts nothing yet.
    pub(super) fn new(
        context: &'a Context,
        stage: Stage,
        plugins: Vec<PathBuf>,
        interrupt: Interrupt,
    ) -> Result<Self, Failure> {
        let children = Children::new(context, stage.folder().join("cache"), interrupt.clone())?;
        Ok(Self { context, stage, plugins, children, interrupt, writer: None })
    }

    /// Runs the whole demo and prints the summary to stdout. Fails if anything went wrong.
    pub(super) async fn all(&mut self, megabytes: u64) -> CommandResult {
        self.context
            .printer
            .say(&format!("starting cp-1 and cp-2, with {megabytes} MB of data and a client that keeps writing"));
        self.init().await?;
        self.fill(megabytes).await?;
        let before = self.view().await?;
        let second = self.join_well(Messages::Folded).await?;

        self.let_voters_settle().await?;
        self.heading("cp-3 joins, with a health check, a promotion criterion and a notifier");
        let third = self.join_well(Messages::Shown).await?;

        self.let_voters_settle().await?;
        self.heading("cp-4 tries to join, and a plugin refuses");
        let (refused, mut problems) = self.join_refused().await?;
        let joins = vec![second, third, refused];

        let after = self.view().await?;
        let writes = match self.writer.take() {
            Some(writer) => writer.stop().await,
            None => Default::default(),
        };
        let found = self.read_back().await?;
        let summary = Summary { megabytes, before: before.list(), after: after.list(), joins, writes, found };
        problems.extend(summary.problems().into_iter().map(Message::from));
        let printer = self.context.printer;
        printer.say("");
        let text = match self.context.global.output {
            Output::Text => summary.text(printer.stdout.style),
            Output::Json => summary.json(problems.is_empty()).to_string(),
        };
        let _ = printer.data(&text);
        if problems.is_empty() {
            Ok(ExitStatus::Success)
        } else {
            Err(Failure::new(Outcome::RolledBack, Message::join(&problems, "; ")))
        }
    }

    /// Stops the client, and returns what has to be cleaned up.
    pub(super) async fn over(self) -> Stage {
        if let Some(writer) = self.writer {
            writer.stop().await;
        }
        self.stage
    }

    async fn init(&mut self) -> Result<(), Failure> {
        let node = self.stage.add_node()?;
        let mut args: Vec<OsString> = vec!["init".into()];
        args.extend(self.stage.member_args(&node));
        match self.children.run(args, false, Messages::Folded).await? {
            Some(0) => Ok(()),
            status => Err(ended("init", status)),
        }
    }

    async fn fill(&mut self, megabytes: u64) -> Result<(), Failure> {
        let client = self.stage.client(&self.stage.nodes[0]).await?;
        unless_interrupted(&self.interrupt.undo, fill(&client, megabytes, &self.context.printer)).await?;
        self.writer = Some(Writer::start(&client));
        Ok(())
    }

    async fn let_voters_settle(&self) -> Result<(), Failure> {
        let waited = self.interrupt.undo.run_until_cancelled(tokio::time::sleep(SETTLING_TIME)).await;
        waited.ok_or_else(Failure::interrupted)
    }

    /// Runs a join that must succeed.
    async fn join_well(&mut self, messages: Messages) -> Result<Join, Failure> {
        let node = self.stage.add_node()?;
        match self.join(&node, Plot::Success, messages).await? {
            (Some(0), join) => Ok(join),
            (status, _) => Err(ended(&format!("join of {}", node.name), status)),
        }
    }

    /// Runs a join that must be refused. Returns also a sentence for each thing that went wrong.
    async fn join_refused(&mut self) -> Result<(Join, Vec<Message>), Failure> {
        let node = self.stage.add_node()?;
        let before = self.view().await?;
        let (status, join) = self.join(&node, Plot::Refusal, Messages::Shown).await?;
        let after = self.view().await?;
        let mut problems = Vec::new();
        if status != Some(Outcome::PluginRefused.exit_status()) {
            problems
                .push(ended(&format!("join of {}, which a plugin should have refused,", node.name), status).problem.message);
        }
        if before.list() != after.list() {
            problems.push(message!("the member list is not the same as before the refused join of {}", node.name));
        }
        if node.data_dir().exists() {
            problems.push(message!("{} still exists", node.data_dir().display()));
        }
        Ok((join, problems))
    }

    async fn join(&mut self, node: &Node, plot: Plot, messages: Messages) -> Result<(Option<u8>, Join), Failure> {
        let mut args: Vec<OsString> = vec!["join".into()];
        args.extend(self.stage.member_args(node));
        let others = self.stage.nodes.iter().filter(|n| n.name != node.name);
        args.extend(["--endpoints".into(), others.map(Node::client_url).collect::<Vec<_>>().join(",").into()]);
        // The demo must not use this machine's own Kubernetes.
        args.extend(["--kubernetes".into(), "off".into()]);
        args.extend(self.list_plugin_arguments(plot));
        // Discards what was counted before this join.
        self.writer.as_ref().map(Writer::stretch);
        let status = self.children.run(args, self.context.global.output == Output::Json, messages).await?;
        let writes = self.writer.as_ref().map(Writer::stretch).unwrap_or_default();
        // A join that ended early (bad input, a crash) has no record. Its exit status tells why.
        let record = Record::of(&node.run_dir()).unwrap_or_default();
        Ok((status, Join { name: node.name.clone(), record, writes }))
    }

    fn list_plugin_arguments(&self, plot: Plot) -> Vec<OsString> {
        let mut plugins: Vec<OsString> = self.plugins.iter().map(OsString::from).collect();
        let mut args: Vec<OsString> = Vec::new();
        if plot == Plot::Refusal {
            // The notifier would only repeat the refusal on the same screen.
            plugins.retain(|plugin| plugin != NOTIFIER);
            args.extend(["--plugin-settings".into(), REFUSING.into()]);
        } else if plugins.iter().any(|plugin| plugin == NOTIFIER) {
            args.extend(["--plugin-settings".into(), SHORT_SUMMARY.into()]);
        }
        args.push("--plugins".into());
        args.extend(plugins);
        args
    }

    async fn view(&self) -> Result<View, Failure> {
        let endpoints: Vec<String> =
            self.stage.nodes.iter().filter(|n| n.data_dir().exists()).map(Node::client_url).collect();
        let cluster = self.stage.cluster()?;
        View::read(&cluster, &endpoints).await.map_err(|e| Failure::cluster("cannot read the cluster", &e))
    }

    /// Counts how many of the client's writes can be read through the member that joined last.
    async fn read_back(&self) -> Result<u64, Failure> {
        let failed = |e: etcd_client::Error| Failure::new(Outcome::RolledBack, format!("cannot read the writes back: {e}"));
        let Some(last) = self.stage.nodes.iter().rfind(|n| n.data_dir().exists()) else { return Ok(0) };
        let mut client = self.stage.client(last).await?;
        writer::found(&mut client).await.map_err(failed)
    }

    fn heading(&self, text: &str) {
        let printer = self.context.printer;
        printer.say(&format!("\n{}", printer.stderr.style.bold(text)));
    }
}

fn ended(what: &str, status: Option<u8>) -> Failure {
    let how = status.map_or_else(|| "was killed by a signal".to_owned(), |code| format!("ended with exit status {code}"));
    let outcome = if status == Some(Outcome::BadInput.exit_status()) { Outcome::BadInput } else { Outcome::RolledBack };
    Failure::new(outcome, format!("the {what} {how}"))
        .hint("run it again with --keep to keep the cluster and its files for inspection")
}

/// Runs `work`, or fails as soon as the demo is interrupted.
async fn unless_interrupted<T>(
    undo: &CancellationToken,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    tokio::select! {
        biased;
        () = undo.cancelled() => Err(Failure::interrupted()),
        done = work => done,
    }
}
