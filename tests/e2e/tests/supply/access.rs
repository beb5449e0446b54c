//! Tests with registries as people run them: busy, mirrored, self-signed, with a login per team.

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};

use runner_harness::{Registry, Scratch, Tls};
use serde_json::{Value, json};

use crate::registries::{CONFIG, Fake, artifact, descriptor, files, ok, pull, serving, status};
use crate::store::{Place, copy_tree};

#[tokio::test]
async fn a_busy_registry_and_its_token_service_are_asked_again() {
    for (code, delay) in [(429, "1"), (503, "Thu, 01 Jan 2015 00:00:00 GMT"), (502, "")] {
        let is_first = |requests: &AtomicUsize| requests.fetch_add(1, Ordering::SeqCst) == 0;
        let busy = move || status(code, "Retry-After", delay);
        let requests = AtomicUsize::new(0);
        let tokens = Fake::start(move |_| if is_first(&requests) { busy() } else { ok(r#"{"token":"t"}"#) }).await;
        let challenge = format!(r#"Bearer realm="http://{}/""#, tokens.host);
        let (config, manifest) = artifact();
        let requests = AtomicUsize::new(0);
        let registry = Fake::start(move |request| match request.authorization {
            None => status(401, "WWW-Authenticate", &challenge),
            Some(_) if is_first(&requests) => busy(),
            Some(_) => files(&config, &manifest)[request.path.trim_start_matches("/v2/a/")].clone(),
        })
        .await;
        pull(&Scratch::new(), &[&registry.host], &format!("oci://{}/a:1", registry.host), &[]).await.expect_code(0);
    }
}

#[tokio::test]
async fn a_registry_that_stays_busy_counts_as_unreachable() {
    for (code, delay, requests) in
        [(429, "0", 5), (500, "0", 5), (429, "3600", 1), (503, "Fri, 01 Jan 2100 00:00:00 GMT", 1)]
    {
        let registry = Fake::start(move |_| status(code, "Retry-After", delay)).await;
        let ended = pull(&Scratch::new(), &[], &format!("oci://{}/a:1", registry.host), &[]).await.expect_code(13);
        assert!(ended.stderr.contains(&format!("answers {code}")), "{}", ended.stderr);
        assert!(ended.stderr.contains("hint: try again later"), "{}", ended.stderr);
        assert_eq!(registry.seen().len(), requests);
    }
}

#[tokio::test]
async fn a_configuration_needs_no_creation_time() {
    let (config, mut manifest) = artifact();
    let mut config: Value = serde_json::from_slice(&config).unwrap();
    config.as_object_mut().unwrap().remove("created");
    let config = config.to_string().into_bytes();
    manifest["config"] = descriptor(CONFIG, &config);
    let registry = serving(files(&config, &manifest)).await;
    pull(&Scratch::new(), &[], &format!("oci://{}/a:1", registry.host), &[]).await.expect_code(0);
}

#[tokio::test]
async fn the_login_with_the_longest_matching_path_is_sent() {
    let place = Place::new();
    let registry = Fake::start(|_| status(401, "WWW-Authenticate", "Basic")).await;
    let host = &registry.host;
    let logins = [("", "dTph"), ("/team", "dTpi"), ("/team/own", "dTpj")];
    let auths: Value = logins.iter().map(|(path, auth)| (format!("{host}{path}"), json!({ "auth": auth }))).collect();
    fs::create_dir_all(place.path(".config/containers")).unwrap();
    fs::write(place.path(".config/containers/auth.json"), json!({ "auths": auths }).to_string()).unwrap();

    for (repository, auth) in [("teams/p", "dTph"), ("team/p", "dTpi"), ("team/own", "dTpj"), ("team/own/a/b", "dTpj")] {
        place.refused(&["plugin", "pull", &format!("oci://{host}/{repository}:1"), "--plain-http"]).await;
        assert_eq!(registry.seen().pop().unwrap().authorization, Some(format!("Basic {auth}")), "{repository}");
    }
}

#[tokio::test]
async fn an_update_remembers_the_origin_of_a_mirror() {
    let place = Place::new();
    let scratch = Scratch::new();
    let origin = Registry::start(&scratch, "origin", Tls::Off, false).await;
    let mirror = Registry::start(&scratch, "mirror", Tls::Off, false).await;
    let push = async |guest: &str, target: &str| {
        let file = place.copy(guest, "gate.wasm");
        place.done(&["plugin", "push", &file, target, "--plain-http", "--sign-key", "key.pem"]).await;
    };
    push("c-caught-up", &origin.reference("gate:1")).await;
    copy_tree(&origin.storage, &mirror.storage);
    let source = mirror.reference("gate:1");
    let signed_as = format!("{}/gate", origin.host);
    place.done(&["plugin", "add", &source, "--plain-http", "--key", "key.pub", "--signed-as", &signed_as]).await;

    let update = ["plugin", "update", "gate", "--plain-http", "--yes"];
    assert!(place.done(&update).await.stdout.contains("has not changed"));
    // A signature for the mirror's own name counts too.
    push("steady-sync", &source).await;
    assert!(place.done(&update).await.stdout.contains("gate is accepted"));
}

#[tokio::test]
async fn a_self_signed_certificate_can_be_the_registry_ca() {
    let place = Place::new();
    let scratch = Scratch::new();
    let registry = Registry::start_self_signed(&scratch, "registry").await;
    let source = registry.reference("gate:1");
    let pull = ["plugin", "pull", &source, "--registry-ca", registry.ca.as_ref().unwrap().to_str().unwrap()];
    assert!(place.refused(&pull).await.contains("is not in the registry"));

    let untrusted = place.runner(&pull[..3]).await.expect_code(13).stderr;
    assert!(untrusted.contains("certificate is not trusted") && !untrusted.contains("OtherError"), "{untrusted}");
}
