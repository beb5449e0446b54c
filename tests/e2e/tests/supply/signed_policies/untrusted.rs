//! Keys that were written into etcd by hand, and artifacts that a node must not obey.

use std::net::TcpListener;

use runner_core::code::Code;
use runner_harness::{SOON, Spawned, guest};
use serde_json::{Value, json};

use super::{KEY, Site, count_files, read_json};

fn write_key(pushed: &Value, text: &str) -> Value {
    json!({"version": 2, "name": "prod", "digest": pushed["policy"]["digest"], "text": text, "artifact": pushed["reference"]})
}

#[tokio::test]
async fn no_key_gets_a_file_a_secret_a_compilation_or_a_request_from_a_node() {
    let site = Site::start(1).await;
    let push = async |text: &str, target: &str, key| write_key(&site.push(text, "steady-sync", target, key).await, text);
    let good = push(&site.write_text(1), "policies/prod:1", Some("key.pem")).await;
    let with_field = |field: &str, value: &str| {
        let mut key = good.clone();
        key[field] = json!(value);
        key
    };

    let other_registry = TcpListener::bind("127.0.0.1:0").unwrap();
    other_registry.set_nonblocking(true).unwrap();
    let elsewhere =
        good["artifact"].as_str().unwrap().replace(&site.host, &other_registry.local_addr().unwrap().to_string());
    let author = site.add_machine("author");
    let (component, target) = (guest("steady-sync"), site.name_reference("policies/plugin:1"));
    let push_plugin = ["plugin", "push", component.to_str().unwrap(), &target, "--plain-http", "--sign-key=key.pem"];
    let plugin = read_json(&author.run(&push_plugin).await.expect_code(0));
    let edit = |old: &str, new: &str| site.write_text(1).replace(old, new);

    // The last value says whether the trusted key has signed the artifact, which the node may then keep.
    let cases = [
        ("unsigned", push(&site.write_text(2), "policies/prod:2", None).await, false),
        ("signer", push(&site.write_text(3), "policies/prod:3", Some("other.pem")).await, false),
        ("repository", push(&site.write_text(4), "other/prod:4", Some("key.pem")).await, false),
        ("registry", with_field("artifact", &elsewhere), false),
        ("tag", with_field("artifact", &site.name_reference("policies/prod:1")), false),
        ("plugin", with_field("artifact", plugin["reference"].as_str().unwrap()), false),
        ("path", with_field("text", &edit("{file: url}", "{file: /etc/hostname}")), false),
        ("text", with_field("text", &site.write_text(5)), true),
        (
            "host",
            push(&edit("hosts: [127.0.0.1]", "hosts: [127.0.0.1, example.com]"), "policies/prod:6", Some("key.pem")).await,
            true,
        ),
        ("secret", push(&edit("{file: url}", "{file: private}"), "policies/prod:7", Some("key.pem")).await, true),
    ];
    let mut client = site.stage.cluster.client().await;
    for (name, key, is_signed) in cases {
        client.put(KEY, key.to_string(), None).await.unwrap();
        let machine = site.add_machine(name);
        machine.write("secrets/private", &format!("https://127.0.0.1:{}/private", site.pager.port));
        let mut command = machine.make_command(&["join"]);
        command.env("RUNNER_CACHE_DIR", machine.folder.join("cache"));
        let refused = Spawned::start(command).finish(SOON).await.expect_refusal(Code::PolicyUnusable);

        assert!(refused.events_of("plugin-loaded").is_empty(), "{name}: {refused:#?}");
        assert_eq!(count_files(&machine.folder.join("cache/plugins")), 0, "{name}");
        assert!(is_signed || count_files(&machine.folder.join("store")) == 0, "{name}");
        // `apply` refuses to write what a node would refuse.
        if !["tag", "path", "text"].contains(&name) {
            machine.run(&["policy", "apply", key["artifact"].as_str().unwrap(), "--yes"]).await.expect_code(2);
        }
    }
    assert!(site.pager.requests(200).is_empty() && other_registry.accept().is_err());

    client.put(KEY, good.to_string(), None).await.unwrap();
    author.run(&["check"]).await.expect_code(0);
}

#[tokio::test]
async fn what_a_node_has_kept_counts_only_under_the_trust_that_it_has_today() {
    let site = Site::start(1).await;
    let machine = site.add_machine("node");
    let pushed = site.push_version(1, Some("key.pem")).await;
    machine.apply(&pushed, &[]).await.expect_code(0);
    machine
        .run(&["plugin", "bundle", "prod.tar.gz", "--policy", pushed["reference"].as_str().unwrap()])
        .await
        .expect_code(0);
    let trust = std::fs::read_to_string(machine.folder.join("trust.toml")).unwrap();

    for digest in [&pushed["manifest"], &pushed["policy"]["digest"], &pushed["components"][0]["digest"]] {
        machine.write("trust.toml", &format!("{trust}banned = [{digest}]"));
        machine.run(&["check"]).await.expect_refusal(Code::PolicyUnusable);
    }

    machine.write("trust.toml", &trust);
    machine.write("key.pub", include_str!("../keys/other.pub"));
    machine.run(&["check"]).await.expect_refusal(Code::PolicyUnusable);
    machine.run(&["plugin", "unbundle", "prod.tar.gz"]).await.expect_code(2);
    site.push_version(1, Some("other.pem")).await;
    machine.run(&["check"]).await.expect_code(0);

    // A damaged component is fetched again.
    let component = pushed["components"][0]["digest"].as_str().unwrap().replace(':', "-");
    machine.write(&format!("store/{component}.wasm"), "damaged");
    assert_eq!(machine.read_status().await["isReady"], false);
    machine.run(&["check"]).await.expect_code(0);

    let secret = machine.folder.join("secrets/url");
    assert_eq!(machine.read_status().await["isReady"], true);
    std::fs::set_permissions(secret, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    assert_eq!(machine.read_status().await["isReady"], false);

    // A profile's entry does the same as the file's.
    std::fs::remove_file(machine.folder.join("trust.toml")).unwrap();
    machine.write("profile.toml", &format!("name = 'acme'\n{trust}"));
    machine.run(&["check"]).await.expect_refusal(Code::PolicyUnusable);
    machine.run(&["check", "--profile", machine.folder.join("profile.toml").to_str().unwrap()]).await.expect_code(0);
}
