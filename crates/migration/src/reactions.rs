//! Converts between reactions and the emoji names of Slack and Mattermost. Pure.

use std::collections::HashMap;
use std::sync::LazyLock;

use chat::Reaction;
use chat::limits::REACTION_BYTES_MAX;
use emojis::SkinTone;
use plainsong_server::text::code::rewrite_outside_code;
use plainsong_server::text::emoji;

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
/// The name that an export gives a reaction which is no emoji.
const SUBSTITUTE: &str = "speech_balloon";

/// Returns the emoji with this name, without its skin tone, or else the name itself. Returns `None` if the name is empty.
pub(crate) fn from_name(name: &str) -> Option<Reaction> {
    let name = name.split("::skin-tone-").next()?.trim_matches(':');
    let bare = SKIN_TONES.iter().find_map(|tone| name.strip_suffix(tone)).unwrap_or(name);
    if let Some(found) = find_emoji(bare).and_then(|emoji| Reaction::new(&emoji).ok()) {
        return Some(found);
    }
    let word = name.replace(|char: char| char.is_whitespace() || char.is_control() || matches!(char, ',' | '|'), "_");
    Reaction::new(&word[..word.floor_char_boundary(REACTION_BYTES_MAX)]).ok()
}

/// Drops the skin tones in a text, and replaces the emoji names that the clients do not know with their emoji.
pub(crate) fn with_known_emoji(text: &str) -> String {
    if !text.contains(':') {
        return text.to_owned();
    }
    rewrite_outside_code(text, |prose| prose.split_inclusive(char::is_whitespace).map(convert_emoji_names).collect())
}

fn convert_emoji_names(word: &str) -> String {
    let mut converted = String::new();
    let mut rest = word;
    // After a letter or a digit, the colons belong to an address, a path or a time.
    while let Some((before, after)) = rest.split_once(':')
        && !before.ends_with(|last: char| last.is_ascii_alphanumeric())
        && let Some((name, after)) = after.split_once(':')
    {
        converted += before;
        let bare = SKIN_TONES.iter().find_map(|tone| name.strip_suffix(tone)).unwrap_or(name);
        let is_kept = emoji::by_name(name).is_some() || name.parse::<i64>().is_ok();
        match find_emoji(bare).filter(|_| !is_kept) {
            Some(found) => converted += &found,
            None if name.starts_with("skin-tone-") => {}
            None => converted.extend([":", name, ":"]),
        }
        rest = after;
    }
    converted + rest
}

fn find_emoji(name: &str) -> Option<String> {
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

/// Returns an emoji name for a reaction, and whether an import turns that name into exactly this reaction.
pub(crate) fn to_name(reaction: &Reaction) -> (&'static str, bool) {
    let known = emojis::get(reaction.as_str()).map(|emoji| emoji.with_skin_tone(SkinTone::Default).unwrap_or(emoji));
    let name = known.and_then(|emoji| emoji.shortcode()).unwrap_or(SUBSTITUTE);
    (name, from_name(name).as_ref() == Some(reaction))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_becomes_its_emoji_without_the_skin_tone() {
        for (name, reaction) in [
            ("+1::skin-tone-2", "👍"),
            (":thumbsup:", "👍"),
            ("+1_medium_dark_skin_tone", "👍"),
            ("otter", "🦦"),
            ("man-shrugging", "🤷‍♂️"),
            ("rolling_on_the_floor_laughing", "🤣"),
            ("face_with_monocle", "🧐"),
            ("unicorn_face", "🦄"),
            ("large_green_circle", "🟢"),
            ("the_horns", "🤘"),
            ("flag-de", "🇩🇪"),
            ("flag-zz", "flag-zz"),
            ("party parrot", "party_parrot"),
            (&"é".repeat(20), &"é".repeat(16)),
        ] {
            assert_eq!(from_name(name).as_ref().map(Reaction::as_str), Some(reaction), "{name}");
        }
        assert_eq!(from_name("::"), None);
    }

    #[test]
    fn a_reaction_without_an_exact_name_gets_a_substitute() {
        let name = |reaction| to_name(&Reaction::from_stored(reaction));
        assert_eq!([name("🚀"), name("👍🏽"), name("ack")], [("rocket", true), ("+1", false), (SUBSTITUTE, false)]);
    }
}
