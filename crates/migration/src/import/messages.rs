//! Turns one message of an export into the messages that are stored: it converts the text, splits it, and distributes the files. Pure.

use chat::limits::{FILE_NAME_BYTES_MAX, FILE_TEXT_BYTES_MAX};
use chat::{File, FileName, Text};
use plainsong_server::text::{LINE_SEPARATOR, one_line, pieces};

use super::mattermost;
use super::names::Names;
use super::slack::markup;
use super::team::{Body, Team};
use crate::reactions::with_known_emoji;

/// One of the messages that a message of the export becomes.
pub(super) struct Part {
    pub text: Text,
    pub file: Option<File>,
    /// Whether its text is from the original's, and not just the name of a file.
    pub has_original_text: bool,
}

/// Converts the text of a message or a topic. The result may be empty.
pub(super) fn text_of(body: &Body, team: &Team, names: &Names) -> String {
    let find = |sign, key: &str| {
        let assigned =
            if sign == '@' { &names.people[team.find_person(key)?] } else { &names.chats[team.find_channel(key)?] };
        assigned.as_ref().map(|assigned| &assigned.name)
    };
    match body {
        Body::Empty => String::new(),
        Body::Exact(text) if Text::new(text).is_ok() => text.clone(),
        Body::Exact(text) => one_line(text),
        Body::Mattermost { text, team: prefix, is_own } => {
            let find = |sign, name: &str| {
                let key = if sign == '@' { name.to_owned() } else { format!("{prefix}/{name}") };
                // In Plainsong's own export a key can be a substitute, which no text uses.
                let is_substitute = if sign == '@' {
                    !team.people[team.find_person(&key)?].name.is_empty()
                } else {
                    *is_own && team.chats[team.find_channel(&key)?].name != name
                };
                find(sign, &key).filter(|_| !is_substitute)
            };
            let text = mattermost::markup::convert(text, if *is_own { '#' } else { '~' }, &find);
            one_line(&if *is_own { text } else { with_known_emoji(&text) })
        }
        Body::Slack { text, rich, is_action } => {
            let text = without_token_urls(markup::convert(text, rich.as_deref(), &find));
            let text = one_line(&with_known_emoji(&text));
            if *is_action && !text.is_empty() { format!("/me {text}") } else { text }
        }
    }
}

/// Removes the URLs of files that carry one of Slack's access tokens, such as the image in a bot's attachment.
fn without_token_urls(text: String) -> String {
    const TOKEN: &str = "t=xox";
    if !text.contains(TOKEN) {
        return text;
    }
    let words = text.split_inclusive(char::is_whitespace).map(|word| {
        let has_token = word.contains("slack.com/") && word.contains(TOKEN);
        if has_token { &word[word.trim_end().len()..] } else { word }
    });
    words.collect::<String>().trim_end().to_owned()
}

/// Divides a text and its files into messages. `missing` are the names of files that are left out. With `keeps_file`, the first file stays
/// with the text however long that is.
pub(super) fn parts(
    mut text: String,
    files: Vec<File>,
    missing: &[String],
    text_bytes: usize,
    keeps_file: bool,
) -> Vec<Part> {
    for name in missing {
        if !text.is_empty() {
            text.push(LINE_SEPARATOR);
        }
        text += &format!("[file: {}]", one_line(name).replace(LINE_SEPARATOR, " "));
    }
    let texts = pieces(&text, text_bytes).into_iter().filter_map(|piece| Text::new(piece).ok());
    let mut parts: Vec<Part> = texts.map(|text| Part { text, file: None, has_original_text: true }).collect();
    let mut files = files.into_iter();
    if let Some(first) = parts.first_mut().filter(|_| keeps_file || text.len() <= FILE_TEXT_BYTES_MAX) {
        first.file = files.next();
    }
    for file in files {
        let text = Text::new(file.name.as_str()).expect("a file name is not empty, and has no control characters");
        parts.push(Part { text, file: Some(file), has_original_text: false });
    }
    parts
}

/// Returns an allowed file name that is as close as possible to `original`. A long one keeps its extension.
pub(super) fn file_name(original: &str) -> FileName {
    /// A longer ending is not taken for an extension.
    const EXTENSION_BYTES_MAX: usize = 16;
    let mut name = original.replace(|char: char| char == '/' || char.is_control(), "_");
    if name.len() > FILE_NAME_BYTES_MAX {
        let extension = name.rfind('.').filter(|at| name.len() - at <= EXTENSION_BYTES_MAX).unwrap_or(name.len());
        let kept = name.floor_char_boundary(FILE_NAME_BYTES_MAX - (name.len() - extension));
        name.replace_range(kept..extension, "");
    }
    FileName::new(&name).or_else(|_| FileName::new("file")).expect("that name is allowed")
}
