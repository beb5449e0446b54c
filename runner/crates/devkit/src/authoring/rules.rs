//! Creates rules in CEL or Rego, which need no compiler: a policy that holds them, and scenarios that try them.

use std::path::{Path, PathBuf};

use super::files;
use super::new::is_free;
use super::project::valid_name;
use runner_core::Problem;
use runner_host::Role;

/// The beginning of the policy. `@name@` is the name of the rules.
const POLICY: &str = "\
# runner join --plugins policy.yaml
apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: @name@}
spec:
  plugins:
  - name: @name@
    # Settings and fields: runner plugin inspect builtin:cel-rules
    source: builtin:cel-rules
    settings:
";

const CHECKS: &str = r#"      checks:
      # One or two voters have no reserve even if all is well, and replacing a lost voter brings it back.
      - expression: >-
          cluster.faultTolerance > 0 || change.leavingIsLost ||
          cluster.members.all(m, m.role != "voter" || m.reachable)
        code: no-reserve
        message: one more loss would stop the cluster
        remedy: bring the silent voters back first
"#;

const PROMOTION: &str = "      promotion:
      - expression: window.size() >= 5 && window.newest(5).all(s, s.reachable && s.lag <= 100)
        message: not close for long enough
";

const REGO_CHECKS: &str = r#"
# One or two voters have no reserve even if all is well, and replacing a lost voter brings it back.
deny contains {"msg": "one more loss would stop the cluster", "code": "no-reserve"} if {
	input.cluster.faultTolerance <= 0
	not input.change.leavingIsLost
	some member in input.cluster.members
	member.role == "voter"
	not member.reachable
}
"#;

const REGO_PROMOTION: &str = r#"
wait contains "not close for long enough" if not is_close

is_close if {
	samples := count(input.window)
	samples >= 5
	every sample in array.slice(input.window, samples - 5, samples) {
		sample.reachable
		sample.lag <= 100
	}
}
"#;

const CHECK_SCENARIOS: &str = "\
# runner plugin test .
name: a new cluster gets its second member
cluster: 3.6.1 x 1
expect: { findings: [] }
---
name: and its third
cluster: 3.6.1 x 2
expect: { findings: [] }
---
name: a whole cluster has a reserve
cluster: 3.6.1 x 3
expect: { findings: [] }
---
name: without one of three there is none
cluster:
  healthy: 3.6.1 x 2
  members: [{ name: cp-3, reachable: false }]
expect: { findings: [{ severity: error, code: no-reserve }] }
---
name: but the lost one may be replaced
cluster:
  healthy: 3.6.1 x 2
  members: [{ name: cp-3, reachable: false }]
change: { operation: replace, leaving: cp-3, leavingIsLost: true }
expect: { findings: [] }
";

const PROMOTION_SCENARIOS: &str = "\
# runner plugin test .
name: a candidate that has kept up is approved
samples: { lag: [5000, 100, 7, 0, 3, 100] }
expect: { verdict: approve }
---
name: one that was behind a moment ago waits
samples: { lag: [0, 0, 0, 101, 0] }
expect: { verdict: { wait: not close for long enough } }
";

/// Writes new rules into a folder, which is created if it does not exist. Returns the files, relative to the folder.
///
/// # Errors
///
/// Fails if the name is not valid for a plugin, if rules cannot play a role, or if the folder exists and is not empty.
/// Nothing is written then.
pub fn create_rules(name: &str, dir: &Path, roles: &[Role]) -> Result<Vec<PathBuf>, Problem> {
    write_project(name, dir, roles, "CEL", [CHECKS, PROMOTION], |rules| vec![("policy.yaml", format!("{POLICY}{rules}"))])
}

/// Does the same for rules in Rego, which get a file of their own.
///
/// # Errors
///
/// As for [`create_rules`].
pub fn create_rego_rules(name: &str, dir: &Path, roles: &[Role]) -> Result<Vec<PathBuf>, Problem> {
    let policy = POLICY.replace("cel-rules", "rego") + "      files: [rules.rego]\n";
    let lay_out = |rules| vec![("policy.yaml", policy), ("rules.rego", format!("package etcd\n{rules}"))];
    write_project(name, dir, roles, "Rego", [REGO_CHECKS, REGO_PROMOTION], lay_out)
}

/// `lay_out` returns the files that hold the rules of the chosen roles.
fn write_project(
    name: &str,
    dir: &Path,
    roles: &[Role],
    language: &str,
    [checks, promotion]: [&str; 2],
    lay_out: impl FnOnce(String) -> Vec<(&'static str, String)>,
) -> Result<Vec<PathBuf>, Problem> {
    valid_name(name).map_err(Problem::new)?;
    if roles.contains(&Role::Notifier) {
        return Err(Problem::new(format!("rules in {language} judge, and cannot send notifications"))
            .hint("the reference plugin `webhook` sends them, or write a plugin in another language"));
    }
    is_free(dir)?;
    let mut parts = vec![(Role::HealthCheck, checks, CHECK_SCENARIOS), (Role::Promotion, promotion, PROMOTION_SCENARIOS)];
    parts.retain(|(role, ..)| roles.contains(role));
    let rules = lay_out(parts.iter().map(|(_, rules, _)| *rules).collect());
    let rules = rules.into_iter().map(|(path, text)| (PathBuf::from(path), text.replace("@name@", name)));
    let scenarios =
        parts.iter().map(|(role, _, text)| (format!("scenarios/{}.yaml", role.name()).into(), (*text).to_owned()));
    let written: Vec<_> = rules.chain(scenarios).collect();
    written.iter().try_for_each(|(path, text)| files::write(&dir.join(path), text))?;
    Ok(written.into_iter().map(|(path, _)| path).collect())
}
