//! The registry is down.

use std::time::Duration;

use runner_core::code::Code;
use runner_harness::{Finished, SOON, Spawned, eventually};

use super::{Machine, Site};

/// The shortest time after which a watcher replaces a voter.
const REPLACEMENT_DELAY: Duration = Duration::from_secs(10 * 60);

fn find_printed<'a>(refusal: &'a Finished, start: &str) -> Vec<&'a str> {
    let mut quoted = refusal.stdout.split('`').filter_map(|text| text.strip_prefix("runner "));
    quoted.find(|command| command.starts_with(start)).unwrap_or_else(|| panic!("{refusal:#?}")).split(' ').collect()
}

/// Takes the registry down after a watcher has fetched the policy. Then a fresh node follows its refusal, and joins as a standby.
async fn add_standby_without_registry(site: &mut Site) -> (Machine, Machine) {
    let (pipeline, watching) = (site.add_machine("pipeline"), site.add_machine("watcher"));
    let pushed = site.push_version(1, Some("key.pem")).await;
    let watcher = watching.start(&["watch", "--all"]);
    pipeline.apply(&pushed, &[]).await.expect_code(0);
    watching.wait_until_ready(&pushed).await;
    watcher.kill();
    site.registry = None;

    let fresh = site.add_fresh_machine("fresh");
    let refusal = fresh.run(&["join", "--standby"]).await.expect_refusal(Code::PolicyUnusable);
    for lacked in ["trust.toml", "pager.crt, url", "--override-policy"] {
        assert!(refusal.stdout.contains(lacked), "no {lacked} in {refusal:#?}");
    }
    fresh.run(&["status", "--check"]).await.expect_code(4);
    site.copy_trust(&fresh);
    fresh.run(&["check"]).await.expect_refusal(Code::PolicyUnusable);
    fresh.run(&["check", "--override-policy", "the registry is down"]).await.expect_code(0);
    watching.run(&find_printed(&refusal, "plugin bundle")).await.expect_code(0);
    fresh.run(&find_printed(&refusal, "plugin unbundle")).await.expect_code(0);
    fresh.run(&["join", "--standby"]).await.expect_code(0);
    site.wait_for_news(1, "run-finished", "fresh").await;
    (watching, fresh)
}

async fn wait_for_promotion(site: &Site, watcher: &mut Spawned, limit: Duration) {
    watcher.event_that("the promotion", limit, |event| event["outcome"] == "joined").await;
    let voters = site.stage.list().await;
    assert!(voters.len() == 3 && voters.iter().all(|(_, is_learner)| !is_learner), "{voters:?}");
    assert!(watcher.events().iter().any(|event| event["plugin"] == "gate" && event["verdict"] == "approve"));
}

#[tokio::test]
async fn a_fresh_node_follows_its_refusal_and_a_restarted_watcher_obeys_the_policy() {
    let mut site = Site::start(3).await;
    let (watching, fresh) = Box::pin(add_standby_without_registry(&mut site)).await;
    let mut watcher = watching.start(&["watch", "--all"]);
    site.stage.cluster.kill(2);
    site.wait_for_news(1, "voter-lost", "m3").await;
    fresh.run(&["remove", "m3", "--yes"]).await.expect_code(0);
    wait_for_promotion(&site, &mut watcher, SOON).await;
}

#[tokio::test]
#[ignore = "waits ten minutes: cargo xtask test -p runner-e2e --test supply by_itself -- --ignored"]
async fn a_restarted_watcher_replaces_a_dead_voter_by_itself() {
    let mut site = Site::start(3).await;
    let (watching, _fresh) = Box::pin(add_standby_without_registry(&mut site)).await;
    let mut watcher = watching.start(&["watch", "--all", "--replace-lost=10m"]);
    site.stage.cluster.kill(2);
    wait_for_promotion(&site, &mut watcher, REPLACEMENT_DELAY + SOON).await;
}

#[tokio::test]
async fn a_waiting_join_keeps_the_earlier_version_until_it_has_the_next_one() {
    let mut site = Site::start(1).await;
    let (pipeline, joining) = (site.add_machine("pipeline"), site.add_machine("joining"));
    let hold = site.write_text(1) + "  - {source: 'builtin:cel-rules', settings: {promotion: [{expression: 'false'}]}}\n";
    let first = site.push(&hold, "steady-sync", "policies/prod:1", Some("key.pem")).await;
    let second = site.push_version(2, Some("key.pem")).await;
    let reference = second["reference"].as_str().unwrap();
    pipeline.apply(&first, &[]).await.expect_code(0);
    pipeline.run(&["policy", "pull", reference]).await.expect_code(0);
    let mut join = joining.start(&["join"]);
    join.event_that("the wait", SOON, |event| event["verdict"] == "wait").await;

    site.registry = None;
    let by_tag = pipeline.apply(&second, &[]).await.expect_code(13);
    assert!(by_tag.stderr.contains(reference), "{by_tag:?}");
    pipeline.run(&["policy", "apply", reference, "--yes"]).await.expect_code(0);
    eventually("a wait under the earlier version", SOON, async || {
        let events = join.events();
        let mut later = events.iter().skip_while(|event| event["code"] != "policy-changed");
        if later.any(|event| event["verdict"] == "wait") { Ok(()) } else { Err(format!("{events:#?}")) }
    })
    .await;

    pipeline.run(&["plugin", "bundle", "next.tar.gz", "--policy", reference]).await.expect_code(0);
    joining.run(&["plugin", "unbundle", "next.tar.gz"]).await.expect_code(0);
    join.finish(SOON).await.expect_code(0);
    site.wait_for_news(2, "run-finished", "joining").await;
}
