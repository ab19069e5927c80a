//! Work for other threads: passwords, keys and searches.

use chat::{AccountId, Device, Password, PasswordHash, PushKey};

use super::search::{Found, Search};

#[derive(Debug)]
pub enum Job {
    Hash {
        /// `None`: a new one.
        account: Option<AccountId>,
        password: Password,
    },
    Check {
        account: AccountId,
        given: Password,
        stored: PasswordHash,
    },
    /// Draw the random bits of a ticket.
    Draw,
    /// Whether the browser's key is a point of the curve: [`JobDone::Right`] or [`JobDone::Wrong`].
    CheckPoint(Device),
    MakePushKey,
    Search(Search),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobDone {
    Hash(PasswordHash),
    Right,
    Wrong,
    Drawn(u128),
    PushKey(PushKey),
    /// Too many wrong passwords: this one was not checked.
    SlowDown,
    /// Too many jobs.
    Busy,
    Found(Found),
}
