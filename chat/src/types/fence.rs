//! Code between fences. A *fence* is a run of three or more backticks, anywhere in a line. Its code ends at the next run that is at least
//! as long, or with the text.
//!
//! The web client has the same rule (`crates/web/assets/store/text/fences.js`). Both are tested against `mention/cases.txt`.

/// A text, split at its first fenced code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fenced<'a> {
    /// The text before the opening fence.
    pub before: &'a str,
    /// The opening fence.
    pub fence: &'a str,
    /// The text between the fences.
    pub code: &'a str,
    /// The text after the closing fence, or `None` if there is no such fence.
    pub after: Option<&'a str>,
}

impl<'a> Fenced<'a> {
    /// Splits a text at its first fence, in a time that is proportional to the length of `before` and `code`.
    pub fn find(text: &'a str) -> Option<Self> {
        let (before, rest) = text.split_at(text.find("```")?);
        let inside = rest.trim_start_matches('`');
        let fence = &rest[..rest.len() - inside.len()];
        Some(match inside.split_once(fence) {
            Some((code, after)) => Self { before, fence, code, after: Some(after.trim_start_matches('`')) },
            None => Self { before, fence, code: inside, after: None },
        })
    }

    /// Returns the fence that is still open at the end of a text, so that any text appended to it would be code too.
    pub fn open_fence(mut text: &'a str) -> Option<&'a str> {
        loop {
            let fenced = Self::find(text)?;
            let Some(after) = fenced.after else { return Some(fenced.fence) };
            text = after;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fence_that_is_long_enough_closes_code() {
        let fenced = Fenced { before: "a ", fence: "````", code: "b ``` c", after: Some(" d") };
        assert_eq!(Fenced::find("a ````b ``` c````` d"), Some(fenced));
        for (text, open) in
            [("``a", None), ("```a```", None), ("```a``` ````b```", Some("````")), ("```a`````` b", None)]
        {
            assert_eq!(Fenced::open_fence(text), open, "{text}");
        }
    }
}
