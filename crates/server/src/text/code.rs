//! Finds the code in a text. Code is [`Fenced`], or stands between two backticks on one line.

use chat::Fenced;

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
    let mut rewritten = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(Fenced { before, after, .. }) = Fenced::find(rest) {
        let after = after.unwrap_or_default();
        rewritten.extend(before.split_inclusive('\n').map(rewrite_line));
        rewritten += &rest[before.len()..rest.len() - after.len()];
        rest = after;
    }
    rewritten.extend(rest.split_inclusive('\n').map(rewrite_line));
    rewritten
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
            ("a ````\n```\nb\n```\n```` c", "A ````\n```\nb\n```\n```` C"),
        ] {
            assert_eq!(rewrite_outside_code(text, str::to_uppercase), rewritten);
        }
    }
}
