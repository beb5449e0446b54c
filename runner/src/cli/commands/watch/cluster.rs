//! Connects the watcher's loop to one real cluster, to the terminal and to the probes.

use std::convert::Infallible;
use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use runner_config::clusters::ClusterEntry;
use runner_config::policy::Watch;
use runner_core::change::Occasion;
use runner_core::cluster::{Cluster, MemberList};
use runner_core::diagnosis::RecoveryClient;
use runner_core::history::{HistoryEntry, Members};
use runner_core::overload::Overload;
use runner_core::pipeline::{Continuity, Failure, Interrupt, JoinLock, JoinPlan, NodeSource, Outcome, Services, Wanted};
use runner_core::terms::RunKind;
use runner_core::watch::{
    LoadNotifiers, WatchEvent, WatchHost, WatchSettings, WatchedPromotion, deliver_alerts, follow_agreement, follow_history,
    follow_old_members, watch,
};
use runner_core::{Problem, clock};
use runner_etcd::{EtcdCluster, EtcdLock};
use runner_kubernetes::NodeReader;
use runner_node::policy::cluster_policies::ClusterPolicies;
use runner_report::Printer;
use runner_telemetry::WatchMetrics;
use runner_tls::pem;
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{sleep, timeout};

use super::Args;
use super::health::{Health, State};
use super::policy::WatchedPolicy;
use super::rehearsals::Rehearsals;
use crate::cli::invocation::context::Context;
use crate::cli::wiring::promotions::Promotions;

/// How often the policy's files are looked at, and the cluster's rules.
const POLICY_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// After how many looks a policy that blocks the watcher is read anew, although its files look the same.
const ROUNDS_BETWEEN_READS: usize = 5;

/// After how many looks the rules of a cluster without a learner or a policy are read.
const QUIET_ROUNDS_BETWEEN_READS: usize = 7;

/// How long a new watcher waits for the cluster's policies before it begins to look.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// How often a cluster is searched for that cannot be found.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// A cluster, and what is to be done for it.
pub(super) struct Watched {
    context: Context,
    policy: WatchedPolicy,
    /// The voters that were last seen to be healthy.
    voters: Mutex<Vec<String>>,
    /// The members at the loop's last look, until the history's follower takes them.
    sighting: Mutex<Option<(Members, Timestamp)>>,
    continuity: Arc<Continuity>,
    has_learner: AtomicBool,
    health: Arc<Health>,
    metrics: Arc<WatchMetrics>,
}

/// A cluster that was found.
struct Host<'a> {
    watched: &'a Watched,
    client: &'a Mutex<Arc<EtcdCluster>>,
    /// What the loop was started with.
    settings: WatchSettings,
    /// The version of the policy that the loop knows of.
    policy_version: usize,
}

/// Combines the arguments with the cluster's policy, which wins if it is the cluster's own in a list. Sends no request.
fn prepare(
    args: &Args,
    entry: Option<&ClusterEntry>,
    stored: ClusterPolicies,
    context: &Context,
) -> Result<(Promotions, WatchSettings), Failure> {
    let mut promotion = args.promotion.clone();
    promotion.watcher = Some((args.to_flags(entry.is_some_and(|entry| entry.policy.is_some())), stored));
    let promotions = match entry {
        Some(entry) => promotion.prepare_entry(entry, context)?,
        None => promotion.prepare(context)?,
    };
    let wished = promotions.watch.clone();
    let by_node = wished.members.iter().chain(&wished.except).find(|selector| selector.needs_node());
    if let Some(selector) = by_node.filter(|_| promotions.kubernetes.is_none()) {
        return Err(Failure::bad_input(format!("{selector} needs the Kubernetes API"))
            .hint("give this cluster's kubeconfig, or use the members' names"));
    }

    let settings = WatchSettings {
        wanted: Wanted {
            members: wished.members,
            except: wished.except,
            voters: usize::from(wished.voters.unwrap_or(Watch::USUAL_VOTERS)),
            max_lag: promotions.limits.gate.max_lag,
            stall: promotions.limits.timeouts.stall,
        },
        remove_unstarted: wished.remove_unstarted.map(|time| time.0),
        replace_lost: wished.replace_lost.map(|time| time.0),
    };
    Ok((promotions, settings))
}

/// Whether two loops would make the same changes.
fn is_same(one: &WatchSettings, other: &WatchSettings) -> bool {
    one.to_string() == other.to_string()
        && (one.wanted.max_lag, one.wanted.stall) == (other.wanted.max_lag, other.wanted.stall)
}

impl Watched {
    /// Reads the policy of the only cluster, or of this entry of a list. Sends no request.
    pub(super) fn new(args: &Args, entry: Option<&ClusterEntry>, context: Context) -> Result<Self, Failure> {
        let (args, entry, shared) = (args.clone(), entry.cloned(), context.clone());
        let policy = WatchedPolicy::new(Box::new(move |stored| prepare(&args, entry.as_ref(), stored, &shared)))?;
        let health = Arc::new(Health::new(context.printer.cluster));
        let metrics = context.telemetry.watch.clone().expect("the command creates them first");
        metrics.add_cluster(health.cluster, policy.current().1.wanted.voters);
        Ok(Self {
            context,
            policy,
            voters: Mutex::default(),
            sighting: Mutex::default(),
            continuity: Arc::default(),
            has_learner: AtomicBool::default(),
            health,
            metrics,
        })
    }

    /// Returns what the probes see of this cluster.
    pub(super) fn health(&self) -> Arc<Health> {
        Arc::clone(&self.health)
    }

    /// Returns the printer of this cluster's messages.
    pub(super) fn printer(&self) -> Printer {
        self.context.printer
    }

    /// Watches until it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the arguments cannot be used, or if another cluster answers in the place of this one.
    pub(super) async fn watch(self, stop: Interrupt) -> Result<(), Failure> {
        let Some(client) = stop.undo.run_until_cancelled(Box::pin(self.find())).await else { return Ok(()) };
        let client = client?;
        let _ = timeout(FIRST_READ_TIMEOUT, Box::pin(self.read_keys(&client, &self.list_endpoints()))).await;
        // A failure is reported with the next look at the policy.
        let _ = Box::pin(self.policy.refresh(false, &self.context, |text| self.say(text))).await;
        let client = Mutex::new(client);

        let (trouble, troubles) = tokio::sync::watch::channel(None);
        let alerts = self.alert(troubles, "policy", "the watcher can use its policy again");
        let (settings, changed_settings) = tokio::sync::watch::channel(self.policy.current().1.clone());
        let connect = || {
            let client: Arc<dyn RecoveryClient> = client.lock().unwrap_or_else(PoisonError::into_inner).clone();
            (client, self.list_endpoints())
        };
        let count = |count| self.metrics.set_old_members(self.health.cluster, count);
        let connect_to_voters = || {
            let (client, endpoints) = connect();
            (client as Arc<dyn runner_core::cluster::Cluster>, endpoints)
        };
        let note_difference = |differs| self.metrics.set_data_differs(self.health.cluster, differs);
        tokio::select! {
            never = follow_agreement(connect_to_voters, note_difference, |text| self.say(text)) => match never {},
            never = follow_old_members(connect, count, |text| self.say(text)) => match never {},
            ended = self.repeat_loop(&client, changed_settings, &stop) => ended,
            never = self.follow_policy(&client, &settings, &trouble) => match never {},
            () = Box::pin(alerts) => Ok(()),
            () = Box::pin(self.report_unrecorded(&client)) => Ok(()),
        }
    }

    async fn alert(&self, troubles: Receiver<Option<Problem>>, subject: &str, relief: &str) {
        let subject = self.printer().cluster.map_or_else(|| subject.to_owned(), |name| format!("{subject} of {name}"));
        let notifiers = self.policy.notifiers(Occasion::End, &self.context);
        deliver_alerts(troubles, &subject, relief, notifiers, &|text| self.say(&text)).await;
    }

    /// Keeps the history, and alerts on a change that may have got past the cluster's policies.
    async fn report_unrecorded(&self, client: &Mutex<Arc<EtcdCluster>>) {
        let (trouble, troubles) = tokio::sync::watch::channel(None);
        let connect = || {
            let client = Arc::clone(&client.lock().unwrap_or_else(PoisonError::into_inner));
            let endpoints = if self.continuity.is_refusing() { Vec::new() } else { self.list_own_endpoints() };
            (Arc::clone(&client) as Arc<dyn Cluster>, self.open_lock(client), endpoints)
        };
        let report = |entry: Option<&HistoryEntry>| {
            let entry = entry.filter(|_| self.policy.get_rules().0.has_policy());
            let problem = entry.map(|it| Problem::new(format!("a change may have got past the policy: {}", it.describe())));
            self.metrics.set_unrecorded_change(self.health.cluster, problem.is_some());
            if *trouble.borrow() != problem {
                trouble.send_replace(problem);
            }
        };
        let take_sighting = || self.sighting.lock().unwrap_or_else(PoisonError::into_inner).take();
        tokio::select! {
            never = follow_history(connect, take_sighting, report, |text| self.say(text)) => match never {},
            () = self.alert(troubles, "history", "the alert about an unrecorded change has ended") => {}
        }
    }

    /// Returns the join lock, which the watcher only reads.
    fn open_lock(&self, client: Arc<EtcdCluster>) -> Arc<dyn JoinLock> {
        Arc::new(EtcdLock::new(client, String::new(), String::new()).with_prefix(self.context.defaults.lock_prefix.clone()))
    }

    /// Runs the loop, and starts it anew when the policy names other members or numbers.
    async fn repeat_loop(
        &self,
        client: &Mutex<Arc<EtcdCluster>>,
        mut settings: Receiver<WatchSettings>,
        stop: &Interrupt,
    ) -> Result<(), Failure> {
        while !stop.undo.is_cancelled() {
            let wanted = settings.borrow_and_update().clone();
            self.say(&wanted.to_string());
            self.metrics.add_cluster(self.health.cluster, wanted.wanted.voters);
            let outdated = Interrupt { undo: stop.undo.child_token(), leave: stop.leave.child_token() };
            let end_when_changed = async {
                let _ = settings.changed().await;
                outdated.undo.cancel();
                pending().await
            };
            let mut host =
                Host { watched: self, client, settings: wanted.clone(), policy_version: self.policy.get_version() };
            let report = |event| self.show(event);
            tokio::select! {
                ended = watch(&mut host, wanted, self.list_endpoints(), &outdated, &report) => ended?,
                never = end_when_changed => return never,
            }
        }
        Ok(())
    }

    /// Returns the endpoints that were last known, and those at which the cluster was found.
    fn list_endpoints(&self) -> Vec<String> {
        let endpoints = self.voters.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut found = self.policy.current().0.endpoints.clone();
        found.retain(|url| !endpoints.contains(url));
        [endpoints, found].concat()
    }

    /// Returns only the voters' endpoints, once the loop has read them. A given one may lead to a second cluster by now.
    fn list_own_endpoints(&self) -> Vec<String> {
        let voters = self.voters.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if voters.is_empty() { self.list_endpoints() } else { voters }
    }

    /// Takes on the cluster's rules as one of these endpoints has them.
    async fn read_keys(&self, client: &EtcdCluster, endpoints: &[String]) -> Result<(), Failure> {
        let mut read = Err(Failure::new(Outcome::Unreachable, "the cluster has no endpoint"));
        for endpoint in endpoints {
            read = client
                .read_policy_keys(endpoint)
                .await
                .map_err(|it| Failure::cluster("cannot read the cluster's policies", &it));
            if read.is_ok() {
                break;
            }
        }
        self.policy.set_keys(read?, |text| self.say(text));
        Ok(())
    }

    /// Closes the gap that an old node's `policy require` leaves until the next change.
    async fn restore_marker(&self, client: &EtcdCluster, endpoint: &str) {
        let keys = &self.policy.get_rules().0;
        if keys.lacks_marker() && client.write_policy_keys(endpoint, keys, &keys.with_marker()).await == Ok(true) {
            self.say("restored the marker that keeps runner 0.1.0 from getting past the cluster's policies");
        }
    }

    /// Follows the policy's files and the cluster's rules, and reports when they keep the watcher from its changes.
    async fn follow_policy(
        &self,
        client: &Mutex<Arc<EtcdCluster>>,
        settings: &Sender<WatchSettings>,
        trouble: &Sender<Option<Problem>>,
    ) -> Infallible {
        let is_in_list = self.printer().cluster.is_some();
        let mut rehearsals = Rehearsals::new(is_in_list);
        let mut round = 0_usize;
        loop {
            round = round.wrapping_add(1);
            sleep(POLICY_POLL_INTERVAL).await;
            // While nobody tells, the last answer counts. Each run asks for itself.
            let client = Arc::clone(&client.lock().unwrap_or_else(PoisonError::into_inner));
            let endpoints = self.list_own_endpoints();
            // The voter that the loop reads comes first. One that is cut off has old rules, and each change may restart the loop.
            let mut asked: Vec<_> =
                [0, round % endpoints.len().max(1)].iter().filter_map(|at| endpoints.get(*at)).cloned().collect();
            if self.continuity.is_refusing() {
                asked.clear();
            }
            let is_quiet = !self.has_learner.load(Ordering::Relaxed) && !self.policy.get_rules().0.has_policy();
            if !is_quiet || trouble.borrow().is_some() || round % QUIET_ROUNDS_BETWEEN_READS == 1 {
                let _ = Box::pin(self.read_keys(&client, &asked)).await;
            }

            if let Some(endpoint) = asked.first() {
                Box::pin(self.restore_marker(&client, endpoint)).await;
            }

            let is_forced = round.is_multiple_of(ROUNDS_BETWEEN_READS) && trouble.borrow().is_some();
            let refreshed = Box::pin(self.policy.refresh(is_forced, &self.context, |text| self.say(text))).await;
            let wanted = self.policy.current().1.clone();
            if !is_same(&settings.borrow(), &wanted) {
                settings.send_replace(wanted);
            }
            let program = &self.context.defaults.distribution;
            Box::pin(rehearsals.renew(&self.policy, client, &endpoints, program, |text| self.say(text))).await;
            // While the files cannot be used, the rehearsal is about an earlier policy.
            let answers = if refreshed.is_ok() { rehearsals.list_answers() } else { Vec::new() };
            self.metrics.set_repairs(self.health.cluster, answers);

            let problem = refreshed.err().map(|failure| failure.problem).or_else(|| self.policy.find_objection(is_in_list));
            let problem = problem.or_else(|| rehearsals.find_unusable());
            let problem =
                problem.map(|it| Problem { message: format!("the watcher changes nothing: {}", it.message), ..it });
            if *trouble.borrow() != problem {
                match &problem {
                    Some(problem) => self.printer().print_error(&problem.message, &problem.hints),
                    None => self.say("the policy can be used again"),
                }
                self.metrics.set_blocked_by_policy(self.health.cluster, problem.is_some());
                trouble.send_replace(problem);
            }
        }
    }

    /// Finds the cluster and creates its client. Waits for an API server that is away. For a cluster of a list it also
    /// waits for usable certificates: one that has expired must not keep the watcher from all the other clusters.
    async fn find(&self) -> Result<Arc<EtcdCluster>, Failure> {
        let printer = self.printer();
        let mut told = None;
        loop {
            self.read_certificate_expiry();
            let (mut promotions, settings) = (*self.policy.current()).clone();
            let found = promotions.find().await.and_then(|()| promotions.trust.cluster());
            self.policy.set_current(promotions, settings);
            let failure = match found {
                Err(failure) if failure.outcome == Outcome::Unreachable || printer.cluster.is_some() => failure,
                found => return found,
            };
            self.health.set(State::Unreachable);
            if told.as_ref() != Some(&failure.message) {
                // The hints name flags, which a list does not have.
                let hints = if printer.cluster.is_some() { &[] } else { failure.hints.as_slice() };
                printer.print_error(&format!("{}; trying again", failure.message), hints);
                told = Some(failure.problem.message);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Shows in the metrics when the client certificate ends, also if it has.
    fn read_certificate_expiry(&self) {
        let current = self.policy.current();
        let expiry = current.0.trust.cert.as_deref().and_then(|path| {
            let chain = pem::certificates(path).ok()?;
            Some(pem::parse(chain.first()?, path).ok()?.validity().not_after.timestamp())
        });
        self.metrics.set_certificate_expiry(self.health.cluster, expiry);
    }

    fn show(&self, event: WatchEvent) {
        match event {
            WatchEvent::Looked { is_reachable: true } => self.health.set(State::Watching),
            WatchEvent::Looked { is_reachable: false } => self.health.set(State::Unreachable),
            WatchEvent::Probed(health) => self.metrics.set_health(self.health.cluster, health),
            WatchEvent::PromotionFailed { endpoints } if self.printer().cluster.is_some() => {
                self.say(&format!(
                    "any command for this cluster needs its certificates and --endpoints {}",
                    endpoints.join(",")
                ));
            }
            WatchEvent::PromotionFailed { .. } => {}
            WatchEvent::Message(text) => self.say(&text),
        }
    }

    /// Prints one line. Names and errors in it come from the cluster.
    fn say(&self, text: &str) {
        let printer = self.printer();
        printer.say(&printer.stderr.style.clean(&self.context.commands.complete(text)));
    }

    /// Waits for a run. One that cannot even begin does not end the watcher either.
    async fn await_run(&self, operation: RunKind, run: impl Future<Output = Result<Outcome, Failure>>) -> Outcome {
        self.metrics.begin_run(self.health.cluster);
        let ended = self.health.during(run).await;
        self.policy.current().0.state.prune_watcher_runs();
        let outcome = ended.unwrap_or_else(|failure| {
            self.printer().print_error(&failure.message, &failure.hints);
            failure.outcome
        });
        self.metrics.end_run(self.health.cluster, operation, outcome);
        outcome
    }
}

impl Host<'_> {
    fn client(&self) -> Arc<EtcdCluster> {
        Arc::clone(&self.client.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns today's policy for the run with this plan. Fails if it cannot be used, or if it names other members than the loop's.
    async fn read_policy(&self, plan: &mut JoinPlan) -> Result<Arc<(Promotions, WatchSettings)>, Failure> {
        let Watched { policy, context, .. } = self.watched;
        self.watched.read_keys(&self.client(), &plan.endpoints).await?;
        policy.refresh(true, context, |text| self.watched.say(text)).await?;
        let current = policy.current();
        if !is_same(&current.1, &self.settings) {
            return Err(Failure::new(Outcome::CheckRefused, "the policy has just changed, so the watcher looks again"));
        }
        plan.gate = current.0.limits.gate;
        Ok(current)
    }
}

impl WatchHost for Host<'_> {
    fn cluster(&self) -> Arc<dyn Cluster> {
        self.client()
    }

    fn lock(&self) -> Arc<dyn JoinLock> {
        self.watched.open_lock(self.client())
    }

    fn nodes(&self) -> Option<Arc<dyn NodeSource>> {
        let settings = self.watched.policy.current().0.kubernetes.clone()?;
        Some(Arc::new(NodeReader::new(settings.kubeconfig)))
    }

    fn voter_notifiers(&self) -> Option<LoadNotifiers> {
        Some(self.watched.policy.notifiers(Occasion::Voters, &self.watched.context))
    }

    fn reconnect(&mut self) {
        self.watched.read_certificate_expiry();
        if let Ok(client) = self.watched.policy.current().0.trust.cluster() {
            *self.client.lock().unwrap_or_else(PoisonError::into_inner) = client;
        }
    }

    fn new_plan(&mut self) -> JoinPlan {
        self.watched.policy.current().0.new_plan()
    }

    async fn promote(&mut self, promotion: WatchedPromotion) -> Outcome {
        let WatchedPromotion { mut plan, learner_version, consent, interrupt } = promotion;
        let undo = interrupt.undo.clone();
        let begins = |services: &mut Services| {
            services.platform = Some(consent);
            interrupt
        };
        let run = async {
            let current = self.read_policy(&mut plan).await?;
            // A run also obeys the rules that it began with, and may wait for a deleted one for hours.
            let end_when_changed = async {
                self.watched.policy.wait_for_change(&current.0).await;
                undo.cancel();
                pending().await
            };
            tokio::select! {
                ended = current.0.promote(plan, learner_version, begins, &self.watched.context) => ended,
                never = end_when_changed => never,
            }
        };
        self.watched.await_run(RunKind::Promote, run).await
    }

    async fn remove(&mut self, mut plan: JoinPlan, interrupt: Interrupt) -> Outcome {
        let run = async { self.read_policy(&mut plan).await?.0.remove(plan, || interrupt, &self.watched.context).await };
        self.watched.await_run(RunKind::Remove, run).await
    }

    fn take_policy_change(&mut self) -> bool {
        let version = self.watched.policy.get_version();
        std::mem::replace(&mut self.policy_version, version) != version
    }

    fn note_members(&self, list: &MemberList) {
        let has_learner = list.learners().next().is_some();
        self.watched.has_learner.store(has_learner, Ordering::Relaxed);
        // A quiet cluster is rarely asked at an address such as its load balancer's, and connections are most of a watcher's memory.
        let voters = self.watched.voters.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for url in self.watched.policy.current().0.endpoints.iter().filter(|url| !has_learner && !voters.contains(url)) {
            self.client().disconnect(url);
        }
        *self.watched.sighting.lock().unwrap_or_else(PoisonError::into_inner) =
            Some((Members::of(&list.members), clock::today()));
    }

    fn share_overload(&self) -> Arc<Overload> {
        self.watched.metrics.share_overload()
    }

    fn share_continuity(&self) -> Arc<Continuity> {
        Arc::clone(&self.watched.continuity)
    }

    fn note_endpoints(&self, endpoints: &[String]) {
        // A loop that has begun anew knows none until the cluster answers.
        if !endpoints.is_empty() {
            endpoints.clone_into(&mut self.watched.voters.lock().unwrap_or_else(PoisonError::into_inner));
        }
    }
}
