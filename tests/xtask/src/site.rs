//! `cargo xtask docs`: builds the manual as a searchable site, with mdBook.
//!
//! The pages link to files all over the repository, so the site has the repository's layout. Its chapters follow the manual's index.

use std::{
    collections::BTreeSet,
    fs,
    path::{Component, Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::{Context as _, Result};
use pulldown_cmark::{Event, HeadingLevel, Parser, Tag, TagEnd};

use crate::{context::Context, process, say, scratch};

const MDBOOK_VERSION: &str = "0.5.2";
const INSTALL_TIMEOUT: Duration = Duration::from_secs(30 * 60);

const FRONT_PAGE: &str = "README.md";
const INDEX: &str = "docs/README.md";

/// The title above the pages that the index does not list, but that other pages link to.
const LAST_PART: &str = "Further pages";

/// The default preprocessors would rename each README.md, and smart punctuation would make a dash of a flag's two hyphens.
const CONFIGURATION: &str = r#"[book]
title = "runner"
language = "en"

[build]
create-missing = false
use-default-preprocessors = false

[output.html]
smart-punctuation = false
no-section-label = true
print.enable = false
playground.runnable = false
"#;

/// The source of the site, while it is collected.
struct Book<'a> {
    repository: &'a Path,
    folder: PathBuf,
    /// The pages in the order of the table of contents, by their paths in the repository.
    pages: Vec<PathBuf>,
    summary: String,
}

/// Builds the site in `target/site`.
pub(crate) fn run(context: &Context) -> Result<()> {
    let mdbook = obtain_mdbook(context)?;
    let (source, site) = (context.target.join("site-source"), context.target.join("site"));
    scratch::remove(&source)?;
    collect(&context.root, &source.join("src"))?;
    fs::write(source.join("book.toml"), CONFIGURATION)?;
    process::stream(Command::new(mdbook).arg("build").arg(&source).arg("--dest-dir").arg(&site))?;
    say::line(&format!("open {}", site.join("index.html").display()));
    Ok(())
}

/// Returns the mdBook on the `PATH`, or else installs one.
fn obtain_mdbook(context: &Context) -> Result<PathBuf> {
    if let Some(program) = process::on_path("mdbook") {
        return Ok(program);
    }
    let _held = context.lock.hold()?;
    let prefix = context.tools.join(format!("mdbook-{MDBOOK_VERSION}"));
    let program = prefix.join("bin/mdbook");
    if !process::is_executable(&program) {
        let mut install = context.cargo(&["install", "mdbook", "--locked", "--debug", "--version", MDBOOK_VERSION]);
        install.args(["--no-default-features", "--features", "search", "--root"]).arg(&prefix);
        say::timed("building mdBook", || context.quiet("mdbook", &mut install, INSTALL_TIMEOUT))?;
    }
    Ok(program)
}

/// Writes the pages, the files that they link to, and the table of contents into `folder`.
fn collect(repository: &Path, folder: &Path) -> Result<()> {
    let mut book = Book { repository, folder: folder.to_owned(), pages: Vec::new(), summary: String::new() };
    book.add_page(Path::new(FRONT_PAGE))?;
    book.add_page(Path::new(INDEX))?;
    let mut is_in_heading = false;
    for event in Parser::new(&book.read(Path::new(INDEX))?) {
        match event {
            Event::Start(Tag::Heading { level: HeadingLevel::H2, .. }) => is_in_heading = true,
            Event::End(TagEnd::Heading(_)) => is_in_heading = false,
            Event::Text(title) if is_in_heading => book.add_part(&title),
            Event::Start(Tag::Link { dest_url, .. }) => {
                locate(Path::new(INDEX), &dest_url).iter().try_for_each(|page| book.add_page(page))?;
            }
            _ => {}
        }
    }

    book.add_part(LAST_PART);
    let mut next = 0;
    while let Some(page) = book.pages.get(next).cloned() {
        book.copy_page(&page)?;
        next += 1;
    }
    write(&folder.join("SUMMARY.md"), book.summary.as_bytes())
}

impl Book<'_> {
    fn read(&self, page: &Path) -> Result<String> {
        fs::read_to_string(self.repository.join(page)).with_context(|| format!("failed to read {}", page.display()))
    }

    fn add_part(&mut self, title: &str) {
        self.summary.push_str(&format!("\n# {title}\n\n"));
    }

    /// Adds a page to the table of contents, under its own title. Does nothing for another file, or for a page that is there.
    fn add_page(&mut self, page: &Path) -> Result<()> {
        if !is_page(page) || self.pages.iter().any(|known| known == page) {
            return Ok(());
        }
        let text = self.read(page)?;
        let title = text.lines().find_map(|line| line.strip_prefix("# "));
        let title = title.with_context(|| format!("{} has no title", page.display()))?;
        self.summary.push_str(&format!("- [{title}]({})\n", page.display()));
        self.pages.push(page.to_owned());
        Ok(())
    }

    /// Copies a page and the files that it links to. A site cannot show a directory, so a link to one becomes plain text.
    fn copy_page(&mut self, page: &Path) -> Result<()> {
        let original = self.read(page)?;
        let (mut files, mut links_to_directories) = (BTreeSet::new(), Vec::new());
        for (event, range) in Parser::new(&original).into_offset_iter() {
            let Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) = event else { continue };
            let Some(target) = locate(page, &dest_url) else { continue };
            if self.repository.join(&target).is_dir() {
                links_to_directories.push(range);
            } else if is_page(&target) {
                self.add_page(&target)?;
            } else {
                files.insert(target);
            }
        }

        let mut text = original.clone();
        for range in links_to_directories.into_iter().rev() {
            let link = &original[range.clone()];
            let words = link.strip_prefix('[').and_then(|rest| rest.rsplit_once("](")).map_or(link, |(words, _)| words);
            text.replace_range(range, words);
        }
        for file in files {
            let content = fs::read(self.repository.join(&file));
            let content = content.with_context(|| format!("{} links to {}", page.display(), file.display()))?;
            write(&self.folder.join(file), &content)?;
        }
        write(&self.folder.join(page), text.as_bytes())
    }
}

/// Returns the path in the repository to which a page's link leads, or `None` for another host or the page itself.
fn locate(page: &Path, link: &str) -> Option<PathBuf> {
    let file = link.split('#').next().filter(|file| !file.is_empty() && !file.contains(':'))?;
    let mut path = page.parent()?.to_owned();
    for part in Path::new(file).components() {
        match part {
            Component::ParentDir => _ = path.pop(),
            Component::Normal(name) => path.push(name),
            _ => {}
        }
    }
    Some(path)
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn write(path: &Path, content: &[u8]) -> Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, content).with_context(|| format!("failed to write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::Scratch;

    #[test]
    fn the_site_has_all_that_its_pages_link_to() {
        let scratch = Scratch::new(&std::env::temp_dir(), &format!("xtask-site-{}", std::process::id())).unwrap();
        let (repository, book) = (scratch.path().join("repository"), scratch.path().join("book"));
        for (path, text) in [
            ("README.md", "# Front\n"),
            (
                "docs/README.md",
                "# Index\n## Guides\n[a](guides/a.md#top), [again](guides/a.md), [far](https://example.com/b.md)\n",
            ),
            ("docs/guides/a.md", "# Guide\n![picture](a.svg) [`sdk`](../../sdk) [notes](../../sdk/README.md)\n"),
            ("docs/guides/a.svg", "<svg/>"),
            ("sdk/README.md", "# SDK\n"),
        ] {
            write(&repository.join(path), text.as_bytes()).unwrap();
        }

        collect(&repository, &book).unwrap();

        let read = |path: &str| fs::read_to_string(book.join(path)).unwrap();
        let summary = "- [Front](README.md)\n- [Index](docs/README.md)\n\n# Guides\n\n- [Guide](docs/guides/a.md)\n\n\
                       # Further pages\n\n- [SDK](sdk/README.md)\n";
        assert_eq!(read("SUMMARY.md"), summary);
        assert_eq!(read("docs/guides/a.md"), "# Guide\n![picture](a.svg) `sdk` [notes](../../sdk/README.md)\n");
        assert_eq!([read("docs/guides/a.svg"), read("sdk/README.md")], ["<svg/>", "# SDK\n"]);
    }
}
