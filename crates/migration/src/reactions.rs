//! Converts between reactions and the emoji names of Slack and Mattermost. Pure.

use chat::Reaction;
use chat::limits::REACTION_BYTES_MAX;
use emojis::SkinTone;
use plainsong_server::text::emoji;

/// The endings with which Mattermost names the skin tones of an emoji. A longer one precedes those that it ends with.
const SKIN_TONES: [&str; 5] =
    ["_medium_light_skin_tone", "_medium_dark_skin_tone", "_medium_skin_tone", "_light_skin_tone", "_dark_skin_tone"];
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

fn find_emoji(name: &str) -> Option<String> {
    // Slack writes some names with hyphens.
    let in_crate = || emojis::get_by_shortcode(name).or_else(|| emojis::get_by_shortcode(&name.replace('-', "_")));
    emoji::by_name(name).or_else(|| Some(in_crate()?.as_str())).map(str::to_owned).or_else(|| flag(name))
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
