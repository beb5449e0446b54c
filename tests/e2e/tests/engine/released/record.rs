//! Records the fixtures of a release with its binary. `tests/released/record.sh` runs these.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use runner_harness::released::{SiteValues, copy_into, list, read, release_folder, write_private};
use runner_harness::{Registry, SOON, Scratch, Tls, eventually, repository};

use super::events::take_snapshots;
use super::files::run_in;
use super::keys::{copy_policies, read_digests, write_keys};
use super::other_tools::{LAUNCHERS, recover_other_tools_member};
use super::records::make_changes;
use super::recoveries::{STATE_FOLDER, find_journal, lose_quorum, read_json, save_snapshot};
use super::signed::publish_and_apply;
use super::site::Site;
use super::stored::fill_cluster;

/// Copies what runner has written on the site, unchanged.
fn save_run(site: &Site, name: &str, mut values: SiteValues) {
    let folder = release_folder().join("runs").join(name);
    let state = site.path("state/new");
    for file in if state.exists() { list(&state) } else { Vec::new() } {
        let saved_as = match file.file_name().unwrap().to_str().unwrap() {
            "journal" => "journal",
            name if name.starts_with("run-") => "record.json",
            name if name.starts_with("decisions-") => "decisions.jsonl",
            name if name.starts_with("settings-") => name,
            _ => continue,
        };
        write_private(&folder.join(saved_as), read(&file));
    }
    for file in site.launcher_files() {
        copy_into(&file, &folder);
    }

    let member = site.stage.node.records().iter().find_map(|record| record["memberId"].as_str().map(str::to_owned));
    values.extend(member.map(|id| ("memberId".to_owned(), id)));
    write_private(&folder.join("site.json"), format!("{:#}\n", serde_json::json!(values)));
}

async fn record_run(name: &str, launcher: &'static str, subcommand: &str, args: &[&str]) {
    let site = Site::start(launcher).await;
    let values = site.values().await;
    site.run(subcommand, args).await;
    save_run(&site, name, values);
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn joins() {
    record_run("join-process", "process", "join", &[]).await;
    for launcher in ["systemd", "static-pod"] {
        record_run(&format!("join-{launcher}"), launcher, "join", &[]).await;
        let first = Site::init(launcher).await;
        save_run(&first, &format!("init-{launcher}"), first.values().await);
    }

    let site = Site::start("process").await;
    let mut join = site.spawn("join", &["--stability=10m"]);
    join.event("step-started", "sync", SOON).await;
    join.kill();
    let values = site.values().await;
    site.run("rollback", &[]).await;
    save_run(&site, "rollback", values);
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn plugins() {
    let site = Site::start("process").await;
    let scratch = &site.stage.cluster.scratch;
    let golden = File::open(repository().join("tests/golden/0.1.0/rust-version-window.wasm.gz")).unwrap();
    std::io::copy(&mut GzDecoder::new(golden), &mut File::create(scratch.join("gate.wasm")).unwrap()).unwrap();
    for key in ["key.pem", "key.pub"] {
        copy_into(&repository().join("tests/e2e/tests/supply/keys").join(key), scratch.path());
    }
    let registry = Registry::start(scratch, "registry", Tls::Off, false).await;
    let reference = registry.reference("plugins/gate:1.0");
    let head = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: released}";
    let policy = scratch.write("policy.yaml", format!("{head}\nspec:\n  plugins:\n  - source: {reference}\n"));

    run_in(scratch.path(), &["plugin", "push", "gate.wasm", &reference, "--plain-http", "--sign-key=key.pem"]).await;
    run_in(scratch.path(), &["plugin", "add", &reference, "--plain-http", "--key=key.pub"]).await;
    run_in(scratch.path(), &["plugin", "bundle", "bundle.tar.gz", "--policy=policy.yaml"]).await;
    let listed = run_in(scratch.path(), &["plugin", "list", "--output=json"]).await;
    let store = scratch.join("store");
    site.run("join", &["--plugins", policy.to_str().unwrap()]).await;

    let folder = release_folder().join("plugins");
    for file in list(&store) {
        copy_into(&file, &folder.join("store"));
    }
    for file in ["bundle.tar.gz", "key.pub"] {
        copy_into(&scratch.join(file), &folder);
    }
    fs::write(folder.join("list.json"), listed.stdout).unwrap();
    save_run(&site, "policy", site.values().await);
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn standbys_and_replacements() {
    record_run("standby", "process", "join", &["--standby"]).await;
    record_run("replace", "process", "replace", &["m1", "--yes"]).await;

    // A member that does not run leaves before the new one is added.
    let site = Site::start("process").await;
    let learner = etcd_client::MemberAddOptions::new().with_is_learner();
    let mut client = site.stage.cluster.client().await;
    let added = client.member_add([site.stage.another("old").peer_url()], Some(learner)).await.unwrap();
    site.run("replace", &[&format!("{:x}", added.member().unwrap().id()), "--yes"]).await;
    save_run(&site, "replace-first", site.values().await);
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn events() {
    let folder = release_folder();
    for (name, snapshot) in take_snapshots().await {
        write_private(&folder.join(format!("events/{name}.json")), format!("{snapshot:#}\n"));
    }
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn changes() {
    let site = Site::start("process").await;
    for (name, file) in make_changes(&site).await {
        write_private(&release_folder().join("runs").join(name).join("record.json"), read(&file));
    }
}

/// Copies the journal of the site's recovery, which must be in this phase. Returns the fixture's folder.
async fn save_recovery(site: &Site, name: &str, phase: &str) -> PathBuf {
    let folder = release_folder().join("recoveries").join(name);
    let journal = find_journal(site);
    assert_eq!(read_json(&journal)["phase"], phase, "the kill came too late; record again");
    write_private(&folder.join("recovery.json"), read(&journal));
    write_private(&folder.join("site.json"), format!("{:#}\n", serde_json::json!(site.values().await)));
    let kept_manifest = site.path(STATE_FOLDER).join("recovery/etcd.yaml");
    if kept_manifest.exists() {
        copy_into(&kept_manifest, &folder);
    }
    folder
}

fn save_old_data_path(site: &Site, folder: &Path) {
    let path = read_json(&find_journal(site))["oldData"][0].as_str().unwrap().to_owned();
    write_private(&folder.join("old-data.txt"), path + "\n");
}

async fn kill_recovery_at(site: &Site, step: &str, args: &[String]) {
    let args: Vec<&str> = args.iter().map(String::as_str).chain(["--yes"]).collect();
    let recovery = site.spawn("recover", &args);
    eventually(step, SOON, async || Some(recovery.stderr()).filter(|text| text.contains(step)).ok_or("not yet")).await;
    recovery.kill();
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn recoveries() {
    let without_etcdutl = ["--bump-revision=0".to_owned()];
    for launcher in ["process", "systemd", "static-pod"] {
        let site = lose_quorum(launcher).await;
        kill_recovery_at(&site, "found:", &without_etcdutl).await;
        save_recovery(&site, &format!("preparing-{launcher}"), "preparing").await;
    }

    let site = lose_quorum("process").await;
    kill_recovery_at(&site, "found:", &save_snapshot(&site).await).await;
    save_recovery(&site, "preparing-snapshot", "preparing").await;

    let site = lose_quorum("process").await;
    kill_recovery_at(&site, "found:", &without_etcdutl).await;
    site.run("rollback", &[]).await;
    save_recovery(&site, "rolled-back", "rolled-back").await;

    let site = lose_quorum("process").await;
    kill_recovery_at(&site, "start:", &without_etcdutl).await;
    let folder = save_recovery(&site, "exchanging", "exchanging").await;
    site.run("resume", &[]).await;
    save_old_data_path(&site, &folder);

    let site = lose_quorum("process").await;
    let recovered = site.run("recover", &["--yes", "--bump-revision=0"]).await;
    let folder = save_recovery(&site, "recovered", "recovered").await;
    save_old_data_path(&site, &folder);
    write_private(&folder.join("output.json"), recovered.stdout);
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn keys() {
    let folder = release_folder();
    write_private(&folder.join("digests.json"), format!("{:#}\n", serde_json::json!(read_digests(&folder).await)));
    write_private(&folder.join("keys.json"), format!("{:#}\n", serde_json::json!(write_keys(&folder).await)));
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn other_tools() {
    for launcher in LAUNCHERS {
        let (site, folder) =
            (recover_other_tools_member(launcher).await, release_folder().join("other-tools").join(launcher));
        copy_into(&site.path(STATE_FOLDER).join("journal"), &folder);
        write_private(&folder.join("recovery.json"), read(&find_journal(&site)));
        write_private(&folder.join("site.json"), format!("{:#}\n", serde_json::json!(site.values().await)));
        let record = site.stage.node.records().into_iter().find(|record| record["operation"] == "recover").unwrap();
        write_private(&folder.join("record.json"), format!("{record:#}\n"));
    }
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn cluster() {
    let folder = release_folder();
    for (name, content) in fill_cluster(&folder).await {
        write_private(&folder.join("cluster").join(name), content);
    }
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn large_settings() {
    let site = Site::start("process").await;
    let names: Vec<_> = (0..3000).map(|number| format!("node-{number:04}")).chain(["new".to_owned()]).collect();
    let rules = "package etcd\nreject contains \"unknown node\" if not input.candidate.name in data.names";
    let settings = serde_json::json!({ "modules": [rules], "data": { "names": names } });
    site.run("join", &["--plugins=builtin:rego", &format!("--plugin-settings=rego={settings}")]).await;
    save_run(&site, "large-settings", site.values().await);
    // A recording has the settings once more, and another run has pinned its format.
    fs::remove_file(release_folder().join("runs/large-settings/decisions.jsonl")).unwrap();
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn bundles() {
    let (folder, scratch) = (release_folder(), Scratch::new());
    copy_policies(&folder, &scratch);
    for policy in ["rego.yaml", "component.yaml"] {
        let bundle = format!("{policy}.tar.gz");
        run_in(scratch.path(), &["plugin", "bundle", &bundle, "--policy", policy]).await;
        copy_into(&scratch.join(bundle), &folder.join("bundles"));
    }
}

#[tokio::test]
#[ignore = "tests/released/record.sh"]
async fn signed_policy() {
    publish_and_apply(&release_folder().join("signed-policy")).await;
}
