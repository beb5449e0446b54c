//! Variables, objects and requests.

use runner_plugin::change::Change;
use runner_plugin::http::Response;
use serde_json::{Value as Json, json};

use super::*;

const TICKET: &str = "GET https://t.example/changes/CHG1";
const APPROVED: &str = "responses.ticket.json.state == 'approved'";

fn load(settings: &Json) -> Cel {
    assert_eq!(problems::<Cel>(&settings.to_string()), []);
    plugin(&settings.to_string()).unwrap()
}

/// Makes the change a removal, with this value of the label `ticket`.
fn set_ticket(ticket: Option<&str>) {
    let mut change = Change::default();
    change.operation = "remove".to_owned();
    change.labels.extend(ticket.map(|ticket| ("ticket".to_owned(), ticket.to_owned())));
    let facts = json!({ "operation": change.operation, "labels": change.labels });
    for field in rule_facts::schema::CHANGE_RECORD.fields {
        fake::set_fact(field.name, &facts[field.name].to_string());
    }
    fake::set_change(Some(change));
}

fn with_ticket(role: &str, rules: &Json) -> Json {
    json!({ "requests": [{ "name": "ticket", "url": "https://t.example/changes", "path": ["change.labels.ticket"] }], role: rules })
}

fn run_promotion(settings: &Json) -> Verdict {
    let window = fake::Samples::new().every_ms(50, [0]).build();
    load(settings).evaluate(&fake::Cluster::new().build(), &fake::Member::learner("n").build(), &window).unwrap()
}

fn run_check(settings: &Json) -> Result<Vec<Finding>, String> {
    load(settings).check(&fake::Cluster::new().build(), &fake::Newcomer::new("").build()).map_err(|error| error.to_string())
}

#[test]
fn a_request_is_built_from_its_settings_and_labels_stay_text() {
    set_ticket(Some("../a b?c#ü%2e"));
    fake::secrets::set("token", "T0k3n");
    let url = "https://t.example/v1/..%2Fa%20b%3Fc%23%C3%BC%252e/7?fixed=1&q%26=up%7Bjob%3D%22etcd%22%7D";
    fake::http::respond(&format!("POST {url}"), Ok(Response::new(404).body("none")));
    let settings = json!({
        "requests": [{
            "name": "opa", "url": "https://t.example/v1/?fixed=1", "path": ["change.labels.ticket", "3 + 4"],
            "query": { "q&": r#"'up{job="etcd"}'"# }, "body": "{'input': [change.operation, 1]}",
            "headers": { "Accept": "text/plain" }, "bearerSecret": "token",
        }],
        "checks": [{ "expression": "responses.opa.status == 404 && responses.opa.text == 'none' && !has(responses.opa.json)" }],
    });
    assert_eq!(run_check(&settings), Ok(vec![]));
    let sent = fake::http::take_requests().remove(0);
    let headers = [("Accept", "text/plain"), ("content-type", "application/json"), ("authorization", "Bearer T0k3n")];
    assert_eq!(sent.headers, headers.map(|(name, value)| (name.to_owned(), value.to_owned())));
    assert_eq!((sent.text().as_str(), sent.timeout_ms), (r#"{"input":["remove",1]}"#, Some(8_000)));
}

#[test]
fn an_error_status_is_named_as_the_cause_of_a_missing_field() {
    set_ticket(Some("CHG1"));
    for body in [r#"{"error": "parse error"}"#.to_owned(), "x".repeat(400)] {
        fake::http::respond(TICKET, Ok(Response::new(400).body(body)));
    }
    for reason in [": parse error", ""] {
        let error = run_check(&with_ticket("checks", &json!([{ "expression": APPROVED }]))).unwrap_err();
        assert_eq!(error, format!("the request `ticket` got status 400{reason}"));
    }
}

#[test]
fn a_missing_or_misleading_label_sends_nothing() {
    let settings = with_ticket("checks", &json!([{ "expression": APPROVED }]));
    for (ticket, expected) in [
        (None, "the run has no label `ticket`; give it with --label ticket=VALUE"),
        (Some(".."), "cannot be a segment"),
        (Some("."), "cannot be a segment"),
        (Some(""), "cannot be a segment"),
    ] {
        set_ticket(ticket);
        let error = run_check(&settings).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(fake::http::take_requests(), []);
}

#[test]
fn a_request_is_sent_once_and_only_if_a_rule_comes_to_it() {
    set_ticket(Some("CHG1"));
    fake::http::respond(
        TICKET,
        Ok(Response::new(200).body(r#"{"state": "approved", "whole": 3, "half": 0.5, "round": 2.0}"#)),
    );
    let numbers =
        "variables.it.whole + 1 == 4 && variables.it.whole > 2.5 && variables.it.half < 1 && variables.it.round in [2]";
    let mut settings = with_ticket("promotion", &json!([{ "expression": APPROVED }, { "expression": numbers }]));
    settings["variables"] = json!([{ "name": "it", "expression": "responses['ticket'].json" }]);
    settings["checks"] = json!([{ "expression": format!("change.operation == 'remove' || {APPROVED}") }]);
    let codes: Vec<String> = run_check(&settings).unwrap().into_iter().map(|finding| finding.code).collect();
    assert_eq!((codes, fake::http::take_requests().len()), (vec!["promotion-not-asked".to_owned()], 0));
    assert_eq!((run_promotion(&settings), fake::http::take_requests().len()), (Verdict::Approve, 1));
}

#[test]
fn a_failed_request_neither_approves_nor_undoes() {
    let down = Failure::new(FailureKind::Unavailable, "connection refused");
    for (ticket, answer, reason) in [
        ("a", Ok(Response::new(429)), "the server answered 429"),
        ("b", Ok(Response::new(503).body(r#"{"state": "approved"}"#)), "the server answered 503"),
        ("c", Err(down), "unavailable: connection refused"),
    ] {
        set_ticket(Some(ticket));
        fake::http::respond(&format!("GET https://t.example/changes/{ticket}"), answer);
        let reason = format!("the request `ticket` failed: {reason}");
        for expression in [APPROVED, "!has(responses.ticket)", "responses.ticket.status == 200 || true"] {
            let rules = json!([{ "expression": expression, "reject": true }]);
            assert_eq!(run_promotion(&with_ticket("promotion", &rules)), Verdict::wait_ms(&reason, 5_000));
        }
        let rules = json!([{ "expression": APPROVED }, { "expression": APPROVED }]);
        assert_eq!(run_check(&with_ticket("checks", &rules)), Err(reason));
        assert_eq!(fake::http::take_requests().len(), 4);
    }
}

#[test]
fn a_server_is_asked_at_most_once_a_second() {
    set_ticket(Some("CHG1"));
    fake::http::respond(TICKET, Ok(Response::new(200).body(r#"{"state": "approved", "result": []}"#)));
    let pending = "responses.ticket.json.state == 'done'";
    for (rules, expected) in [
        (json!([{ "expression": pending, "retryAfterMs": 10 }]), Some(1_000)),
        (json!([{ "expression": pending, "retryAfterMs": 30_000 }]), Some(30_000)),
        (json!([{ "expression": APPROVED }, { "expression": "window.size() > 5" }]), Some(1_000)),
        (json!([{ "expression": "responses.ticket.json.result[0] == 1", "reject": true }]), Some(1_000)),
        (json!([{ "expression": "window.size() > 5" }, { "expression": APPROVED }]), None),
    ] {
        let verdict = run_promotion(&with_ticket("promotion", &rules));
        assert!(
            matches!(verdict, Verdict::Wait { retry_after_ms, .. } if retry_after_ms == expected),
            "{rules}: {verdict:?}"
        );
    }
}

#[test]
fn objects_are_read_by_name_or_by_label() {
    let settings = json!({
        "objects": [
            { "name": "freeze", "apiVersion": "v1", "kind": "ConfigMap", "namespace": "ops", "objectName": "freeze" },
            { "name": "nodes", "apiVersion": "v1", "kind": "Node", "selector": "role=cp" },
        ],
        "promotion": [
            { "expression": "objects.nodes.map(n, n.metadata.name) == ['cp']" },
            { "expression": "!has(objects.freeze) || objects.freeze.data.frozen != 'true'", "message": "frozen" },
        ],
    });
    for name in ["cp", "worker"] {
        fake::kubernetes::add(
            json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "labels": { "role": name } } }),
        );
    }
    assert_eq!(run_promotion(&settings), Verdict::Approve);
    let metadata = json!({ "namespace": "ops", "name": "freeze" });
    fake::kubernetes::add(
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": { "frozen": "true" } }),
    );
    assert_eq!(run_promotion(&settings), Verdict::wait_ms("frozen", 1_000));
    fake::kubernetes::fail(Some(Failure::new(FailureKind::Denied, "no")));
    assert_eq!(run_promotion(&settings), Verdict::wait_ms("cannot read `nodes`: denied: no", 5_000));
}

#[test]
fn a_removal_has_no_newcomer() {
    set_ticket(None);
    let run = |expression: &str| run_check(&json!({ "checks": [{ "expression": expression }] }));
    assert_eq!(run("!has(change.joining) || newcomer.name != ''"), Ok(vec![]));
    assert_eq!(run("change.labels[?'ticket'].orValue('none') == 'none'"), Ok(vec![]));
    assert!(run("newcomer.name != 'x'").unwrap_err().contains("no member joins in a removal"));
}

#[test]
fn a_removal_warns_of_promotion_rules() {
    set_ticket(None);
    let findings = run_check(&json!({ "promotion": [{ "expression": "false" }] })).unwrap();
    assert_eq!((findings[0].severity, findings[0].code.as_str()), (Severity::Warning, "promotion-not-asked"));
}

#[test]
fn a_secret_that_is_not_granted_is_refused_at_load() {
    let settings = json!({ "requests": [{ "name": "t", "url": "https://t.example", "bearerSecret": "tokn" }] });
    assert_eq!(problems::<Cel>(&settings.to_string())[0].path, "requests[0].bearerSecret");
}

#[test]
fn a_secret_can_be_sent_in_any_header() {
    fake::secrets::set("key", "K3y");
    fake::http::respond("GET https://t.example", Ok(Response::new(200)));
    let mut settings = json!({
        "requests": [{ "name": "t", "url": "https://t.example", "secretHeaders": { "X-Api-Key": "key" } }],
        "checks": [{ "expression": "responses.t.status == 200" }],
    });
    assert_eq!(run_check(&settings), Ok(vec![]));
    assert_eq!(fake::http::take_requests()[0].headers, [("X-Api-Key".to_owned(), "K3y".to_owned())]);
    for (key, wrong) in [("headers", json!({ "x-api-key": "a" })), ("secretHeaders", json!({ "Other": "kye" }))] {
        settings["requests"][0][key] = wrong;
        assert_eq!(problems::<Cel>(&settings.to_string())[0].path, "requests[0].secretHeaders");
    }
}

#[test]
fn an_error_does_not_repeat_the_answer_of_a_server() {
    set_ticket(Some("CHG1"));
    fake::http::respond(TICKET, Ok(Response::new(200).body(r#"[{"owner": "private"}]"#)));
    for (end, expected) in [
        ("", "gives a list, not true or false"),
        (" > 1", "a list is compared with a number"),
        ("[0] + 1 == 2", "an object and a number cannot be combined"),
    ] {
        let rules = json!([{ "expression": format!("responses.ticket.json{end}") }]);
        assert_eq!(run_check(&with_ticket("checks", &rules)), Err(format!("responses.ticket.json{end}: {expected}")));
    }
}

#[test]
fn wrong_definitions_are_refused_with_their_place() {
    let variable = |expression: &str| json!([{ "name": "a", "expression": expression }]);
    let request = |key: &str, value: Json| {
        let mut request = json!({ "name": "r", "url": "https://t.example" });
        request[key] = value;
        json!({ "requests": [request] })
    };
    let rule = |expression: &str| json!([{ "expression": expression }]);
    let nodes = json!({ "name": "n", "apiVersion": "v1", "kind": "Node" });
    for (settings, path, message) in [
        (json!({ "variables": variable("clustr") }), "variables[0].expression", "there is no `clustr`"),
        (json!({ "variables": variable("variables.a") }), "variables[0].expression", "`variables.a` depends on itself"),
        (json!({ "variables": variable("variables[change.run]") }), "variables[0].expression", "write `variables.NAME`"),
        (
            json!({ "variables": variable("window"), "checks": rule("variables.a == []") }),
            "variables[0].expression",
            "no `window`",
        ),
        (
            json!({ "variables": variable("cluster"), "checks": rule("variables.a.size") }),
            "checks[0].expression",
            "no field `size`",
        ),
        (
            json!({ "variables": variable("true"), "checks": rule("variables.b") }),
            "checks[0].expression",
            "has no `b`, only a",
        ),
        (with_ticket("checks", &rule("responses.ticket.jsn.ok")), "checks[0].expression", "only json, status, text"),
        (json!({ "objects": [nodes, nodes] }), "objects[1].name", "defined twice"),
        (request("name", json!("my-ticket")), "requests[0].name", "cannot be written in an expression"),
        (request("url", json!("https://")), "requests[0].url", "write a URL"),
        (request("url", json!("https://t.example/#")), "requests[0].url", "write a URL"),
        (request("url", json!("https://t.example/{ticket}")), "requests[0].url", "is a fixed text"),
        (request("method", json!("get")), "requests[0].method", "in capitals"),
        (request("path", json!(["change.labels"])), "requests[0].path[0]", "gives an object instead of a text"),
        (request("query", json!({ "query": "up" })), "requests[0].query.query", "there is no `up`"),
        (request("body", json!("responses.r.text")), "requests[0].body", "depends on itself"),
    ] {
        let found = problems::<Cel>(&settings.to_string());
        assert!(matches!(&found[..], [it] if it.path == path && it.message.contains(message)), "{settings}: {found:?}");
    }
}
