//! Makes the changes of a schedule: first once under the faults, and then as often as an operator needs to finish them.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use futures::future::{join_all, try_join, try_join_all};
use rustix::process::Signal;

use super::caller::{CALL_TIMEOUT, Call, Caller, Operation};
use super::commands;
use super::hurt::{Hurts, wait_for};
use super::joiner::Joiner;
use super::judge::{Look, judge_join, judge_records, judge_removal};
use super::planned::Actor;
use super::schedule::Entry;
use super::site::{Listed, Site, find};

/// How many calls of runner a change may need once the faults are over.
const MAX_CALLS: usize = 4;

/// How often the member list is read while a change waits for another one.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long an operator waits after a call that has failed.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How long to wait for the watcher to promote a standby, before the faults or the watcher are ended.
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(8);

/// A run in progress.
pub(super) struct Play<'a> {
    site: &'a Site,
    hurts: &'a Hurts,
    pub(super) looks: RefCell<Vec<Look>>,
    /// How many calls were made after the faults.
    pub(super) further_calls: Cell<usize>,
}

/// What an operator does next about a change.
enum Next<'a> {
    Done,
    Wait,
    Call(&'a Joiner, Operation),
    /// Remove the member on this host.
    Remove(&'a str),
}

impl<'a> Play<'a> {
    pub(super) fn new(site: &'a Site, hurts: &'a Hurts) -> Self {
        Self { site, hurts, looks: RefCell::default(), further_calls: Cell::new(0) }
    }

    /// Makes all changes. Fails if one cannot be finished.
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let is_over = Cell::new(false);
        let changes = async {
            self.change_under_faults().await?;
            try_join_all(self.site.schedule.actors().into_iter().map(|actor| self.finish(actor))).await?;
            self.wait_for_promotion().await;
            is_over.set(true);
            if let Some(watcher) = &self.site.watcher {
                watcher.signal(Signal::TERM);
            }
            anyhow::Ok(())
        };
        try_join(changes, self.watch(&is_over)).await.map(drop)
    }

    async fn change_under_faults(&self) -> anyhow::Result<()> {
        let site = self.site;
        let are_joins_over = Cell::new(false);
        let is_over = Cell::new(false);
        let joins = async {
            try_join_all(site.joiners.iter().map(|joiner| self.try_to_join(joiner))).await?;
            are_joins_over.set(true);
            anyhow::Ok(())
        };
        let changes = async {
            try_join(joins, self.try_to_remove(&are_joins_over)).await?;
            self.wait_for_promotion().await;
            is_over.set(true);
            anyhow::Ok(())
        };
        let faults = join_all(site.schedule.hurts.iter().map(|planned| self.hurts.inflict(planned, site, &is_over)));
        try_join(changes, async { Ok(faults.await) }).await.map(drop)
    }

    /// Makes the node's first call, and another one each time runner is killed.
    async fn try_to_join(&self, joiner: &Joiner) -> anyhow::Result<()> {
        if let Some(departure) = joiner.entry.replaced() {
            self.hurts.prepare(departure, self.site).await;
        }
        let mut operation = joiner.first_operation();
        while self.call(joiner, operation).await?.status.is_none() && !joiner.is_finished() {
            operation = if self.site.schedule.roll_back { Operation::Rollback } else { Operation::Resume };
        }
        Ok(())
    }

    /// Calls `runner remove` at its time, and again each time it is killed.
    async fn try_to_remove(&self, are_joins_over: &Cell<bool>) -> anyhow::Result<()> {
        let site = self.site;
        let Some((departure, when)) = site.schedule.removal else { return Ok(()) };
        wait_for(when, site, are_joins_over).await;
        self.hurts.prepare(departure, site).await;
        while self.remove(site.caller(Actor::Remover), site.voters[departure.voter].name()).await?.status.is_none() {}
        Ok(())
    }

    async fn wait_for_promotion(&self) {
        let Some(standby) = self.site.joiners.iter().find(|joiner| joiner.entry == Entry::Standby) else { return };
        let began = Instant::now();
        let is_learner = |list: Vec<Listed>| find(&list, standby.name()).is_some_and(|member| member.is_learner);
        let watcher = self.site.caller(Actor::Watcher);
        while began.elapsed() < PROMOTION_TIMEOUT && (self.site.list().await.is_none_or(is_learner) || watcher.is_in_run()) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Runs the watcher, and starts it again each time it is killed.
    async fn watch(&self, is_over: &Cell<bool>) -> anyhow::Result<()> {
        let Some(watcher) = &self.site.watcher else { return Ok(()) };
        while !is_over.get() {
            let call = watcher.call(Operation::Watch, &commands::watch(self.site, watcher)).await?;
            self.looks.borrow_mut().extend(judge_records(watcher, &call));
            ensure!(call.status.is_none() || (is_over.get() && call.status == Some(0)), "the watcher has ended by itself");
        }
        Ok(())
    }

    /// Calls runner until the actor's change is complete.
    async fn finish(&self, actor: Actor) -> anyhow::Result<()> {
        let caller = self.site.caller(actor);
        let name = &caller.host.name;
        let mut calls = 0;
        let mut idle_since = Instant::now();
        loop {
            let list = self.site.list().await;
            let next = match actor {
                Actor::Joiner(number) => self.choose_for_joiner(&self.site.joiners[number], list.as_deref(), calls),
                Actor::Remover => self.choose_for_remover(list.as_deref()),
                Actor::Watcher => return Ok(()),
            };
            let call = match next {
                Next::Done => break,
                Next::Wait => {
                    ensure!(
                        idle_since.elapsed() < CALL_TIMEOUT,
                        "{name} has waited for {CALL_TIMEOUT:?}; the list: {list:?}"
                    );
                    tokio::time::sleep(POLL_INTERVAL).await;
                    continue;
                }
                _ if calls == MAX_CALLS => bail!("{name} is not done after {MAX_CALLS} calls without a fault"),
                Next::Call(joiner, operation) => self.call(joiner, operation).await?,
                Next::Remove(host) => self.remove(caller, host).await?,
            };
            calls += 1;
            self.further_calls.set(self.further_calls.get() + 1);
            if call.status != Some(0) {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            idle_since = Instant::now();
        }
        self.looks.borrow_mut().push(("every change is made in the end", Ok(())));
        Ok(())
    }

    /// `list` is `None` without a quorum. `calls` were made since the faults ended.
    fn choose_for_joiner(&self, joiner: &'a Joiner, list: Option<&[Listed]>, calls: usize) -> Next<'a> {
        let is_stopped = || joiner.has_data() && joiner.process().is_none();
        let Some(list) = list else {
            // The quorum may need its vote.
            let operation = if joiner.is_finished() { Operation::Start } else { Operation::Resume };
            return if is_stopped() { Next::Call(joiner, operation) } else { Next::Wait };
        };
        let member = find(list, joiner.name());
        joiner.known.replace(member.cloned());
        let is_voter = member.is_some_and(|member| !member.is_learner);

        // runner undoes neither a vote nor a finished join.
        if member.is_some_and(|member| joiner.wiped.get() == Some(member.id)) && (is_voter || joiner.is_finished()) {
            return Next::Remove(joiner.name());
        }
        if !joiner.is_finished() {
            let rolls_back = self.site.schedule.roll_back && !is_voter && calls == 0;
            return Next::Call(joiner, if rolls_back { Operation::Rollback } else { Operation::Resume });
        }
        let replaced = joiner.entry.replaced().map(|departure| self.site.voters[departure.voter].name());
        if member.is_none() {
            let is_blocked = self.has_lost_voter(list, replaced)
                || list.iter().any(|other| other.is_learner)
                || !self.site.joiners.iter().all(Joiner::is_finished);
            return if is_blocked { Next::Wait } else { Next::Call(joiner, joiner.first_operation()) };
        }
        match replaced.filter(|old| find(list, old).is_some()) {
            _ if is_stopped() => Next::Call(joiner, Operation::Start),
            // The watcher promotes it.
            _ if !is_voter => Next::Wait,
            // A rollback after the promotion keeps the old voter.
            Some(old) => Next::Remove(old),
            None => Next::Done,
        }
    }

    fn choose_for_remover(&self, list: Option<&[Listed]>) -> Next<'a> {
        let Some((departure, _)) = self.site.schedule.removal else { return Next::Done };
        let host = self.site.voters[departure.voter].name();
        match list {
            Some(list) if find(list, host).is_none() => Next::Done,
            Some(list) if !self.has_lost_voter(list, Some(host)) => Next::Remove(host),
            _ => Next::Wait,
        }
    }

    /// Whether a lost voter is still listed, for which runner rightly refuses other changes.
    fn has_lost_voter(&self, list: &[Listed], except: Option<&str>) -> bool {
        list.iter().any(|member| self.hurts.is_lost(&member.host) && Some(member.host.as_str()) != except)
    }

    async fn call(&self, joiner: &Joiner, operation: Operation) -> anyhow::Result<Call> {
        let begins = operation == joiner.first_operation();
        let command = if begins { commands::begin(self.site, joiner) } else { commands::go_on(joiner, operation) };
        let call = joiner.caller.call(operation, &command).await?;
        let looks = judge_join(self.site, joiner, &call).await;
        self.looks.borrow_mut().extend(looks);
        Ok(call)
    }

    async fn remove(&self, caller: &Caller, host: &str) -> anyhow::Result<Call> {
        let call = caller.call(Operation::Remove, &commands::remove(self.site, caller, host)).await?;
        let looks = judge_removal(self.site, caller, host, &call).await;
        self.looks.borrow_mut().extend(looks);
        Ok(call)
    }
}
