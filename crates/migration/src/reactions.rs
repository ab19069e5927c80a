//! Converts between reactions and the emoji names of Slack and Mattermost. Pure.

use chat::Reaction;
use chat::limits::REACTION_BYTES_MAX;
use emojis::SkinTone;
use plainsong_server::text::emoji_names;

/// The name that an export gives a reaction which is no emoji.
const SUBSTITUTE: &str = "speech_balloon";

/// Returns the emoji with this name, without its skin tone, or else the name itself. Returns `None` if the name is empty.
pub(crate) fn from_name(name: &str) -> Option<Reaction> {
    let name = name.split("::skin-tone-").next()?.trim_matches(':');
    if let Some(found) = emoji_names::find(name).and_then(|emoji| Reaction::new(&emoji).ok()) {
        return Some(found);
    }
    let word = name.replace(|char: char| char.is_whitespace() || char.is_control() || matches!(char, ',' | '|'), "_");
    Reaction::new(&word[..word.floor_char_boundary(REACTION_BYTES_MAX)]).ok()
}

/// Drops the skin tones in a text, and replaces the emoji names that the clients do not know with their emoji.
pub(crate) fn with_known_emoji(text: &str) -> String {
    emoji_names::replace_in_prose(text, |name| {
        if emoji_names::is_skin_tone(name) { Some(String::new()) } else { emoji_names::find_rare(name) }
    })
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
