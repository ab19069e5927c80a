//! The hashes of tickets. A *ticket* is a login token that replaces a password, so that no client has to store one
//! ([`crate::Password::ticket`]). It is also quick to check, which matters when a replica dies and all its clients log in at once.
//!
//! The state contains only the SHA-256 of each, so a copy of the state reveals no ticket. A ticket has 128 random bits.
//! It cannot be guessed, so it needs no slow hash. `Debug` does not print it, as for the hash of a password.

use std::fmt;

use super::DisplayName;
use crate::grammar::{Millis, hex};

/// The prefix of every ticket. No password may begin with it.
pub const TICKET_PREFIX: &str = "ticket-";

/// The SHA-256 of a ticket: a random token with which a client can log in instead of the password.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TicketHash(pub [u8; 32]);

impl TicketHash {
    /// Parses the 64 hexadecimal digits that `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        hex::parse(printed).map(Self)
    }
}

impl fmt::Display for TicketHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        hex::Hex(&self.0).fmt(f)
    }
}

impl fmt::Debug for TicketHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TicketHash(…)")
    }
}

/// Identifies a ticket without revealing its hash: the index of the log entry that created it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TicketId(pub u64);

/// What helps a person to recognise the device that has a ticket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketDetails {
    /// The name that the device has given itself, such as `Firefox on Linux`.
    pub label: Option<DisplayName>,
    /// When the ticket was last used, to about an hour.
    pub used: Option<Millis>,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn ticket_hashes_round_trip(bytes in any::<[u8; 32]>()) {
            let hash = TicketHash(bytes);
            prop_assert_eq!(TicketHash::parse(&hash.to_string()), Some(hash));
        }

        #[test]
        fn reading_never_panics(text in "[0-9a-fA-F|é]{0,70}") {
            if let Some(hash) = TicketHash::parse(&text) {
                prop_assert_eq!(hash.to_string(), text);
            }
        }
    }

    #[test]
    fn malformed_ticket_hashes_are_rejected() {
        for text in ["", "0", &"0".repeat(62), &"0".repeat(63), &"0".repeat(65), &"A".repeat(64)] {
            assert_eq!(TicketHash::parse(text), None, "{text:?}");
        }
    }
}
