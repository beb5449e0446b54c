//! `runner explain`

use runner_core::message::Renderer as _;
use runner_core::terms::{Outcome, Word};
use runner_core::text::one_line;
use runner_core::{Failure, message, runner};
use runner_node::member::installer::Installer;
use runner_report::text::wrap;

use self::catalogue::{ETCD_TOPIC, Explanation, list_explanations};
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

mod catalogue;
#[cfg(test)]
mod tests;

const LINE_COLUMNS: usize = 80;
/// The most characters that a plugin's code can have.
const MAX_CODE_CHARACTERS: usize = 80;
/// The lowest similarity at which an unknown code counts as a typing error.
const MIN_SIMILARITY: f64 = 0.75;

/// Arguments of `runner explain`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The code of a finding or a refusal, such as quorum-at-risk; an exit status, such as 16; or a message of etcd, in quotes [default: list all]
    code: Option<String>,
}

/// Prints one explanation, or lists the codes. Sends no request.
pub(crate) fn run(args: &Args, context: &Context) -> CommandResult {
    let program = context.defaults.get_program_name();
    let mut all = list_explanations(program);
    if let Some(installer) = Installer::detect(&context.defaults) {
        context.renderer.defer_to(installer);
    }
    for command in [runner!(Replace, "MEMBER").on_new_node(), runner!(Start).elsewhere()] {
        let (plain, adapted) = (command.spell(program, ""), context.renderer.spell(&command));
        all.iter_mut().for_each(|explanation| explanation.next_step = explanation.next_step.replace(&plain, &adapted));
    }
    let chosen = args.code.as_deref().map(|word| find(&all, word)).transpose()?;
    let text = match (context.global.output, chosen) {
        (Output::Json, Some(one)) => serde_json::json!(one).to_string(),
        (Output::Json, None) => serde_json::json!(all).to_string(),
        (Output::Text, Some(one)) => render_one(one),
        (Output::Text, None) => render_list(&all),
    };
    // It is not an error if nothing reads stdout any more.
    let _ = context.printer.data(&text);
    Ok(ExitStatus::Success)
}

/// Accepts a code with the brackets that a run prints around it, and the name of an outcome for its exit status.
fn find<'a>(all: &'a [Explanation], word: &str) -> Result<&'a Explanation, Failure> {
    let pasted = word.to_lowercase();
    if let Some(found) = all.iter().find(|known| known.topic == ETCD_TOPIC && pasted.contains(&known.code.to_lowercase())) {
        return Ok(found);
    }

    let word = one_line(word.trim().trim_matches(['[', ']']), MAX_CODE_CHARACTERS).to_lowercase();
    let code = Outcome::from_name(&word).map_or(word, |outcome| outcome.exit_status().to_string());
    if let Some(found) = all.iter().find(|known| known.code == code) {
        return Ok(found);
    }

    let mut failure = Failure::bad_input(format!("there is no built-in code or exit status {code:?}"));
    let scored = all.iter().map(|known| (strsim::normalized_damerau_levenshtein(&code, &known.code), &known.code));
    if let Some((_, nearest)) = scored.filter(|(score, _)| *score >= MIN_SIMILARITY).max_by(|a, b| a.0.total_cmp(&b.0)) {
        failure = failure.hint(format!("did you mean {nearest}?"));
    } else if let Some(longer) = all.iter().find(|known| known.code.ends_with(&format!("-{code}"))) {
        failure = failure.hint(format!("did you mean {}?", longer.code));
    }
    Err(failure.hint(message!(
        "your own rules and plugins choose their own codes, so look in your policy; {} lists the built-in ones",
        runner!(Explain).elsewhere()
    )))
}

fn render_one(Explanation { code, meaning, next_step, details, .. }: &Explanation) -> String {
    let mut paragraphs = vec![format!("{code}: {meaning}"), format!("What to do: {next_step}")];
    if !details.is_empty() {
        paragraphs.push("Details:".to_owned());
        paragraphs.extend_from_slice(details);
    }
    let wrapped: Vec<_> = paragraphs.iter().map(|text| wrap(text, LINE_COLUMNS).join("\n")).collect();
    wrapped.join("\n\n")
}

fn render_list(all: &[Explanation]) -> String {
    let render_topic = |entries: &[Explanation]| {
        let codes: Vec<&str> = entries.iter().map(|entry| entry.code.as_str()).collect();
        format!("{}:\n  {}", entries[0].topic, wrap(&codes.join(", "), LINE_COLUMNS - 2).join("\n  "))
    };
    all.chunk_by(|a, b| a.topic == b.topic).map(render_topic).collect::<Vec<_>>().join("\n\n")
}
