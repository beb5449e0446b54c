//! Watches one cluster: looks, promotes, removes, and waits.

use std::fmt::Write as _;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Args;
use super::health::{Health, State};
use crate::cli::context::Context;
use crate::cli::promotions::Promotions;
use crate::cluster::etcd::{EtcdCluster, EtcdLock};
use crate::cluster::{Member, MemberView};
use crate::kubernetes::NodeReader;
use crate::pipeline::{
    Absent, Failure, Interrupt, Look, NodeSource, Outcome, Purpose, Replaced, Selector, Services, Wanted, Watcher,
};
use crate::report::{Printer, human};

/// How many records of promotions are kept. A learner that a plugin refuses for months makes one every ten minutes.
const RECORDS: usize = 100;

/// The usual number of voters.
const VOTERS: u16 = 3;

/// How often the certificates are read again. Connections outlive them, and a new learner needs a new one.
const RENEW: Duration = Duration::from_secs(10 * 60);

/// The same while the cluster cannot be read, and how often a cluster is searched for that cannot be found.
const RETRY: Duration = Duration::from_secs(2);

/// How often to ask for lost voters during a promotion.
const SECOND: Duration = Duration::from_secs(1);

/// A cluster, and what is to be done for it.
pub(super) struct Watched {
    context: Context,
    promotions: Promotions,
    wanted: Wanted,
    /// The first message: what is watched for.
    begins: String,
    unstarted: Option<Absent>,
    lost: Option<Absent>,
    /// Whether it was reported that the leader does not tell who is down.
    in_the_dark: bool,
    health: Arc<Health>,
}

impl Watched {
    /// Combines the arguments with the cluster's policy, which wins if it is the cluster's `own` in a list. Sends no
    /// request.
    pub(super) fn new(args: &Args, mut promotions: Promotions, own: bool, context: Context) -> Result<Self, Failure> {
        let wished = args.over(std::mem::take(&mut promotions.watch), own)?;
        let by_node = wished.members.iter().chain(&wished.except).find(|selector| selector.needs_node());
        if let Some(selector) = by_node.filter(|_| promotions.kubernetes.is_none()) {
            return Err(Failure::bad_input(format!("{selector} needs the Kubernetes API"))
                .hint("give this cluster's kubeconfig, or use the members' names"));
        }
        let voters = usize::from(wished.voters.unwrap_or(VOTERS));
        promotions.most_voters = Some(voters);
        let names = |selectors: &[Selector]| selectors.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let mut who = if wished.members.is_empty() { "every learner".to_owned() } else { names(&wished.members) };
        if !wished.except.is_empty() {
            who = format!("{who} except {}", names(&wished.except));
        }
        let mut begins = format!("watching for {who}, until there are {voters} voters");
        let mut absent = |time: Duration, does: &str| {
            write!(begins, ", {does} {}", human::duration(time)).expect("a string has room");
            Absent::new(time)
        };
        let unstarted = wished.remove_unstarted.map(|time| absent(time.0, "removing learners that nobody starts for"));
        let lost = wished.replace_lost.map(|time| absent(time.0, "replacing voters that are down for"));
        let (max_lag, stall) = (promotions.limits.gate.max_lag, promotions.limits.timeouts.stall);
        let wanted = Wanted { members: wished.members, except: wished.except, voters, max_lag, stall };
        let health = Arc::new(Health::new(context.printer.cluster));
        Ok(Self { context, promotions, wanted, begins, unstarted, lost, in_the_dark: false, health })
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
    pub(super) async fn watch(mut self, stop: Interrupt) -> Result<(), Failure> {
        // The large futures are boxed, so that a cluster takes their memory only while they run.
        let Some(cluster) = stop.undo.run_until_cancelled(Box::pin(self.find())).await else { return Ok(()) };
        let (mut cluster, mut read) = (cluster?, Instant::now());
        let say = sayer(&self.context);
        say(std::mem::take(&mut self.begins));
        let reader = self.promotions.kubernetes.as_ref().map(|settings| NodeReader::new(settings.kubeconfig.clone()));
        let nodes = reader.map(|reader| Arc::new(reader) as Arc<dyn NodeSource>);
        let mut watcher = Watcher::new(self.wanted.clone(), self.promotions.endpoints.clone()).with_nodes(nodes);
        let approval = self.promotions.limits.timeouts.approval;
        loop {
            // Only asked whether somebody holds the lock.
            let lock = EtcdLock::new(Arc::clone(&cluster), String::new(), String::new())
                .with_prefix(self.context.defaults.lock_prefix.clone());
            let Some(look) = stop.undo.run_until_cancelled(watcher.look(&*cluster, &lock, &say)).await else {
                return Ok(());
            };
            let unreachable = matches!(look, Look::Unreachable);
            self.health.set(if unreachable { State::Unreachable } else { State::Watching });
            match look {
                Look::Ready { learner, think, in_place_of } => {
                    self.promotions.limits.timeouts.approval = approval.min(think);
                    Box::pin(self.promote(&mut watcher, &cluster, &learner, in_place_of, &stop)).await;
                }
                Look::OtherCluster(error) => {
                    return Err(Failure::cluster("the cluster was replaced by another one", &error));
                }
                Look::Nothing => {
                    let found = stop.undo.run_until_cancelled(Box::pin(self.look_for_absent(&mut watcher, &cluster))).await;
                    if let Some(learner) = found.flatten() {
                        Box::pin(self.evict(&watcher, learner, &stop)).await;
                    }
                }
                Look::Unreachable => {}
            }
            if read.elapsed() >= if unreachable { RETRY } else { RENEW } {
                (cluster, read) = (self.promotions.trust.cluster().unwrap_or(cluster), Instant::now());
            }
            stop.undo.run_until_cancelled(sleep(watcher.pause())).await;
        }
    }

    /// Finds the cluster and creates its client. Waits for an API server that is away. For a cluster of a list it also
    /// waits for usable certificates: one that has expired must not keep the watcher from all the other clusters.
    async fn find(&mut self) -> Result<Arc<EtcdCluster>, Failure> {
        let (printer, mut told) = (self.printer(), None);
        loop {
            let failure = match self.promotions.find().await.and_then(|()| self.promotions.trust.cluster()) {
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
            sleep(RETRY).await;
        }
    }

    /// Tries one promotion. It is interrupted if a Node no longer allows it.
    async fn promote(
        &mut self,
        watcher: &mut Watcher,
        cluster: &EtcdCluster,
        learner: &MemberView,
        in_place_of: Option<Member>,
        stop: &Interrupt,
    ) {
        let say = sayer(&self.context);
        self.promotions.endpoints = watcher.endpoints().to_vec();
        let interrupt = Interrupt { undo: stop.undo.child_token(), leave: stop.leave.child_token() };
        let consent = Arc::new(watcher.consent(&learner.member, in_place_of.as_ref()));
        let begins = |services: &mut Services| {
            services.platform = Some(consent.clone());
            interrupt.clone()
        };
        let unless = if in_place_of.is_some() { ", unless the lost voter has left already" } else { "" };
        let withdraws = async {
            let why = consent.withdrawn().await;
            interrupt.undo.cancel();
            say(format!("interrupting the promotion{unless}: {why}"));
            pending().await
        };
        // A voter that comes back meanwhile is no longer lost, also for the next try.
        let looks = async {
            loop {
                if let Some(lost) = &mut self.lost {
                    found(lost, cluster, watcher, watcher.replaceable()).await;
                }
                sleep(SECOND).await;
            }
        };
        let ended = tokio::select! {
            biased;
            ended = withdraws => ended,
            ended = looks => ended,
            ended = self.health.during(self.promotions.promote(learner, in_place_of, begins, &self.context)) => ended,
        };
        // Whether that voter is still lost is looked at before the next try.
        watcher.doubt_lost();
        self.promotions.state.keep_records(RECORDS);
        if let Err(failure) = &ended {
            self.printer().print_error(&failure.message, &failure.hints);
        }
        if ended != Ok(Outcome::Joined) && !interrupt.undo.is_cancelled() {
            if self.printer().cluster.is_some() {
                say(format!(
                    "any command for this cluster needs its certificates and --endpoints {}",
                    watcher.endpoints().join(",")
                ));
            }
            let pause = watcher.failed(learner.member.id);
            say(format!("trying {} again in {}", learner.member.label(), human::duration(pause)));
        }
    }

    /// Looks for members that nobody runs, as far as that was asked for. Returns a learner that is to be removed.
    async fn look_for_absent(&mut self, watcher: &mut Watcher, cluster: &EtcdCluster) -> Option<Member> {
        let say = sayer(&self.context);
        let mut learner = None;
        if let Some(unstarted) = &mut self.unstarted {
            // If it cannot be removed, it gets its time again.
            learner =
                found(unstarted, cluster, watcher, watcher.unstarted()).await.inspect(|found| unstarted.forgive(found.id));
        }
        if let Some(lost) = &mut self.lost {
            watcher.look_for_lost(lost, cluster, &say).await;
        }
        let trouble = [&self.unstarted, &self.lost].into_iter().flatten().find_map(Absent::trouble);
        if let Some(error) = trouble.filter(|_| !self.in_the_dark) {
            say(format!("cannot tell which members are down, and removes none until the leader tells: {error}"));
        }
        self.in_the_dark = trouble.is_some();
        learner
    }

    /// Removes a learner that nobody has started, if that is still so.
    async fn evict(&mut self, watcher: &Watcher, learner: Member, stop: &Interrupt) {
        sayer(&self.context)(format!("removing the learner {}, which nobody has started", learner.label()));
        self.promotions.endpoints = watcher.endpoints().to_vec();
        let removal = self.promotions.remove(
            Replaced { member: learner, first: true },
            Purpose::Eviction,
            stop.clone(),
            &self.context,
        );
        if let Err(failure) = self.health.during(removal).await {
            self.printer().print_error(&failure.message, &failure.hints);
        }
        self.promotions.state.keep_records(RECORDS);
    }
}

/// Returns a function that prints one line. Names and errors in it come from the cluster.
fn sayer(context: &Context) -> impl Fn(String) + Sync + use<> {
    let printer = context.printer;
    let commands = context.commands.clone();
    move |text| printer.say(&printer.stderr.style.clean(&commands.complete(&text)))
}

/// Returns one of these members that nobody has run for too long, if there is one.
async fn found(absent: &mut Absent, cluster: &EtcdCluster, watcher: &Watcher, members: Vec<Member>) -> Option<Member> {
    absent.look(cluster, watcher.endpoints(), watcher.list(), &members).await
}
