//! Tests of patches.

use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use serde_json::json;

use super::server::{map, object, refused, servers, version_of};

#[tokio::test]
async fn patches_merge_each_in_its_way() {
    for server in servers().await {
        let maps = server.maps();
        maps.create(&PostParams::default(), &map("one", json!({ "a": "1", "b": "1" }))).await.expect("it is new");
        let params = PatchParams::default();
        let merged = maps.patch("one", &params, &Patch::Merge(json!({ "data": { "a": null, "c": "1" } }))).await;
        assert_eq!(merged.expect("it is there").data["data"], json!({ "b": "1", "c": "1" }));
        let missing = refused(maps.patch("none", &params, &Patch::Merge(json!({ "data": {} }))).await);
        assert_eq!(missing, (404, "NotFound".into(), "configmaps \"none\" not found".into()));
        let stale = json!({ "metadata": { "resourceVersion": "1" }, "data": { "a": "2" } });
        assert_eq!(refused(maps.patch("one", &params, &Patch::Merge(stale)).await).1, "Conflict");

        let nodes = server.cluster("v1", "Node", "nodes");
        let name = server.namespace.clone();
        let node = json!({
            "metadata": { "name": name, "labels": { "a": "1" } },
            "spec": { "taints": [{ "key": "one", "effect": "NoSchedule" }] },
            "status": { "conditions": [{ "type": "Ready", "status": "False", "reason": "Suite" }] },
        });
        let made = nodes.create(&PostParams::default(), &object(node)).await.expect("it is new");
        assert_eq!(made.data["status"]["conditions"][0]["type"], "Ready", "a new node brings its status along");
        let version = version_of(&made);
        // Taints have no merge key, so their list is replaced. A status is ignored if it is not sent to the path for
        // the status.
        let patch = json!({
            "metadata": { "labels": { "a": null, "b": "2" } },
            "spec": { "taints": [{ "key": "two", "effect": "NoSchedule" }] },
            "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
        });
        let node = nodes.patch(&name, &params, &Patch::Strategic(patch)).await.expect("it is there");
        let keys: Vec<_> = node.data["spec"]["taints"].as_array().expect("taints").iter().map(|t| &t["key"]).collect();
        assert!(keys.contains(&&json!("two")) && !keys.contains(&&json!("one")), "{keys:?}");
        let labels = node.metadata.labels.clone().unwrap_or_default();
        assert!(labels.contains_key("b") && !labels.contains_key("a"));
        assert_eq!(node.data["status"]["conditions"][0]["status"], "False");
        assert!(version_of(&node) > version);
        // Conditions have a merge key, so the item is merged.
        let patch = json!({ "status": { "conditions": [{ "type": "Ready", "status": "True" }, { "type": "Etcd", "status": "True" }] } });
        let node = nodes.patch_status(&name, &params, &Patch::Strategic(patch)).await.expect("it is there");
        let ready = node.data["status"]["conditions"].as_array().expect("a list").iter().find(|c| c["type"] == "Ready");
        assert_eq!(ready.map(|c| (&c["status"], &c["reason"])), Some((&json!("True"), &json!("Suite"))));
        assert_eq!(node.data["status"]["conditions"].as_array().map(Vec::len), Some(2));
        let twice = json!({ "spec": { "taints": [
            { "key": "two", "effect": "NoSchedule" }, { "key": "two", "effect": "NoSchedule" }] } });
        let twice = refused(nodes.patch(&name, &params, &Patch::Merge(twice)).await);
        assert!(twice.0 == 422 && twice.2.contains("Duplicate value"), "{}", twice.2);
        let label = json!({ "metadata": { "labels": { "a": "not a label" } } });
        let label = refused(nodes.patch(&name, &params, &Patch::Merge(label)).await);
        assert!(label.0 == 422 && label.2.contains("metadata.labels: Invalid value: \"not a label\""), "{}", label.2);
        nodes.delete(&name, &DeleteParams::default()).await.expect("it is the test's own");
        server.remove().await;
    }
}

#[tokio::test]
async fn a_write_takes_over_the_fields_that_it_changes() {
    for server in servers().await {
        let maps = server.maps();
        let first = PostParams { field_manager: Some("first".into()), ..PostParams::default() };
        maps.create(&first, &map("one", json!({ "a": "1", "b": "1" }))).await.expect("it is new");
        let second = PatchParams { field_manager: Some("second".into()), ..PatchParams::default() };
        let patch = Patch::Merge(json!({ "data": { "a": "1", "b": "2" } }));
        let patched = maps.patch("one", &second, &patch).await.expect("it is there");

        let entries = patched.metadata.managed_fields.expect("owners");
        for (field, expected) in [("f:a", "first"), ("f:b", "second")] {
            let owning = entries.iter().filter(|e| e.fields_v1.as_ref().is_some_and(|f| f.0["f:data"].get(field).is_some()));
            let owners: Vec<_> = owning.filter_map(|entry| entry.manager.as_deref()).collect();
            assert_eq!(owners, [expected], "{field}");
        }
        server.remove().await;
    }
}
