//! Changes one of etcd's options in files that the operator may have edited.

use super::unit::{Files, quoted};
use crate::flags;

/// Returns the files with this value for the flag. All other lines stay as they are.
pub(super) fn set_option(files: &Files, flag: &str, value: &str) -> Files {
    // etcd exits if an option is both a flag and a variable.
    if let Some(unit) = set_argument(&files.unit, flag, value) {
        return Files { unit, environment: files.environment.clone() };
    }

    let name = flags::variable(flag);
    let assignment = format!("{name}={}\n", quoted(value));
    let mut environment = String::new();
    let mut is_set = false;
    for line in files.environment.split_inclusive('\n') {
        let old = line.split_once('=').filter(|(key, _)| key.trim() == name);
        is_set |= old.is_some();
        let differs = old.is_some_and(|(_, old)| old.trim().trim_matches(['"', '\'']) != value);
        environment.push_str(if differs { &assignment } else { line });
    }
    if !is_set {
        environment = format!("{}\n{assignment}", environment.trim_end_matches('\n'));
    }
    Files { unit: files.unit.clone(), environment }
}

/// Returns the unit with this value for the flag, or `None` if it does not have the flag.
fn set_argument(unit: &str, flag: &str, value: &str) -> Option<String> {
    let mut is_set = false;
    let change = |line: &str| {
        let starts = [format!("-{flag}="), format!("-{flag} ")];
        let rest = starts.iter().find_map(|start| line.rsplit_once(start.as_str())).map(|(_, rest)| rest);
        let Some(rest) = rest.filter(|_| !line.trim_start().starts_with(['#', ';'])) else { return line.to_owned() };
        is_set = true;
        let rest = rest.trim_start_matches([' ', '"', '\'']);
        let end = rest.find(|c: char| c.is_whitespace() || "\"'".contains(c)).unwrap_or(rest.len());
        format!("{}{value}{}", &line[..line.len() - rest.len()], &rest[end..])
    };
    let changed: String = unit.split_inclusive('\n').map(change).collect();
    is_set.then_some(changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(unit: &str, environment: &str) -> Files {
        Files { unit: unit.to_owned(), environment: environment.to_owned() }
    }

    #[test]
    fn an_option_is_set_where_the_operator_has_put_it() {
        for (before, after) in [
            (files("", "# a\nETCD_A=new\nETCD_A_B=1"), files("", "# a\nETCD_A=\"x\"\nETCD_A_B=1")),
            (files("# --a=new\n", "#ETCD_A=new"), files("# --a=new\n", "#ETCD_A=new\nETCD_A=\"x\"\n")),
            (files("", "ETCD_A='x'\n"), files("", "ETCD_A='x'\n")),
            (files("ExecStart=etcd --a new --a-b=1\n", ""), files("ExecStart=etcd --a x --a-b=1\n", "")),
        ] {
            assert_eq!(set_option(&before, "a", "x"), after);
        }
    }
}
