//! The path of one call: its number, faults, latency, deadline and crash points.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::answers::{self, NOT_FOR_LEARNER, TIMED_OUT};
use super::faults::{Fault, Op, When};
use super::members::Proposal;
use super::state::{Pending, State};
use super::{Call, Moment, Shared};
use runner_core::Problem;
use runner_core::cluster::{self, Reason};

/// How soon a member that becomes ready takes the requests that have waited for it.
const READY: Duration = Duration::from_millis(1);

/// The common part of all simulated calls.
pub(super) struct Caller {
    pub(super) shared: Arc<Shared>,
}

/// The state of a request at the node that serves it.
pub(super) enum Attempt<T> {
    Done(Result<T, &'static str>),
    /// There is no answer yet: try again when something has happened.
    Wait,
    /// As [`Attempt::Wait`], but try again after this time at the latest. The text is etcd's answer if the request
    /// times out.
    Soon(Duration, &'static str),
}

/// What a request meets at its endpoint.
enum Reached<T> {
    Answered(Attempt<T>),
    /// The process does not serve yet. etcd listens from its beginning, and takes requests once it is ready
    /// (`StartEtcd` and `serveClients`, server/embed/etcd.go; seen with 3.4.23 to 3.7.3).
    Listening,
    /// Nothing listens. If the process ends while a caller waits, the connection breaks.
    Nobody,
    /// The packets are lost.
    Vanished,
}

/// A call that has begun, with the fault that it will meet.
pub(super) struct Begun {
    end: End,
    pub(super) number: u64,
    pub(super) fault: Option<Fault>,
    pub(super) deadline: Instant,
    pub(super) allowed: Duration,
    pub(super) latency: Duration,
}

/// The end of a call, which never comes if the runner stops waiting for the answer.
struct End {
    shared: Arc<Shared>,
    number: u64,
    came: AtomicBool,
}

impl Drop for End {
    fn drop(&mut self) {
        if !*self.came.get_mut() {
            self.shared.given_up(self.number);
        }
    }
}

/// The error of a machine that refuses a call.
pub(super) fn failed(machine: &str, op: Op, reason: Reason) -> Problem {
    Problem::new(format!("the simulated machine {machine} refuses {op:?} ({reason:?})"))
}

/// The error of a call to a machine whose answer is lost.
pub(super) fn lost(machine: &str, op: Op) -> Problem {
    Problem::new(format!("the simulated machine {machine} did not answer {op:?}: it may have been done"))
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Caller")
    }
}

impl State {
    /// Numbers a call, triggers the incidents that are planned just before it, and finds its fault.
    fn begin(&mut self, op: Op, shared: &Arc<Shared>) -> Begun {
        self.calls += 1;
        if op == Op::Propose {
            self.proposed_at = Some(self.calls);
        }
        let count = self.counts.entry(op).or_default();
        *count += 1;
        let (nth, total) = (*count, self.calls as usize);
        if !self.settings.faults.incidents.is_empty() {
            let due = |when: &When| *when == When::Call(op, nth) || *when == When::AnyCall(total);
            let incidents = std::mem::take(&mut self.settings.faults.incidents);
            let (now, later) = incidents.into_iter().partition(|(when, _)| due(when));
            self.settings.faults.incidents = later;
            let now: Vec<_> = now;
            now.into_iter().for_each(|(_, incident)| self.befall(incident));
        }
        let placed = self.settings.faults.placed.iter().find(|(o, n, _)| *o == op && *n == nth).map(|(_, _, f)| *f);
        let refused = self.refused.iter().find(|(o, _)| *o == op).map(|(_, reason)| Fault::Fail(*reason));
        let allowed = self.settings.call_deadline;
        Begun {
            end: End { shared: Arc::clone(shared), number: self.calls, came: AtomicBool::new(false) },
            number: self.calls,
            fault: placed.or(refused),
            deadline: Instant::now() + allowed,
            allowed,
            latency: self.settings.latency,
        }
    }
}

impl State {
    fn reach<T>(&mut self, op: Op, endpoint: &str, serve: &mut impl FnMut(&mut Self, usize) -> Attempt<T>) -> Reached<T> {
        let Some(node) = self.node_at(endpoint) else { return Reached::Nobody };
        if self.nodes[node].hidden {
            Reached::Vanished
        } else if self.nodes[node].up_since.is_some() && !self.nodes[node].client_open {
            Reached::Listening
        } else if !self.nodes[node].client_open {
            Reached::Nobody
        } else if !matches!(op, Op::Status | Op::ReadSeries) && self.sees_itself_learner(node) {
            Reached::Answered(Attempt::Done(Err(NOT_FOR_LEARNER)))
        } else {
            Reached::Answered(serve(self, node))
        }
    }
}

impl Caller {
    /// Begins a call. Never returns if a crash point is set before this call.
    pub(super) async fn begin(&self, op: Op) -> Begun {
        let begun = self.shared.with(|s| s.begin(op, &self.shared));
        self.shared.crash(begun.number, Moment::Before).await;
        begun
    }

    /// Ends a call. Never returns if a crash point is set after this call.
    pub(super) async fn end(&self, begun: &Begun, op: Op, endpoint: &str, error: Option<Reason>) {
        begun.end.came.store(true, Ordering::Relaxed);
        self.shared.with(|s| {
            let at = s.elapsed();
            s.trace.push(Call { number: begun.number, at, op, endpoint: endpoint.to_owned(), error });
        });
        self.shared.crash(begun.number, Moment::After).await;
    }

    /// Makes one call on the machine itself. A fault may fail it before anything is done, lose its answer, or delay it.
    pub(super) async fn local<T>(&self, op: Op, machine: &str, call: impl FnOnce(&mut State) -> T) -> Result<T, Problem> {
        let begun = self.begin(op).await;
        if let Some(Fault::Delay(delay) | Fault::DelayAnswer(delay)) = begun.fault {
            sleep(delay).await;
        }
        let result = match begun.fault {
            None | Some(Fault::Delay(_) | Fault::DelayAnswer(_)) => Ok(self.shared.with(call)),
            Some(Fault::Fail(reason)) => Err(failed(machine, op, reason)),
            Some(_) => {
                self.shared.with(call);
                Err(lost(machine, op))
            }
        };
        self.end(&begun, op, machine, result.as_ref().err().map(|_| Reason::Other)).await;
        result
    }

    /// Makes one call to the client port at `endpoint`. `serve` is called until it has an answer. `late` is the
    /// proposal that arrives later if a fault delays the request beyond the deadline.
    pub(super) async fn call<T>(
        &self,
        op: Op,
        endpoint: &str,
        late: Option<Proposal>,
        serve: impl FnMut(&mut State, usize) -> Attempt<T>,
    ) -> cluster::Result<T> {
        let begun = self.begin(op).await;
        let result = self.disturbed(&begun, op, endpoint, late, serve).await;
        self.end(&begun, op, endpoint, result.as_ref().err().map(|e| e.reason)).await;
        result
    }

    async fn disturbed<T>(
        &self,
        begun: &Begun,
        op: Op,
        endpoint: &str,
        late: Option<Proposal>,
        serve: impl FnMut(&mut State, usize) -> Attempt<T>,
    ) -> cluster::Result<T> {
        let lost = || answers::deadline(begun.allowed, endpoint);
        match begun.fault {
            Some(Fault::Fail(reason)) => {
                sleep(begun.latency).await;
                return Err(answers::of(reason, endpoint));
            }
            Some(Fault::Delay(delay)) if delay < begun.allowed => sleep(delay).await,
            Some(Fault::AppliedLate(delay) | Fault::Delay(delay)) => {
                self.shared.with(|s| {
                    if let (Some(proposal), Some(node)) = (late, s.node_at(endpoint)) {
                        let node = s.nodes[node].name.clone();
                        s.schedule(delay, Pending::Late { node, proposal });
                    }
                });
                sleep_until(begun.deadline).await;
                return Err(lost());
            }
            _ => {}
        }
        sleep(begun.latency).await;
        let result = self.served(begun, op, endpoint, serve).await;
        match begun.fault {
            Some(Fault::AnswerLost) => {
                sleep_until(begun.deadline).await;
                Err(lost())
            }
            Some(Fault::ConnectionLost) => Err(answers::broken(endpoint)),
            Some(Fault::DelayAnswer(delay)) => {
                let at = Instant::now() + delay;
                sleep_until(at.min(begun.deadline)).await;
                if at < begun.deadline { result } else { Err(lost()) }
            }
            _ => result,
        }
    }

    /// Sends the request to the node at this endpoint, if any, and waits for the answer.
    async fn served<T>(
        &self,
        begun: &Begun,
        op: Op,
        endpoint: &str,
        mut serve: impl FnMut(&mut State, usize) -> Attempt<T>,
    ) -> cluster::Result<T> {
        let arrived = Instant::now();
        let timeout = self.shared.with(|s| s.settings.request_timeout());
        let mut gives_up = arrived + timeout;
        let mut refusal = TIMED_OUT;
        loop {
            let (reached, mut wait) = self.shared.with(|s| (s.reach(op, endpoint, &mut serve), s.next_event()));
            match reached {
                Reached::Answered(Attempt::Done(done)) => return done.map_err(|text| answers::etcd(text, endpoint)),
                Reached::Answered(Attempt::Wait) => {}
                Reached::Answered(Attempt::Soon(soon, text)) => {
                    refusal = text;
                    wait = Some(wait.map_or(soon, |next| next.min(soon)));
                }
                Reached::Listening => {
                    gives_up = Instant::now() + timeout;
                    wait = Some(wait.map_or(READY, |next| next.min(READY)));
                }
                Reached::Nobody if Instant::now() > arrived => return Err(answers::broken(endpoint)),
                Reached::Nobody => return Err(answers::refused(endpoint)),
                Reached::Vanished => {
                    sleep_until(begun.deadline).await;
                    return Err(answers::deadline(begun.allowed, endpoint));
                }
            }
            // tokio's timer counts whole milliseconds: round up, or this loop would try again without any time passing.
            let wake = wait.map_or(gives_up, |w| (Instant::now() + w + Duration::from_millis(1)).min(gives_up));
            sleep_until(wake.min(begun.deadline)).await;
            if Instant::now() >= begun.deadline {
                return Err(answers::deadline(begun.allowed, endpoint));
            }
            if Instant::now() >= gives_up {
                return Err(answers::etcd(refusal, endpoint));
            }
        }
    }
}
