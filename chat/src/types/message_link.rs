//! The link at which the web client shows a message.

use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::{MessageId, Name};
use crate::grammar::number;

/// The characters of a name that are percent-encoded: all but the unreserved ones of RFC 3986.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A link without its site: `/#ops/61`, or `/#@bob/61` in a direct chat. Reminders store it, so its form never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageLink {
    /// The room, or the reader's partner in a direct chat.
    pub chat: Name,
    /// The message.
    pub id: MessageId,
}

impl MessageLink {
    /// Parses what `Display` prints.
    pub fn parse(link: &str) -> Option<Self> {
        let (chat, id) = link.strip_prefix('/').filter(|address| address.starts_with('#'))?.split_once('/')?;
        let chat = percent_decode_str(chat.strip_prefix("#@").unwrap_or(chat)).decode_utf8().ok()?;
        Some(Self { chat: Name::chat_from_log(&chat).ok()?, id: MessageId(number::parse(id)?) })
    }
}

impl fmt::Display for MessageLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chat = self.chat.as_str();
        let (sign, name) = chat.strip_prefix('#').map_or(("@", chat), |room| ("", room));
        write!(f, "/#{sign}{}/{}", utf8_percent_encode(name, ENCODED), self.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_one_word_and_is_read_back() {
        for (chat, printed) in
            [("#ops", "/#ops/7"), ("bob", "/#@bob/7"), ("#a/b%ü", "/#a%2Fb%25%C3%BC/7"), ("@pager", "/#@%40pager/7")]
        {
            let link = MessageLink { chat: Name::from_stored(chat), id: MessageId(7) };
            assert_eq!((link.to_string().as_str(), MessageLink::parse(printed)), (printed, Some(link)));
        }
        for other in ["#ops/7", "/ops/7", "/#ops", "/#/7", "/#ops/x", "/#a%7Cb/7", "/#%FF/7"] {
            assert_eq!(MessageLink::parse(other), None, "{other}");
        }
    }
}
