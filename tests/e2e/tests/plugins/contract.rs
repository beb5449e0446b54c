//! Tests of how the contract evolves: released versions do not change, and components that were built against them
//! still work.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use flate2::read::GzDecoder;
use runner_capabilities::SystemProvider;
use runner_config::capabilities::NoCapabilities;
use runner_core::event::{Event, EventKind, NullSink};
use runner_core::message::testing::WithoutFlags;
use runner_core::policy::Verdict;
use runner_core::policy::call_facts::CallFacts;
use runner_core::terms::{Mode, Step};
use runner_devkit::scenario;
use runner_harness::compiled_plugins;
use runner_harness::facts::{CANDIDATE, newcomer, view, window};
use runner_host::{Loading, PluginConfig, PluginSource, Plugins, StandalonePlugin};
use serde_json::json;
use sha2::{Digest, Sha256};

/// The digests of everything that was ever released: the contract's folders, and components built against them. Each
/// release adds lines; no line is ever changed.
const RELEASED: &str = include_str!("../../../golden/RELEASED");

fn top() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if entry.is_dir() {
            found.extend(files(&entry));
        } else {
            found.push(entry);
        }
    }
    found
}

/// Returns the digests of the released files as `sha256  path`, like `sha256sum`, sorted by path.
fn sums() -> String {
    let top = top();
    let mut sums = BTreeMap::new();
    for file in ["wit/released", "tests/golden"].iter().flat_map(|folder| files(&top.join(folder))) {
        let name = file.strip_prefix(&top).unwrap().display().to_string();
        if name != "tests/golden/RELEASED" {
            let digest = Sha256::digest(fs::read(&file).unwrap());
            sums.insert(name, digest.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}")));
        }
    }
    sums.iter().fold(String::new(), |mut text, (name, digest)| {
        writeln!(text, "{digest}  {name}").unwrap();
        text
    })
}

#[test]
fn what_was_released_is_as_it_was() {
    let hint = "a released contract and its golden components never change: make a new version instead. For a new version, \
                add its lines: sha256sum $(find tests/golden/*/ wit/released -type f | LC_ALL=C sort)";
    assert_eq!(sums(), RELEASED, "{hint}");
}

#[test]
fn a_released_version_is_not_developed_further() {
    let contract = top().join("wit");
    let text = fs::read_to_string(contract.join("plugin.wit")).unwrap();
    let version = text.lines().find_map(|l| l.strip_prefix("package runner:plugin@")?.strip_suffix(';')).unwrap();
    let released = contract.join("released").join(version);
    if !released.exists() {
        return;
    }
    let read = |folder: &Path| -> BTreeMap<String, String> {
        let inside = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_file());
        inside.map(|p| (p.file_name().unwrap().display().to_string(), fs::read_to_string(&p).unwrap())).collect()
    };
    let hint = format!("wit/ says {version}, which is released: give it the next version before changing it");
    assert_eq!(read(&contract), read(&released), "{hint}");
}

/// Unpacks the golden components of a version into a folder.
fn golden(version: &Path, into: &Path) -> Vec<PluginConfig> {
    let mut configs = Vec::new();
    for packed in files(version).iter().filter(|file| file.parent() == Some(version)) {
        let name = packed.file_stem().unwrap();
        let path = into.join(name);
        let mut bytes = Vec::new();
        GzDecoder::new(fs::File::open(packed).unwrap()).read_to_end(&mut bytes).unwrap();
        fs::write(&path, bytes).unwrap();
        configs.push(PluginConfig::new(PluginSource { path, name: None }));
    }
    configs
}

#[tokio::test]
async fn what_was_built_against_a_released_contract_still_loads_and_answers() {
    for version in fs::read_dir(top().join("tests/golden")).unwrap().map(|e| e.unwrap().path()).filter(|p| p.is_dir()) {
        let folder = tempfile::tempdir().unwrap();
        let configs = golden(&version, folder.path());
        let languages: Vec<_> = configs.iter().map(|c| c.name.split('-').next().unwrap().to_owned()).collect();
        // A Python component has 6 MB, so only the first two versions have one.
        let has_python = version.ends_with("0.1.0") || version.ends_with("0.1.1");
        for language in ["rust", "js", if has_python { "python" } else { "c" }] {
            assert!(languages.iter().any(|l| l == language), "{}: no component in {language}", version.display());
        }
        let plugins = Plugins::load(configs, Loading::new(compiled_plugins(), Arc::new(NoCapabilities), Arc::new(NullSink)));
        plugins.ready().await.unwrap();

        let checks = plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await;
        assert!(!checks.is_empty());
        for answer in checks {
            assert_eq!(answer.result, Ok(Vec::new()), "{}: {}", version.display(), answer.plugin);
        }
        let close = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view(), CANDIDATE, &window(&[9; 8])).await;
        let far = plugins.evaluate(Mode::Enforce, &CallFacts::default(), &view(), CANDIDATE, &window(&[5000; 8])).await;
        assert!(!close.is_empty());
        for (close, far) in close.iter().zip(&far) {
            assert_eq!(close.result, Ok(Verdict::Approve), "{}: {}", version.display(), close.plugin);
            assert!(matches!(far.result, Ok(Verdict::Wait { .. })), "{}: {far:?}", version.display());
        }
        let told = plugins
            .notify(Mode::Enforce, &CallFacts::default(), &[Event::now(EventKind::StepStarted { step: Step::Sync })], None)
            .await;
        assert!(!told.is_empty());
        for answer in told {
            assert_eq!(answer.result, Ok(()), "{}: {}", version.display(), answer.plugin);
        }
    }
}

#[tokio::test]
async fn the_capabilities_of_0_1_1_still_link_and_answer() {
    assert_capabilities_answer("0.1.1").await;
}

#[tokio::test]
async fn the_capabilities_of_0_1_2_still_link_and_answer() {
    assert_capabilities_answer("0.1.2").await;
}

#[tokio::test]
async fn the_capabilities_of_0_1_3_still_link_and_answer() {
    assert_capabilities_answer("0.1.3").await;
}

#[tokio::test]
async fn the_capabilities_of_0_1_4_still_link_and_answer() {
    assert_capabilities_answer("0.1.4").await;
}

#[tokio::test]
async fn the_metrics_of_0_1_4_still_link_and_answer() {
    let folder = tempfile::tempdir().unwrap();
    let config = golden(&top().join("tests/golden/0.1.4/metrics"), folder.path()).remove(0);
    let plugin = StandalonePlugin::load(&config.path, None, compiled_plugins().as_deref()).unwrap();
    let case = json!({
        "name": "a metric is read",
        "settings": { "promotion": [{ "expression": "candidate.metric('fsync').quantile == 0.004" }] },
        "newcomer": { "name": "cp-4" },
        "change": { "metrics": { "fsync": { "cp-4": { "quantile": 0.004 } } } },
        "samples": { "lag": [0] },
        "expect": { "verdict": "approve" },
    });
    let case = scenario::of_bytes(Path::new("case.yaml"), case.to_string().as_bytes()).unwrap().remove(0);
    let report = scenario::play(&case, "case.yaml", &plugin, &WithoutFlags).await;
    assert!(report.passed, "{report}");
}

#[tokio::test]
async fn the_history_of_0_1_3_still_links_and_answers() {
    let folder = tempfile::tempdir().unwrap();
    let config = golden(&top().join("tests/golden/0.1.3/history"), folder.path()).remove(0);
    let plugin = StandalonePlugin::load(&config.path, None, compiled_plugins().as_deref()).unwrap();
    let rules = "package main\ndeny contains it.operation if { some it in input.history; input.change.author.user }";
    let case = json!({
        "name": "an entry is read",
        "settings": { "modules": [rules] },
        "change": { "history": [{ "ago": "10m", "operation": "remove" }] },
        "expect": { "findings": [{ "message": "remove" }] },
    });
    let case = scenario::of_bytes(Path::new("case.yaml"), case.to_string().as_bytes()).unwrap().remove(0);
    let report = scenario::play(&case, "case.yaml", &plugin, &WithoutFlags).await;
    assert!(report.passed, "{report}");
}

/// Between them, the two components import every function of every capability, and loading checks
/// the type of each.
async fn assert_capabilities_answer(version: &str) {
    let folder = tempfile::tempdir().unwrap();
    let mut configs = golden(&top().join(format!("tests/golden/{version}/capabilities")), folder.path());
    let grants = json!({
        "random": true,
        "http": [{ "hosts": ["example.invalid"] }],
        "kubernetes": [{ "apiVersion": "v1", "kind": "Node" }],
        "probes": { "memory": true },
        "etcd": { "status": true },
        "secrets": { "token": { "env": "CARGO_PKG_NAME" } },
    });
    for config in &mut configs {
        config.grants = serde_json::from_value(grants.clone()).unwrap();
        config.settings = match config.name.as_str() {
            "rust-curious" => json!({ "asks": [{ "random": 7 }, "memory", { "secret": "token" }, { "etcdGet": "/key" }] }),
            _ => json!({ "ask": [{ "memory": {} }, { "diskSpace": { "path": folder.path() } }] }),
        };
    }
    let plugins =
        Plugins::load(configs, Loading::new(compiled_plugins(), Arc::new(SystemProvider::default()), Arc::new(NullSink)));
    plugins.ready().await.unwrap();

    let answers = plugins.check(Mode::Enforce, &CallFacts::default(), &view(), &newcomer()).await;
    let findings = |name: &str| answers.iter().find(|answer| answer.plugin == name).unwrap().result.clone().unwrap();
    let messages: Vec<_> = findings("rust-curious").into_iter().map(|finding| finding.message).collect();
    assert_eq!(messages[..3], ["7", "true", &env!("CARGO_PKG_NAME").len().to_string()]);
    assert!(messages[3].starts_with("denied"), "{messages:?}");
    let codes: Vec<_> = findings("rust-prober").into_iter().map(|finding| finding.code).collect();
    assert_eq!(codes, ["answer", "denied"]);
}
