//! `runner certs`

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Subcommand;
use runner_core::message::{Message, Renderer};
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message};
use runner_launch::blocking;
use runner_node::member::NodeMember;
use runner_node::member::certificates::read_members;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::pki;
use runner_tls::pki::Pki;
use runner_tls::pki::due::{Action, Entry, Request, renew_if_due};
use runner_tls::pki::renew::{NodeCertificate, list_certificates};
use serde_json::{Value, json};

use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::table::print_table;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Extend the certificates that runner issued on this node until their CA expires; needs no restart and no quorum
    Renew(RenewArgs),
}

/// Arguments of `runner certs renew`.
#[derive(Debug, clap::Args)]
pub(crate) struct RenewArgs {
    /// Renew only those that expire within this time, for example `30d` [default: all]
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    within: Option<Duration>,
    /// List when each certificate ends and what would be done; changes nothing
    #[arg(long)]
    dry_run: bool,
    /// The directory with the certificates [default: that of this node's member, else as for `join`]
    #[arg(long, value_name = "DIR")]
    pki_dir: Option<PathBuf>,
    #[command(flatten)]
    state: StateArgs,
}

pub(crate) async fn run(Command::Renew(args): Command, context: &Context) -> CommandResult {
    let members = args.state.resolve(&context.defaults).map(|folder| read_members(&folder, context)).unwrap_or_default();
    let certificates = find_certificates(args.pki_dir, &members, &context.defaults)?;
    let ca_files: BTreeSet<PathBuf> = certificates.iter().map(|certificate| certificate.ca.clone()).collect();
    let request = Request { within: args.within, is_dry_run: args.dry_run };

    let mut entries = Vec::new();
    let mut has_urls = false;
    for certificate in certificates {
        let urls = list_urls(&certificate.path, &members);
        has_urls |= !urls.is_empty();
        entries.push(blocking(move || renew_if_due(&certificate, &urls, request)).await);
    }

    let is_changed = entries.iter().any(|entry| entry.action == Action::Renewed);
    print_entries(&entries, &ca_files, is_changed, context);
    if is_changed && !has_urls {
        context.printer.print_warning("no handshake was checked: the state directory has no member that serves these files");
    }
    let has_problems = print_problems(&entries, args.dry_run, context);
    Ok(match (has_problems && !args.dry_run, is_changed) {
        (false, _) => ExitStatus::Success,
        (true, false) => Outcome::BadInput.into(),
        (true, true) => Outcome::Stuck.into(),
    })
}

/// Returns the certificates in the given folder, else those of the members, else those in the default folder.
fn find_certificates(
    given: Option<PathBuf>,
    members: &[NodeMember],
    defaults: &Defaults,
) -> Result<Vec<NodeCertificate>, Failure> {
    let open = |folder: PathBuf| Pki::with_layout(absolute(folder), defaults.pki_layout.clone());
    let folders = match given {
        Some(folder) => vec![open(folder)],
        None if members.is_empty() => vec![open(defaults.pki_dir.clone()).with_files(defaults.pki_files.clone())],
        None => members.iter().filter_map(|member| member.locate_pki(defaults)).collect(),
    };
    let mut certificates: Vec<NodeCertificate> = Vec::new();
    for certificate in folders.iter().flat_map(list_certificates) {
        if certificates.iter().all(|known| known.path != certificate.path) {
            certificates.push(certificate);
        }
    }
    if certificates.is_empty() {
        let text = format!("there is no certificate {}", folders[0].server().0.display());
        return Err(Failure::bad_input(text).hint("pass --pki-dir, or the --state-dir that the member was started with"));
    }
    Ok(certificates)
}

/// Returns the URLs at which the members serve this file.
fn list_urls(path: &Path, members: &[NodeMember]) -> Vec<String> {
    let ports = members.iter().flat_map(NodeMember::list_served);
    ports
        .filter(|(file, _)| file.canonicalize().ok() == path.canonicalize().ok())
        .flat_map(|(_, urls)| urls)
        .cloned()
        .collect()
}

fn print_entries(entries: &[Entry], ca_files: &BTreeSet<PathBuf>, is_changed: bool, context: &Context) {
    let cas: BTreeMap<_, _> =
        ca_files.iter().filter_map(|path| Some((path.to_string_lossy(), pki::end_of(path).ok()?))).collect();
    if context.global.output == Output::Json {
        let certificates: Vec<Value> = entries.iter().map(|entry| convert_to_json(entry, &context.renderer)).collect();
        let cas: Vec<Value> = cas.iter().map(|(file, end)| json!({ "file": file, "notAfter": end })).collect();
        let _ = context
            .printer
            .data(&format!("{:#}", json!({ "changed": is_changed, "certificates": certificates, "cas": cas })));
        return;
    }
    let ca_rows = cas.iter().map(|(file, end)| [file.to_string(), end.to_string(), "CA, never renewed".to_owned()]);
    print_table(["CERTIFICATE", "EXPIRES", "RESULT"], entries.iter().map(format_row).chain(ca_rows), context);
}

fn format_row(entry: &Entry) -> [String; 3] {
    let mut end = entry.before.map(|before| before.not_after);
    let mut result = entry.action.name().replace('-', " ");
    match entry.new_end {
        Some(new_end) if entry.action == Action::WouldRenew => result += &format!(" until {new_end}"),
        new_end => end = new_end.or(end),
    }
    if entry.before.is_some_and(|before| !before.is_own) {
        result += ", not runner's";
    }
    if !entry.served_at.is_empty() {
        result += &format!(", served at {}", entry.served_at.join(" "));
    }
    [entry.path.display().to_string(), end.map_or_else(|| "-".to_owned(), |end| end.to_string()), result]
}

fn convert_to_json(entry: &Entry, renderer: &dyn Renderer) -> Value {
    let render = |problem: &Problem| json!({ "message": renderer.render(&problem.message), "hints": renderer.render_all(&problem.hints) });
    let problems = entry.problems.iter().map(render);
    json!({
        "file": entry.path.to_string_lossy(),
        "issuedByRunner": entry.before.map(|before| before.is_own),
        "notAfter": entry.before.map(|before| before.not_after),
        "newNotAfter": entry.new_end,
        "action": entry.action.name(),
        "servedAt": entry.served_at,
        "problems": problems.collect::<Vec<_>>(),
    })
}

/// Prints each warning and problem once, as several certificates share their CA. Returns whether there is a problem.
fn print_problems(entries: &[Entry], is_dry_run: bool, context: &Context) -> bool {
    let warnings: BTreeSet<&String> = entries.iter().flat_map(|entry| &entry.warnings).collect();
    warnings.iter().for_each(|warning| context.printer.print_warning(warning));

    let mut printed = BTreeSet::new();
    for problem in entries.iter().flat_map(|entry| &entry.problems).filter(|problem| printed.insert(&problem.message)) {
        if is_dry_run {
            context.print_warning(message!("{}; {}", problem.message, Message::join(&problem.hints, "; ")));
        } else {
            context.renderer.print_error(problem, context.printer);
        }
    }
    !printed.is_empty()
}
