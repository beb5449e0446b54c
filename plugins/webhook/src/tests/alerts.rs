//! What PagerDuty and Alertmanager get.

use super::*;

const PAGERDUTY: &str = r#"{"format": "pagerduty", "cluster": "prod-1"}"#;

/// Returns the bodies that PagerDuty gets at its usual URL.
fn page(settings: &str, events: &[Event]) -> Vec<Value> {
    fake::secrets::set("routingKey", "R0UT1NG\n");
    for path in ["enqueue", "change/enqueue"] {
        fake::http::respond(&format!("POST https://events.pagerduty.com/v2/{path}"), Ok(http::Response::new(202)));
    }
    plugin::<Webhook>(settings).unwrap().notify(events).unwrap();
    let read = |request: &http::Request| {
        let body: Value = serde_json::from_slice(&request.body).unwrap();
        assert_eq!(body["routing_key"], "R0UT1NG");
        assert_eq!(request.url.contains("/change/"), body.get("event_action").is_none(), "{body}");
        body
    };
    fake::http::take_requests().iter().map(read).collect()
}

/// Returns the action, key and severity of each event; nothing for a change event.
fn outline(events: &[Value]) -> Vec<String> {
    let outline = |event: &Value| {
        let parts = [&event["event_action"], &event["dedup_key"], &event["payload"]["severity"]];
        parts.iter().filter_map(|part| part.as_str()).collect::<Vec<_>>().join(" ")
    };
    events.iter().map(outline).collect()
}

#[test]
fn pagerduty_pages_for_problems_and_resolves_them_by_the_same_key() {
    let resolved = ["resolve EtcdChangeStuck/prod-1/cp-4", "resolve EtcdChangeFailed/prod-1/cp-4"];
    for (events, expected) in [
        (vec![voter("voter-lost")], vec!["trigger EtcdVoterLost/c1d/8e9e critical"]),
        (vec![voter("voter-back")], vec!["resolve EtcdVoterLost/c1d/8e9e"]),
        (vec![voter("voter-removed")], vec!["resolve EtcdVoterLost/c1d/8e9e"]),
        (vec![start(), end("stuck", 16)], vec!["trigger EtcdChangeStuck/prod-1/cp-4 critical"]),
        (vec![start(), end("rolled-back", 15)], vec!["trigger EtcdChangeFailed/prod-1/cp-4 error"]),
        (vec![start(), end("plugin-refused", 11)], vec!["trigger EtcdChangeFailed/prod-1/cp-4 warning"]),
        (vec![start(), end("joined", 0)], vec![resolved[0], resolved[1], ""]),
        (vec![start(), begun()], vec![""]),
        (vec![start(), awaited()], vec![""]),
        (vec![start()], vec![]),
    ] {
        assert_eq!(outline(&page(PAGERDUTY, &events)), expected);
    }
    let only_trouble = r#"{"format": "pagerduty", "cluster": "prod-1", "when": "trouble"}"#;
    assert_eq!(outline(&page(only_trouble, &[start(), end("joined", 0)])), resolved);

    set_emergency();
    let sent = page(only_trouble, &[start(), end("joined", 0)]);
    assert_eq!(outline(&sent), ["trigger EtcdPolicyOverridden/0199 warning", resolved[0], resolved[1], ""]);
    let payload = &sent[0]["payload"];
    let summary = payload["summary"].as_str().unwrap();
    assert!(summary.starts_with("policy overridden (INC-1): replace of cp-2 by cp-4 in prod-1: joined"), "{summary}");
    assert_eq!([&payload["source"], &payload["custom_details"]["details"][2]], ["prod-1", "labels: ticket=CHG-7"]);
}

#[test]
fn pagerdutys_limits_are_kept() {
    let start = event(json!({"kind": "run-started", "operation": "join", "member": "語".repeat(600)}));
    let sent = page(PAGERDUTY, &[start, end("stuck", 16)]).remove(0);
    assert!(sent["dedup_key"].as_str().unwrap().len() <= 255 && sent["payload"]["summary"].as_str().unwrap().len() <= 1024);
}

/// Returns the alerts that Alertmanager gets.
fn alert(events: &[Event]) -> Vec<Value> {
    let bodies = posted(r#"{"format": "alertmanager", "when": "trouble"}"#, events);
    assert_eq!(bodies.len(), 1);
    bodies[0].as_array().unwrap().clone()
}

#[test]
fn a_lost_voters_alert_lasts_until_it_is_resolved_by_the_same_labels() {
    let lost = json!({
        "labels": {"alertname": "EtcdVoterLost", "cluster": "c1d", "member": "cp-2", "severity": "critical"},
        "annotations": {"summary": "etcd in c1d: cp-2: voter-lost", "description": ""},
        "startsAt": "2027-01-15T08:00:00.000Z",
        "endsAt": "2027-01-15T08:10:00.000Z",
    });
    assert_eq!(alert(&[voter("voter-lost")]), std::slice::from_ref(&lost));

    fake::advance_ms(5000);
    for kind in ["voter-back", "voter-removed"] {
        let resolved = alert(&[voter(kind)]).remove(0);
        assert_eq!(resolved["labels"], lost["labels"]);
        assert_eq!(resolved["endsAt"], "2027-01-15T07:59:05.000Z");
    }
}

#[test]
fn a_runs_alerts_end_with_the_run_or_with_a_later_success() {
    let split = |events: &[Event]| {
        let (resolved, raised): (Vec<_>, Vec<_>) =
            alert(events).into_iter().partition(|alert| alert["endsAt"] == alert["startsAt"]);
        let name = |alert: &Value| alert["labels"]["alertname"].as_str().unwrap().replace("Etcd", "");
        [raised, resolved].map(|alerts| alerts.iter().map(name).collect::<Vec<_>>().join(" "))
    };
    let resume = event(json!({"kind": "run-started", "operation": "resume", "member": "cp-4"}));
    assert_eq!(split(&[start(), begun()]), ["ChangeStarted", ""]);
    assert_eq!(split(&[start(), awaited()]), ["ApprovalAwaited", ""]);
    assert_eq!(split(&[start(), begun(), awaited(), end("stuck", 16)]), ["ChangeStuck", "ChangeStarted ApprovalAwaited"]);
    assert_eq!(split(&[start(), end("timed-out", 14)]), ["ChangeFailed", ""]);
    assert_eq!(split(&[start(), begun(), end("joined", 0)]), ["", "ChangeFailed ChangeStarted"]);
    assert_eq!(split(&[resume, end("joined", 0)]), ["", "ChangeStuck ChangeFailed ChangeStarted ApprovalAwaited"]);
    set_emergency();
    assert_eq!(split(&[start(), end("joined", 0)])[0], "PolicyOverridden");
}

#[test]
fn an_alert_is_sent_again_after_any_failure_with_the_attempts_spread_over_the_time() {
    let failures = [
        (Ok(http::Response::new(504)), 5600),
        (Ok(http::Response::new(429)), 5600),
        (Err(Failure::new(FailureKind::Failed, "connection reset")), 5600),
        (Err(Failure::new(FailureKind::Timeout, "no answer")), 2800),
    ];
    for (failure, last_limit_ms) in failures {
        // Each thread has its own fakes.
        let deliver = move || {
            fake::http::respond(POST, failure.clone());
            fake::http::respond(POST, failure);
            fake::http::respond(POST, Ok(http::Response::new(200)));
            notify(r#"{"format": "alertmanager"}"#, &[start(), end("stuck", 16)]).unwrap();
            take_timing()
        };
        let timing = std::thread::spawn(deliver).join().unwrap();
        assert_eq!(timing, [(1400, None), (2800, Some(1400)), (last_limit_ms, Some(1400))]);
    }
}

#[test]
fn only_a_bare_server_gets_the_path_for_alerts() {
    for url in ["https://a.example", "https://a.example/", "https://a.example/api/v2/alerts"] {
        assert_eq!(locate(url, "/api/v2/alerts"), "https://a.example/api/v2/alerts");
    }
    assert_eq!(locate("https://a.example/v2/enqueue?x=1", "/v2/change/enqueue"), "https://a.example/v2/change/enqueue?x=1");
}
