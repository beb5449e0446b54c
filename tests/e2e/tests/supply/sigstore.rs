//! Tests of cosign 3's signatures, with what `cosign3/sign.sh` makes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{Registry, SOON, Scratch, Spawned, Tls};
use runner_supply::Digest;
use serde_json::{Value, json};

use crate::registries::{Answer, ok, pull, serving, status};
use crate::store::Place;

fn locate(fixture: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/supply/cosign3").join(fixture)
}

fn read(fixture: &str) -> Vec<u8> {
    fs::read(locate(fixture)).unwrap()
}

fn read_component() -> Vec<u8> {
    let packed = File::open(locate("../../../../golden/0.1.1/c-caught-up.wasm.gz")).unwrap();
    let mut component = Vec::new();
    flate2::read::GzDecoder::new(packed).read_to_end(&mut component).unwrap();
    component
}

fn prepare_node() -> Place {
    let place = Place::new();
    for key in ["signer.pub", "attester.pub"] {
        fs::write(place.path(key), read(key)).unwrap();
    }
    place
}

/// The recorded repository, without a list of referrers.
struct Repository {
    files: BTreeMap<String, Answer>,
    api: String,
    tag: String,
}

impl Repository {
    /// `padding` is appended to the plugin's manifest, which then is not the signed one.
    fn load(padding: &str) -> Self {
        let mut files = BTreeMap::new();
        let blobs = fs::read_dir(locate("layout/blobs/sha256")).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
        for blob in blobs.chain([read_component()]) {
            files.insert(format!("manifests/{}", Digest::of(&blob)), ok(blob.clone()));
            files.insert(format!("blobs/{}", Digest::of(&blob)), ok(blob));
        }
        let index: Value = serde_json::from_slice(&read("layout/index.json")).unwrap();
        let signed = index["manifests"][0]["digest"].as_str().unwrap();
        let manifest = [&files[&format!("blobs/{signed}")].body, padding.as_bytes()].concat();
        let digest = Digest::of(&manifest);
        files.insert("manifests/1".to_owned(), ok(manifest));
        Self { files, api: format!("referrers/{digest}"), tag: format!("manifests/sha256-{}", digest.hex()) }
    }
}

/// Accepts a plugin, and carries it to a node without a network.
async fn accept_and_carry(place: &Place, source: &str) {
    let add = |key| ["plugin", "add", source, "--name", "gate", "--plain-http", "--key", key];
    assert!(place.refused(&add("key.pub")).await.contains("made with another key"));
    place.done(&add("signer.pub")).await;
    place.done(&["plugin", "verify"]).await;
    assert!(place.done(&["plugin", "update", "gate", "--plain-http"]).await.stdout.contains("has not changed"));
    place.done(&["plugin", "bundle", "all.tar.gz"]).await;
    place.done(&["plugin", "remove", "gate"]).await;

    let node = Place::new();
    let archive = place.path("all.tar.gz");
    assert!(node.refused(&["plugin", "unbundle", &archive, "--key", "key.pub"]).await.contains("no valid signature"));
    node.done(&["plugin", "unbundle", &archive, "--key", &place.path("signer.pub")]).await;
    assert!(node.done(&["plugin", "verify"]).await.stdout.contains("good  gate"));
}

#[tokio::test]
async fn a_signature_in_a_registry_verifies_in_the_store_and_in_an_archive() {
    let Repository { mut files, tag, .. } = Repository::load("");
    files.insert(tag, ok(read("referrers.json")));
    let registry = serving(files).await;
    accept_and_carry(&prepare_node(), &format!("oci://{}/a:1", registry.host)).await;
}

#[tokio::test]
async fn a_signature_is_found_however_the_registry_lists_it() {
    let scratch = Scratch::new();
    let Repository { files, api, tag } = Repository::load("");
    let list = String::from_utf8(read("referrers.json")).unwrap();
    let typed = list.replace("vnd.oci.empty.v1+json", "vnd.dev.sigstore.bundle.v0.3+json");
    let deleted = json!({ "manifests": [{ "digest": Digest::of(b"deleted") }] }).to_string();
    let first_page = Answer { body: deleted.into(), ..status(200, "Link", r#"</v2/a/page?n=2>; rel="next""#) };
    let key = locate("signer.pub").display().to_string();
    for (of_api, path, of_path) in [
        (ok(typed.clone()), format!("{tag}.sig"), "damaged"),
        (first_page, "page?n=2".to_owned(), &typed),
        (ok(r#"{"manifests":[]}"#), tag.clone(), &list),
        (ok("<html>"), tag.clone(), &list),
        (Answer { status: 403, ..ok("") }, tag.clone(), &list),
        (Answer { status: 405, ..ok("") }, tag.clone(), &list),
    ] {
        let mut files = files.clone();
        files.extend([(api.clone(), of_api), (path, ok(of_path))]);
        let registry = serving(files).await;
        pull(&scratch, &[], &format!("oci://{}/a:1", registry.host), &["--key", &key]).await.expect_code(0);
    }
}

#[tokio::test]
async fn attestations_and_signatures_of_other_manifests_are_refused() {
    let place = prepare_node();
    for (padding, key, reason) in [("", "attester.pub", "is not a signature"), (" ", "signer.pub", "for another manifest")] {
        let Repository { mut files, api, .. } = Repository::load(padding);
        files.insert(api, ok(read("referrers.json")));
        let registry = serving(files).await;
        let source = format!("oci://{}/a:1", registry.host);
        let error = place.refused(&["plugin", "add", &source, "--plain-http", "--key", key]).await;
        assert!(error.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn a_bundle_beside_a_file_verifies_under_each_usual_name() {
    let place = prepare_node();
    let bundle = read("gate.wasm.sigstore.json");
    let add = ["plugin", "add", "gate.wasm", "--key", "signer.pub"];
    fs::write(place.path("gate.wasm.sig"), &bundle).unwrap();
    fs::write(place.path("gate.wasm"), "changed").unwrap();
    assert!(place.refused(&add).await.contains("for other content"));
    fs::write(place.path("gate.wasm"), read_component()).unwrap();
    accept_and_carry(&place, "gate.wasm").await;

    for extension in ["sig", "sigstore.json", "sigstore", "bundle"] {
        let file = place.path(&format!("gate.wasm.{extension}"));
        fs::write(&file, &bundle).unwrap();
        place.done(&add).await;
        fs::write(&file, &bundle[..100]).unwrap();
        assert!(place.refused(&add).await.contains("the Sigstore bundle is damaged"));
    }
}

#[tokio::test]
#[ignore = "cargo xtask cosign"]
async fn what_the_real_cosign_signs_verifies_also_after_oras_copies_it() {
    let place = Place::new();
    let scratch = Scratch::new();
    let origin = Registry::start(&scratch, "origin", Tls::Off, false).await;
    let mirror = Registry::start(&scratch, "mirror", Tls::Off, false).await;
    let run = async |program: &str, args: &[&str]| {
        let mut command = Command::new(program);
        command.args(args).current_dir(place.path("")).env_clear();
        command.env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", scratch.path());
        Spawned::start(command).finish(SOON).await.expect_code(0);
    };

    let repository = format!("{}/plugins/gate", origin.host);
    let copy = format!("{}/copies/gate:1", mirror.host);
    fs::write(place.path("gate.wasm"), read_component()).unwrap();
    run("sh", &[locate("sign.sh").to_str().unwrap(), &repository]).await;
    run("oras", &["cp", "-r", "--from-plain-http", "--to-plain-http", &format!("{repository}:1"), &copy]).await;

    accept_and_carry(&place, "gate.wasm").await;
    for source in [format!("oci://{repository}:1"), format!("oci://{copy}")] {
        accept_and_carry(&place, &source).await;
        let error = place.refused(&["plugin", "add", &source, "--plain-http", "--key", "attester.pub"]).await;
        assert!(error.contains("is not a signature"), "{error}");
    }
}
