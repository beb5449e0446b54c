//! Keeps bootstrap tokens and the certificate key out of everything that runner prints.

use runner_core::{Failure, Problem, message};

/// The secrets of a join line.
///
/// In a text, each is replaced by a shell variable such as `${KUBEADM_TOKEN:?}`. A pasted command
/// then works if the variable is set, and otherwise the shell refuses it.
#[derive(Clone, Default)]
pub struct JoinSecrets {
    /// Each variable's name and value. No valid value needs quotes in a shell.
    variables: Vec<(String, String)>,
}

impl JoinSecrets {
    /// Adds the bootstrap token of this flag, which is named without dashes.
    ///
    /// # Errors
    ///
    /// Fails if the value is malformed. The message does not contain it.
    pub fn take_token(&mut self, flag: &str, value: &str) -> Result<(), Failure> {
        let is_part = |part: &str, length: usize| {
            part.len() == length && part.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
        };
        if !value.split_once('.').is_some_and(|(id, secret)| is_part(id, 6) && is_part(secret, 16)) {
            let text = format!("--{flag} is not a bootstrap token: 6 and 16 lower-case letters or digits, joined by a dot");
            return Err(Failure::bad_input(text).hint("`kubeadm token create` on a control-plane node prints a new one"));
        }
        self.add(flag, value);
        Ok(())
    }

    /// Adds the certificate key of this flag, which is named without dashes.
    ///
    /// # Errors
    ///
    /// Fails if the value is malformed. The message does not contain it.
    pub fn take_key(&mut self, flag: &str, value: &str) -> Result<(), Failure> {
        if value.len() != 64 || !value.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(Failure::bad_input(format!("--{flag} is not a certificate key: 64 hexadecimal digits"))
                .hint("`kubeadm init phase upload-certs --upload-certs` on a control-plane node prints a new one"));
        }
        self.add(flag, value);
        Ok(())
    }

    fn add(&mut self, flag: &str, value: &str) {
        if self.variables.iter().all(|(_, known)| known != value) {
            self.variables.push((format!("KUBEADM_{}", flag.to_uppercase().replace('-', "_")), value.to_owned()));
        }
    }

    /// Returns the names of the variables that stand for the secrets.
    pub fn variable_names(&self) -> Vec<&str> {
        self.variables.iter().map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the text without the secrets.
    pub fn redact(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, value) in &self.variables {
            text = text.replace(value, &format!("${{{name}:?}}"));
        }
        // The first half of a token is its public id.
        for (_, secret) in self.variables.iter().filter_map(|(_, value)| value.split_once('.')) {
            text = text.replace(secret, "<secret>");
        }
        text
    }

    /// Takes the secrets out of the problem.
    pub fn redact_problem(&self, problem: &mut Problem) {
        problem.message = problem.message.map_text(|text| self.redact(text));
        let mut names_variable = false;
        for hint in &mut problem.hints {
            *hint = hint.map_text(|text| {
                let redacted = self.redact(text);
                names_variable |= self.variables.iter().any(|(name, _)| redacted.contains(&format!("${{{name}")));
                redacted
            });
        }
        if names_variable {
            let names = self.variable_names().join(" and ");
            problem.hints.push(message!("secrets are not printed: set {names} first, or repeat the line that you ran"));
        }
    }
}
