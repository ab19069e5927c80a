//! Finds the code in a text. Code stands between two fences of three backticks, or between two backticks on one line.

/// The Markdown fence that begins and ends a block of code.
pub const FENCE: &str = "```";

/// Whether a text ends inside a block of code, so that any text appended to it would be code too.
pub fn ends_in_code(text: &str) -> bool {
    text.matches(FENCE).count() % 2 == 1
}

/// Applies `rewrite` to the parts of `text` that are not marked as code, and returns the result. The lines of `text`
/// must be separated by line feeds.
pub fn rewrite_outside_code(text: &str, rewrite: impl Fn(&str) -> String) -> String {
    let rewrite_line = |line: &str| {
        let spans: Vec<&str> = line.split('`').collect();
        // A backtick that is not closed on its line begins no code.
        let is_code = |at: usize| at % 2 == 1 && at + 1 < spans.len();
        let spans =
            spans.iter().enumerate().map(|(at, &span)| if is_code(at) { span.to_owned() } else { rewrite(span) });
        spans.collect::<Vec<_>>().join("`")
    };
    let blocks = text.split(FENCE).enumerate().map(|(at, block)| {
        if at % 2 == 1 { block.to_owned() } else { block.split_inclusive('\n').map(rewrite_line).collect() }
    });
    blocks.collect::<Vec<_>>().join(FENCE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_not_rewritten() {
        for (text, rewritten) in [
            ("a `b` c", "A `b` C"),
            ("a ```\nb `c`\n``` d", "A ```\nb `c`\n``` D"),
            ("a`b\nc`d", "A`B\nC`D"),
            ("a ```b", "A ```b"),
        ] {
            assert_eq!(rewrite_outside_code(text, str::to_uppercase), rewritten);
        }
    }
}
