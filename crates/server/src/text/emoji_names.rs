//! All emoji names of Slack and Mattermost. Pure.
//!
//! The clients know only the common ones, in [`emoji`]. A *rare* name is replaced by its emoji when a webhook or an import brings it in.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use super::code::rewrite_outside_code;
use super::emoji;

/// The endings with which Mattermost names the skin tones of an emoji. A longer one precedes those that it ends with.
const SKIN_TONES: [&str; 5] =
    ["_medium_light_skin_tone", "_medium_dark_skin_tone", "_medium_skin_tone", "_light_skin_tone", "_dark_skin_tone"];
/// Names that Slack has kept from early versions of Unicode, or has made up.
const SLACK_NAMES: [(&str, &str); 8] = [
    ("the_horns", "🤘"),
    ("face_palm", "🤦"),
    ("simple_smile", "🙂"),
    ("hugging_face", "🤗"),
    ("spock_hand", "🖖"),
    ("white_frowning_face", "☹️"),
    ("face_with_cowboy_hat", "🤠"),
    ("i_love_you_hand_sign", "🤟"),
];
/// The emojis by their names in Unicode, with underscores between the words, and by [`SLACK_NAMES`].
static LONG_NAMES: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    let unicode = emojis::iter().map(|emoji| (emoji.name().to_lowercase().replace([' ', '-'], "_"), emoji.as_str()));
    unicode.chain(SLACK_NAMES.map(|(name, emoji)| (name.to_owned(), emoji))).collect()
});

/// Returns the emoji with this name, which is given without colons. Mattermost's ending for a skin tone is ignored.
pub fn find(name: &str) -> Option<String> {
    let name = SKIN_TONES.iter().find_map(|tone| name.strip_suffix(tone)).unwrap_or(name);
    let by_shortcode = |name: &str| emoji::by_name(name).or_else(|| Some(emojis::get_by_shortcode(name)?.as_str()));
    // Slack writes some names with hyphens, and adds a word to others, as in `unicorn_face` and `large_green_circle`.
    let by_words = || {
        let name = name.replace('-', "_");
        let shortened = [name.strip_suffix("_face"), name.strip_prefix("large_")].into_iter().flatten();
        let mut names = std::iter::once(name.as_str()).chain(shortened);
        names.find_map(|name| by_shortcode(name).or_else(|| LONG_NAMES.get(name).copied()))
    };
    by_shortcode(name).or_else(by_words).map(str::to_owned).or_else(|| flag(name))
}

/// Returns the flag for a name such as `flag-de`.
fn flag(name: &str) -> Option<String> {
    let country = name.strip_prefix("flag-").filter(|code| code.len() == 2)?;
    let indicator = |letter: u8| char::from_u32(u32::from('🇦') + u32::from(letter.checked_sub(b'a')?));
    let flag: String = country.bytes().map(indicator).collect::<Option<_>>()?;
    emojis::get(&flag).map(|_| flag)
}

/// Returns the emoji for a rare name. A number is left to the clients, which can tell it from a slice.
pub fn find_rare(name: &str) -> Option<String> {
    if emoji::by_name(name).is_some() || name.parse::<i64>().is_ok() { None } else { find(name) }
}

/// Returns whether this is Slack's name for the skin tone of the emoji before it.
pub fn is_skin_tone(name: &str) -> bool {
    name.starts_with("skin-tone-")
}

/// Replaces each name outside of code, with its colons, for which `replacement` returns a text. Line feeds separate the lines.
pub fn replace_in_prose(text: &str, replacement: impl Fn(&str) -> Option<String>) -> String {
    if !text.contains(':') {
        return text.to_owned();
    }
    rewrite_outside_code(text, |prose| {
        prose.split_inclusive(char::is_whitespace).map(|word| replace_in_word(word, &replacement)).collect()
    })
}

fn replace_in_word(word: &str, replacement: impl Fn(&str) -> Option<String>) -> String {
    let mut converted = String::new();
    let mut rest = word;
    // After a letter or a digit, the colons belong to an address, a path or a time.
    while let Some((before, after)) = rest.split_once(':')
        && !before.ends_with(|last: char| last.is_ascii_alphanumeric())
        && let Some((name, after)) = after.split_once(':')
    {
        converted += before;
        match replacement(name) {
            Some(found) => converted += &found,
            None => converted.extend([":", name, ":"]),
        }
        rest = after;
    }
    converted + rest
}

/// Returns everything between two colons that could be a name, wherever it stands. Each has its range with the colons, so neighbours can
/// overlap by one.
pub fn candidates(text: &str) -> impl Iterator<Item = (Range<usize>, &str)> {
    let colons = || text.match_indices(':').map(|(at, _)| at);
    let is_name = |name: &str| !name.is_empty() && !name.contains(char::is_whitespace);
    colons()
        .zip(colons().skip(1))
        .map(|(start, end)| (start..end + 1, &text[start + 1..end]))
        .filter(move |(_, name)| is_name(name))
}
