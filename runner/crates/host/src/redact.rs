//! Redacts a plugin's secrets from everything that the plugin says.
//!
//! This keeps a secret out of logs and records if a plugin is careless: an error that contains its URL, or a request
//! that is printed. A malicious plugin can always disguise a secret so that it is not recognised. What such a plugin
//! can tell the outside is decided by its grants.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use url::Url;

use super::credentials::Found;
use super::setting_problem::SettingProblem;
use super::text::{MAX_NAME, MAX_PATH, MAX_TEXT};
use runner_core::PluginFinding;
use runner_core::policy::Verdict;
use runner_core::text::one_line;

/// The secrets of one call. Clones share them, because the guest's output takes several ways.
#[derive(Clone, Debug, Default)]
pub(super) struct Redactor(Arc<Mutex<Vec<Known>>>);

#[derive(Clone, PartialEq)]
struct Known {
    /// What stands in its place.
    replacement: String,
    /// The longest comes first, because one form may be part of another.
    forms: Vec<String>,
    /// Whether it is a credential that only one call has seen.
    is_passing: bool,
}

/// How the stand-in for a credential begins. A number follows, so it fits into a header, a URL and an expression.
const STAND_IN: &str = "redacted";

/// How the replacement of a granted secret begins.
const SECRET_MARK: &str = "[secret ";

/// The most secrets and credentials of one call. Each one is searched for in every text.
const MAX_KNOWN: usize = 256;

/// Shortest form of a secret that is redacted, in bytes: shorter ones would redact half of every text.
const SHORTEST: usize = 4;

/// Shortest part of a secret (a line of a key, a part of a URL's path) that is a secret of its own, in bytes. A shorter
/// part is a word that also occurs in other texts.
const SHORTEST_PART: usize = 12;

impl Redactor {
    /// Adds a secret, which is redacted from now on.
    pub(super) fn learn(&self, name: &str, secret: &str) {
        self.add(Known::new(format!("{SECRET_MARK}{name}]"), forms(secret), false));
    }

    /// Adds credentials, each with the next stand-in. `is_passing` says that they do not outlive the call.
    pub(super) fn learn_credentials(&self, found: Found, is_passing: bool) {
        for credential in found.0 {
            if self.is_full() {
                return;
            }
            if mask(&self.out(credential.clone())) != "*" {
                let number = self.known().len() + 1;
                let forms = dressed(&credential).into_iter().chain([credential]).collect();
                self.add(Known::new(format!("{STAND_IN}{number}"), forms, is_passing));
            }
        }
    }

    /// Whether there may have been more credentials than this keeps.
    pub(super) fn is_full(&self) -> bool {
        self.known().len() >= MAX_KNOWN
    }

    /// Returns a copy that knows the same secrets, and learns further ones independently.
    pub(super) fn copy(&self) -> Self {
        Self(Arc::new(Mutex::new(self.known().clone())))
    }

    /// Adds the lasting secrets that another redactor knows.
    pub(super) fn join(&self, other: &Self) {
        if !Arc::ptr_eq(&self.0, &other.0) {
            let theirs = other.known().clone();
            theirs.into_iter().filter(|known| !known.is_passing).for_each(|known| self.add(known));
        }
    }

    /// Whether the bytes that this base64 text encodes contain a secret.
    pub(super) fn in_base64(&self, base64: &str) -> bool {
        use base64::Engine as _;
        let Ok(bytes) = base64::engine::general_purpose::STANDARD.decode(base64) else { return false };
        let holds = |form: &String| bytes.windows(form.len().max(1)).any(|window| window == form.as_bytes());
        self.known().iter().any(|known| known.forms.iter().any(holds))
    }

    fn add(&self, new: Known) {
        let mut known = self.known();
        if !known.contains(&new) {
            // A credential may be made from a secret, as that of Basic authentication is. The whole must go before its part.
            let place = known.iter().position(|other| new.holds(other) && !other.holds(&new)).unwrap_or(known.len());
            known.insert(place, new);
        }
    }

    /// Returns the text with each secret replaced by `[secret NAME]`, and each credential by its stand-in.
    ///
    /// Finds a secret as it is, in JSON and in Rust's debug form, percent-encoded, in hex and in base64, even inside a
    /// longer text in base64. Also finds the lines of a long secret, and the telling parts of a URL. Does not find
    /// other forms that a guest gives it, such as a hash or one letter per line.
    pub(super) fn out(&self, text: String) -> String {
        self.known().iter().fold(text, |text, Known { replacement, forms, .. }| {
            forms.iter().fold(text, |text, form| match text.contains(form.as_str()) {
                true => text.replace(form.as_str(), replacement),
                false => text,
            })
        })
    }

    /// Returns one harmless line of at most `most` characters, without the secrets. Redacts before the line is cut, so
    /// that no half of a secret is left at its end, and again after the line was cleaned, so that no secret hides
    /// behind invisible characters.
    pub(super) fn line(&self, text: &str, most: usize) -> String {
        if self.known().is_empty() {
            return one_line(text, most);
        }
        one_line(&self.out(one_line(&self.out(text.to_owned()), usize::MAX)), most)
    }

    fn known(&self) -> MutexGuard<'_, Vec<Known>> {
        self.0.lock()
    }
}

impl Known {
    fn new(replacement: String, mut forms: Vec<String>, is_passing: bool) -> Self {
        forms.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        forms.dedup();
        Self { replacement, forms, is_passing }
    }

    fn holds(&self, other: &Self) -> bool {
        self.forms.iter().any(|form| other.forms.iter().any(|part| form.contains(part.as_str())))
    }
}

/// Returns the text with `*` in the place of each replacement and each stand-in.
pub(super) fn mask(text: &str) -> String {
    let (mut masked, mut rest) = (String::new(), text);
    while let Some(letter) = rest.chars().next() {
        let after_secret = rest.strip_prefix(SECRET_MARK).and_then(|it| Some(it.split_once(']')?.1));
        let number = rest.strip_prefix(STAND_IN).filter(|it| it.starts_with(|it: char| it.is_ascii_digit()));
        match after_secret.or(number.map(|it| it.trim_start_matches(|it: char| it.is_ascii_digit()))) {
            Some(after) => {
                masked.push('*');
                rest = after;
            }
            None => {
                masked.push(letter);
                rest = &rest[letter.len_utf8()..];
            }
        }
    }
    masked
}

impl std::fmt::Debug for Known {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Known").field("replacement", &self.replacement).finish_non_exhaustive()
    }
}

/// A guest's answer, whose texts must be redacted.
pub(super) trait Redact {
    /// Passes each text through `out`, which cleans it, redacts it and cuts it to the given number of characters.
    fn redact(&mut self, out: &dyn Fn(&str, usize) -> String);
}

impl Redact for () {
    fn redact(&mut self, _: &dyn Fn(&str, usize) -> String) {}
}

impl<T: Redact> Redact for Vec<T> {
    fn redact(&mut self, out: &dyn Fn(&str, usize) -> String) {
        self.iter_mut().for_each(|it| it.redact(out));
    }
}

impl Redact for PluginFinding {
    fn redact(&mut self, out: &dyn Fn(&str, usize) -> String) {
        self.code = out(&self.code, MAX_NAME);
        self.message = out(&self.message, MAX_TEXT);
        self.remedy = self.remedy.as_ref().map(|remedy| out(remedy, MAX_TEXT));
        self.member = self.member.as_ref().map(|member| out(member, MAX_NAME));
    }
}

impl Redact for Verdict {
    fn redact(&mut self, out: &dyn Fn(&str, usize) -> String) {
        match self {
            Self::Approve => {}
            Self::Wait { reason, .. } | Self::Reject { reason } => *reason = out(reason, MAX_TEXT),
        }
    }
}

impl Redact for SettingProblem {
    fn redact(&mut self, out: &dyn Fn(&str, usize) -> String) {
        self.path = out(&self.path, MAX_PATH);
        self.message = out(&self.message, MAX_TEXT);
    }
}

/// Returns every form of the secret that would give it away.
fn forms(secret: &str) -> Vec<String> {
    let mut plain = vec![secret.to_owned(), secret.trim().to_owned(), one_line(secret, usize::MAX)];
    plain.extend(secret.lines().map(|line| line.trim().to_owned()).filter(|line| line.len() >= SHORTEST_PART));
    plain.extend(parts_of_url(secret));
    plain.extend(split_login(secret).map(|(_, password)| password.to_owned()));
    // A key file in JSON has the credential in one of its fields.
    if let Ok(json @ serde_json::Value::Object(_)) = serde_json::from_str(secret) {
        plain.extend(Found::in_settings(&json).0);
    }
    plain.sort();
    plain.dedup();
    let mut forms: Vec<String> = plain.iter().flat_map(|text| dressed(text)).chain(plain.iter().cloned()).collect();
    forms.retain(|form| form.len() >= SHORTEST);
    forms
}

/// Returns the two halves of a secret such as `user:password`.
pub(super) fn split_login(secret: &str) -> Option<(&str, &str)> {
    secret.trim().split_once(':').filter(|(user, password)| !password.starts_with("//") && !user.contains(['{', '\n', ' ']))
}

/// Returns the telling parts of a secret that is a URL: the URL as clients spell it, what comes after its host, and
/// every part that is long enough to be a token. Returns nothing for other secrets.
fn parts_of_url(secret: &str) -> Vec<String> {
    let Ok(url) = Url::parse(secret.trim()) else { return Vec::new() };
    if !url.has_host() {
        return Vec::new();
    }
    let after_host = &url[url::Position::BeforePath..];
    let mut parts = vec![url.to_string(), after_host.to_owned()];
    parts.extend(url.path_segments().into_iter().flatten().map(str::to_owned));
    parts.extend(url.query_pairs().map(|(_, value)| value.into_owned()));
    parts.extend(url.password().map(str::to_owned));
    parts.retain(|part| part.len() >= SHORTEST_PART);
    parts
}

/// Returns the text in the encodings that programs commonly use.
fn dressed(text: &str) -> Vec<String> {
    let json = serde_json::Value::from(text).to_string();
    let json = json[1..json.len() - 1].to_owned();
    let debug = format!("{text:?}");
    let mut forms = vec![json.replace('/', "\\/"), json, debug[1..debug.len() - 1].to_owned()];
    for keep in ["-_.~", "-_.~/", "-_.!~*'()", "-_.~/:?&=@+$,;"] {
        forms.extend([percent(text, keep, "%20", false), percent(text, keep, "%20", true), percent(text, keep, "+", false)]);
    }
    forms.extend([hex::encode_upper(text), hex::encode(text)]);
    forms.extend(in_base64(text));
    forms
}

fn percent(text: &str, keep: &str, space: &str, lower: bool) -> String {
    let byte = |b: u8| match b {
        b' ' => space.to_owned(),
        b if b.is_ascii_alphanumeric() || keep.as_bytes().contains(&b) => char::from(b).to_string(),
        b if lower => format!("%{b:02x}"),
        b => format!("%{b:02X}"),
    };
    text.bytes().map(byte).collect()
}

/// Returns the text in base64: as a whole, and as it appears inside a longer text. Three bytes make four letters, so
/// there are three possible alignments. Letters that also depend on the neighbouring bytes are left out.
fn in_base64(text: &str) -> Vec<String> {
    use base64::Engine as _;
    use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD};

    let mut forms: Vec<String> =
        [STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD].map(|engine| engine.encode(text)).into();
    for (before, shared) in [(0, 0), (1, 2), (2, 3)] {
        let padded = [&vec![0; before], text.as_bytes()].concat();
        for engine in [STANDARD_NO_PAD, URL_SAFE_NO_PAD] {
            let letters = engine.encode(&padded);
            let end = letters.len() - usize::from(padded.len() % 3 != 0);
            // Short ones could occur in any text.
            forms.extend(letters.get(shared..end).filter(|inner| inner.len() >= 6).map(str::to_owned));
        }
    }
    forms
}

#[cfg(test)]
mod tests {
    use super::*;

    fn knowing(secret: &str) -> Redactor {
        let redactor = Redactor::default();
        redactor.learn("hook", secret);
        redactor
    }

    #[test]
    fn a_secret_is_found_in_its_usual_clothes() {
        let redactor = knowing("https://h.example/s/\"T0k=n\"\n");
        for said in [
            "no: https://h.example/s/\"T0k=n\"",
            r#"{"url":"https://h.example/s/\"T0k=n\"\n"}"#,
            r#"{"url":"https:\/\/h.example\/s\/\"T0k=n\"\n"}"#,
            "https%3A%2F%2Fh.example%2Fs%2F%22T0k%3Dn%22%0A",
            "https%3a%2f%2fh.example%2fs%2f%22T0k%3dn%22",
            "aHR0cHM6Ly9oLmV4YW1wbGUvcy8iVDBrPW4iCg==",
        ] {
            let out = redactor.out(said.to_owned());
            assert!(out.contains("[secret hook]") && !out.contains("T0k") && !out.contains("aHR0"), "{out}");
        }
        assert_eq!(redactor.out("nothing here".to_owned()), "nothing here");
    }

    #[test]
    fn a_url_is_known_by_what_is_secret_in_it() {
        let redactor = knowing("https://Hooks.Example.com/services/T01234567/B0123456789ABCDEF?sig=0123456789abcdef");
        for said in [
            "POST https://hooks.example.com/services/T01234567/B0123456789ABCDEF?sig=0123456789abcdef failed",
            "POST /services/T01234567/B0123456789ABCDEF?sig=0123456789abcdef failed",
            "the hook B0123456789ABCDEF is gone",
            "sig 0123456789abcdef is wrong",
        ] {
            let out = redactor.out(said.to_owned());
            assert!(out.contains("[secret hook]") && !out.contains("0123456789"), "{out}");
        }
        assert_eq!(
            redactor.out("cannot connect to https://hooks.example.com".to_owned()),
            "cannot connect to https://hooks.example.com"
        );
    }

    #[test]
    fn a_secret_inside_of_base64_is_found_wherever_it_stands() {
        use base64::Engine as _;
        let redactor = knowing("s3cr3t-p4ssw0rd");
        for user in ["", "a:", "ab:", "abc:", "admin:"] {
            for behind in ["", "x", "xy"] {
                let basic = base64::engine::general_purpose::STANDARD.encode(format!("{user}s3cr3t-p4ssw0rd{behind}"));
                let out = redactor.out(format!("Basic {basic}"));
                // At most one letter is left at each end: it also depends on the neighbouring bytes.
                assert!(out.contains("[secret hook]"), "{user}: {out}");
            }
        }
        assert_eq!(redactor.out("7333637233742d703473737730726400".to_owned()), "[secret hook]00");
    }

    #[test]
    fn a_credential_goes_whole_and_keeps_its_stand_in() {
        let redactor = knowing("runner:s3cr3t-p4ssw0rd");
        let basic = "YWRtaW46czNjcjN0LXA0c3N3MHJk";
        let found = [basic, "s3cr3t-p4ssw0rd", "0123456789", basic, "redacted7"];
        redactor.learn_credentials(Found(found.map(str::to_owned).into()), true);
        let said = redactor.out(format!("{basic} s3cr3t-p4ssw0rd 0123456789"));
        assert_eq!((said.as_str(), mask(&said).as_str()), ("redacted2 [secret hook] redacted3", "* * *"));
    }

    #[test]
    fn a_line_hides_nothing_and_cuts_no_secret_in_half() {
        let redactor = knowing("marker-of-a-secret");
        assert_eq!(redactor.line("marker-of\u{200b}-a-\u{1b}[0msecret", 100), "[secret hook]");
        assert_eq!(redactor.line("0123456789marker-of-a-secret", 16), "0123456789[secre…");
        let lines = knowing("-----BEGIN KEY-----\nMIIEvQIBADANBgkq\nshort\n-----END KEY-----\n");
        assert_eq!(lines.line("key is MIIEvQIBADANBgkq", 100), "key is [secret hook]");
        let whole = lines.line("-----BEGIN KEY-----\nMIIEvQIBADANBgkq\nshort\n-----END KEY-----", 100);
        assert_eq!(whole, "[secret hook]");
    }
}
