//! Invitations and links that set a password, which admins create, and the operator's link for the first admin.
//!
//! A link's token has 128 random bits, so it cannot be guessed, and the state stores only its SHA-256.

use std::fmt;

use super::{AccountId, TicketHash};
use crate::grammar::code::tokens;
use crate::grammar::{ErrCode, Millis, Refusal, hex};

/// The prefix of every link token.
const PREFIX: &str = "link-";

/// The secret part of a link. `Debug` does not print it, so that no log line can contain it.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkToken(Box<str>);

impl LinkToken {
    /// Creates a token from random bits.
    pub fn from_bits(bits: u128) -> Self {
        Self(format!("{PREFIX}{bits:032x}").into())
    }

    /// Validates a token that a user has pasted. The refusal does not quote it, because it may be almost complete.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let token = typed.trim();
        let bits: Option<[u8; 16]> = token.strip_prefix(PREFIX).and_then(hex::parse);
        bits.map(|_| Self(token.into())).ok_or_else(Self::unknown)
    }

    /// Returns the refusal of a token that belongs to no link.
    pub fn unknown() -> Refusal {
        Refusal::new(
            ErrCode::Forbidden,
            "this link is not known here; check that it is complete, or ask an admin for a new one",
        )
    }

    /// Returns the secret as text. Show it only to the admin who has created the link.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for LinkToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkToken(…)")
    }
}

/// Identifies a link without revealing its token. It is the index of the log entry that created the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub u64);

impl fmt::Display for LinkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A link, as the state stores it. It is kept for a while after it has ended, so that a latecomer can be told why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The link's id.
    pub id: LinkId,
    /// The SHA-256 of its token.
    pub hash: TicketHash,
    /// The admin who created it, or the operator.
    pub creator: AccountId,
    /// The time from which it can no longer be used.
    pub expires: Millis,
    /// How many more times it can be used.
    pub uses_left: u64,
    /// Whether it was revoked before it was used up.
    pub is_revoked: bool,
    /// What it does.
    pub purpose: LinkPurpose,
}

/// What a link does for the person who uses it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkPurpose {
    /// Creates an account, and adds it to these rooms.
    Invitation(Vec<AccountId>),
    /// Sets the password of this account.
    Reset(AccountId),
    /// Sets the password of this account, unless it logs in first. Requires log format 16.
    Welcome(AccountId),
    /// Creates an account that is an admin, while there is none. Requires log format 17.
    FirstAdmin,
}

impl LinkPurpose {
    /// Returns the account whose password the link sets.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            Self::Invitation(_) | Self::FirstAdmin => None,
            Self::Reset(account) | Self::Welcome(account) => Some(*account),
        }
    }
}

tokens! {
    /// The protocol's word for a [`LinkPurpose`].
    LinkKind {
        /// An invitation.
        Invite = "invite",
        /// A reset link.
        Reset = "reset",
        /// A welcome link.
        Welcome = "welcome",
        /// The link for the first admin.
        Admin = "admin",
    }
}

tokens! {
    /// Whether a link can be used, or why not.
    LinkState {
        /// The link can be used.
        Valid = "valid",
        /// The link has no use left.
        Used = "used",
        /// The link's time has passed.
        Expired = "expired",
        /// The link was revoked, by an admin or by a change to one of the accounts that it concerns.
        Revoked = "revoked",
    }
}

impl Link {
    /// Returns the link's state at the time `now`.
    pub fn state(&self, now: Millis) -> LinkState {
        if self.is_revoked {
            LinkState::Revoked
        } else if self.uses_left == 0 {
            LinkState::Used
        } else if now >= self.expires {
            LinkState::Expired
        } else {
            LinkState::Valid
        }
    }

    /// Returns the protocol's word for the link's purpose.
    pub fn kind(&self) -> LinkKind {
        match self.purpose {
            LinkPurpose::Invitation(_) => LinkKind::Invite,
            LinkPurpose::Reset(_) => LinkKind::Reset,
            LinkPurpose::Welcome(_) => LinkKind::Welcome,
            LinkPurpose::FirstAdmin => LinkKind::Admin,
        }
    }
}

impl LinkState {
    /// Refuses the use of a link in this state, unless it is valid.
    pub fn check(self) -> Result<(), Refusal> {
        let text = match self {
            Self::Valid => return Ok(()),
            Self::Used => "this link has already been used; ask an admin for a new one",
            Self::Expired => "this link has expired; ask an admin for a new one",
            Self::Revoked => "this link was revoked; ask an admin for a new one",
        };
        Err(Refusal::new(ErrCode::Forbidden, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_back_and_never_printed_by_accident() {
        let token = LinkToken::from_bits(0xab << 120 | 7);
        assert_eq!(LinkToken::new(&format!(" {} ", token.as_str())).as_ref(), Ok(&token));
        assert!(!format!("{token:?}").contains("ab"));
        let cut = &token.as_str()[..36];
        assert_eq!(LinkToken::new(cut), Err(LinkToken::unknown()));
    }
}
