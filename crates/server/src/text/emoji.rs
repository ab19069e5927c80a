//! Converts emoji names, as programs send them (`:warning:`), to emoji. The web client uses the same list. Pure.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

static BY_NAME: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| plainsong_web::EMOJI_TABLE.lines().filter_map(|line| line.split_once(' ')).collect());

/// The number of letters that must be typed before an emoji name is completed.
const LETTERS_MIN: usize = 2;

/// Returns the emoji with this name, which is given without colons.
pub fn by_name(name: &str) -> Option<&'static str> {
    BY_NAME.get(name).copied()
}

/// Returns `text` with each known emoji name replaced by its emoji. Code between backquotes stays as it is, and so does `a:b:c`.
pub fn shown(text: &str) -> Cow<'_, str> {
    if !text.contains(':') {
        return Cow::Borrowed(text);
    }
    let (mut out, mut rest, mut is_code) = (String::with_capacity(text.len()), text, false);
    while let Some((before, after)) = rest.split_once(':') {
        out.push_str(before);
        is_code ^= before.matches('`').count() % 2 == 1;
        let name = after.split_once(':').filter(|(name, after)| !is_slice(&out, name, after));
        let known = name.and_then(|(name, after)| Some((*BY_NAME.get(name)?, after)));
        let is_apart = !out.ends_with(|last: char| last.is_alphanumeric() || last == ':');
        let (shown, after) = known.filter(|_| !is_code && is_apart).unwrap_or((":", after));
        out.push_str(shown);
        rest = after;
    }
    Cow::Owned(out + rest)
}

/// Returns whether `name`, which stands between colons, is a number in a slice such as `a[:100:2]` or `a[:-1:]`.
fn is_slice(before: &str, name: &str, after: &str) -> bool {
    name.parse::<i64>().is_ok() && (before.ends_with('[') || after.starts_with(|next: char| next.is_ascii_digit()))
}

/// Returns the emoji names that begin with `begun`, each between colons. A prefix of fewer than two bytes matches nothing.
pub fn complete_name(begun: &str) -> Vec<String> {
    let names = BY_NAME.keys().filter(|name| begun.len() >= LETTERS_MIN && name.starts_with(begun));
    names.map(|name| format!(":{name}:")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_names_become_emoji_but_not_in_code_or_inside_a_word() {
        assert_eq!(shown(":fire::fire: db1: down :x:"), "🔥🔥 db1: down ❌");
        assert_eq!(shown(":fire:db1 is down"), "🔥db1 is down");
        for same in ["std::link::new", "root:x:0:0", "`:fire:`", "at 10:100:30", ":no_such_name:", "::", ":fire"] {
            assert_eq!(shown(same), same);
        }
    }

    #[test]
    fn a_number_in_a_slice_is_not_an_emoji() {
        for same in ["a[:100:2]", "a[:100:]", "a[0, :100:2]"] {
            assert_eq!(shown(same), same);
        }
        assert_eq!(shown("[:fire:] :100:"), "[🔥] 💯");
    }

    #[test]
    fn two_letters_complete_a_name() {
        assert!(complete_name("wa").contains(&":warning:".to_owned()));
        assert!(complete_name("w").is_empty());
    }
}
