//! The problems with which a plugin still loads. A mistake refuses each change but a repair, and a doubt is only a warning.

use runner_config::grants::Grants;
use runner_core::code::Code;
use runner_core::{Finding, Problem};

use super::setting_problem::SettingProblem;

/// How the messages of those problems begin. The built-in plugins for rules write the same words.
pub(crate) const MISTAKE_PREFIX: &str = "a mistake: ";
pub(crate) const DOUBT_PREFIX: &str = "a doubt: ";

impl SettingProblem {
    /// Whether the rule may be right after all.
    pub fn is_doubt(&self) -> bool {
        self.message.starts_with(DOUBT_PREFIX)
    }

    pub(crate) fn lets_plugin_load(&self) -> bool {
        self.is_doubt() || self.message.starts_with(MISTAKE_PREFIX)
    }

    pub(crate) fn describe_doubt(&self, plugin: &str) -> Finding {
        let message = self.message.trim_start_matches(DOUBT_PREFIX);
        Finding::warning(
            Code::RuleDoubtful,
            format!("a rule of {plugin} may not do what is meant: {}: {message}", self.path),
        )
    }
}

/// Returns the mistake of granting Secrets as objects. runner cannot tell what a plugin makes of their values.
pub(crate) fn find_secrets_grant(grants: &Grants) -> Option<SettingProblem> {
    let index = grants.kubernetes.iter().position(|grant| grant.api_version == "v1" && grant.kind == "Secret")?;
    let message = format!(
        "{MISTAKE_PREFIX}a Secret that is read as an object cannot be kept out of logs; grant each value as in \
         `secrets: {{NAME: {{kubernetes: {{namespace: …, name: …, key: …}}}}}}`"
    );
    Some(SettingProblem { path: format!("grants.kubernetes[{index}]"), message })
}

/// Returns one problem for all of a plugin's mistakes, or `None` if it has none.
pub(crate) fn describe_mistakes(plugin: &str, problems: &[SettingProblem]) -> Option<Problem> {
    let mistakes =
        problems.iter().filter_map(|problem| Some((&problem.path, problem.message.strip_prefix(MISTAKE_PREFIX)?)));
    let mut texts = mistakes.map(|(path, message)| format!("{path}: {message}"));
    let first = Problem::new(format!("{plugin} has a mistake: {}", texts.next()?));
    Some(texts.fold(first, |problem, text| problem.hint(format!("also, {text}"))))
}
