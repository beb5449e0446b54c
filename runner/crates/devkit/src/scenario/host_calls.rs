//! Answers what a plugin asks of the world, as a scenario says.

use async_trait::async_trait;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngCore as _, SeedableRng as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value, json};

use super::http_match;
use super::pattern::Pattern;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, HttpRequest};
use runner_config::grants::Grants;
use runner_host::WASI_SEED_BYTES;

/// Every question that a plugin can ask: its name, the kind of its answer, and its fields.
const QUESTIONS: [(&str, &str, &[&str]); 16] = [
    ("random", "bytes", &["len"]),
    ("http", "http", &["method", "url", "headers", "body", "json", "form", "timeoutMs"]),
    ("kubernetesGet", "object", &["apiVersion", "kind", "namespace", "name"]),
    ("kubernetesList", "objects", &["apiVersion", "kind", "namespace", "selector"]),
    ("fsync", "latency", &["directory", "writes"]),
    ("diskSpace", "space", &["path"]),
    ("memory", "space", &[]),
    ("connect", "latency", &["url", "times"]),
    ("pathMtu", "mtu", &["url"]),
    ("clockOffset", "clockOffset", &["url"]),
    ("certificates", "certificates", &["path"]),
    ("certificatesOf", "certificates", &["url"]),
    ("etcdGet", "entry", &["key"]),
    ("etcdList", "entries", &["prefix", "limit"]),
    ("etcdStatus", "status", &["member"]),
    ("secret", "secret", &["name"]),
];

/// The seed of the random bytes.
const SEED: u64 = 4;

/// One question to the world, and its answer: a reply or a refusal.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HostCall {
    /// The question by its name, as in `fsync: { directory: /var/lib/etcd }`. A field that is omitted may have any
    /// value; `*` in a text stands for any characters; `json` or `form` instead of an HTTP body is compared by its fields.
    pub ask: RequestPattern,
    /// The answer by its kind, as in `http: { status: 200, json: { ok: true } }` or `latency: { p99Us: 9000 }`. Fields
    /// that are omitted get usual values.
    #[serde(default)]
    pub reply: Option<ResponseForm>,
    /// A refusal instead of a reply.
    #[serde(default)]
    pub refused: Option<HostError>,
    /// How often it is asked; 0 allows any number of times, including never.
    #[serde(default = "once")]
    pub times: u32,
}

impl HostCall {
    fn answers(&self, ask: &HostRequest) -> bool {
        // Python draws a seed for WASI in every call. That must not use up the bytes that are meant for the plugin's own request.
        if let (HostRequest::Random { len: WASI_SEED_BYTES }, Some(ResponseForm(HostResponse::Bytes(bytes)))) =
            (ask, &self.reply)
            && bytes.len() != WASI_SEED_BYTES as usize
        {
            return false;
        }
        self.ask.fits(ask)
    }
}

fn once() -> u32 {
    1
}

/// An expected question.
#[derive(Clone, Debug, PartialEq, derive_more::Display)]
#[display("{name} {}", Value::Object(fields.clone()))]
pub struct RequestPattern {
    name: &'static str,
    reply: &'static str,
    fields: Map<String, Value>,
}

/// An answer, as a scenario writes it.
#[derive(Clone, Debug, PartialEq)]
pub struct ResponseForm(pub HostResponse);

impl RequestPattern {
    /// Returns the kind of answer that fits this question.
    pub(super) fn reply(&self) -> &'static str {
        self.reply
    }

    /// Whether a question fits this pattern.
    pub(super) fn fits(&self, ask: &HostRequest) -> bool {
        let (name, fields) = named(ask);
        name == self.name
            && self.fields.iter().all(|(key, expected)| match ask {
                HostRequest::Http(request) => fits_http(key, expected, request, &fields),
                _ => is_in(expected, fields.get(key).unwrap_or(&Value::Null)),
            })
    }

    fn of(value: Value) -> Result<Self, String> {
        let (name, fields) = match value {
            Value::String(name) => (name, Map::new()),
            Value::Object(map) if map.len() == 1 => match map.into_iter().next() {
                Some((name, Value::Object(fields))) => (name, fields),
                Some((name, Value::Null)) => (name, Map::new()),
                Some((name, _)) => return Err(format!("the fields of `{name}` must be a mapping")),
                None => return Err("a question has one key, its name".to_owned()),
            },
            _ => return Err("a question has one key, its name, as in `fsync: { directory: /var/lib/etcd }`".to_owned()),
        };
        let Some((known, reply, keys)) = QUESTIONS.into_iter().find(|(known, ..)| *known == name) else {
            let known = QUESTIONS.map(|(name, ..)| format!("`{name}`"));
            return Err(format!("unknown variant `{name}`, expected one of {}", known.join(", ")));
        };
        if let Some(stray) = fields.keys().find(|key| !keys.contains(&key.as_str())) {
            let known: Vec<String> = keys.iter().map(|key| format!("`{key}`")).collect();
            return Err(format!("unknown field `{stray}`, expected one of {}", known.join(", ")));
        }
        let mut fields = fields;
        list_headers(&mut fields);
        Ok(Self { name: known, reply, fields })
    }
}

impl<'de> Deserialize<'de> for RequestPattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::of(Value::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

impl<'de> Deserialize<'de> for ResponseForm {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let filled = filled(Value::deserialize(deserializer)?).map_err(serde::de::Error::custom)?;
        serde_json::from_value(filled).map(Self).map_err(serde::de::Error::custom)
    }
}

impl ResponseForm {
    /// Returns the kind of this answer.
    pub(super) fn kind(&self) -> String {
        let value = serde_json::to_value(&self.0).unwrap_or_default();
        value.as_object().and_then(|map| map.keys().next().cloned()).unwrap_or_default()
    }
}

/// Whether one field of a pattern fits a request. `fields` is the request as JSON.
fn fits_http(key: &str, expected: &Value, request: &HttpRequest, fields: &Map<String, Value>) -> bool {
    match (key, expected) {
        ("method", Value::String(method)) => Pattern(method.to_ascii_uppercase()).fits(&request.method),
        ("url", Value::String(pattern)) => http_match::is_url_match(pattern, &request.url),
        ("headers", Value::Array(headers)) => headers.iter().all(|header| {
            let read = |part: &str| header[part].as_str().unwrap_or("*");
            header.is_object() && http_match::has_header(&request.headers, read("name"), read("value"))
        }),
        ("json", _) => serde_json::from_slice(&request.body).is_ok_and(|body: Value| is_in(expected, &body)),
        ("form", Value::Object(form)) => {
            let expected = form.iter().map(|(name, value)| (name.clone(), convert_to_text(value))).collect();
            is_in(&Value::Object(expected), &Value::Object(http_match::parse_form(&request.body)))
        }
        // An empty body is omitted when a request is written as JSON.
        ("body", _) => is_in(expected, fields.get("body").unwrap_or(&Value::from(""))),
        _ => is_in(expected, fields.get(key).unwrap_or(&Value::Null)),
    }
}

/// Writes the headers of a request or a response as a plugin gets them: a list, with names in lower case and values as text.
fn list_headers(message: &mut Map<String, Value>) {
    let Some(headers) = message.get_mut("headers") else { return };
    if let Value::Object(by_name) = headers {
        *headers = by_name.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
    }
    for header in headers.as_array_mut().into_iter().flatten() {
        if let Some(Value::String(name)) = header.get_mut("name") {
            name.make_ascii_lowercase();
        }
        if let Some(value) = header.get_mut("value") {
            *value = convert_to_text(value);
        }
    }
}

/// Some clients parse a body only if its content type says that it is JSON.
fn add_json_type(response: &mut Map<String, Value>) {
    let Value::Array(headers) = response.entry("headers").or_insert(json!([])) else { return };
    if !headers.iter().any(|header| header["name"] == "content-type") {
        headers.push(json!({ "name": "content-type", "value": "application/json" }));
    }
}

/// YAML reads `retry-after: 5` as a number.
fn convert_to_text(value: &Value) -> Value {
    if value.is_string() { value.clone() } else { value.to_string().into() }
}

/// Adds usual values for everything that an answer omits.
fn filled(value: Value) -> Result<Value, String> {
    let Value::Object(mut map) = value else {
        return Err("an answer has one key, its kind, as in `http: { status: 200 }`".to_owned());
    };
    for (kind, answer) in &mut map {
        match (kind.as_str(), &mut *answer) {
            ("http", Value::Object(response)) => {
                list_headers(response);
                if let Some(json) = response.remove("json") {
                    response.insert("body".to_owned(), json.to_string().into());
                    add_json_type(response);
                }
                stray(response, &["status", "headers", "body"])?;
            }
            ("object", Value::Object(_)) => *answer = answer.to_string().into(),
            ("objects", Value::Array(objects)) => {
                for object in objects.iter_mut().filter(|object| object.is_object()) {
                    *object = object.to_string().into();
                }
            }
            ("latency", Value::Object(latency)) => {
                stray(latency, &["count", "minUs", "medianUs", "p90Us", "p99Us", "maxUs"])?;
                spread(latency);
            }
            ("entry", entry @ Value::Object(_)) => over(json!({ "modRevision": 1 }), entry),
            ("entries", Value::Array(entries)) => entries.iter_mut().for_each(|e| over(json!({ "modRevision": 1 }), e)),
            ("certificates", Value::Array(certificates)) => certificates.iter_mut().for_each(|certificate| {
                let usual = json!({
                    "subject": "CN=etcd", "issuer": "CN=etcd-ca", "notBeforeMs": 0, "notAfterMs": 4_102_444_800_000_u64,
                    "names": [], "authority": false,
                });
                over(usual, certificate);
            }),
            ("status", status) => {
                let usual = json!({
                    "version": super::cluster::VERSION, "dbSize": 20 << 20, "dbSizeInUse": 16 << 20,
                    "raftIndex": super::cluster::RAFT_INDEX, "raftAppliedIndex": super::cluster::RAFT_INDEX,
                    "raftTerm": super::cluster::TERM, "leader": null, "learner": false, "problems": [], "roundTripUs": 300,
                });
                over(usual, status);
            }
            _ => {}
        }
    }
    Ok(Value::Object(map))
}

fn stray(map: &Map<String, Value>, known: &[&str]) -> Result<(), String> {
    match map.keys().find(|key| !known.contains(&key.as_str())) {
        Some(stray) => {
            let known: Vec<String> = known.iter().map(|key| format!("`{key}`")).collect();
            Err(format!("unknown field `{stray}`, expected one of {}", known.join(", ")))
        }
        None => Ok(()),
    }
}

/// Adds the usual fields that `given` does not have.
fn over(usual: Value, given: &mut Value) {
    if let (Value::Object(usual), Value::Object(given)) = (usual, given) {
        usual.into_iter().for_each(|(key, value)| {
            given.entry(key).or_insert(value);
        });
    }
}

/// Fills in the values that a latency omits: each is the same as the next smaller one that is given, or else the next
/// larger one.
fn spread(latency: &mut Map<String, Value>) {
    const ORDER: [&str; 5] = ["minUs", "medianUs", "p90Us", "p99Us", "maxUs"];
    let given = ORDER.map(|key| latency.get(key).cloned());
    for (i, key) in ORDER.into_iter().enumerate() {
        let near = given[..=i].iter().rev().flatten().next().or_else(|| given[i..].iter().flatten().next());
        if let Some(near) = near {
            latency.insert(key.to_owned(), near.clone());
        }
    }
    latency.entry("count").or_insert(100.into());
}

/// Returns a question's name and fields, as they are written in JSON.
fn named(ask: &HostRequest) -> (String, Map<String, Value>) {
    match serde_json::to_value(ask).unwrap_or_default() {
        Value::Object(map) => match map.into_iter().next() {
            Some((name, Value::Object(fields))) => (name, fields),
            Some((name, _)) => (name, Map::new()),
            None => (String::new(), Map::new()),
        },
        Value::String(name) => (name, Map::new()),
        _ => (String::new(), Map::new()),
    }
}

/// Whether `seen` contains everything that is expected. Mappings may have further fields.
fn is_in(expected: &Value, seen: &Value) -> bool {
    match (expected, seen) {
        (Value::String(pattern), Value::String(text)) => Pattern(pattern.clone()).fits(text),
        (Value::Object(expected), Value::Object(seen)) => {
            expected.iter().all(|(key, value)| seen.get(key).is_some_and(|seen| is_in(value, seen)))
        }
        (Value::Array(expected), Value::Array(seen)) => {
            expected.len() == seen.len() && expected.iter().zip(seen).all(|(e, s)| is_in(e, s))
        }
        (Value::Number(expected), Value::Number(seen)) => expected.as_f64() == seen.as_f64(),
        _ => expected == seen,
    }
}

/// Answers a plugin's questions as the scenario says, and counts them.
pub(super) struct HostCalls {
    calls: Vec<HostCall>,
    in_order: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// How often each expected question was asked.
    used: Vec<u32>,
    unexpected: Vec<String>,
    random: Option<StdRng>,
}

impl HostCalls {
    pub(super) fn new(calls: &[HostCall], in_order: bool) -> Self {
        let state = State { used: vec![0; calls.len()], ..State::default() };
        Self { calls: calls.to_vec(), in_order, state: Mutex::new(state) }
    }

    /// Returns the differences from what was expected, one sentence each.
    pub(super) fn differences(&self) -> Vec<String> {
        let state = self.state.lock();
        let missing = self.calls.iter().zip(&state.used).filter(|(call, used)| call.times > **used);
        let missing = missing.map(|(call, used)| match call.times {
            1 => format!("missing host call: {}", call.ask),
            times => format!("host call made {used} times instead of {times}: {}", call.ask),
        });
        state.unexpected.iter().map(|ask| format!("unexpected host call: {ask}")).chain(missing).collect()
    }

    fn find(&self, state: &State, ask: &HostRequest) -> Option<usize> {
        let left = |i: &usize| self.calls[*i].times == 0 || state.used[*i] < self.calls[*i].times;
        let mut open = (0..self.calls.len()).filter(left);
        if self.in_order {
            // Entries that need not be asked are skipped.
            let next = open.find(|i| self.calls[*i].times > 0 || self.calls[*i].answers(ask))?;
            return self.calls[next].answers(ask).then_some(next);
        }
        open.find(|i| self.calls[*i].answers(ask))
    }
}

#[async_trait]
impl CapabilityProvider for HostCalls {
    async fn answer(
        &self,
        _plugin: &str,
        _grants: &Grants,
        ask: &HostRequest,
        _limit: usize,
    ) -> Result<HostResponse, HostError> {
        let mut state = self.state.lock();
        if let Some(i) = self.find(&state, ask) {
            state.used[i] += 1;
            let HostCall { reply, refused, .. } = &self.calls[i];
            return match (reply, refused) {
                (_, Some(refused)) => Err(refused.clone()),
                (Some(ResponseForm(reply)), None) => Ok(reply.clone()),
                (None, None) => Err(HostError::new("failed", "the scenario has no answer")),
            };
        }
        if let HostRequest::Random { len } = ask {
            let mut bytes = vec![0; *len as usize];
            state.random.get_or_insert_with(|| StdRng::seed_from_u64(SEED)).fill_bytes(&mut bytes);
            return Ok(HostResponse::Bytes(bytes));
        }
        let (name, fields) = named(ask);
        state.unexpected.push(format!("{name} {}", Value::Object(fields)));
        Err(HostError::new("failed", "the scenario does not expect this host call"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use runner_config::capabilities::{Header, Latency};

    fn pattern(value: Value) -> RequestPattern {
        serde_json::from_value(value).unwrap()
    }

    fn post(body: &str) -> HostRequest {
        let headers = vec![Header { name: "content-type".into(), value: "application/json".into() }];
        HostRequest::Http(HttpRequest {
            method: "POST".into(),
            url: "https://hooks.example/T0k3n".into(),
            headers,
            body: body.into(),
            timeout_ms: None,
        })
    }

    #[test]
    fn what_is_left_out_of_a_question_may_be_anything() {
        let ask = post(r#"{"text": "joined", "n": 1}"#);
        assert!(pattern(json!({ "http": {} })).fits(&ask));
        assert!(pattern(json!({ "http": { "method": "POST", "url": "https://hooks.example/*" } })).fits(&ask));
        assert!(pattern(json!({ "http": { "json": { "text": "jo*" } } })).fits(&ask));
        assert!(pattern(json!({ "http": { "headers": { "content-type": "*json" } } })).fits(&ask));
        assert!(!pattern(json!({ "http": { "json": { "text": "left" } } })).fits(&ask));
        assert!(!pattern(json!({ "http": { "method": "GET" } })).fits(&ask));
        assert!(!pattern(json!({ "memory": null })).fits(&ask) && pattern(json!("memory")).fits(&HostRequest::Memory));
        let namespaced = |namespace: Option<&str>| HostRequest::KubernetesList {
            api_version: "v1".into(),
            kind: "Pod".into(),
            namespace: namespace.map(str::to_owned),
            selector: None,
        };
        let none = pattern(json!({ "kubernetesList": { "namespace": null } }));
        assert!(none.fits(&namespaced(None)) && !none.fits(&namespaced(Some("x"))));
    }

    #[test]
    fn requests_and_replies_are_read_as_http_defines_them() {
        let expected =
            json!({ "method": "post", "url": "https://HOOKS.example:443/T0k3n", "headers": { "Content-Type": "*json" } });
        assert!(pattern(json!({ "http": expected })).fits(&post("")));
        assert!(pattern(json!({ "http": { "form": { "text": "a b*", "n": 1 } } })).fits(&post("n=1&text=a+b%21&more=")));
        assert!(!pattern(json!({ "http": { "form": { "n": 2 } } })).fits(&post("n=1")));

        let reply = json!({ "http": { "status": 429, "headers": { "Retry-After": 5 }, "json": {} } });
        let ResponseForm(HostResponse::Http(response)) = serde_json::from_value(reply).unwrap() else { panic!("not HTTP") };
        let headers: Vec<_> = response.headers.iter().map(|header| (header.name.as_str(), header.value.as_str())).collect();
        assert_eq!(headers, [("retry-after", "5"), ("content-type", "application/json")]);
    }

    #[test]
    fn a_seed_for_wasi_does_not_use_up_the_plugins_own_bytes() {
        let call = |len: usize| HostCall {
            ask: pattern(json!("random")),
            reply: Some(ResponseForm(HostResponse::Bytes(vec![1; len]))),
            refused: None,
            times: 1,
        };
        let seed = HostRequest::Random { len: WASI_SEED_BYTES };
        assert!(!call(4).answers(&seed) && call(4).answers(&HostRequest::Random { len: 4 }));
        assert!(call(WASI_SEED_BYTES as usize).answers(&seed));
    }

    #[test]
    fn the_table_of_questions_is_that_of_the_contract() {
        let text = String::new;
        let asks = [
            HostRequest::Random { len: 1 },
            post("x"),
            HostRequest::KubernetesGet { api_version: text(), kind: text(), namespace: None, name: text() },
            HostRequest::KubernetesList { api_version: text(), kind: text(), namespace: None, selector: None },
            HostRequest::Fsync { directory: text(), writes: 1 },
            HostRequest::DiskSpace { path: text() },
            HostRequest::Memory,
            HostRequest::Connect { url: text(), times: 1 },
            HostRequest::PathMtu { url: text() },
            HostRequest::ClockOffset { url: text() },
            HostRequest::Certificates { path: text() },
            HostRequest::CertificatesOf { url: text() },
            HostRequest::EtcdGet { key: text() },
            HostRequest::EtcdList { prefix: text(), limit: 1 },
            HostRequest::EtcdStatus { member: text() },
            HostRequest::Secret { name: text() },
        ];
        for (ask, (known, _, keys)) in asks.iter().zip(QUESTIONS) {
            let (name, fields) = named(ask);
            assert_eq!(name, known);
            assert!(fields.keys().all(|key| keys.contains(&key.as_str())), "{fields:?}");
            assert!(pattern(serde_json::to_value(ask).unwrap()).fits(ask), "{ask:?}");
        }
    }

    #[test]
    fn answers_are_filled() {
        let reply = |value: Value| serde_json::from_value::<ResponseForm>(value).map(|r| r.0);
        let latency = Latency { count: 100, min_us: 7, median_us: 7, p90_us: 7, p99_us: 9, max_us: 9 };
        assert_eq!(reply(json!({ "latency": { "medianUs": 7, "p99Us": 9 } })).unwrap(), HostResponse::Latency(latency));
        assert_eq!(reply(json!({ "object": { "a": 1 } })).unwrap(), HostResponse::Object(Some(r#"{"a":1}"#.into())));
        assert_eq!(reply(json!({ "object": null })).unwrap(), HostResponse::Object(None));
        assert!(
            matches!(reply(json!({ "http": { "status": 200, "json": [1] } })), Ok(HostResponse::Http(r)) if r.body == b"[1]")
        );
        assert!(matches!(reply(json!({ "status": {} })), Ok(HostResponse::Status(_))));
        assert!(matches!(reply(json!({ "certificates": [{}] })), Ok(HostResponse::Certificates(_))));
        assert!(reply(json!({ "http": { "statuss": 200 } })).unwrap_err().to_string().contains("statuss"));
        assert!(reply(json!({ "htp": {} })).unwrap_err().to_string().contains("unknown variant `htp`"));
    }

    #[tokio::test]
    async fn calls_are_counted_and_the_unexpected_are_named() {
        let call = |ask: Value, times| HostCall {
            ask: pattern(ask),
            reply: Some(ResponseForm(HostResponse::Mtu(1))),
            refused: None,
            times,
        };
        let calls = HostCalls::new(&[call(json!({ "etcdGet": { "key": "a" } }), 1), call(json!("memory"), 0)], false);
        let grants = Grants::default();
        let get = |key: &str| HostRequest::EtcdGet { key: key.into() };
        assert_eq!(calls.differences().len(), 1);
        assert!(calls.answer("p", &grants, &get("a"), 16 << 20).await.is_ok());
        assert_eq!(calls.differences(), Vec::<String>::new());
        assert!(calls.answer("p", &grants, &get("a"), 16 << 20).await.is_err());
        assert_eq!(calls.differences(), [r#"unexpected host call: etcdGet {"key":"a"}"#]);
        let random = || HostCalls::new(&[], false);
        let (a, b) = (random(), random());
        let ask = HostRequest::Random { len: 8 };
        assert_eq!(a.answer("p", &grants, &ask, 16 << 20).await, b.answer("p", &grants, &ask, 16 << 20).await);
        let ordered =
            HostCalls::new(&[call(json!({ "etcdGet": { "key": "a" } }), 1), call(json!({ "etcdGet": {} }), 1)], true);
        assert!(ordered.answer("p", &grants, &get("b"), 16 << 20).await.is_err());
    }
}
