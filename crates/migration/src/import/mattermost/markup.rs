//! Puts the imported names into the mentions of a Mattermost text. Pure.

use chat::Name;
use chat::limits::NAME_BYTES_MAX;
use plainsong_server::text::code::rewrite_outside_code;

use crate::import::slack::markup::FindName;

/// The punctuation that can be part of a name, or follow one.
const PUNCTUATION: [char; 3] = ['.', '-', '_'];
/// The words that mention everybody, even if a user has that name.
const BROADCASTS: [&str; 3] = ["all", "channel", "here"];

/// Rewrites the mentions of people, and those of channels, which begin with `channel_sign`. Code and addresses stay as they are.
pub(in crate::import) fn convert(text: &str, channel_sign: char, find: FindName<'_>) -> String {
    if !text.contains('@') && !text.contains(channel_sign) {
        return text.to_owned();
    }
    rewrite_outside_code(text, |prose| {
        prose.split_inclusive(char::is_whitespace).map(|word| convert_word(word, channel_sign, find)).collect()
    })
}

fn convert_word(word: &str, channel_sign: char, find: FindName<'_>) -> String {
    let mut converted = String::new();
    let mut copied = 0;
    let before_address = &word[..word.find("://").unwrap_or(word.len())];
    for (at, sign) in before_address.char_indices().filter(|(_, sign)| ['@', channel_sign].contains(sign)) {
        let is_person = sign == '@';
        // This excludes mail addresses, `~~struck~~` and `/home/~ops`.
        if word[..at]
            .ends_with(|last: char| last.is_ascii_alphanumeric() || last == sign || (last == '/' && !is_person))
        {
            continue;
        }
        let after = &word[at + 1..];
        let Some((bytes, name)) = leading_name(after, if is_person { '@' } else { '#' }, find) else { continue };
        let mention = if is_person { format!("@{name}") } else { name.to_string() };
        let is_path = !is_person && after[bytes..].starts_with('/');
        if !is_path && !mention.eq_ignore_ascii_case(&word[at..=at + bytes]) {
            converted.extend([&word[copied..at], &mention]);
            copied = at + 1 + bytes;
        }
    }
    converted + &word[copied..]
}

/// Returns the length of the known name with which `text` begins, and its imported name.
fn leading_name<'a>(text: &str, sign: char, find: FindName<'a>) -> Option<(usize, &'a Name)> {
    let chars = text.chars().take_while(|char| char.is_ascii_alphanumeric() || PUNCTUATION.contains(char));
    let typed = chars.take(2 * NAME_BYTES_MAX).collect::<String>().to_ascii_lowercase();
    std::iter::successors(Some(typed.as_str()), |name| name.strip_suffix(PUNCTUATION))
        .filter(|name| !name.is_empty() && (sign != '@' || !BROADCASTS.contains(name)))
        .find_map(|name| Some((name.len(), find(sign, name)?)))
}
