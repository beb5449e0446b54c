//! `secrets`: reads secrets once, when the plugins are loaded and before anything is changed. Keeps them only in
//! memory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::fs::OFlags;

use runner_config::capabilities::HostError;
use runner_config::grants::SecretSource;

/// The largest secret in bytes: a certificate chain with its key fits, a database that was named by mistake does not.
const MAX: u64 = 64 << 10;

/// The shortest secret in bytes. To redact a shorter text from a plugin's messages would redact half of everything.
const MIN: usize = 4;

/// The secrets that were read, by plugin and name.
#[derive(Clone, Default)]
pub(super) struct Secrets(Arc<Mutex<BTreeMap<(String, String), String>>>);

impl Secrets {
    /// Returns the secret if it was read before.
    pub(super) fn known(&self, plugin: &str, name: &str) -> Option<String> {
        let known = self.0.lock();
        known.get(&(plugin.to_owned(), name.to_owned())).cloned()
    }

    /// Keeps a secret that was read, and returns it. Fails if reading failed, or if the text cannot be a secret.
    pub(super) fn keep(&self, plugin: &str, name: &str, text: Result<String, HostError>) -> Result<String, HostError> {
        let about = |refused: HostError| {
            HostError::new(&refused.kind, format!("the secret {name:?} cannot be used: {}", refused.message))
        };
        let text = text.and_then(whole).map_err(about)?;
        self.0.lock().insert((plugin.to_owned(), name.to_owned()), text.clone());
        Ok(text)
    }
}

/// Reads a secret from this machine, or returns `None` if it is elsewhere. No error contains anything of it.
pub(super) fn local(source: &SecretSource) -> Option<Result<String, HostError>> {
    match source {
        SecretSource::File(path) => Some(file(path)),
        SecretSource::Env(name) => Some(variable(name)),
        SecretSource::Kubernetes { .. } => None,
    }
}

/// Removes what editors and `echo` add: a byte order mark, the space around a single line, or the newline after several. Checks that
/// the rest can be a secret.
pub(super) fn whole(text: String) -> Result<String, HostError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    let text = match text.trim() {
        line if !line.contains('\n') => line,
        _ => text.strip_suffix('\n').map_or(text, |lines| lines.strip_suffix('\r').unwrap_or(lines)),
    };
    match text.len() {
        0 => Err(HostError::new("failed", "it is empty")),
        length if length < MIN => {
            Err(HostError::new("failed", format!("it has fewer than {MIN} bytes, too few to be redacted from messages")))
        }
        length if length as u64 > MAX => Err(HostError::new("too-large", format!("it has more than {} KiB", MAX >> 10))),
        _ if text.contains('\0') => Err(HostError::new("failed", "it contains a zero byte, so it is not text")),
        _ => Ok(text.to_owned()),
    }
}

fn variable(name: &str) -> Result<String, HostError> {
    use std::env::VarError;
    std::env::var(name).map_err(|error| match error {
        VarError::NotPresent => HostError::new("not-found", format!("the environment variable {name} is not set")),
        // This error contains the variable's text.
        VarError::NotUnicode(_) => HostError::new("failed", format!("the environment variable {name} is not UTF-8 text")),
    })
}

/// Opens the file of a secret or a key. Refuses a file that all users may access, as ssh does with keys: they could read
/// the secret without a plugin.
pub(super) fn open_private(path: &Path) -> Result<File, HostError> {
    let shown = path.display();
    let failed = |what: String| HostError::new("failed", what);
    let open = || {
        // Without O_NONBLOCK, opening a pipe would wait for its writer.
        let flags = (OFlags::NONBLOCK | OFlags::CLOEXEC | OFlags::NOCTTY).bits().cast_signed();
        let file = File::options().read(true).custom_flags(flags).open(path)?;
        Ok((file.metadata()?, file))
    };
    let (metadata, file) = open().map_err(|e: std::io::Error| match e.kind() {
        std::io::ErrorKind::NotFound => HostError::new("not-found", format!("{shown} does not exist")),
        _ => failed(format!("{shown} cannot be opened: {}", e.kind())),
    })?;
    if !metadata.is_file() {
        return Err(failed(format!("{shown} is not a file")));
    }
    let mode = metadata.mode() & 0o777;
    if mode & 0o007 != 0 {
        let word = runner_core::text::quote_for_shell(&path.to_string_lossy());
        return Err(failed(format!("{shown} is open to every user (mode {mode:03o}); run `chmod o= {word}`")));
    }
    Ok(file)
}

/// Reads a secret from a file.
fn file(path: &Path) -> Result<String, HostError> {
    let shown = path.display();
    let failed = |what: String| HostError::new("failed", what);
    let file = open_private(path)?;
    let mut bytes = Vec::new();
    // More than the largest secret: a byte order mark, a newline, which may be `\r\n`, and one byte that shows that the file is
    // too large.
    file.take(MAX + 6).read_to_end(&mut bytes).map_err(|e| failed(format!("{shown} cannot be read: {}", e.kind())))?;
    String::from_utf8(bytes).map_err(|_| failed(format!("{shown} is not UTF-8 text, or is larger than {} KiB", MAX >> 10)))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn kept(source: &SecretSource) -> Result<String, String> {
        let secrets = Secrets::default();
        let text = secrets.keep("p", "s", local(source).unwrap()).map_err(|refused| refused.message)?;
        assert_eq!(secrets.known("p", "s").as_ref(), Some(&text));
        assert_eq!(secrets.known("other", "s"), None);
        Ok(text)
    }

    #[test]
    fn a_file_is_a_secret_if_it_is_closed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("token");
        let source = SecretSource::File(path.clone());
        let write = |bytes: &[u8], mode: u32| {
            fs::write(&path, bytes).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        };
        assert!(kept(&source).unwrap_err().contains("does not exist"));
        write(b"T0ken\r\n", 0o600);
        assert_eq!(kept(&source).unwrap(), "T0ken");
        write(b"\xef\xbb\xbf T0ken \r\n\r\n", 0o600);
        assert_eq!(kept(&source).unwrap(), "T0ken");
        write(b"two\nlines\n\n", 0o640);
        assert_eq!(kept(&source).unwrap(), "two\nlines\n");
        for (bytes, mode, said) in [
            (&b"T0ken"[..], 0o644, "open to every user (mode 644)"),
            (b"T0ken", 0o606, "open to every user"),
            (b"\n", 0o600, "it is empty"),
            (b"abc\n", 0o600, "fewer than 4 bytes"),
            (b"T0ken\xff\xfe", 0o600, "not UTF-8"),
            (b"T0k\0en", 0o600, "zero byte"),
            (&vec![b'x'; 64 * 1024 + 1], 0o600, "more than 64 KiB"),
        ] {
            write(bytes, mode);
            let error = kept(&source).unwrap_err();
            assert!(error.contains(said) && error.contains("\"s\"") && !error.contains("T0k"), "{error}");
        }
        let folder = kept(&SecretSource::File(dir.path().to_owned())).unwrap_err();
        assert!(folder.contains("is not a file"), "{folder}");
    }

    #[test]
    fn a_variable_must_be_there() {
        let error = kept(&SecretSource::Env("RUNNER_TEST_NO_SUCH_VARIABLE".to_owned())).unwrap_err();
        assert!(error.contains("the environment variable RUNNER_TEST_NO_SUCH_VARIABLE is not set"), "{error}");
        // Set by cargo for every test.
        assert_eq!(kept(&SecretSource::Env("CARGO_PKG_NAME".to_owned())).unwrap(), env!("CARGO_PKG_NAME"));
    }
}
