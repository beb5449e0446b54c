//! Which files are loaded, which are refused, and with which messages.

use super::*;
use crate::{Role, inspect};
use runner_config::capabilities::NoCapabilities;
use runner_core::message::testing::Plain as _;
use runner_core::policy::change::{Change, ChangeKind};

/// Imports a function that this runner has, and one of a later patch version that it lacks.
const CLOCK_0_1_1: &str = r#"(import "runner:plugin/clock@0.1.1" (instance $clock
    (export "now-ms" (func (result u64))) (export "later" (func (result u64)))))
  (alias export $clock "later" (func $later)) (core func $later-core (canon lower (func $later)))"#;
const LATER: &str = r#"(export "later" (func $later-core))"#;
const LATER_IN: &str = r#"(import "host" "later" (func $later (result i64)))"#;

/// Returns the error for a file with these bytes.
async fn refusal(bytes: &[u8]) -> Problem {
    let files = Files::new();
    let config = PluginConfig::new(PluginSource { path: files.write("p.wasm", bytes), name: None });
    Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
        .ready()
        .await
        .unwrap_err()
}

fn good() -> String {
    plain("(call $ok)")
}

#[tokio::test]
async fn each_refusal_is_one_sentence_with_a_way_out() {
    let component = |text: &str| wat::parse_str(text).unwrap_or_else(|e| panic!("{e}\n{text}"));
    let whole = component(&good());
    let imports =
        |what: &str| component(&good().replacen("(component", &format!("(component (import \"{what}\" (instance))"), 1));
    let cases: [(Vec<u8>, &str); 12] = [
        (b"".to_vec(), "plugin `p` is an empty file"),
        (b"\x7fELF\x02\x01\x01\0 and so on".to_vec(), "plugin `p` is not WebAssembly"),
        (good().into_bytes(), "plugin `p` is WebAssembly in the text format"),
        (component("(module)"), "plugin `p` is a core module, not a component"),
        (whole[..whole.len() / 2].to_vec(), "plugin `p` is a truncated component: the file ends too early"),
        (whole[..whole.len() - 1].to_vec(), "plugin `p` is a truncated component: the file ends too early"),
        (component("(component)"), "plugin `p` has none of the roles that runner asks for (it exports nothing)"),
        (imports("runner:plugin/facts@0.2.0"), "plugin `p` was built for runner:plugin 0.2.0, but this runner supports 0.1"),
        (
            imports("wasi:http/outgoing-handler@0.2.0"),
            "plugin `p` imports what it was not granted: wasi:http/outgoing-handler@0.2.0",
        ),
        (component(&good().replace("at-ms\" u64", "at-ms\" u32")), "plugin `p` does not fit the contract: "),
        (
            component(&good().replace("\"notify\" (func $f)", "\"tell\" (func $f)")),
            "plugin `p` does not fit the contract: instance export `runner:plugin/notifier@0.1.5` does not have export `notify`",
        ),
        (
            component(&notifier("", "", "(start $go) (func $go (unreachable))", "(call $ok)")),
            "plugin `p` cannot be started: it could not be instantiated: it reached `unreachable`",
        ),
    ];
    for (bytes, expected) in cases {
        let error = refusal(&bytes).await;
        assert!(error.message.plain().starts_with(expected), "{}\nexpected: {expected}", error.message.plain());
        assert!(!error.message.plain().contains('\n'), "{}", error.message.plain());
        let by_the_guest = error.message.plain().contains("cannot be started");
        assert!(by_the_guest || !error.hints.is_empty(), "no hint: {}", error.message.plain());
    }
}

#[tokio::test]
async fn a_precompiled_file_is_never_loaded() {
    let compiled = wasmtime::Engine::default().precompile_component(&wat::parse_str(good()).unwrap()).unwrap();
    let message = refusal(&compiled).await.message;
    assert_eq!(message, "plugin `p` is precompiled code (.cwasm), which could do anything on this machine".into());
}

#[tokio::test]
async fn all_bad_plugins_are_named_at_once() {
    let files = Files::new();
    let configs =
        vec![files.component("a", "(component)"), files.component("b", &good()), files.component("c", "(component)")];
    let message = Plugins::load(configs, Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
        .ready()
        .await
        .unwrap_err()
        .message;
    assert!(
        message.plain().contains("plugin `a` has none") && message.plain().contains("plugin `c` has none"),
        "{message:?}"
    );
    let twice = vec![files.component("b", &good()), files.component("b", &good())];
    let message = Plugins::load(twice, Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
        .ready()
        .await
        .unwrap_err()
        .message;
    assert_eq!(message, "plugin `b` shares its name with another plugin".into());
}

#[tokio::test]
async fn a_question_to_a_plugin_that_was_not_loaded_is_a_fault_of_that_one_alone() {
    let files = Files::new();
    let configs = vec![files.component("a", "(component)"), files.component("b", &good())];
    let plugins = Plugins::load(configs, Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())));
    let answers = plugins.notify(Mode::Enforce, &CallFacts::default(), &[], None).await;
    let named: Vec<_> =
        answers.iter().map(|a| (a.plugin.as_str(), a.result.as_ref().err().map(|fault| fault.kind))).collect();
    assert_eq!(named, [("b", None), ("a", Some(FaultKind::Instantiate))]);
}

#[tokio::test]
async fn settings_must_be_an_object() {
    let files = Files::new();
    let config = PluginConfig { settings: serde_json::json!([1]), ..files.component("p", &good()) };
    let message = Plugins::load(vec![config], Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())))
        .ready()
        .await
        .unwrap_err()
        .message;
    assert_eq!(message, "plugin `p` has settings that are not a JSON object".into());
}

#[tokio::test]
async fn what_is_newer_than_this_runner_is_said_and_fails_by_name_when_it_is_called() {
    let (files, seen) = (Files::new(), Arc::new(Seen::default()));
    let unused = files.component("unused", &notifier(CLOCK_0_1_1, LATER, LATER_IN, "(call $ok)"));
    call(unused, &seen).await.0.unwrap();
    let expected =
        "imports items that only a newer runner provides, and fails if it calls them: runner:plugin/clock@0.1.1#later";
    assert_eq!(seen.notes(), [expected]);

    let used = files.component("used", &notifier(CLOCK_0_1_1, LATER, LATER_IN, "(drop (call $later)) (call $ok)"));
    let fault = call(used, &seen).await.0.unwrap_err();
    let expected = "trapped: this runner has no runner:plugin/clock@0.1.1#later";
    assert_eq!((fault.kind, fault.message.as_str()), (FaultKind::Trap, expected));
}

#[tokio::test]
async fn newer_methods_and_resources_are_filled_too() {
    let files = Files::new();
    let imports = r#"(import "runner:plugin/facts@0.1.7" (instance
      (export "member" (type $member (sub resource)))
      (export "[method]member.name" (func (param "self" (borrow $member)) (result string)))
      (export "[method]member.colour" (func (param "self" (borrow $member)) (result string)))
      (export "region" (type (sub resource)))))"#;
    let config = files.component("newer", &notifier(imports, "", "", "(call $ok)"));
    let mut description = inspect(&config.path, None).unwrap();
    description.missing.sort();
    let newer = ["runner:plugin/facts@0.1.7#[method]member.colour", "runner:plugin/facts@0.1.7#region"];
    assert_eq!(description.missing, newer);
    assert_eq!(description.contract.as_deref(), Some("0.1.7"));
    call(config, &Arc::new(Seen::default())).await.0.unwrap();
}

#[tokio::test]
async fn inspect_describes_what_it_can_and_refuses_the_rest() {
    let files = Files::new();
    // This must also work from inside a runtime.
    let good = inspect(files.component("good", &good()).path, None).unwrap();
    assert_eq!((good.roles.as_slice(), good.refusals.as_slice()), (&[Role::Notifier][..], &[][..]));
    assert!(good.render_text(&WithoutFlags).ends_with("This runner can use it.\n"), "{good:?}");

    let none = inspect(files.component("none", "(component)").path, None).unwrap();
    assert_eq!(none.refusals.len(), 1);
    assert!(
        none.render_text(&WithoutFlags).contains("This runner refuses it: the plugin has none of the roles"),
        "{none:?}"
    );

    let error = inspect(files.write("core.wasm", &wat::parse_str("(module)").unwrap()), None).unwrap_err();
    assert_eq!(error.message.plain(), "plugin `core` is a core module, not a component");
}

#[tokio::test]
async fn a_notifier_in_the_place_of_a_pinned_component_may_have_been_a_judge() {
    let files = Files::new();
    let notifier = PluginConfig { settings: serde_json::json!([1]), ..files.component("p", &good()) };
    for (digest, has_say) in [(None, false), (Some(format!("sha256:{}", "0".repeat(64))), true)] {
        let configs = vec![PluginConfig { digest, ..notifier.clone() }];
        let plugins = Plugins::load(configs, Loading::new(None, Arc::new(NoCapabilities), Arc::new(Seen::default())));
        assert_eq!(plugins.wait_until_loaded(&Change::of_kind(ChangeKind::Replace)).await.unusable[0].has_say, has_say);
    }
}
