//! Finds the modules that a file imports from its own crate.

use crate::source::{is_word, uses};

/// Returns the top-level module of `plainsong-replica` that a file belongs to, or `None` for any other file.
pub fn module(path: &str) -> Option<&str> {
    Some(path.strip_prefix("crates/replica/src/")?.split_once('/')?.0)
}

/// Returns the modules that the code imports from its own crate, with their positions.
pub fn imports(code: &str) -> Vec<(usize, &str)> {
    let mut found = after(code, "crate::");
    // A name in capitals is an item of the root, which belongs to no module.
    found.retain(|(_, name)| name.starts_with(|c: char| c.is_ascii_lowercase()));
    found
}

/// Returns the path segments that follow a prefix such as `crate::`, with their offsets.
pub fn after<'c>(code: &'c str, head: &'c str) -> Vec<(usize, &'c str)> {
    let mut found = Vec::new();
    for start in uses(code, head) {
        let rest = &code[start + head.len()..];
        match rest.strip_prefix('{') {
            Some(group) => found.extend(group_heads(group).into_iter().map(|name| (start, name))),
            None => found.push((start, word(rest))),
        }
    }
    found
}

/// Returns the identifier at the start of `text`.
pub fn word(text: &str) -> &str {
    &text[..text.bytes().position(|byte| !is_word(byte)).unwrap_or(text.len())]
}

/// Returns `a`, `b` and `c` for `{a::…, b::{…}, c}`. `group` starts after the opening brace.
fn group_heads(group: &str) -> Vec<&str> {
    let mut depth = 0;
    let mut heads = Vec::new();
    let mut expected = true;
    for (position, c) in group.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => expected = true,
            c if depth == 0 && expected && !c.is_whitespace() => {
                heads.push(word(&group[position..]));
                expected = false;
            }
            _ => {}
        }
    }
    heads
}
