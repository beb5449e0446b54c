//! Calls to a component outside of any run: the answer depends only on what the call is given.

use jiff::Timestamp;

use super::text::{NUMBERS, teller};
use super::*;
use crate::{CallContext, CallRecord, Question, StandalonePlugin, ToldEvent};
use runner_config::grants::Grants;

/// Imports the time of WASI's monotonic clock as `$number-core`.
const CLOCK: &str = r#"(import "wasi:clocks/monotonic-clock@0.2.0" (instance $clock (export "now" (func (result u64)))))
  (alias export $clock "now" (func $number)) (core func $number-core (canon lower (func $number)))"#;

fn plugin(files: &Files, name: &str, text: &str) -> StandalonePlugin {
    StandalonePlugin::load(&files.component(name, text).path, None, None).unwrap()
}

async fn tell(plugin: &StandalonePlugin, wasi_clock: &[u64], wasi_seed: Option<[u8; 32]>) -> CallRecord {
    let event = ToldEvent { kind: "run-finished".into(), at_ms: 1, json: "{}".into() };
    let context = CallContext {
        settings: serde_json::Value::Null,
        grants: Some(Grants::default()),
        answered_already: false,
        limits: Limits::default(),
        now: Timestamp::UNIX_EPOCH,
        wasi_clock: wasi_clock.to_vec(),
        wasi_seed,
        provider: Arc::new(NoCapabilities),
        sink: Arc::new(Seen::default()),
    };
    plugin.ask(None, Arc::default(), context, Question::Notifier { events: Arc::new([event]) }).await.unwrap()
}

#[tokio::test]
async fn wasis_randomness_follows_from_the_component_unless_another_seed_is_given() {
    let files = Files::new();
    let plugin = plugin(&files, "random", &teller(NUMBERS));
    let said = async |seed| tell(&plugin, &[], seed).await.result.unwrap_err().message;
    assert_eq!(said(None).await, said(None).await);
    assert_ne!(said(None).await, said(Some([1; 32])).await);
}

#[tokio::test]
async fn wasis_clocks_show_what_they_showed() {
    let files = Files::new();
    let plugin = plugin(&files, "clock", &teller(CLOCK));
    let five = tell(&plugin, &[5], None).await;
    let again = tell(&plugin, &five.wasi_clock, None).await;
    assert_eq!((five.wasi_clock.as_slice(), five.result), ([5].as_slice(), again.result));
    assert_ne!(tell(&plugin, &[6], None).await.result, tell(&plugin, &[5], None).await.result);
    assert_eq!(tell(&plugin, &[], None).await.wasi_clock.len(), 1, "a clock that goes by itself is written down");
}
