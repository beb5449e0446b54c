//! Joins a whole node: kubeadm's phases, with runner's join in place of its etcd phase.

use std::path::{Path, PathBuf};

use runner_config::kubeadm::{ClusterDocument, Discovery, Documents, IMAGE_REPOSITORY};
use runner_core::pipeline::{JournalState, Operation, Replaced};
use runner_core::terms::Outcome;
use runner_core::text::join_for_shell;
use runner_core::{Failure, message, runner};
use runner_kubeadm::driver::{
    CommandLine, DO_NOT_RESET, Done, Folder, JoinSecrets, KubeadmProgram, Part, Phases, Plan, PlanInput,
};
use runner_kubeadm::node_files::own_cluster::OwnCluster;
use runner_kubeadm::node_files::{input, same_cluster, shared_certificates};
use runner_kubeadm::{DefaultAddress, config_map};
use runner_launch::KUBELET_CONFIG;
use runner_policy::defaults::Defaults;
use runner_policy::defaults::documents::layered;
use runner_policy::resumption::GivenPolicy;
use tokio_util::sync::CancellationToken;

use self::inspection::PlannedNode;
use self::purpose::NodePurpose;
use super::join::{Prepared, execute_run};
use super::reset;
use crate::certificates::stale;
use crate::connection::route::check_route;
use crate::connection::trust::Trust;
use crate::host::Host;
use crate::member::setup::MemberSetup;
use crate::member::stored_setup::record_proof_terms;
use crate::request::join::JoinRequest;
use crate::state::MemberState;

mod hidden_phases;
mod inspection;
mod node_proof;
mod preflight;
pub mod purpose;
mod same_etcd;
mod standby;

/// The folder that kubeadm writes to; it is hard-coded in kubeadm.
const KUBERNETES: &str = "/etc/kubernetes";

const DEFAULT_API_PORT: u16 = 6443;

/// What the operator asks for.
pub struct NodeOrder<'a> {
    pub purpose: NodePurpose,
    pub secrets: &'a JoinSecrets,
    pub documents: Documents,
    pub discovery: Discovery,
    pub program: KubeadmProgram,
    pub input: PlanInput<'a>,
    /// The arguments of each of kubeadm's parts.
    pub kubeadm_arguments: &'a [String],
    /// The arguments with which `runner kubeadm-join` goes on after a failure.
    pub typed: Vec<String>,
    pub state: MemberState,
    pub has_endpoints: bool,
    /// Whether kubeadm chooses etcd's image: neither the command line nor the profile names one.
    pub needs_image: bool,
    /// The API server's port, if the command line names it.
    pub api_port: Option<u16>,
    /// The node's name and address, which its certificates must have.
    pub hosts: Vec<String>,
    /// The node's address if runner has chosen it, and the flag or the key with which the operator can name one.
    pub chosen_address: Option<(DefaultAddress, &'a str)>,
}

/// A join of this node, with everything that is known before the first command runs.
struct NodeJoin<'a> {
    join: &'a JoinRequest,
    purpose: NodePurpose,
    secrets: &'a JoinSecrets,
    documents: Documents,
    program: KubeadmProgram,
    folder: Folder,
    state: MemberState,
    /// The digest of kubeadm's input.
    digest: String,
    /// Whether kubeadm's files existed when the command began.
    prepared_before: bool,
    /// Whether the node's files showed its cluster when the command began.
    is_cluster_known: bool,
    /// Whether the node had an etcd member's manifest or data when the command began.
    has_member: bool,
    /// Whether kubeadm chooses etcd's image: neither the command line nor the profile names one.
    needs_image: bool,
    api_port: u16,
    /// Whether `documents` has the cluster's own ClusterConfiguration.
    has_config_map: bool,
    /// The replacement to which the operator has agreed.
    confirmed: Option<Replaced>,
    /// `None` until the member's check has run, and if an earlier run has made that check needless.
    planned: Option<PlannedNode>,
    typed: Vec<String>,
    defaults: Defaults,
    host: &'a dyn Host,
}

/// Runs the parts of the join that are not done yet.
pub async fn run(order: NodeOrder<'_>, join: &JoinRequest, host: &dyn Host) -> Result<Outcome, Failure> {
    let NodeOrder {
        purpose,
        secrets,
        documents,
        discovery,
        program,
        input,
        kubeadm_arguments,
        typed,
        state,
        has_endpoints,
        needs_image,
        api_port,
        hosts,
        chosen_address,
    } = order;
    let defaults = host.defaults().clone();
    let folder = Folder { kubernetes: PathBuf::from(KUBERNETES), record: state.kubeadm_record() };
    let mut done = folder.done();
    let has = |file: &str| folder.kubernetes.join(file).exists();
    let finds = has_endpoints || has("admin.conf");
    let prepared_before = done.prepared;

    // kubeadm's files may be for another address, or have an expired token. Only kubeadm can tell, so a part runs again if its
    // input is new. A member's certificates are never touched.
    let settings = layered(&defaults, &documents);
    let arguments = [kubeadm_arguments, input.skipped_by_file].concat();
    let files: Vec<_> = discovery.kubeconfig.iter().map(Path::new).chain([documents.path.as_path()]).collect();
    let digest = input::compute_digest(&arguments, &files, settings.node.patches.as_deref());
    let has_member = has("manifests/etcd.yaml") || join.member.data_dir(&settings).join("member").is_dir();
    let is_same_input = folder.has_input(Part::Prepare, &digest);
    done.prepared &= has_member || is_same_input;
    // With an external CA, the operator brings a finished kubelet.conf before kubeadm has configured the kubelet.
    let is_kubelet_configured = has_member || Path::new(KUBELET_CONFIG).exists();
    done.kubelet_started &=
        (is_kubelet_configured && folder.is_kubelet_bootstrapped()) || folder.has_input(Part::Kubelet, &digest);

    let mut keeps_cas = has_member;
    let own = OwnCluster::read(&folder.kubernetes, has_member)?;
    if let Some(own) = &own {
        match same_cluster::check(&discovery, own).await {
            // The node has the certificates, and their upload expires after two hours.
            Ok(()) => keeps_cas |= prepared_before && has("pki/ca.crt"),
            Err(failure) if failure.outcome != Outcome::Unreachable || !is_same_input => return Err(failure),
            Err(_) => host.warn("not checked: whether this node's admin.conf is for the cluster that you have named"),
        }
    }
    if has_member && !done.prepared {
        shared_certificates::check_complete(&folder.kubernetes)?;
    }
    let mut has_certificates = true;
    if !has_member {
        if let (Some((chosen, setting)), Some(endpoint)) = (&chosen_address, &discovery.endpoint) {
            check_route(chosen, &[format!("https://{endpoint}")], setting).await?;
        }
        if !done.prepared
            && let Some(note) = stale::set_aside_kubeadms(&folder.kubernetes, &hosts)?
        {
            host.say(&note);
            has_certificates = false;
        }
    }
    let mut skipped = input.skipped_by_file.to_vec();
    if keeps_cas && !done.prepared {
        skipped.push(shared_certificates::DOWNLOAD_PHASE.to_owned());
    }
    let input = PlanInput { skipped_by_file: &skipped, ..input };

    let api_port = api_port.or_else(|| documents.node.as_ref()?.bind_port).unwrap_or(DEFAULT_API_PORT);
    // These exist before kubeadm begins if the node was made from an image or was in the cluster before.
    let trusted = join.cluster.trust.trust(&settings).lost().is_none();
    let can_check = trusted && has_certificates && has("manifests") && finds;
    let mut plan = Plan::driven(&input, &done, can_check).with_kubeadm_arguments(kubeadm_arguments);
    plan.lines.retain(|line| !purpose.prepares_only || line.part <= Part::Check);
    let mut node_join = NodeJoin {
        join,
        purpose,
        secrets,
        documents,
        program,
        folder,
        state,
        digest,
        prepared_before,
        is_cluster_known: own.is_some(),
        has_member,
        needs_image,
        api_port,
        has_config_map: false,
        confirmed: None,
        planned: None,
        typed,
        defaults,
        host,
    };
    node_join.tell(&done);
    node_join.go(&plan).await
}

impl NodeJoin<'_> {
    /// Prints kubeadm's version, and which of its parts are left out because they are done.
    fn tell(&self, done: &Done) {
        self.host.say(format!("using kubeadm {} at {}", self.program.version, self.program.path.display()));
        let cluster = self.documents.cluster.as_ref();
        if let Some(notice) = cluster.and_then(|c| c.learner_gate_notice(&self.documents.path, self.program.version.minor)) {
            self.host.warn(notice.to_string());
        }
        let local = self.program.known.local_mode(cluster.and_then(|c| c.kubelet_local_mode));
        self.host.say(match local {
            true => "the kubelet will register the node through this node's own API server, after etcd has joined",
            false => "the kubelet will register the node before etcd joins",
        });
        if done.prepared {
            self.host.say("certificates, kubeconfigs and manifests are already written: kubeadm does not write them again");
        }
        if done.kubelet_started {
            self.host.say("the kubelet is already started: kubeadm does not start it again");
        }
    }

    async fn go(&mut self, plan: &Plan) -> Result<Outcome, Failure> {
        let all = plan.lines.len();
        for (i, line) in plan.lines.iter().enumerate() {
            self.host.check_interrupt()?;
            if line.part == Part::Finish && self.has_finished_within_run()? {
                break;
            }
            self.host.say(format!("[{}/{all}] {}", i + 1, line.part.title()));
            // A part that fails may leave the files of two inputs.
            self.warn_if_unrecorded(self.folder.record_input(line.part, None));
            match line.part {
                Part::Prepare | Part::Kubelet if self.program.is_untested() => {
                    let is_checked = plan.lines[..i].iter().any(|earlier| earlier.part == Part::Check);
                    self.run_untested_part(line, is_checked).await?;
                }
                Part::Prepare | Part::Kubelet | Part::Finish => self.kubeadm(line).await?,
                Part::Check => match self.check().await? {
                    Outcome::Accepted => {}
                    refused => return Ok(refused),
                },
                Part::Member => match self.member(plan).await? {
                    // The run has said how a replacement goes on that has paused, or whose node does not work.
                    outcome if self.owes_removal()? => return Ok(outcome),
                    Outcome::Joined => {}
                    Outcome::StandingBy => {
                        self.say_what_completes_the_node();
                        return Ok(Outcome::StandingBy);
                    }
                    other => {
                        self.say_how_kubeadm_stands();
                        return Ok(other);
                    }
                },
            }
            let recorded = self.folder.record_input(line.part, Some(&self.digest));
            self.warn_if_unrecorded(recorded.and_then(|()| self.folder.finished(line.part)));
            let is_last_preparation =
                line.part <= Part::Check && plan.lines.get(i + 1).is_none_or(|next| next.part > Part::Check);
            if is_last_preparation {
                self.inspect().await?;
            }
        }
        if self.purpose.prepares_only {
            return Ok(Outcome::Accepted);
        }
        self.folder.forget();
        self.host.say("the node has joined the control plane, and its etcd member is a voter");
        Ok(Outcome::Joined)
    }

    fn warn_if_unrecorded(&self, recorded: std::io::Result<()>) {
        if let Err(error) = recorded {
            let path = self.folder.record.display();
            self.host.warn(format!(
                "{path} cannot be written ({error}): the next run can tell only from kubeadm's files what is done"
            ));
        }
    }

    /// Runs one of kubeadm's parts.
    async fn kubeadm(&self, line: &CommandLine) -> Result<(), Failure> {
        let interrupt = CancellationToken::new();
        let listener = tokio::spawn(listen(interrupt.clone(), self.host.announcer()));
        let mut ended = self.prepare_phases(line).drive(interrupt.clone()).await;
        if let Some(retry) = ended.as_ref().err().and_then(|error| self.excuse_leftovers(line, error)) {
            ended = self.prepare_phases(&retry).drive(interrupt).await;
        }
        listener.abort();
        let again = format!("runner kubeadm-join {}", join_for_shell(&self.typed));
        ended.map_err(|error| error.explain(line, &again, self.etcd_is_here()))
    }

    fn prepare_phases(&self, line: &CommandLine) -> Phases {
        Phases { line: line.clone(), secrets: self.secrets.clone(), announce: self.host.announcer() }
    }

    async fn check(&mut self) -> Result<Outcome, Failure> {
        self.load_cluster_settings().await?;
        self.host.check_interrupt()?;
        // A run without a member list has changed no cluster, so it can be undone with any cluster's certificates.
        if let Some(seen) = self.state.peek()?.filter(|seen| seen.state.unfinished() && seen.state.members.is_some()) {
            same_etcd::check(&self.join.prepare(false, &self.defaults, self.host).await?, &seen.state, self.host).await?;
        }
        // Never removes a voter. If one has lost its data, the check says what to do.
        if self.state.peek()?.is_some_and(|seen| !seen.state.promoted) {
            self.undo_what_was_reset().await?;
        }
        self.state.peek()?.map_or(Ok(()), |seen| self.purpose.continues(&seen.state))?;
        if self.state.peek()?.is_some_and(|seen| self.has_changed_members(&seen.state)) {
            self.host.say("an earlier run has already changed the members: the member's own run makes the checks");
            if self.purpose.prepares_only {
                self.host.warn("not checked: the cluster and the policy, because this node's join has already begun");
            }
            return Ok(Outcome::Accepted);
        }
        let mut prepared = self.prepare(false).await?;
        self.choose_purpose(&mut prepared).await?;
        // The operator can move the endpoint after the preparation, and during a pause.
        if self.purpose.prepares_only || self.purpose.proof.pauses {
            prepared.setup.run.endpoint_check = None;
        }
        self.planned = Some(PlannedNode::of(&prepared));
        let checked = prepared.check(self.host).await;
        self.host.end_run();
        checked
    }

    /// Whether this command goes on with a change, or repeats a finished join. A check has no journal, so the policy would judge a
    /// further join instead. A voter that has lost its data needs the check.
    fn has_changed_members(&self, earlier: &JournalState) -> bool {
        let has_data = self.join.member.data_dir(&layered(&self.defaults, &self.documents)).join("member").is_dir();
        match earlier.finished {
            _ if !self.prepared_before => false,
            None if !earlier.promoted => earlier.member().is_some() || earlier.replace_intended,
            None | Some(Outcome::Joined) => has_data,
            Some(_) => false,
        }
    }

    /// Joins the member, or resumes an interrupted join.
    async fn member(&mut self, plan: &Plan) -> Result<Outcome, Failure> {
        let joined = self.joined(plan.lines.iter().find(|line| line.part == Part::Finish)).await;
        self.host.end_run();
        joined
    }

    async fn joined(&mut self, remaining_phases: Option<&CommandLine>) -> Result<Outcome, Failure> {
        self.load_cluster_settings().await?;
        let mut prepared = self.prepare(true).await?;
        self.host.check_interrupt()?;
        self.undo_what_was_reset().await?;
        let mut journal = prepared.state.journal()?;
        self.purpose.continues(journal.state())?;
        if self.purpose.standby {
            self.taint_standby(&prepared).await?;
        }
        if journal.state().unfinished() {
            same_etcd::check(&prepared, journal.state(), self.host).await?;
            self.host.say("an earlier join of this member is unfinished: resuming it");
            let (plan, mut setup) = MemberSetup::of_unfinished(&journal, &prepared.state, |text| self.host.warn(text))?;
            let given = GivenPolicy {
                files: prepared.setup.run.policy.policies.iter().map(|policy| policy.file.clone()).collect(),
                override_reason: prepared.setup.run.policy.input.override_reason.clone(),
            };
            setup.run.notes.extend(setup.run.policy.resume(given, journal.state(), &self.defaults)?);
            setup.run.endpoint_check =
                prepared.setup.run.endpoint_check.clone().filter(|_| !self.purpose.ignores_api_endpoint);
            self.complete_proof(&mut setup, remaining_phases);
            if let Some(proof) = &setup.node_proof {
                record_proof_terms(&proof.terms, &mut journal)?;
            }
            let ended = execute_run(Operation::Resume, plan, &setup, journal, &prepared.state, self.host).await?;
            if ended != Outcome::StandingBy || self.purpose.standby {
                return Ok(ended);
            }
            // The node joins as a whole now, so its learner gets its vote.
            self.host.end_run();
        } else {
            drop(journal);
        }
        self.choose_purpose(&mut prepared).await?;
        if let Some(old) = prepared.join.replaces.as_ref().filter(|old| !old.first) {
            prepared.setup.node_proof = Some(self.plan_proof(&prepared, &old.member).await?);
        }
        self.complete_proof(&mut prepared.setup, remaining_phases);
        prepared.execute(self.host).await
    }

    /// Prepares the member's join, or without `joins` its check. A resumed run takes its check of the API servers from here, too.
    async fn prepare(&self, joins: bool) -> Result<Prepared, Failure> {
        let mut prepared = self.join.prepare(joins, &self.defaults, self.host).await?;
        if let Some(check) = &mut prepared.setup.run.endpoint_check {
            check.adds_api_server = true;
        }
        Ok(prepared)
    }

    /// Adds to the join what becomes of the member, and whom it replaces.
    async fn choose_purpose(&mut self, prepared: &mut Prepared) -> Result<(), Failure> {
        let earlier = self.state.peek()?.map(|seen| seen.state);
        self.purpose.apply(prepared, earlier, &mut self.confirmed, self.host).await
    }

    /// Reads the cluster's ClusterConfiguration as soon as this node has a kubeconfig, and asks
    /// kubeadm which etcd image it would use with it. Its choice changes with every patch release.
    async fn load_cluster_settings(&mut self) -> Result<(), Failure> {
        if self.has_config_map {
            return Ok(());
        }
        // Warnings are printed where the documents are applied to the defaults.
        if let Some(api) = self.join.cluster.kubernetes.api(&self.defaults)?
            && let Some((cluster, _)) = config_map::read(&api).await?
        {
            self.documents.cluster = Some(cluster);
            self.has_config_map = true;
        }
        if self.needs_image {
            self.defaults.node.image = image(&self.program, self.documents.cluster.as_ref()).await?;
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
        reset::undo(&self.state, self.trust(), self.host).await?;
        self.host.end_undisturbed_run()
    }

    /// Returns the certificates for asking etcd. kubeadm has already written them.
    fn trust(&self) -> Trust {
        self.join.cluster.trust.trust(&layered(&self.defaults, &self.documents))
    }

    /// Whether this node has the manifest or the data of any etcd member.
    fn etcd_is_here(&self) -> bool {
        let data = self.join.member.data_dir(&layered(&self.defaults, &self.documents)).join("member");
        let manifest = self.folder.kubernetes.join("manifests/etcd.yaml");
        [data, manifest].iter().any(|path| path.symlink_metadata().is_ok())
    }

    fn say_what_completes_the_node(&self) {
        let again: Vec<String> = self.typed.iter().filter(|argument| *argument != "--standby").cloned().collect();
        self.host.say("the node stands by: its API server works once its etcd member has a vote");
        self.host.say(&message!(
            "{} gives it the vote and completes the node, also if {} has promoted it; a token in \
             --config must be valid then",
            runner!(KubeadmJoin, self.secrets.redact(&join_for_shell(&again))),
            runner!(Watch)
        ));
        self.host.say(message!(
            "{} removes the member; do so before any `kubeadm reset`, which would leave it in the cluster",
            runner!(Leave)
        ));
    }

    fn say_how_kubeadm_stands(&self) {
        let again = self.secrets.redact(&join_for_shell(&self.typed));
        let goes_on = message!("run {} to continue from here", runner!(KubeadmJoin, again));
        let peeked = self.state.peek().ok().flatten();
        let state = peeked.map(|seen| seen.state).filter(JournalState::unfinished);
        // `kubeadm reset` removes the member from the cluster only if the node is registered, but always deletes the
        // member's certificates and data.
        if state.as_ref().is_some_and(|state| state.promoted || state.promote_intended) {
            self.host.say(&message!(
                "{}; do not `kubeadm reset` this node: its etcd member votes or may vote, and the cluster counts on it",
                goes_on
            ));
            return;
        }
        if state.is_some() {
            self.host.say(&message!(
                "{}; to undo the join instead, run {}, and `kubeadm reset` only after that has succeeded",
                goes_on,
                runner!(Rollback)
            ));
        } else if self.etcd_is_here() {
            self.host.say(&message!("{}; {DO_NOT_RESET}", goes_on));
        } else {
            self.host.say("kubeadm's part is still in place: the kubelet runs and waits for etcd on this node");
            self.host.say(&message!("{}; `kubeadm reset` undoes kubeadm's part", goes_on));
        }
    }
}

/// Returns the etcd image that kubeadm would choose for this cluster, or `None` if the ClusterConfiguration sets the
/// image's tag.
pub async fn image(program: &KubeadmProgram, cluster: Option<&ClusterDocument>) -> Result<Option<String>, Failure> {
    if cluster.is_some_and(|cluster| cluster.etcd_image_tag.is_some()) {
        return Ok(None);
    }
    let numbered = cluster.and_then(|c| c.kubernetes_version.as_ref()).filter(|version| version.minor.is_some());
    let version = numbered.map_or(&program.version.text, |version| &version.text);
    let repository = cluster.and_then(|c| c.etcd_image_repository.as_deref().or(c.image_repository.as_deref()));
    program.find_etcd_image(version, repository.unwrap_or(IMAGE_REPOSITORY)).await.map(Some)
}

/// Waits for the first interrupt, prints that, and cancels the token.
async fn listen(interrupt: CancellationToken, announce: Box<dyn Fn(String) + Send + Sync>) {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut int), Ok(mut term)) = (signal(SignalKind::interrupt()), signal(SignalKind::terminate())) else { return };
    tokio::select! {
        _ = int.recv() => {}
        _ = term.recv() => {}
    }
    announce("interrupted: stopping kubeadm".to_owned());
    interrupt.cancel();
}
