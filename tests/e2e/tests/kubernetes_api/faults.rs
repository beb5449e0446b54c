//! A test of the faults that can be injected into the stand-in.

use std::time::Duration;

use kube::Error;
use kube::api::PostParams;
use runner_harness::{InjectedFault, KubeApi, SOON, Scratch, eventually};
use serde_json::json;
use tokio::time::timeout;

use super::server::{Server, map};

#[tokio::test]
async fn the_stand_in_fails_as_it_is_told() {
    let scratch = Scratch::new();
    let api = KubeApi::start(&scratch).await;
    let kubeconfig = api.kubeconfig.clone();
    let server = Server::of(&kubeconfig, None).await;
    let maps = server.maps();
    let path = format!("/api/v1/namespaces/{}/configmaps", server.namespace);
    for (fault, done) in [
        (InjectedFault::HangUp, false),
        (InjectedFault::HangUpAfter, true),
        (InjectedFault::HalfAnswer, true),
        (InjectedFault::Hang, false),
    ] {
        api.inject_for("POST", &path, fault.clone(), Some(1));
        let (object, params) = (map("one", json!({})), PostParams::default());
        let calls = api.calls().len();
        let hangs = matches!(fault, InjectedFault::Hang);
        let mut request = std::pin::pin!(maps.create(&params, &object));
        if hangs {
            eventually("the request to arrive", SOON, async || {
                assert!(timeout(Duration::from_millis(200), &mut request).await.is_err(), "it was answered");
                (api.calls().len() > calls).then_some(()).ok_or("not yet")
            })
            .await;
        } else {
            assert!(request.await.is_err(), "{fault:?}");
        }
        assert_eq!(api.object("configmaps", &server.namespace, "one").is_some(), done, "{fault:?}");
        api.take("configmaps", &server.namespace, "one");
    }
    maps.create(&PostParams::default(), &map("two", json!({}))).await.expect("each was for once");
    api.stop().await;
    let gone = maps.get("two").await.expect_err("nobody listens");
    assert!(matches!(gone, Error::Service(_) | Error::HyperError(_)), "{gone:?}");
    api.come_back().await;
    maps.get("two").await.expect("nothing was forgotten");
}
