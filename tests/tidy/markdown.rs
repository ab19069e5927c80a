//! Parses enough Markdown to find links and the anchors of headings.

use std::ops::Range;

/// Replaces code blocks and code spans with spaces. Offsets and line numbers do not change.
pub fn prose(text: &str) -> String {
    let mut prose = without_blocks(text);
    for span in spans(&prose) {
        prose.replace_range(span.clone(), &blank(&text[span]));
    }
    prose
}

/// Returns the code spans, including their backticks.
fn spans(text: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut from = 0;
    while let Some(start) = text[from..].find('`').map(|at| from + at) {
        let inside = text[start..].trim_start_matches('`');
        let mark = &text[start..text.len() - inside.len()];
        let Some(length) = inside.find(mark) else { break };
        from = start + 2 * mark.len() + length;
        spans.push(start..from);
    }
    spans
}

fn without_blocks(text: &str) -> String {
    let mut in_block = false;
    let line = |line: &str| {
        let is_fence = line.trim_start().starts_with("```");
        let is_code = in_block || is_fence;
        in_block ^= is_fence;
        if is_code { blank(line) } else { line.to_owned() }
    };
    text.split_inclusive('\n').map(line).collect()
}

fn blank(text: &str) -> String {
    text.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect()
}

/// Returns the offsets of the dashes of list items that a reflow has run into the sentence before them.
pub fn merged_items(prose: &str) -> Vec<usize> {
    let dashes = [". - ", ". -\n", ": - ", ": -\n"].into_iter().flat_map(|dash| prose.match_indices(dash));
    dashes.map(|(at, _)| at + 2).collect()
}

/// Returns the targets of links and images, with their offsets.
pub fn links(prose: &str) -> Vec<(usize, &str)> {
    let target = |(at, _): (usize, &str)| Some((at, prose[at + 2..].split_once(')')?.0));
    prose.match_indices("](").filter_map(target).collect()
}

/// Returns the anchor that GitHub generates for each heading. A repeated heading gets a number.
pub fn anchors(text: &str) -> Vec<String> {
    let text = without_blocks(text);
    let mut anchors: Vec<String> = Vec::new();
    for heading in text.lines().filter(|line| line.starts_with('#')) {
        let anchor = anchor(heading.trim_start_matches('#').trim());
        let again = (1..).map(|number| format!("{anchor}-{number}"));
        let free = std::iter::once(anchor.clone()).chain(again).find(|anchor| !anchors.contains(anchor));
        anchors.extend(free);
    }
    anchors
}

fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || [' ', '-', '_'].contains(c));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect::<String>().to_lowercase()
}
