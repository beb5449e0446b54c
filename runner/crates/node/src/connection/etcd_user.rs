//! etcd's user and password, as etcdctl takes them from the environment, or from a file.

use std::env;
use std::path::PathBuf;

use runner_core::{Failure, user_file};
use serde::{Deserialize, Serialize};

/// etcdctl's variable for the name, or for `NAME:PASSWORD`.
pub const USER: &str = "ETCDCTL_USER";

/// etcdctl's variable for the password.
pub const PASSWORD: &str = "ETCDCTL_PASSWORD";

/// The size of the largest password file, in bytes.
const MAX_FILE_SIZE: u64 = 64 << 10;

/// One of etcd's users. The journal keeps this: the password's file, but never the password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct User {
    name: String,
    pub password_file: Option<PathBuf>,
}

impl User {
    /// Returns the user of this name, else the one that the environment names. `None` if neither names one.
    pub fn named(name: Option<&str>, password_file: Option<PathBuf>) -> Option<Self> {
        let of_environment = || Some(env::var(USER).ok()?.split(':').next()?.to_owned());
        let name = name.map(str::to_owned).or_else(of_environment).filter(|name| !name.is_empty())?;
        Some(Self { name, password_file })
    }

    /// Returns the user's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Reads the password from its file or, if there is none any more, from the environment.
    pub fn password(&self) -> Result<String, Failure> {
        let hint = format!("set {PASSWORD}");
        if self.name.contains(':') {
            let text = "--user: give only the name: everybody on this machine can read a password in the arguments";
            return Err(Failure::bad_input(text).hint(hint));
        }
        let with_name = || Some(env::var(USER).ok()?.split_once(':').filter(|(name, _)| *name == self.name)?.1.to_owned());
        let of_environment = || env::var(PASSWORD).ok().or_else(with_name);
        match self.password_file.as_ref().map(|path| (path, user_file::read_text(path, MAX_FILE_SIZE))) {
            Some((_, Ok(text))) => Ok(text.trim_end_matches(['\r', '\n']).to_owned()),
            Some((path, Err(error))) => of_environment().ok_or_else(|| {
                Failure::bad_input(format!("cannot read the password in {}: {error}", path.display())).hint(hint)
            }),
            None => of_environment().ok_or_else(|| {
                Failure::bad_input(format!("the password of etcd's user {} is not given", self.name)).hint(hint)
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn a_password_comes_from_its_file_and_not_from_the_arguments() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("password");
        std::fs::write(&path, "a word \n").unwrap();
        let user = User::named(Some("root"), Some(path)).unwrap();
        assert_eq!((user.name(), user.password().unwrap().as_str()), ("root", "a word "));
        let told = User::named(Some("root:word"), None).unwrap().password().unwrap_err().problem;
        assert!(
            told.message.plain().starts_with("--user: give only the name") && !told.message.plain().contains("word:"),
            "{told:?}"
        );
    }
}
