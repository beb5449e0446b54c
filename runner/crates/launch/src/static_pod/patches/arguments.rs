//! Judges etcd's command line after the patches, by the values that etcd will use.

use runner_core::message;
use runner_core::message::Message;

use crate::flags::{self, METRICS, WAL_DIR};
use crate::url::{Listen, listen};

/// Arguments that only spell out what runner expects. Hardening guides ask for the first two.
const HARMLESS: [&str; 3] = ["--auto-tls=false", "--peer-auto-tls=false", "--logger=zap"];

/// Returns the patched command line with what runner needs of its own, or what the patches do wrong.
pub(super) fn settle(ours: &[String], mut patched: Vec<String>) -> Result<Vec<String>, Message> {
    let describe_loss = |argument: &str| format!("change or remove etcd's argument {argument}");
    if let Some(program) = ours.first().filter(|program| !patched.contains(program)) {
        return Err(describe_loss(program).into());
    }
    let mut allowed = [ours, &HARMLESS.map(str::to_owned)].concat();
    // A member that joins takes its ids from the cluster, whatever its token is.
    if flags::last(ours, "initial-cluster-state") == Some("existing") {
        allowed.extend(patched.iter().filter(|argument| argument.starts_with("--initial-cluster-token=")).cloned());
    }
    for argument in ours {
        let Some((name, Some(own))) = flags::split(argument) else { continue };
        let given: Vec<_> = flags::values(&patched, name).collect();
        let value = match given.last().copied() {
            _ if given == [own] || (flags::owned(name).is_none() && !flags::is_merged(name)) => continue,
            None if flags::is_merged(name) => own.to_owned(),
            None => return Err(describe_loss(argument).into()),
            Some(urls) if name == METRICS => keep_metrics_url(own, urls)?,
            Some(gates) if name == "feature-gates" => format!("{own},{gates}"),
            Some(urls) if name.starts_with("listen-") && own.split(',').all(|url| is_served(url, urls)) => urls.to_owned(),
            Some(value) if value == own => value.to_owned(),
            Some(_) => continue,
        };
        flags::set(&mut patched, name, &value);
        allowed.push(format!("--{name}={value}"));
    }

    // The log's directory must be known to runner: it tells whose data is on the node.
    if flags::last(&patched, WAL_DIR) != flags::last(ours, WAL_DIR) {
        return Err(message!("change etcd's argument --{WAL_DIR}"));
    }
    let further: Vec<_> = patched.iter().filter(|argument| !allowed.contains(argument)).cloned().collect();
    flags::arguments(Vec::new(), &further).map_err(|problem| message!("cannot be used: {}", problem.message))?;
    Ok(patched)
}

/// runner and the probes read the first of runner's own URLs.
fn keep_metrics_url(own: &str, given: &str) -> Result<String, String> {
    let needed = own.split(',').next().unwrap_or_default();
    if is_served(needed, given) {
        return Ok(given.to_owned());
    }
    let shares_port =
        |own: Listen| parse_all(given).any(|it| Listen { tls: own.tls, ..it }.includes(&own) || own.includes(&it));
    if listen(needed).is_ok_and(shares_port) {
        return Err(format!("take the port of {needed}, where runner and the kubelet read etcd's metrics"));
    }
    Ok(format!("{needed},{given}").trim_end_matches(',').to_owned())
}

fn is_served(url: &str, listeners: &str) -> bool {
    listen(url).is_ok_and(|url| parse_all(listeners).any(|listener| listener.includes(&url)))
}

fn parse_all(urls: &str) -> impl Iterator<Item = Listen> {
    urls.split(',').filter_map(|url| listen(url).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    const OURS: &str = "etcd --name=a --feature-gates=A=true --listen-metrics-urls=http://127.0.0.1:2381 \
        --listen-peer-urls=https://10.0.0.1:2380 --snapshot-count=10000";

    fn split(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_patch_may_add_what_has_no_effect() {
        for (state, argument, is_followed) in [
            ("existing", "--auto-tls=false --peer-auto-tls=false --logger=zap --initial-cluster-token=a", true),
            ("existing", "--logger=capnslog", false),
            ("new", "--initial-cluster-token=a", false),
        ] {
            let ours = format!("{OURS} --initial-cluster-state={state}");
            assert_eq!(settle(&split(&ours), split(&format!("{ours} {argument}"))).is_ok(), is_followed, "{argument}");
        }
    }

    #[test]
    fn a_patch_may_add_or_replace_what_leaves_the_member_the_same() {
        for (name, given, expected) in [
            (METRICS, "http://10.0.0.1:2381", Some("http://127.0.0.1:2381,http://10.0.0.1:2381")),
            (METRICS, "http://0.0.0.0:2381", Some("http://0.0.0.0:2381")),
            (METRICS, "https://0.0.0.0:2381", None),
            ("feature-gates", "B=true", Some("A=true,B=true")),
            ("snapshot-count", "5", Some("5")),
            ("listen-peer-urls", "https://0.0.0.0:2380", Some("https://0.0.0.0:2380")),
            ("listen-peer-urls", "https://10.0.0.2:2380", None),
            ("name", "a", Some("a")),
            ("name", "b", None),
            ("force-new-cluster", "true", None),
        ] {
            let mut replaced = split(OURS);
            flags::set(&mut replaced, name, given);
            for patched in [replaced, split(&format!("{OURS} --{name}={given}")), split(&format!("{OURS} --{name} {given}"))]
            {
                let settled = settle(&split(OURS), patched).ok();
                assert_eq!(settled.as_ref().map(|all| flags::last(all, name).unwrap()), expected, "{name}={given}");
            }
        }
    }
}
