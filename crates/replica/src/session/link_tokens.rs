//! The form in which the log and the state know the token of a link.

use chat::{LinkToken, TicketHash};
use sha2::{Digest, Sha256};

/// Returns what the log and the state store in place of a token.
pub fn hash_link_token(token: &LinkToken) -> TicketHash {
    TicketHash(Sha256::digest(token.as_str()).into())
}
