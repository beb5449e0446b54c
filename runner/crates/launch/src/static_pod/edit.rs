//! Changes one of etcd's options in a manifest that the operator may have edited.

use serde_json::Value;

use super::yaml;
use crate::flags::{self, INITIAL_CLUSTER};
use runner_config::document::Format;
use runner_core::Problem;

/// Returns the manifest with this value for the flag. Comments and layout stay if the flags are
/// one to a line; otherwise only the content does.
pub(super) fn set_option(text: &str, flag: &str, value: &str) -> Result<String, Problem> {
    let before = parse(text)?;
    let mut pod = before.clone();
    set_in_pod(&mut pod, flag, value).ok_or("runner cannot find etcd's flags in the manifest")?;
    if pod == before {
        return Ok(text.to_owned());
    }

    let edited = set_in_text(text, flag, value).filter(|edited| parse(edited).is_ok_and(|read| read == pod));
    let mark = text.lines().next().unwrap_or_default();
    Ok(edited.unwrap_or_else(|| format!("{mark}\n{}", yaml::document(&pod))))
}

pub(crate) fn parse(text: &str) -> Result<Value, Problem> {
    let documents = Format::new("manifest").kubernetes_yaml("etcd.yaml".as_ref(), text.as_bytes());
    let documents = documents.map_err(|error| format!("the manifest cannot be read: {error}"))?;
    let [pod] = <[Value; 1]>::try_from(documents).map_err(|_| "the manifest cannot be read: it must have one document")?;
    Ok(pod)
}

fn set_in_pod(pod: &mut Value, flag: &str, value: &str) -> Option<()> {
    let containers = pod.pointer_mut("/spec/containers")?.as_array_mut()?;
    let etcd = containers.iter_mut().find(|container| container["name"] == "etcd")?;
    // etcd exits if an option is both a flag and a variable.
    let mut variables = etcd.get_mut("env").and_then(Value::as_array_mut).into_iter().flatten();
    if let Some(variable) = variables.rfind(|variable| variable["name"] == flags::variable(flag)) {
        variable["value"] = value.into();
        return Some(());
    }

    // The last flag counts, and `args` follow `command`.
    let locate = |name: &str| {
        ["args", "command"].into_iter().find_map(|key| {
            let at = etcd[key].as_array()?.iter().rposition(|word| word.as_str().and_then(flags::name) == Some(name))?;
            Some((key, at, etcd[key][at].as_str()?.contains('=')))
        })
    };
    let existing = locate(flag);
    let (key, at, has_value) = existing.or_else(|| locate(INITIAL_CLUSTER))?;
    let words = etcd[key].as_array_mut()?;
    let argument = Value::from(format!("--{flag}={value}"));
    match (existing, has_value) {
        (Some(_), true) => words[at] = argument,
        (Some(_), false) => *words.get_mut(at + 1)? = value.into(),
        (None, _) => words.insert(at + usize::from(has_value), argument),
    }
    Some(())
}

fn set_in_text(text: &str, flag: &str, value: &str) -> Option<String> {
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    let locate = |name: &str| {
        let start = format!("{name}=");
        lines.iter().rposition(|line| line.trim_start_matches([' ', '-', '"', '\'']).starts_with(&start))
    };
    let existing = locate(flag);
    let at = existing.or_else(|| locate(INITIAL_CLUSTER))?;
    let (indent, _) = lines[at].split_once('-')?;
    let line = format!("{indent}- {}", yaml::document(&format!("--{flag}={value}").into()));
    match existing {
        Some(_) => lines[at] = &line,
        None => lines.insert(at + 1, &line),
    }
    Some(lines.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(container: &str) -> String {
        format!("# mark\nspec:\n  containers:\n  - name: etcd\n{container}")
    }

    #[test]
    fn a_flag_is_added_or_changed_and_comments_stay() {
        let with = |line: &str| pod(&format!("    command:\n    - --initial-cluster=a\n{line}    # why\n    - --b=1\n"));
        for line in ["", "    - '--state=new'\n", "    - --state=x\n"] {
            assert_eq!(set_option(&with(line), "state", "x").unwrap(), with("    - --state=x\n"));
        }
    }

    #[test]
    fn other_spellings_keep_their_content() {
        for container in [
            "    command: [etcd, --state, new, --b=1]\n",
            "    command: [etcd, --initial-cluster=a]\n    args: [--state=new]\n",
            "    command: [etcd, --initial-cluster=a]\n    env: [{name: ETCD_STATE, value: new}]\n",
        ] {
            let changed = set_option(&pod(container), "state", "x").unwrap();
            assert!(changed.starts_with("# mark\n"));
            assert_eq!(parse(&changed), parse(&pod(&container.replace("new", "x"))));
        }
        assert!(set_option(&pod("    command: [sh, -c, exec etcd]\n"), "state", "x").is_err());
    }
}
