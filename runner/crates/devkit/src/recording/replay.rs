//! Asks a plugin again what it was asked in a run.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};

use super::read::Recorded;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse};
use runner_config::grants::Grants;
use runner_core::Problem;
use runner_core::event::NullSink;
use runner_core::policy::PluginFault;
use runner_core::terms::FaultKind;
use runner_host::{Answered, CallContext, CallRecord, Exchange, Secrets, StandalonePlugin, is_credential_name};

/// How many times the recorded limits for time a replay gets. Time is not part of a replay, and this machine may be
/// slower.
const SLOWER: u32 = 10;

/// How long a replayed call may wait for an answer that never came in the run.
const UNANSWERED: Duration = Duration::from_secs(1);

/// The result of a replay.
#[derive(Debug)]
pub struct Replayed {
    /// The call as it was made now.
    pub call: CallRecord,
    /// Where the call differs from the recording, one line each; empty if it does not.
    pub differences: Vec<String>,
}

/// Answers what a plugin asks from a recording, whatever the grants.
struct ReplayProvider {
    /// The exchanges that are not used yet, each with its request as it is compared.
    unused: Mutex<Vec<(Value, Exchange)>>,
    secrets: Secrets,
    /// Whether any HTTP request stands for the next recorded one with its method.
    ignores_content: bool,
}

impl ReplayProvider {
    /// Each exchange is used once, and a question gets the first answer that is left.
    fn new(recorded: &Recorded, ignores_content: bool) -> Self {
        let secrets = Secrets::of(&recorded.plugin.settings, &recorded.asked);
        let provider = Self { unused: Mutex::default(), secrets, ignores_content };
        *provider.unused.lock() = recorded.asked.iter().map(|it| (provider.describe(&it.ask), it.clone())).collect();
        provider
    }

    fn take(&self, ask: &HostRequest) -> Result<HostResponse, HostError> {
        let asked = self.describe(ask);
        let mut unused = self.unused.lock();
        match unused.iter().position(|(recorded, _)| *recorded == asked) {
            Some(index) => unused.remove(index).1.answer,
            None => Err(HostError::new("unavailable", "this question is not in the recording")),
        }
    }

    /// Returns a request without its credentials.
    fn describe(&self, ask: &HostRequest) -> Value {
        let mut ask = ask.clone();
        if let HostRequest::Http(request) = &mut ask {
            if self.ignores_content {
                return json!({ "http": { "method": request.method } });
            }
            let credentials = request.headers.iter_mut().filter(|header| is_credential_name(&header.name));
            credentials.for_each(|header| header.value = "*".to_owned());
        }
        self.mask(&ask)
    }

    fn mask(&self, content: &impl Serialize) -> Value {
        let mut json = serde_json::to_value(content).unwrap_or_default();
        self.secrets.redact(&mut json);
        serde_json::from_str(&Secrets::mask(&json.to_string())).unwrap_or(json)
    }

    /// Go asks for random bytes at every start, so those requests say nothing about the plugin's own code.
    fn describe_all(&self, asked: &[Exchange]) -> Vec<Value> {
        asked.iter().filter(|it| !matches!(it.ask, HostRequest::Random { .. })).map(|it| self.describe(&it.ask)).collect()
    }
}

/// Names what the call has known, and its recording lacks.
fn name_missing_secrets(recorded: &Recorded) -> Option<String> {
    let mut names = recorded.asked.iter().filter_map(|exchange| match (&exchange.ask, &exchange.answer) {
        (HostRequest::Secret { name }, Ok(_)) => Some(format!("the secret {name}")),
        _ => None,
    });
    let written = json!([recorded.plugin.settings, recorded.asked]).to_string();
    names.next().or_else(|| (Secrets::mask(&written) != written).then(|| "a credential".to_owned()))
}

#[async_trait]
impl CapabilityProvider for ReplayProvider {
    async fn answer(
        &self,
        _plugin: &str,
        _grants: &Grants,
        ask: &HostRequest,
        _limit: usize,
    ) -> Result<HostResponse, HostError> {
        match self.take(ask) {
            Err(refused) if refused.kind == Exchange::UNANSWERED => std::future::pending().await,
            answer => answer,
        }
    }
}

/// Asks the plugin the recorded question again, and compares the calls.
///
/// # Errors
///
/// Fails if the component cannot be used, see [`StandalonePlugin::ask`].
pub async fn replay(component: &StandalonePlugin, recorded: &Recorded) -> Result<Replayed, Problem> {
    let plugin = &recorded.plugin;
    let mut limits = plugin.limits.limits();
    match &recorded.result {
        Err(PluginFault { kind: FaultKind::Cpu | FaultKind::Timeout, .. }) => {
            if recorded.asked.last().is_some_and(|e| matches!(&e.answer, Err(r) if r.kind == Exchange::UNANSWERED)) {
                limits.wall = limits.wall.min(UNANSWERED);
            }
        }
        _ => {
            limits.cpu *= SLOWER;
            limits.wall *= SLOWER;
        }
    }
    // With the same code and the same inputs, only a secret can make a request differ, as through a signature.
    let missing = name_missing_secrets(recorded);
    let is_same_code = component.digest() == plugin.digest;
    let provider = Arc::new(ReplayProvider::new(recorded, is_same_code && missing.is_some()));
    let context = CallContext {
        settings: plugin.settings.clone(),
        grants: Some(plugin.grants.clone()),
        answered_already: true,
        limits,
        now: recorded.now,
        wasi_clock: recorded.wasi_clock.clone(),
        wasi_seed: parse_wasi_seed(&plugin.digest),
        provider: provider.clone(),
        sink: Arc::new(NullSink),
    };
    let call =
        component.ask(recorded.change.clone(), Arc::clone(&recorded.context), context, recorded.question.clone()).await?;
    let mut differences = asked_otherwise(&provider.describe_all(&recorded.asked), &provider.describe_all(&call.asked));
    let [then, now] =
        [&recorded.result, &call.result].map(|it| serde_json::from_value(provider.mask(it)).unwrap_or_else(|_| it.clone()));
    differences.extend(ended_otherwise(&then, &now));
    if let Some(secret) = missing.filter(|_| !differences.is_empty()) {
        let verb = if is_same_code { "depends" } else { "may depend" };
        differences.push(format!("this {verb} on {secret}, for which the recording has only a stand-in"));
    }
    Ok(Replayed { call, differences })
}

/// Returns the digest's bytes, which were the seed of WASI's randomness in the run.
fn parse_wasi_seed(digest: &str) -> Option<[u8; 32]> {
    hex::FromHex::from_hex(digest.strip_prefix("sha256:")?).ok()
}

fn asked_otherwise(recorded: &[Value], now: &[Value]) -> Vec<String> {
    let common = recorded.iter().zip(now).take_while(|(a, b)| a == b).count();
    let said = |what: &Value| what.to_string();
    match (recorded.get(common), now.get(common)) {
        (None, None) => Vec::new(),
        (Some(then), None) => vec![format!("asked in the run, but not now: {}", said(then))],
        (None, Some(now)) => vec![format!("asked now, but not in the run: {}", said(now))],
        (Some(then), Some(now)) => vec![format!("asked in the run: {}", said(then)), format!("asked now: {}", said(now))],
    }
}

fn ended_otherwise(then: &Result<Answered, PluginFault>, now: &Result<Answered, PluginFault>) -> Option<String> {
    let same = match (then, now) {
        (Ok(then), Ok(now)) => then == now,
        // How far the call came before the limit depends on the machine, and so does the message.
        (Err(then), Err(now)) if matches!(then.kind, FaultKind::Cpu | FaultKind::Timeout) => then.kind == now.kind,
        // Releases differ in their words for this.
        (Err(then), Err(now)) if then.kind == FaultKind::Memory => then.kind == now.kind,
        (Err(then), Err(now)) => then.kind == now.kind && then.message == now.message,
        _ => false,
    };
    (!same).then(|| format!("in the run: {}; now: {}", answer(then), answer(now)))
}

/// Formats an answer as one line.
fn answer(result: &Result<Answered, PluginFault>) -> String {
    match result {
        Ok(answered) => serde_json::to_string(answered).unwrap_or_default(),
        Err(fault) => format!("{} ({})", fault.message, serde_json::to_string(&fault.kind).unwrap_or_default()),
    }
}
