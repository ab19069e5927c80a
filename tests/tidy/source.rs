//! Reads the repository's files, and prepares Rust code for searching.
//!
//! Comments and the contents of strings are blanked, so that they never match a rule. Test code is an item with
//! `#[cfg(test)]`, a file named `*tests.rs` or `*testkit.rs`, or anything in a folder named `tests`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Folders with generated or recorded files.
const GENERATED: [&str; 6] = ["target", "data", "fuzz/target", "fuzz/artifacts", "fuzz/found", "tests/released"];

/// The extensions of the files that are checked. In `packaging`, all files are.
const EXTENSIONS: [&str; 8] = [".rs", ".sh", ".js", ".mjs", ".md", ".yaml", ".yml", ".toml"];

/// One file.
pub struct Source {
    /// The path from the repository's root.
    pub path: String,
    /// The unchanged contents.
    pub text: String,
    /// The text with comments and the contents of strings blanked. It is empty unless the file is Rust.
    pub code: String,
    /// The code with test code blanked as well.
    production: String,
}

impl Source {
    pub fn new(path: &str, text: &str) -> Self {
        let code = if path.ends_with(".rs") { blanked(text) } else { String::new() };
        let is_test =
            path.ends_with("tests.rs") || path.ends_with("testkit.rs") || path.split('/').any(|part| part == "tests");
        let production = if is_test { String::new() } else { without_tests(&code) };
        Self { path: path.to_owned(), text: text.to_owned(), code, production }
    }

    pub fn production(&self) -> &str {
        &self.production
    }

    /// Returns whether the line at a byte offset has code outside of tests. Unlike [`Source::production`], this also covers its strings.
    pub fn is_in_production(&self, position: usize) -> bool {
        let start = self.text[..position].rfind('\n').map_or(0, |end| end + 1);
        let line = self.production.get(start..).and_then(|rest| rest.lines().next());
        line.is_some_and(|line| !line.trim().is_empty())
    }

    /// Formats a byte offset as `path:line`.
    pub fn at(&self, position: usize) -> String {
        format!("{}:{}", self.path, self.text[..position].matches('\n').count() + 1)
    }
}

/// Replaces comments, strings and character literals with spaces. Offsets and line numbers do not change.
pub fn blanked(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut out = bytes.to_vec();
    let mut at = 0;
    while at < bytes.len() {
        let end = match bytes[at] {
            b'/' if bytes[at..].starts_with(b"//") => find(bytes, at, b"\n"),
            b'/' if bytes[at..].starts_with(b"/*") => find(bytes, at + 2, b"*/") + 2,
            b'"' => quoted_end(bytes, at, b'"'),
            b'r' if !at.checked_sub(1).is_some_and(|before| is_word(bytes[before]) && bytes[before] != b'b') => {
                raw_string_end(bytes, at).unwrap_or(at)
            }
            b'\'' if is_character(text, at) => quoted_end(bytes, at, b'\''),
            _ => at,
        };
        let end = end.min(bytes.len());
        for byte in out[at..end].iter_mut().filter(|byte| **byte != b'\n') {
            *byte = b' ';
        }
        at = end.max(at + 1);
    }
    String::from_utf8(out).expect("whole characters are blanked, or none of their bytes")
}

/// Replaces the items that have `#[cfg(test)]` with spaces.
fn without_tests(code: &str) -> String {
    let mut out = code.as_bytes().to_vec();
    for (start, _) in code.match_indices("#[cfg(test)]") {
        let end = item_end(code.as_bytes(), start);
        for byte in out[start..end].iter_mut().filter(|byte| **byte != b'\n') {
            *byte = b' ';
        }
    }
    String::from_utf8(out).expect("whole items are blanked")
}

/// An item ends with a semicolon, or with the brace that closes its body.
fn item_end(code: &[u8], start: usize) -> usize {
    let mut depth = 0;
    let is_end = |byte: &u8| {
        match byte {
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth -= 1,
            _ => {}
        }
        depth <= 0 && matches!(byte, b';' | b'}')
    };
    code[start..].iter().position(is_end).map_or(code.len(), |length| start + length + 1)
}

pub fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// Returns the offset of `needle`, or the length of `bytes` if it is absent.
fn find(bytes: &[u8], from: usize, needle: &[u8]) -> usize {
    let rest = bytes.get(from..).unwrap_or_default();
    rest.windows(needle.len()).position(|window| window == needle).map_or(bytes.len(), |position| from + position)
}

fn quoted_end(bytes: &[u8], start: usize, quote: u8) -> usize {
    let mut at = start + 1;
    while at < bytes.len() && bytes[at] != quote {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    at + 1
}

fn raw_string_end(bytes: &[u8], start: usize) -> Option<usize> {
    let hashes = bytes[start + 1..].iter().take_while(|&&byte| byte == b'#').count();
    let open = start + 1 + hashes;
    let close = [b"\"".as_slice(), &b"#".repeat(hashes)].concat();
    (bytes.get(open) == Some(&b'"')).then(|| find(bytes, open + 1, &close) + close.len())
}

/// A quote begins a character, and not a lifetime, if an escape follows, or a quote right after the next character.
fn is_character(text: &str, quote: usize) -> bool {
    let mut after = text[quote + 1..].chars();
    matches!((after.next(), after.next()), (Some('\\'), _) | (Some(_), Some('\'')))
}

/// Returns the offsets of `word`, except where it is the end of a longer identifier.
pub fn uses<'c>(code: &'c str, word: &'c str) -> impl Iterator<Item = usize> + 'c {
    code.match_indices(word)
        .map(|(position, _)| position)
        .filter(|&position| position == 0 || !is_word(code.as_bytes()[position - 1]))
}

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Whether the repository has this file or folder.
pub fn exists(path: &str) -> bool {
    root().join(path).exists()
}

/// Returns the repository's source files, scripts, documents and configs.
pub fn sources() -> &'static [Source] {
    static SOURCES: OnceLock<Vec<Source>> = OnceLock::new();
    SOURCES.get_or_init(|| {
        let mut sources = Vec::new();
        collect(&root(), &root(), &mut sources);
        assert!(sources.iter().any(|source| source.path == "tests/tidy/main.rs"), "the sources were not found");
        sources
    })
}

fn collect(root: &Path, folder: &Path, sources: &mut Vec<Source>) {
    let mut entries: Vec<_> = fs::read_dir(folder)
        .expect("a folder of the repository can be read")
        .map(|entry| entry.expect("a directory entry can be read").path())
        .collect();
    entries.sort();
    for path in entries {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let relative = path.strip_prefix(root).expect("below the root").to_string_lossy().into_owned();
        if path.is_dir() {
            if !name.starts_with('.') && name != "node_modules" && !GENERATED.contains(&relative.as_str()) {
                collect(root, &path, sources);
            }
        } else if relative.starts_with("packaging/") || EXTENSIONS.iter().any(|end| name.ends_with(end)) {
            let text = fs::read_to_string(&path).expect("source files are UTF-8");
            sources.push(Source::new(&relative, &text));
        }
    }
}
