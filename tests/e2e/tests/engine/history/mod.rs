//! `runner runs` and `runner report`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{Finished, SOON, Scratch, Spawned, Stage, Tls, newest, repository, runner_bin};
use serde_json::{Value, json};

mod browser;

async fn run_in(state_dir: &Path, args: &[&str]) -> Finished {
    let mut command = Command::new(runner_bin());
    command.args(args).arg("--state-dir").arg(state_dir).current_dir(state_dir);
    Spawned::start(command).finish(SOON).await
}

async fn list_runs(state_dir: &Path) -> Vec<Value> {
    serde_json::from_str(&run_in(state_dir, &["runs", "--output=json"]).await.expect_code(0).stdout).unwrap()
}

async fn render_page(state_dir: &Path, run: &Value) -> String {
    run_in(state_dir, &["report", run.as_str().unwrap(), "--to=-"]).await.expect_code(0).stdout
}

/// Returns the words of a part of the page, without its tags.
fn read_section(page: &str, id: &str) -> String {
    let section = page.split_once(&format!("<section id=\"{id}\">")).unwrap_or_else(|| panic!("no {id}: {page}")).1;
    let pieces = section.split_once("</section>").unwrap().0.split('<').filter_map(|piece| Some(piece.split_once('>')?.1));
    pieces.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

fn list_folder(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
}

/// Returns a record with every part, whose texts are all this one.
fn build_record(text: &str) -> Value {
    let at = "2026-03-14T09:26:53Z";
    let later = "2026-03-14T09:26:55Z";
    let member = |id: &str| json!({ "id": format!("{id}{text}"), "name": text, "peerUrls": [text], "learner": false });
    let step = |name: &str| json!({ "name": name, "started": at, "state": text, "summary": text, "error": text });
    let finding = |source: &str, code: &str| json!({ "source": source, "severity": text, "code": code, "message": text, "remedy": text, "member": text });
    let mut waived = finding(text, text);
    waived["waived"] = json!(text);
    let verdict = json!({ "verdict": text, "would": text, "reason": text, "times": 2, "first": at, "last": later });
    json!({
        "recordVersion": 1, "run": text, "operation": text, "member": text, "started": at, "durationMs": u64::MAX,
        "outcome": text, "message": text, "hints": [text], "initiator": text, "labels": { text: text },
        "membersBefore": [member("1")], "membersAfter": [member("2")], "steps": [step(text), step("sync")],
        "undo": [{ "step": text, "started": later, "state": "failed", "durationMs": u64::MAX, "remedy": text }],
        "waits": [{ "step": text, "reason": text, "first": at }],
        "findings": [waived, finding("runner", "emergency-override")],
        "gate": { "maxLag": 0, "stabilityMs": 0 },
        "lagSamples": [{ "at": at, "lag": u64::MAX }, { "at": later, "lag": 0 }],
        "plugins": { text: { "digest": text, "verdicts": [verdict] } },
    })
}

async fn render_record(text: &str) -> String {
    let scratch = Scratch::new();
    scratch.write("member/run-1.json", build_record(text).to_string());
    run_in(scratch.path(), &["report", "--to=-"]).await.expect_code(0).stdout
}

#[tokio::test]
async fn a_killed_join_its_undo_a_join_and_a_removal_are_listed_and_reported() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let node = &stage.node;
    let state_dir = &node.state_dir;
    let mut command = stage.command();
    command.args(["--label=ticket=CHG-7", "--etcd-arg=--cors=https://s3cret.example:443", "--stability=10m"]);
    let mut join = Spawned::start(command);
    join.event("step-started", "sync", SOON).await;
    assert_eq!(list_runs(state_dir).await[0]["running"], true);
    join.kill();

    let killed = list_runs(state_dir).await.remove(0);
    assert_eq!((&killed["unfinished"], &killed["running"], &killed["outcome"]), (&json!(true), &json!(false), &Value::Null));
    let page = render_page(state_dir, &killed["run"]).await;
    assert!(page.contains("left no readable record") && page.contains("CHG-7") && !page.contains("s3cret"), "{page}");
    node.rollback().finish(SOON).await.expect_code(0);

    stage.joined_with(&["--label=ticket=CHG-8"]).await.expect_code(0);
    let mut remove = node.command("remove");
    remove.args(["new", "--yes"]);
    Spawned::start(remove).finish(SOON).await.expect_code(0);

    let runs = list_runs(state_dir).await;
    let rows: Vec<Value> = runs.iter().map(|run| json!([run["operation"], run["member"], run["outcome"]])).collect();
    let expected =
        json!([["rollback", "new", "rolled-back-on-request"], ["join", "new", "joined"], ["remove", "new", "removed"]]);
    assert_eq!(json!(rows), expected);

    let joined = render_page(state_dir, &runs[1]["run"]).await;
    assert!(read_section(&joined, "members").ends_with("– voter added Voters 1 2"), "{joined}");
    assert!(read_section(&joined, "lag").contains("gate: 50") && joined.contains("<polyline") && joined.contains("CHG-8"));
    let removed = render_page(state_dir, &runs[2]["run"]).await;
    assert!(read_section(&removed, "members").ends_with("voter – removed Voters 2 1"), "{removed}");
}

#[tokio::test]
async fn the_runs_of_every_release_are_listed_and_reported() {
    let scratch = Scratch::new();
    let releases = list_folder(&repository().join("tests/released"));
    let mut folders: Vec<PathBuf> = releases.iter().flat_map(|release| list_folder(&release.join("runs"))).collect();
    folders.retain(|folder| folder.join("journal").exists());
    for (index, folder) in folders.iter().enumerate() {
        scratch.write(format!("{index}/journal"), fs::read(folder.join("journal")).unwrap());
        if let Ok(record) = fs::read(folder.join("record.json")) {
            scratch.write(format!("{index}/run-1.json"), record);
        }
    }

    let runs = list_runs(scratch.path()).await;
    assert_eq!(runs.len(), folders.len());
    for operation in ["init", "join", "replace"] {
        assert!(runs.iter().any(|run| run["operation"] == operation), "{operation}: {runs:?}");
    }
    for run in runs {
        let page = render_page(scratch.path(), &run["run"]).await;
        assert!(read_section(&page, "members").contains(" voter "), "{page}");
        assert_eq!(page.contains("<h2>Timeline"), run["record"].is_string(), "{page}");
    }
}

#[tokio::test]
async fn bad_files_are_warnings_and_bad_requests_are_refused() {
    let scratch = Scratch::new();
    let folder = scratch.path();
    for id in ["ab1", "ab2"] {
        scratch.write(format!("promotions/run-{id}.json"), build_record(id).to_string());
    }
    scratch.write("m/run-cut.json", "{\"recordVersion\": 1,");
    scratch.write("m/run-later.json", "{\"recordVersion\": 2}");
    scratch.write("m/journal", "no checksum\n");
    fs::File::create(scratch.join("m/run-huge.json")).unwrap().set_len(4 << 30).unwrap();

    let listed = run_in(folder, &["runs"]).await.expect_code(0);
    assert_eq!(listed.stdout.lines().count(), 3, "{}", listed.stdout);
    for cause in ["run-cut.json: it is damaged", "a later runner", "damaged in line 1", "4.0 GiB; the limit is 16.0 MiB"] {
        assert!(listed.stderr.contains(cause), "{}", listed.stderr);
    }

    for (args, cause) in [
        (["report", "ab"], "the ids of 2 runs begin with"),
        (["report", "c"], "no run's id begins with"),
        (["report", "--to=promotions/run-ab1.json"], "is not the report of a run"),
    ] {
        let refused = run_in(folder, &args).await.expect_code(2);
        assert!(refused.stderr.contains(cause), "{}", refused.stderr);
    }
    for _ in 0..2 {
        run_in(folder, &["report"]).await.expect_code(0);
    }
    assert!(scratch.join("report-ab2.html").exists());
}

#[tokio::test]
async fn texts_stay_texts_and_secrets_are_hidden() {
    let plain = render_record("plain").await;
    let page =
        render_record("\"><b>\u{202e}\u{1b}[2J\0& --plugin-settings='p={\"k\": \"s3cret\"}' https://u:s3cret@h").await;
    assert_eq!(page.matches('<').count(), plain.matches('<').count());
    assert!(page.contains("&quot;&gt;&lt;b&gt;&lt;U+202E&gt;&amp; --plugin-settings=&lt;hidden&gt;"), "{page}");
    assert!(!page.contains(['\u{202e}', '\u{1b}', '\0']) && !page.contains("s3cret"), "{page}");
}
