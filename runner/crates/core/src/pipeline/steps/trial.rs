//! The end of a promotion's dry run: asks the promotion plugins once, and changes nothing.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::approval::ask_round;
use super::look::look_again;
use crate::Failure;
use crate::code::Code;
use crate::pipeline::backoff::observed;
use crate::pipeline::findings;
use crate::pipeline::gate::GateDecision;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::policy::decision::Round;
use crate::terms::{Outcome, Step};

/// How long the gate may stay closed beyond its own window.
const GATE_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest time for which a dry run takes samples.
const MAX_SAMPLING_TIME: Duration = Duration::from_secs(30);

/// Fails if a promotion plugin rejects the learner, and warns if a real run would have to wait.
pub(in crate::pipeline) struct TryPromotion;

#[async_trait]
impl Action for TryPromotion {
    fn name(&self) -> Step {
        Step::Sync
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let view = observed(run, self.name()).await?;
        let Some(id) = view.list().by_peer_urls(&run.plan.peer_urls).map(|member| member.id) else {
            return Err(Failure::new(Outcome::CheckRefused, "the learner is no longer a member"));
        };

        let deadline = Instant::now() + MAX_SAMPLING_TIME.min(run.plan.limits.gate.stability + GATE_TIMEOUT);
        loop {
            let seen = look_again(run, id).await.map_err(|error| Failure::cluster("cannot follow the learner", &error))?;
            if let Some(seen) = seen {
                run.member.window.push(seen.sample, &run.plan.limits.gate);
            }
            match run.member.window.judge(&run.plan.limits.gate) {
                GateDecision::Open => break,
                GateDecision::Closed { reason } if Instant::now() >= deadline => {
                    let text =
                        format!("the promotion plugins were not asked, and a real run would wait for the gate: {reason}");
                    findings::warn(run, Code::WouldWait, &text);
                    return Ok("the gate is closed".to_owned());
                }
                GateDecision::Closed { .. } => run.pause(run.plan.limits.gate.interval).await?,
            }
        }

        match ask_round(run, &view, id).await? {
            Round::Approved => {}
            Round::Refused(failure) => return Err(failure),
            Round::Waiting { reasons, .. } => {
                findings::warn(run, Code::WouldWait, format!("a real run would wait for {}", reasons.join("; ")));
            }
        }
        Ok("the gate is open".to_owned())
    }
}
