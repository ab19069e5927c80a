//! Parses a routing key, for monitoring systems that can be given only a URL or a single key.

use std::borrow::Cow;

use chat::{ErrCode, IntegrationKey, KeyLogin, KeyPurpose, Name, Refusal, TICKET_PREFIX};
use percent_encoding::percent_decode_str;

use crate::http::posts::sender::{PostCredentials, Sender};

/// The maximum length of a routing key. Two names of the greatest length fit, even if they are percent-encoded.
const ROUTING_KEY_BYTES_MAX: usize = 1024;

/// An integration key, or a room, an account and its ticket, as in `ops:alerts:ticket-…`. It does not implement `Debug`, so that no log line
/// can contain it.
pub struct RoutingKey {
    /// The room, with its `#`. That of an integration key is known only after the login.
    pub room: Option<Name>,
    /// The integration key, or the account and its ticket.
    pub sender: Sender,
}

impl RoutingKey {
    /// Parses a routing key. It may be percent-encoded, in a URL and in JSON alike, so that the same key works in both. No error message
    /// quotes the key.
    pub fn parse(given: &str) -> Result<Self, Refusal> {
        let malformed = || {
            Refusal::new(
                ErrCode::BadRequest,
                "a routing key is an integration key of 32 hexadecimal digits, or a room, an account and a ticket: ops:alerts:ticket-…",
            )
        };
        if given.len() > ROUTING_KEY_BYTES_MAX {
            return Err(malformed());
        }
        if let Some(key) = IntegrationKey::parse(given) {
            return Ok(Self {
                room: None,
                sender: Sender::Key(KeyLogin { purpose: KeyPurpose::Page, chat: None, key }),
            });
        }
        // A program that encodes the whole key also encodes its colons. Otherwise an encoded colon is part of a name.
        let parts: Vec<String> = if given.contains(':') {
            given.trim().split(':').map(|part| decode(part).into_owned()).collect()
        } else {
            decode(given).split(':').map(str::to_owned).collect()
        };
        let [room, account, ticket] = &parts[..] else { return Err(malformed()) };
        let bad_name =
            |what, why| Refusal::new(ErrCode::BadRequest, format!("the {what} in the routing key is invalid: {why}"));
        let room = Name::fold_known_room(room).map_err(|why| bad_name("room", why))?;
        let account = Name::fold(account).map_err(|why| bad_name("account", why))?;
        if ticket.is_empty() {
            return Err(malformed());
        }
        if !ticket.starts_with(TICKET_PREFIX) {
            let why = "a routing key takes a ticket, not a password: ops:alerts:ticket-…";
            return Err(Refusal::new(ErrCode::NotLoggedIn, why));
        }
        Ok(Self { room: Some(room), sender: Sender::Account(PostCredentials::new(account, ticket)?) })
    }
}

/// Decodes percent-encoding. Bytes that are not UTF-8 become U+FFFD, which no name contains.
fn decode(encoded: &str) -> Cow<'_, str> {
    percent_decode_str(encoded).decode_utf8_lossy()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(given: &str) -> Result<String, Refusal> {
        RoutingKey::parse(given)
            .map(|key| format!("{} {}", key.room.as_ref().map_or("-", Name::as_str), key.sender.login()))
    }

    #[test]
    fn names_are_folded_and_may_be_percent_encoded() {
        for (given, parsed) in [
            ("ops:alerts:ticket-1f", "#ops login|alerts|ticket-1f"),
            ("%23Ops:Alerts:ticket-1f\n", "#ops login|alerts|ticket-1f"),
            ("ops%3Aalerts%3aticket-1f", "#ops login|alerts|ticket-1f"),
            ("köln:caf%C3%A9:ticket-1f", "#köln login|café|ticket-1f"),
            ("a%2Fb:old%3Aname:ticket-1f", "#a/b login|old:name|ticket-1f"),
            ("0123456789ABCDEF0123456789abcdef\n", "- key|page||0123456789abcdef0123456789abcdef"),
            ("100%:alerts:ticket-1f", "#100% login|alerts|ticket-1f"),
        ] {
            assert_eq!(parse(given).as_deref(), Ok(parsed), "{given}");
        }
    }

    #[test]
    fn a_bad_key_is_refused_without_being_quoted() {
        let long = format!("ops:alerts:ticket-1f{}", "0".repeat(ROUTING_KEY_BYTES_MAX));
        for (given, code) in [
            ("", ErrCode::BadRequest),
            ("ticket-1f", ErrCode::BadRequest),
            ("ops:ticket-1f", ErrCode::BadRequest),
            ("ops:alerts:", ErrCode::BadRequest),
            (":alerts:ticket-1f", ErrCode::BadRequest),
            ("ops::ticket-1f", ErrCode::BadRequest),
            ("ops:alerts:ticket-1f:x", ErrCode::BadRequest),
            ("ops%7Cx:alerts:ticket-1f", ErrCode::BadRequest),
            ("ops:a%0Ab:ticket-1f", ErrCode::BadRequest),
            ("%FF:alerts:ticket-1f", ErrCode::BadRequest),
            (&long, ErrCode::BadRequest),
            ("ops:alerts:secret1f", ErrCode::NotLoggedIn),
            ("ops:alerts:ticket-1f%0Adelete", ErrCode::WrongPassword),
        ] {
            let refusal = parse(given).expect_err(given);
            assert!(refusal.code == code && !refusal.text.contains("1f"), "{given}: {refusal}");
        }
    }
}
