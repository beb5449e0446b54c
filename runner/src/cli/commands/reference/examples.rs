//! Tests that the program accepts the command lines and files in the documentation's fenced blocks.

use std::fs;
use std::path::{Path, PathBuf};

use clap::FromArgMatches;
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};
use runner_config::clusters::ClusterList;
use runner_config::document::Format;
use runner_config::kubeadm::{Documents, NodeKind};
use runner_config::policy::PolicyFile;
use runner_config::profile::ProfileFile;
use runner_config::trust::TrustFile;
use runner_policy::defaults::Defaults;

use crate::cli::args::kubeadm_line;
use crate::cli::{Cli, command};

/// The folders with pages for users, and how deep below each they lie.
const PAGE_FOLDERS: [(&str, usize); 4] = [(".", 0), (".github", 0), ("docs", 2), ("plugins", 2)];

/// What may stand before a command: a shell's prompt, or a task of Ansible's.
const COMMAND_PREFIXES: [&str; 2] = ["$ ", "- command: "];

const POLICY_HEADER: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: example}\n";

struct Block {
    page: PathBuf,
    language: String,
    text: String,
}

fn find_pages(folder: &Path, depth: usize) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() && depth > 0 {
            pages.extend(find_pages(&path, depth - 1));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.push(path);
        }
    }
    pages
}

fn read_blocks() -> Vec<Block> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut blocks = Vec::new();
    for page in PAGE_FOLDERS.iter().flat_map(|(folder, depth)| find_pages(&root.join(folder), *depth)) {
        let mut open = None;
        for event in Parser::new(&fs::read_to_string(&page).expect("a page")) {
            match (event, &mut open) {
                (Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))), _) => {
                    open = Some(Block { page: page.clone(), language: language.into_string(), text: String::new() });
                }
                (Event::Text(text), Some(block)) => block.text.push_str(&text),
                (Event::End(TagEnd::CodeBlock), _) => blocks.extend(open.take()),
                _ => {}
            }
        }
    }
    blocks
}

/// Returns the block's `runner` commands, without the pipes and redirections after them.
fn find_commands(text: &str) -> Vec<Vec<String>> {
    let text = text.replace("\\\n", " ").replace("sha256:…", &format!("sha256:{}", "0".repeat(64)));
    let lines = text.lines().map(str::trim_start);
    let lines = lines.map(|line| COMMAND_PREFIXES.iter().find_map(|prefix| line.strip_prefix(prefix)).unwrap_or(line));
    let split = |line| {
        let words = shell_words::split(line).unwrap_or_else(|_| panic!("a shell cannot read: {line}"));
        words.into_iter().take_while(|word| !["|", ">", "&&"].contains(&word.as_str())).collect()
    };
    lines.filter(|line| line.starts_with("runner ")).map(split).collect()
}

fn parse_command(words: &[String]) -> Result<(), clap::Error> {
    let words = kubeadm_line::respell_verbosity(words.iter().map(Into::into));
    let matches = command(&Defaults::built_in()).try_get_matches_from(words)?;
    Cli::from_arg_matches(&matches).map(drop)
}

/// Completes a policy of which a page shows only a part. Returns `None` for anything else.
fn complete_policy(text: &str) -> Option<String> {
    let nest = |text: &str| text.lines().flat_map(|line| ["\n    ", line]).collect::<String>();
    match text.split_once(':')?.0 {
        "apiVersion" if text.contains("\nkind: JoinPolicy") => Some(text.to_owned()),
        "spec" => Some(format!("{POLICY_HEADER}{text}")),
        "- source" => Some(format!("{POLICY_HEADER}spec:\n  plugins:{}\n", nest(text))),
        "grants" => Some(format!("{POLICY_HEADER}spec:\n  plugins:\n  - source: example.wasm{}\n", nest(text))),
        _ => None,
    }
}

/// Reads a block with the parser of its format, and returns that format's name. A block of an
/// unknown format is an error, so that none is skipped unnoticed.
fn parse_file(language: &str, text: &str) -> Result<&'static str, String> {
    let path = Path::new("/example");
    let parsed = if language == "toml" && text.contains("[[trust]]") && !text.contains("\nname = ") {
        TrustFile::of_bytes(path, text.as_bytes()).map(|_| "trust")
    } else if language == "toml" {
        ProfileFile::of_bytes(path, text.as_bytes()).map(|_| "profile")
    } else if let Some(policy) = complete_policy(text) {
        PolicyFile::of_bytes(path, policy.as_bytes()).map(|_| "policy")
    } else if text.contains("\nkind: ClusterList") {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, text).expect("it can be written");
        ClusterList::read(file.path()).map(|_| "clusters")
    } else if text.contains("\nexpect:") {
        runner_devkit::scenario::of_bytes(path, text.as_bytes()).map(|_| "scenario")
    } else if text.contains("\nkind: JoinConfiguration") {
        Documents::of_bytes(path, text.as_bytes(), NodeKind::Join).map(|_| "kubeadm")
    } else if text.starts_with("old_nodes:") {
        Format::new("inventory").kubernetes_yaml(path, text.as_bytes()).map(|_| "inventory")
    } else if ["- command: ", "- slurp: "].iter().any(|task| text.starts_with(task)) {
        Ok("ansible")
    } else {
        return Err("its format is unknown".to_owned());
    };
    parsed.map_err(|error| error.to_string())
}

#[test]
fn every_documented_command_is_accepted() {
    let mut count = 0;
    let mut errors = Vec::new();
    // Blocks of plain text show output.
    for block in read_blocks().iter().filter(|block| block.language != "text") {
        for words in find_commands(&block.text) {
            count += 1;
            if let Err(error) = parse_command(&words) {
                errors.push(format!("{}: {}\n{error}", block.page.display(), words.join(" ")));
            }
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    assert!(count > 50, "only {count} commands were found");
}

#[test]
fn every_documented_file_is_accepted() {
    let mut formats = Vec::new();
    let mut errors = Vec::new();
    for block in read_blocks() {
        let has_header = block.text.contains("runner.dev/v1alpha1") && block.language != "text";
        if has_header || ["yaml", "toml"].contains(&block.language.as_str()) {
            match parse_file(&block.language, &block.text) {
                Ok(format) => formats.push(format),
                Err(error) => errors.push(format!("{}: {error}\n{}", block.page.display(), block.text)),
            }
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    for format in ["policy", "profile", "trust", "clusters", "scenario"] {
        assert!(formats.contains(&format), "no {format} was found");
    }
}

#[test]
fn a_wrong_example_is_refused() {
    let commands = find_commands("$ runner remove cp-2 \\\n  --yse | tail  # a comment\nremoved\n");
    assert_eq!(commands, [["runner", "remove", "cp-2", "--yse"]]);
    assert!(parse_command(&commands[0]).is_err());
    for text in ["spec: {gate: {maxLags: 1}}\n", "grants: {htp: []}\n", "- source: a.wasm\n  mode: Watch\n", "a: b\n"] {
        assert!(parse_file("yaml", text).is_err(), "{text}");
    }
}
