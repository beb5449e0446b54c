//! Recognises the credentials that nobody has declared as secrets: those in a plugin's settings, and those that it gets and sends.

use serde_json::Value;
use url::{Url, form_urlencoded};

use runner_config::capabilities::{Header, HostRequest, HostResponse};

/// How the names of fields and parameters end that hold a credential, in lower case and without punctuation.
const NAME_ENDS: [&str; 21] = [
    "accesskey",
    "apikey",
    "assertion",
    "auth",
    "authorization",
    "cookie",
    "credential",
    "credentials",
    "hmac",
    "jwt",
    "passwd",
    "password",
    "privatekey",
    "routingkey",
    "secret",
    "secretid",
    "secretkey",
    "sessionid",
    "signature",
    "subscriptionkey",
    "token",
];

/// A shorter value is a word that also occurs in other texts.
const MIN_BYTES: usize = 8;

/// How the references begin with which an expression of CEL gets a value.
const FACTS: [&str; 7] = ["candidate.", "change.", "cluster.", "newcomer.", "objects.", "responses.", "variables."];

/// How every JSON Web Token begins: `{"` in base64.
const JWT_START: &str = "eyJ";

/// Whether a header, a field or a parameter of this name holds a credential. A number may follow, as in `X-Hub-Signature-256`.
pub fn is_credential_name(name: &str) -> bool {
    let letters: String = name.chars().filter(char::is_ascii_alphabetic).map(|it| it.to_ascii_lowercase()).collect();
    letters == "sig" || NAME_ENDS.iter().any(|end| letters.ends_with(end))
}

/// The credentials that a search has found, in their order.
#[derive(Default)]
pub(crate) struct Found(pub(crate) Vec<String>);

impl Found {
    pub(crate) fn in_settings(settings: &Value) -> Self {
        let mut found = Self::default();
        found.search_json(settings);
        // A setting may be an expression, which only says where a credential comes from, or has it in quotes.
        found.0.retain(|value| !FACTS.iter().any(|fact| value.contains(fact)));
        found.0.iter_mut().for_each(|value| *value = value.trim_matches(['"', '\'']).to_owned());
        found
    }

    pub(crate) fn in_request(ask: &HostRequest) -> Self {
        let mut found = Self::default();
        if let HostRequest::Http(request) = ask {
            found.search_text(&request.url);
            found.search_message(&request.headers, &request.body);
        }
        found
    }

    pub(crate) fn in_answer(ask: &HostRequest, answer: &HostResponse) -> Self {
        let mut found = Self::default();
        let is_secret = matches!(ask,
            HostRequest::KubernetesGet { kind, .. } | HostRequest::KubernetesList { kind, .. } if kind == "Secret");
        match answer {
            HostResponse::Http(response) => found.search_message(&response.headers, &response.body),
            HostResponse::Object(object) => object.iter().for_each(|object| found.search_object(object, is_secret)),
            HostResponse::Objects(objects) => objects.iter().for_each(|object| found.search_object(object, is_secret)),
            HostResponse::Entry(entry) => entry.iter().for_each(|entry| found.search_body(&entry.value)),
            HostResponse::Entries(entries) => entries.iter().for_each(|entry| found.search_body(&entry.value)),
            _ => {}
        }
        found
    }

    fn search_message(&mut self, headers: &[Header], body: &[u8]) {
        headers.iter().for_each(|header| self.search_field(&header.name, &header.value));
        self.search_body(body);
    }

    fn search_object(&mut self, text: &str, is_secret: bool) {
        let object: Value = serde_json::from_str(text).unwrap_or_default();
        let data = object["data"].as_object().filter(|_| is_secret).into_iter().flatten();
        data.filter_map(|(_, value)| value.as_str()).for_each(|value| self.add(value));
        self.search_json(&object);
    }

    fn search_body(&mut self, body: &[u8]) {
        match serde_json::from_slice(body) {
            Ok(json) => self.search_json(&json),
            Err(_) => {
                form_urlencoded::parse(body).for_each(|(name, value)| self.search_named(&name, &value));
                self.search_text(&String::from_utf8_lossy(body));
            }
        }
    }

    fn search_json(&mut self, json: &Value) {
        match json {
            Value::String(text) => self.search_text(text),
            Value::Array(items) => items.iter().for_each(|item| self.search_json(item)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    match field {
                        Value::String(text) => self.search_field(name, text),
                        other => self.search_json(other),
                    }
                }
            }
            _ => {}
        }
    }

    fn search_field(&mut self, name: &str, value: &str) {
        self.search_named(name, value);
        self.search_text(value);
    }

    fn search_named(&mut self, name: &str, value: &str) {
        match name.to_ascii_lowercase().as_str() {
            "cookie" => value.split(';').for_each(|cookie| self.add_cookie(cookie)),
            // The rest has the cookie's attributes.
            "set-cookie" => value.split(';').take(1).for_each(|cookie| self.add_cookie(cookie)),
            "authorization" | "proxy-authorization" => self.add(value.split_once(' ').map_or(value, |(_scheme, rest)| rest)),
            _ if is_credential_name(name) => self.add(value),
            _ => {}
        }
    }

    fn search_text(&mut self, text: &str) {
        let words = text.split(|it: char| !it.is_ascii_alphanumeric() && !"-_.".contains(it));
        words.filter(|word| word.starts_with(JWT_START) && word.matches('.').count() >= 2).for_each(|word| self.add(word));
        if let Ok(json @ Value::Object(_)) = serde_json::from_str(text) {
            self.search_json(&json);
        } else if let Ok(url) = Url::parse(text) {
            url.password().into_iter().for_each(|password| self.add(password));
            url.query_pairs().for_each(|(name, value)| self.search_named(&name, &value));
        }
    }

    fn add_cookie(&mut self, cookie: &str) {
        self.add(cookie.split_once('=').map_or(cookie, |(_name, value)| value));
    }

    fn add(&mut self, value: &str) {
        let value = value.trim();
        if value.len() >= MIN_BYTES {
            self.0.push(value.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use runner_config::capabilities::HttpResponse;

    use super::*;

    #[test]
    fn a_credential_is_known_by_its_name_or_by_its_form() {
        for (name, value, body, expected) in [
            ("Authorization", "Bearer 0123456789", "", "0123456789"),
            ("X-Hub-Signature-256", "sha256=0123", "", "sha256=0123"),
            ("Set-Cookie", "id=0123456789; Path=/some/path", "", "0123456789"),
            ("Cookie", "a=0123456789; b=9876543210", "", "0123456789 9876543210"),
            ("Location", "https://a.example/?sig=01234%2F6789&page=0123456789", "", "01234/6789"),
            ("Via", "0123456789", r#"{"auth": {"client_token": "0123456789"}, "token_type": "Bearer-type"}"#, "0123456789"),
            ("Author", "0123456789", "access_token=0123456789&scope=everything", "0123456789"),
            ("Idempotency-Key", "0123456789", "hello eyJhbGc.eyJzdWI.c2ln!", "eyJhbGc.eyJzdWI.c2ln"),
            ("Via", "", r#"{"db": "postgres://app:0123456789@db/x", "secret_id": "9876543210"}"#, "0123456789 9876543210"),
            ("Via", "", r#"{"text": "{\"password\": \"0123456789\"}"}"#, "0123456789"),
            ("X-Api-Key", "short", r#"{"secretName": "0123456789"}"#, ""),
        ] {
            let headers = vec![Header { name: name.to_owned(), value: value.to_owned() }];
            let response = HostResponse::Http(HttpResponse { status: 200, headers, body: body.into() });
            assert_eq!(Found::in_answer(&HostRequest::Memory, &response).0.join(" "), expected, "{name} {body}");
        }
    }

    #[test]
    fn an_expression_is_no_credential() {
        let query = serde_json::json!({ "access_token": "responses.login.json.token", "api_key": "'0123456789'" });
        assert_eq!(Found::in_settings(&query).0, ["0123456789"]);
    }
}
