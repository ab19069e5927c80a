//! Checks that links between documents, and references to documents from other files, have a target.

use crate::markdown::{anchors, links, prose};
use crate::source::{Source, exists};

/// The sections of the protocol page of release 0.8.0, to which authors of clients may have linked.
const PROTOCOL_SECTIONS: &str = "\
    a-first-session lines requests replies the-codes reasons idempotency-keys messages-and-their-delivery names-passwords-and-texts \
    devices rooms archived-rooms edits-reactions-replies-and-search threads followers activity unread-marks typing websocket-and-tls \
    web-push on-call-paging rotations-and-overrides shifts duties entries absences holds incidents cards looking-back heartbeats \
    limits-and-refusals phones pages-by-web-push people-pins-and-admins display-names-and-quiet-hours group-chats pins \
    unmatched-mentions admins links company-login integration-keys older-releases";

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

/// Finds former sections of the protocol page for which it has neither a heading nor an `<a id>`.
pub fn lost_protocol_sections(sources: &[Source]) -> Vec<String> {
    let page = sources.iter().find(|source| source.path == "docs/reference/protocol.md").expect("the page exists");
    let headings = anchors(&page.text);
    let is_kept =
        |id: &&str| headings.iter().any(|found| found == id) || page.text.contains(&format!("<a id=\"{id}\">"));
    let lost = PROTOCOL_SECTIONS.split(' ').filter(|id| !is_kept(id));
    lost.map(|id| format!("{}: links to `#{id}` lead nowhere: add `<a id=\"{id}\"></a>`", page.path)).collect()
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
