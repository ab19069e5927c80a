//! Removes the comments of a script or a style sheet that have their lines to themselves. They are a quarter of what a first visit would
//! download.
//!
//! This needs no parser, because the lint refuses a string with a line that begins like a comment.

/// Returns `script` without the lines that hold only a comment.
pub fn remove_comment_lines(script: &str) -> String {
    let mut output = String::new();
    let mut rest = script;
    while !rest.is_empty() {
        let start = rest.trim_start_matches(' ');
        let after_block = start.strip_prefix("/*").and_then(|block| block.split_once("*/")).map(|(_, after)| after);
        let line = after_block.unwrap_or(start);
        let (code, next) = line.split_once('\n').unwrap_or((line, ""));
        let is_only_comment = code.starts_with("//") || after_block.is_some() && code.trim().is_empty();
        if !is_only_comment {
            output += &rest[..rest.len() - next.len()];
        }
        rest = next;
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_with_only_a_comment_are_removed() {
        let script = "// Why /* not.\na();\n\n  /** One. */\r\n  /**\n   * Two.\n   */\n  b();\n  // The end.";
        assert_eq!(remove_comment_lines(script), "a();\n\n  b();\n");
    }

    #[test]
    fn lines_with_code_stay_whole() {
        for script in [
            "/** @type {A} */ (a).run(); /* Why. */\n",
            "/* One\n// two */ a();\n",
            "const url = 'https://a/*'; // Why.\nconst area = a\n  * b; /* Why. */\n",
            "  /a*/.test(b);",
            "/* never closed\na();\n",
        ] {
            assert_eq!(remove_comment_lines(script), script);
        }
    }
}
