//! Checks that links between documents, and references to documents from other files, have a target.

use crate::markdown::{anchors, links, prose};
use crate::source::{Source, exists};

/// Finds relative links to a missing file or heading, in all Markdown files.
pub fn broken_links(sources: &[Source]) -> Vec<String> {
    let mut failures = Vec::new();
    for page in sources.iter().filter(|source| source.path.ends_with(".md")) {
        let prose = prose(&page.text);
        for (at, link) in links(&prose) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let path = if file.is_empty() { page.path.clone() } else { resolve(&page.path, file) };
            if !link.contains(':') && !has_target(&path, anchor, sources) {
                failures.push(format!("{}: the link to `{link}` is broken", page.at(at)));
            }
        }
    }
    failures
}

/// Finds paths of missing pages or headings of the manual in messages, comments, scripts and configs.
pub fn broken_references(sources: &[Source]) -> Vec<String> {
    let is_exempt = |path: &str| path.ends_with(".md") || path == "tests/tidy/self_tests.rs";
    let ends_path = |c: char| !c.is_ascii_alphanumeric() && !"/._-#".contains(c);
    let mut failures = Vec::new();
    for source in sources.iter().filter(|source| !is_exempt(&source.path)) {
        for (at, _) in source.text.match_indices("docs/") {
            let reference = source.text[at..].split(ends_path).next().unwrap_or_default().trim_end_matches('.');
            let (path, anchor) = reference.split_once('#').unwrap_or((reference, ""));
            if path.ends_with(".md") && !has_target(path, anchor, sources) {
                failures.push(format!("{}: `{reference}` does not exist", source.at(at)));
            }
        }
    }
    failures
}

fn has_target(path: &str, anchor: &str, sources: &[Source]) -> bool {
    if anchor.is_empty() {
        return exists(path);
    }
    let page = sources.iter().find(|source| source.path == path);
    page.is_some_and(|page| anchors(&page.text).iter().any(|found| found == anchor))
}

/// Converts a link that is relative to `page` into a path from the repository's root.
fn resolve(page: &str, link: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        match part {
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            "." | "" => {}
            part => parts.push(part),
        }
    }
    parts.join("/")
}
