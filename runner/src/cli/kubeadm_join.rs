//! `runner kubeadm-join`

use std::net::Ipv4Addr;
use std::path::PathBuf;

use tokio_util::sync::CancellationToken;

use self::printing::{given, own_arguments, print, typed_words};
use super::check::{NodeRole, check};
use super::cluster_args::Trust;
use super::context::{CommandResult, Context};
use super::defaults::Defaults;
use super::execution::execute_run;
use super::exit_status::ExitStatus;
use super::join::{JoinArgs, Prepared, warn_insecure};
use super::kubeadm_args::{layered, no_documents};
use super::kubeadm_line::JoinLine;
use super::purpose_args::PurposeArgs;
use super::resumed_policy::{self, GivenPolicy};
use super::run_config::RunConfig;
use super::state_dir::MemberState;
use super::{kubeadm_config_map, reset, signals};
use crate::config::kubeadm::{ClusterDocument, Documents, IMAGE_REPOSITORY, NodeKind};
use crate::kubeadm::{
    CommandLine, DO_NOT_RESET, Done, Driver, Folder, NEWEST, Part, Plan, PlanInput, Program, Secrets, shell,
};
use crate::pipeline::{Failure, JournalState, Operation, Outcome, Replaced};
use crate::terms::LauncherKind;

mod hidden_phases;
mod printing;

/// The folder that kubeadm writes to; it is hard-coded in kubeadm.
const KUBERNETES: &str = "/etc/kubernetes";

/// Arguments of `runner kubeadm-join`: those of a join, and kubeadm itself.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    line: JoinLine,
    #[command(flatten)]
    join: JoinArgs,
    /// The kubeadm program: a path, or a name to be looked up on the PATH
    #[arg(long, value_name = "FILE", default_value = "kubeadm", help_heading = "kubeadm")]
    kubeadm: PathBuf,
    /// Print the three equivalent commands instead of running them
    #[arg(long, visible_alias = "dry-run", help_heading = "kubeadm")]
    print: bool,
    #[command(flatten)]
    purpose: PurposeArgs,
}

/// A join of this node, with everything that is known before the first command runs.
struct NodeJoin<'a> {
    join: &'a JoinArgs,
    purpose: &'a PurposeArgs,
    secrets: &'a Secrets,
    documents: Documents,
    program: Program,
    folder: Folder,
    state: MemberState,
    /// Whether kubeadm's files existed when the command began.
    prepared_before: bool,
    /// Whether kubeadm chooses etcd's image: neither the command line nor the profile names one.
    needs_image: bool,
    /// Whether `documents` has the cluster's own ClusterConfiguration.
    has_config_map: bool,
    /// The replacement to which the operator has agreed.
    confirmed: Option<Replaced>,
    context: Context,
}

pub(super) async fn run(mut args: Args, context: &Context) -> CommandResult {
    let secrets = args.line.read_secrets()?;
    join_node(&mut args, &secrets, context).await.map_err(|failure| secrets.redact_failure(failure))
}

async fn join_node(args: &mut Args, secrets: &Secrets, context: &Context) -> CommandResult {
    args.line.check(args.join.kubeadm.config.is_some())?;
    let mut implied = args.line.apply_to(&mut args.join)?;
    // Before kubeadm changes the node, and before the arguments are shown.
    args.join.cluster.trust.check_user()?;
    let documents = read_documents(&args.join)?;
    let program = Program::ask(&args.kubeadm).await?;
    if program.is_untested() {
        context.printer.print_warning(&format!(
            "kubeadm {} is not tested with this runner; it reports the same phases as 1.{NEWEST}",
            program.version
        ));
    }

    let name = program.path.display().to_string();
    let mut defaults = context.defaults.clone();
    defaults.launcher = LauncherKind::StaticPod;
    defaults.node.advertise_address = Some(Ipv4Addr::UNSPECIFIED.into());
    let member = args.join.member.resolve(&layered(&defaults, &documents), args.join.cluster.trust.plain())?;
    let mut own = args.line.remove_from(own_arguments(typed_words()));
    if let Some(chosen) = &member.chosen_address {
        context.printer.say(&chosen.to_finding().message);
        if !own.iter().any(|word| word.starts_with("--advertise-address")) {
            implied.push(format!("--advertise-address={}", chosen.ip));
        }
    }
    own.extend(implied.iter().cloned());
    // The printed `runner join` names kubeadm's choice of image if the file has a ClusterConfiguration or `--endpoints`
    // is given. Otherwise the join finds the image through etcd's pods, as kubeadm's choice may differ from what all
    // other members run.
    let by_endpoints = args.join.cluster.has_endpoints();
    let untold = documents.cluster.is_some() || by_endpoints;
    let named_image = args.join.launcher.image_given() || args.join.launcher.kind(&defaults) != LauncherKind::StaticPod;
    if args.print && untold && !named_image {
        own.extend(image(&program, documents.cluster.as_ref()).await?.map(|image| format!("--image={image}")));
    }
    // As in kubeadm, the flag replaces the file's list.
    let skipped = args.line.skipped_phases().or_else(|| Some(documents.node.as_ref()?.skip_phases.clone()));
    let arguments = args.line.to_kubeadm_arguments(&args.join);
    let input = PlanInput {
        program: &name,
        known: program.known,
        config: "",
        skipped_by_file: skipped.as_deref().unwrap_or_default(),
        replaces: args.purpose.replace.as_deref(),
        runner: &own,
    };
    if args.print {
        return print(&Plan::documented(&input).with_kubeadm_arguments(&arguments), args.purpose.standby, secrets, context);
    }
    // Unreadable patches are refused before kubeadm has written anything.
    defaults.node.patches.clone_from(&args.join.kubeadm.patches);
    defaults.node.read_patches()?;
    signals::begin();
    warn_insecure(&args.join, context);
    let state = args.join.state.resolve(&defaults)?.member(&member.planned.name);
    let folder = Folder { kubernetes: PathBuf::from(KUBERNETES), record: state.kubeadm_record() };
    let mut done = folder.done();
    let has = |file: &str| folder.kubernetes.join(file).exists();
    let finds = !args.join.cluster.endpoints.is_empty() || has("admin.conf");
    // A node that stood by may have waited for longer than its bootstrap token was valid: the kubelet gets the one that
    // the configuration names now.
    let stood_by = state.peek()?.is_some_and(|seen| seen.state.finished == Some(Outcome::StandingBy));
    done.kubelet_started &= !stood_by || args.purpose.standby || has("kubelet.conf");
    // These exist before kubeadm begins if the node was made from an image or was in the cluster before.
    let trusted = trust(&args.join, &defaults, &documents).lost().is_none();
    let can_check = trusted && has("manifests") && finds;
    let plan = Plan::driven(&input, &done, can_check).with_kubeadm_arguments(&arguments);
    let context = Context { defaults, commands: context.commands.with_flags(&implied), ..context.clone() };
    let mut node_join = NodeJoin {
        join: &args.join,
        purpose: &args.purpose,
        secrets,
        documents,
        program,
        folder,
        state,
        prepared_before: done.prepared,
        needs_image: !named_image && context.defaults.node.image.is_none(),
        has_config_map: false,
        confirmed: None,
        context,
    };
    node_join.tell(&done);
    node_join.go(&plan).await
}

/// Returns the certificates for asking etcd, from the folder that the ClusterConfiguration names.
fn trust(join: &JoinArgs, defaults: &Defaults, documents: &Documents) -> Trust {
    join.cluster.trust.trust(&layered(defaults, documents))
}

/// Reads the documents of `--config`, which must describe a joining node.
fn read_documents(join: &JoinArgs) -> Result<Documents, Failure> {
    let Some(documents) = join.kubeadm.documents(NodeKind::Join)? else { return Ok(no_documents()) };
    if documents.node.is_none() {
        return Err(Failure::bad_input(format!("{} has no JoinConfiguration", documents.path.display()))
            .hint("add one with a section `controlPlane`: `kubeadm join` needs it"));
    }
    Ok(documents)
}

impl NodeJoin<'_> {
    /// Prints kubeadm's version, and which of its parts are left out because they are done.
    fn tell(&self, done: &Done) {
        let printer = self.context.printer;
        printer.say(&format!("{} is kubeadm {}", self.program.path.display(), self.program.version));
        let cluster = self.documents.cluster.as_ref();
        if let Some(notice) = cluster.and_then(|c| c.learner_gate_notice(&self.documents.path, self.program.version.minor)) {
            printer.print_warning(&notice.to_string());
        }
        let local = self.program.known.local_mode(cluster.and_then(|c| c.kubelet_local_mode));
        printer.say(match local {
            true => "its kubelet registers the node through this node's own API server, after etcd has joined",
            false => "its kubelet registers the node before etcd joins",
        });
        if done.begun {
            let seen = done.seen.join(", ");
            printer.say(&format!(
                "kubeadm has already started on this node ({seen}): skipping its preflight, which would fail because of that"
            ));
        }
        if done.prepared {
            printer.say("certificates, kubeconfigs and manifests are already written: kubeadm does not write them again");
        }
        if done.kubelet_started {
            printer.say("the kubelet is already started: kubeadm does not start it again");
        }
    }

    async fn go(&mut self, plan: &Plan) -> CommandResult {
        let all = plan.lines.len();
        for (i, line) in plan.lines.iter().enumerate() {
            signals::between()?;
            self.context.printer.say(&format!("[{}/{all}] {}", i + 1, line.part.title()));
            match line.part {
                Part::Prepare | Part::Kubelet if self.program.is_untested() => {
                    let is_checked = plan.lines[..i].iter().any(|earlier| earlier.part == Part::Check);
                    self.run_untested_part(line, is_checked).await?;
                }
                Part::Prepare | Part::Kubelet | Part::Finish => self.kubeadm(line).await?,
                Part::Check => match self.check().await? {
                    Outcome::Accepted => {}
                    refused => return Ok(refused.into()),
                },
                Part::Member => match self.member().await? {
                    Outcome::Joined => {}
                    Outcome::StandingBy => {
                        self.say_what_completes_the_node();
                        return Ok(ExitStatus::Success);
                    }
                    other => {
                        self.say_how_kubeadm_stands();
                        return Ok(other.into());
                    }
                },
            }
            if let Err(error) = self.folder.finished(line.part) {
                let path = self.folder.record.display();
                self.context.printer.print_warning(&format!(
                    "{path} cannot be written ({error}): the next run can tell only from kubeadm's files what is done"
                ));
            }
        }
        self.folder.forget();
        self.context.printer.say("the node has joined the control plane, and its etcd member is a voter");
        Ok(ExitStatus::Success)
    }

    /// Runs one of kubeadm's parts.
    async fn kubeadm(&self, line: &CommandLine) -> Result<(), Failure> {
        let printer = self.context.printer;
        let interrupt = CancellationToken::new();
        let listener = tokio::spawn(listen(interrupt.clone(), printer));
        let secrets = self.secrets;
        let tell = move |words: &str| printer.say(&format!("kubeadm: {}", secrets.redact(words)));
        let ended = Driver { tell: &tell, interrupt }.run(line).await;
        listener.abort();
        let again = format!("runner kubeadm-join {}", shell(&given(typed_words()).collect::<Vec<_>>()));
        ended.map_err(|error| error.failure(line, &again, self.etcd_is_here()))
    }

    async fn check(&mut self) -> Result<Outcome, Failure> {
        self.load_cluster_settings().await?;
        signals::between()?;
        // Never removes a voter. If one has lost its data, the check says what to do.
        if self.state.peek()?.is_some_and(|seen| !seen.state.promoted) {
            self.undo_what_was_reset().await?;
        }
        self.state.peek()?.map_or(Ok(()), |seen| self.purpose.continues(&seen.state))?;
        let mut prepared = self.join.prepare(false, &self.context).await?;
        self.choose_purpose(&mut prepared).await?;
        let checked = check(prepared, NodeRole::ControlPlane, &self.context).await;
        signals::over();
        checked
    }

    /// Joins the member, or resumes an interrupted join.
    async fn member(&mut self) -> Result<Outcome, Failure> {
        let joined = self.joined().await;
        signals::over();
        joined
    }

    async fn joined(&mut self) -> Result<Outcome, Failure> {
        self.load_cluster_settings().await?;
        let mut prepared = self.join.prepare(true, &self.context).await?;
        signals::between()?;
        self.undo_what_was_reset().await?;
        let journal = prepared.state.journal()?;
        self.purpose.continues(journal.state())?;
        if journal.state().unfinished() {
            self.context.printer.say("an earlier join of this member is unfinished: resuming it");
            let (plan, mut run_config) = RunConfig::of_journal(&journal)?;
            let given = GivenPolicy {
                files: prepared.run_config.policies.iter().map(|policy| policy.file.clone()).collect(),
                override_reason: prepared.run_config.plugin_input.override_reason.clone(),
            };
            resumed_policy::apply(given, &mut run_config, journal.state(), &self.context.defaults)?;
            let ended = execute_run(Operation::Resume, plan, &run_config, journal, &prepared.state, &self.context).await?;
            if ended != Outcome::StandingBy || self.purpose.standby {
                return Ok(ended);
            }
            // The node joins as a whole now, so its learner gets its vote.
            signals::over();
        } else {
            drop(journal);
        }
        self.choose_purpose(&mut prepared).await?;
        let Prepared { plan, run_config, state } = prepared;
        let journal = run_config.fresh_journal(&state)?;
        execute_run(Operation::Join, plan, &run_config, journal, &state, &self.context).await
    }

    /// Adds to the plan what becomes of the member, and whom it replaces.
    async fn choose_purpose(&mut self, prepared: &mut Prepared) -> Result<(), Failure> {
        let earlier = self.state.peek()?.map(|seen| seen.state);
        self.purpose.apply(prepared, earlier, &mut self.confirmed, &self.context).await
    }

    /// Reads the cluster's ClusterConfiguration as soon as this node has a kubeconfig, and asks
    /// kubeadm which etcd image it would use with it. Its choice changes with every patch release.
    async fn load_cluster_settings(&mut self) -> Result<(), Failure> {
        if self.has_config_map {
            return Ok(());
        }
        // Warnings are printed where the documents are applied to the defaults.
        if let Some(api) = self.join.cluster.kubernetes.api(&self.context.defaults)?
            && let Some((cluster, _)) = kubeadm_config_map::read(&api).await?
        {
            self.documents.cluster = Some(cluster);
            self.has_config_map = true;
        }
        if self.needs_image {
            self.context.defaults.node.image = image(&self.program, self.documents.cluster.as_ref()).await?;
        }
        Ok(())
    }

    /// Undoes an earlier run if the node was reset since.
    ///
    /// kubeadm has to write its files again after a reset, which deletes them with the manifest and the data. If the
    /// files already existed when this command began, only the run of a promoted member is looked at: that member
    /// certainly had data, so without data the run cannot be resumed. The check has already looked whether the member
    /// still votes.
    async fn undo_what_was_reset(&self) -> Result<(), Failure> {
        let promoted = self.state.peek()?.is_some_and(|seen| seen.state.promoted);
        if self.prepared_before && !promoted {
            return Ok(());
        }
        reset::undo(&self.state, self.trust(), &self.context).await?;
        signals::over_undisturbed()
    }

    /// Returns the certificates for asking etcd. kubeadm has already written them.
    fn trust(&self) -> Trust {
        trust(self.join, &self.context.defaults, &self.documents)
    }

    /// Whether this node has the manifest or the data of any etcd member.
    fn etcd_is_here(&self) -> bool {
        let data = self.join.member.data_dir(&layered(&self.context.defaults, &self.documents)).join("member");
        let manifest = self.folder.kubernetes.join("manifests/etcd.yaml");
        [data, manifest].iter().any(|path| path.symlink_metadata().is_ok())
    }

    fn say_what_completes_the_node(&self) {
        let printer = self.context.printer;
        let again: Vec<String> = given(typed_words()).filter(|argument| argument != "--standby").collect();
        printer.say("the node stands by: its API server works once its etcd member has a vote");
        printer.say(&format!(
            "`runner kubeadm-join {}` gives it the vote and completes the node, also if `runner watch` has promoted it; a token in \
             --config must be valid then",
            self.secrets.redact(&shell(&again))
        ));
        printer.say(&self.context.commands.complete(
            "`runner leave` removes the member; do so before any `kubeadm reset`, which would leave it in the cluster",
        ));
    }

    fn say_how_kubeadm_stands(&self) {
        let printer = self.context.printer;
        let again = self.secrets.redact(&shell(&given(typed_words()).collect::<Vec<_>>()));
        let goes_on = format!("run `runner kubeadm-join {again}` to continue from here");
        let peeked = self.state.peek().ok().flatten();
        let state = peeked.map(|seen| seen.state).filter(JournalState::unfinished);
        // `kubeadm reset` removes the member from the cluster only if the node is registered, but always deletes the
        // member's certificates and data.
        if state.as_ref().is_some_and(|state| state.promoted || state.promote_intended) {
            printer.say(&format!(
                "{goes_on}; do not `kubeadm reset` this node: its etcd member votes or may vote, and the cluster counts on it"
            ));
            return;
        }
        if state.is_some() {
            printer.say(&format!(
                "{goes_on}; to undo the join instead, run `runner rollback`, and `kubeadm reset` only after that has succeeded"
            ));
        } else if self.etcd_is_here() {
            printer.say(&format!("{goes_on}; {DO_NOT_RESET}"));
        } else {
            printer.say("kubeadm's part is still in place: the kubelet runs and waits for etcd on this node");
            printer.say(&format!("{goes_on}; `kubeadm reset` undoes kubeadm's part"));
        }
    }
}

/// Returns the etcd image that kubeadm would choose for this cluster, or `None` if the ClusterConfiguration sets the
/// image's tag.
async fn image(program: &Program, cluster: Option<&ClusterDocument>) -> Result<Option<String>, Failure> {
    if cluster.is_some_and(|cluster| cluster.etcd_image_tag.is_some()) {
        return Ok(None);
    }
    let numbered = cluster.and_then(|c| c.kubernetes_version.as_ref()).filter(|version| version.minor.is_some());
    let version = numbered.map_or(&program.version.text, |version| &version.text);
    let repository = cluster.and_then(|c| c.etcd_image_repository.as_deref().or(c.image_repository.as_deref()));
    program.etcd_image(version, repository.unwrap_or(IMAGE_REPOSITORY)).await.map(Some)
}

/// Waits for the first interrupt, prints that, and cancels the token.
async fn listen(interrupt: CancellationToken, printer: crate::report::Printer) {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut int), Ok(mut term)) = (signal(SignalKind::interrupt()), signal(SignalKind::terminate())) else { return };
    tokio::select! {
        _ = int.recv() => {}
        _ = term.recv() => {}
    }
    printer.say("interrupted: stopping kubeadm");
    interrupt.cancel();
}
