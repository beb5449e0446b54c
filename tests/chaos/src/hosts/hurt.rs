//! Inflicts faults on hosts, and ends them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use runner_harness::Host;
use rustix::fs::FallocateFlags;
use rustix::process::{Pid, Signal, kill_process};

use super::joiner::Joiner;
use super::planned::{Actor, Hurt, Planned, When, Who};
use super::schedule::Departure;
use super::site::{ASK, Site, find};

/// How often is checked whether a fault is due. The shortest steps take a few milliseconds.
const LOOK: Duration = Duration::from_millis(4);

/// The speed of a slow host, in kilobits per second: enough for the members to hear from each other, and far too little
/// to send a snapshot in a second.
const SLOW: u32 = 2_000;

/// A fault that has happened.
#[derive(Clone, Debug)]
pub(super) struct Happened {
    pub(super) hurt: Hurt,
    pub(super) from: Instant,
    /// When it ended, or `None` while it lasts.
    pub(super) to: Option<Instant>,
    /// The hosts whose members cannot take part because of it.
    pub(super) hosts: Vec<String>,
}

/// All faults of a run.
#[derive(Default)]
pub(super) struct Hurts {
    pub(super) happened: RefCell<Vec<Happened>>,
    /// The first voters that are never started again.
    lost: RefCell<BTreeSet<String>>,
}

impl Hurts {
    /// Waits until the fault is due, inflicts it, and ends it after its duration. Does nothing if the changes are over
    /// before that.
    pub(super) async fn inflict(&self, planned: &Planned, site: &Site, is_over: &Cell<bool>) {
        if !wait_for(planned.when, site, is_over).await {
            return;
        }
        if !planned.delay.is_zero() {
            tokio::time::sleep(planned.delay).await;
        }
        let Some((hosts, end)) = self.begin(planned.hurt, site).await else { return };
        let number = self.note(planned.hurt, hosts);
        tokio::time::sleep(planned.lasts).await;
        end();
        self.happened.borrow_mut()[number].to = Some(Instant::now());
    }

    /// Kills the voter for good, if it is to leave as a lost one.
    pub(super) async fn prepare(&self, departure: Departure, site: &Site) {
        let hurt = Hurt::LoseVoter(departure.voter);
        if departure.is_lost
            && let Some((hosts, _)) = self.begin(hurt, site).await
        {
            self.note(hurt, hosts);
        }
    }

    pub(super) fn is_lost(&self, host: &str) -> bool {
        self.lost.borrow().contains(host)
    }

    fn note(&self, hurt: Hurt, hosts: Vec<String>) -> usize {
        let mut happened = self.happened.borrow_mut();
        happened.push(Happened { hurt, from: Instant::now(), to: None, hosts });
        happened.len() - 1
    }

    /// Inflicts a fault. Returns the hosts whose members cannot take part because of it, and the function that ends it, or
    /// `None` if there is nothing to inflict it on.
    async fn begin<'a>(&'a self, hurt: Hurt, site: &'a Site) -> Option<(Vec<String>, End<'a>)> {
        let nothing: End<'a> = Box::new(|| ());
        let only = |host: &Host| vec![host.name.clone()];
        match hurt {
            Hurt::CutOff(who) => {
                let host = site.host(who).await?;
                host.partition();
                Some((only(host), Box::new(move || host.heal())))
            }
            Hurt::OneWay(from, to) => {
                let has_member = |who| !matches!(who, Who::Actor(Actor::Remover | Actor::Watcher));
                let is_between_members = has_member(from) && has_member(to);
                let from = site.host(from).await?;
                let to = site.host(to).await?;
                from.lose_to(to);
                let hosts = if is_between_members { [only(from), only(to)].concat() } else { Vec::new() };
                Some((hosts, Box::new(move || from.find_again(to))))
            }
            Hurt::Slow(who) => {
                let host = site.host(who).await?;
                host.slow_down(SLOW);
                Some((only(host), Box::new(move || host.speed_up())))
            }
            Hurt::KillVoter(who) => {
                let voter = site.voter(who).await?;
                // It may be lost, or have ended after its removal.
                voter.member.borrow_mut().id()?;
                voter.member.borrow_mut().kill();
                let restart = move || {
                    if !self.is_lost(voter.name()) {
                        voter.member.borrow_mut().start_on(&voter.host);
                    }
                };
                Some((only(&voter.host), Box::new(restart)))
            }
            Hurt::LoseVoter(number) => {
                let voter = &site.voters[number];
                voter.member.borrow_mut().kill();
                self.lost.borrow_mut().insert(voter.name().to_owned());
                Some((only(&voter.host), nothing))
            }
            Hurt::Freeze(who) => {
                let voter = site.voter(who).await?;
                voter.member.borrow_mut().id()?;
                voter.member.borrow_mut().pause();
                Some((only(&voter.host), Box::new(move || voter.member.borrow_mut().resume())))
            }
            Hurt::MoveLeader => {
                move_leader(site).await.ok()?;
                Some((Vec::new(), nothing))
            }
            Hurt::KillLearner(number) | Hurt::WipeLearner(number) => {
                let joiner = &site.joiners[number];
                kill_learner(joiner, site, matches!(hurt, Hurt::WipeLearner(_))).await?;
                Some((only(&joiner.caller.host), nothing))
            }
            Hurt::FillDisk(number) => {
                let joiner = &site.joiners[number];
                let path = ballast(joiner);
                // It can take seconds, in which the clients on this thread must go on.
                tokio::task::spawn_blocking(move || fill(&path)).await.expect("the disk can be filled");
                Some((only(&joiner.caller.host), Box::new(move || drop(fs::remove_file(ballast(joiner))))))
            }
            Hurt::KillRunner(actor) => site.caller(actor).signal(Signal::KILL).then_some((Vec::new(), nothing)),
        }
    }
}

/// The function that ends a fault.
type End<'a> = Box<dyn FnOnce() + 'a>;

/// Waits for this moment. Returns `false` if it is a step that has not come when `is_over` is set.
pub(super) async fn wait_for(when: When, site: &Site, is_over: &Cell<bool>) -> bool {
    match when {
        When::After(time) => tokio::time::sleep(time).await,
        When::Says(actor, kind, step) => {
            while site.caller(actor).count_events(kind, step) == 0 {
                if is_over.get() {
                    return false;
                }
                tokio::time::sleep(LOOK).await;
            }
        }
    }
    true
}

/// Kills a joiner's etcd, but only if it is a learner for sure. It is stopped first, so that its own progress cannot
/// get it promoted between the check and the kill. A promotion may still have been under way.
async fn kill_learner(joiner: &Joiner, site: &Site, wipe: bool) -> Option<()> {
    let process = Pid::from_raw(i32::try_from(joiner.process()?).ok()?)?;
    kill_process(process, Signal::STOP).ok()?;
    let list = site.list().await.unwrap_or_default();
    let Some(learner) = find(&list, joiner.name()).filter(|member| member.is_learner) else {
        let _ = kill_process(process, Signal::CONT);
        return None;
    };
    kill_process(process, Signal::KILL).ok()?;
    if wipe {
        joiner.wiped.set(Some(learner.id));
        // The data is removed only once the process is gone, because it may still write.
        while joiner.process().is_some_and(|id| id == process.as_raw_nonzero().get().unsigned_abs()) {
            tokio::time::sleep(LOOK).await;
        }
        let _ = fs::remove_dir_all(joiner.caller.host.path(&joiner.caller.node.data_dir));
    }
    Some(())
}

/// Asks the leader to hand over to the next voter.
async fn move_leader(site: &Site) -> anyhow::Result<()> {
    let leader = site.leader().await.ok_or_else(|| anyhow::anyhow!("nobody leads"))?;
    let next = &site.voters[(leader + 1) % site.voters.len()].client_url;
    let id = async {
        let status = site.client(next).await?.status().await?;
        anyhow::Ok(status.header().map_or(0, etcd_client::ResponseHeader::member_id))
    };
    let id = tokio::time::timeout(ASK, id).await??;
    let mut client = site.client(&site.voters[leader].client_url).await?;
    tokio::time::timeout(5 * ASK, client.move_leader(id)).await??;
    Ok(())
}

/// Returns the path of the file that fills a joiner's small disk.
fn ballast(joiner: &Joiner) -> PathBuf {
    joiner.caller.host.path(joiner.caller.node.data_dir.with_file_name("ballast").as_path())
}

/// Allocates all the space that is left at once, because writing it takes longer than a join.
fn fill(path: &Path) {
    let taken = fs::File::create(path).and_then(|file| {
        loop {
            let free = rustix::fs::fstatvfs(&file)?;
            let length = free.f_bavail * free.f_frsize;
            if length == 0 {
                return Ok(());
            }
            match rustix::fs::fallocate(&file, FallocateFlags::empty(), 0, length) {
                // The member has written in the meantime, so less space is left.
                Err(rustix::io::Errno::NOSPC) => {}
                taken => return taken.map_err(Into::into),
            }
        }
    });
    taken.unwrap_or_else(|e| panic!("{}: {e}", path.display()));
}

impl Happened {
    /// Whether the fault lasted at some time between these two, or had ended less than `aftermath` before.
    pub(super) fn touches(&self, (from, to): (Instant, Instant), aftermath: Duration) -> bool {
        self.from <= to && self.to.is_none_or(|end| end + aftermath >= from)
    }
}
