//! Work for other threads: passwords, keys, searches and the company login.

use chat::{AccountId, CompanyIdentity, CompanyLabel, Device, Grant, Password, PasswordHash, PushKey};

use super::search::{Search, SearchResult};

#[derive(Debug)]
pub enum Job {
    Hash {
        /// The account that will have the password, or `None` for a new account.
        account: Option<AccountId>,
        password: Password,
    },
    Check {
        account: AccountId,
        given: Password,
        stored: PasswordHash,
    },
    /// Generate the random bits of a ticket.
    GenerateTicket,
    /// Check that the browser's public key is a point on the curve. The result is [`JobResult::Right`] or [`JobResult::Wrong`].
    ValidatePushKey(Device),
    GeneratePushKey,
    Search(Search),
    /// Redeem a code at the provider of the company login or, without one, look up its page.
    AskProvider(Option<Box<Grant>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobResult {
    Hash(PasswordHash),
    Right,
    Wrong,
    TicketGenerated(u128),
    PushKey(PushKey),
    /// The password was not checked, because there have been too many wrong ones.
    SlowDown,
    /// The job was not run, because too many are queued.
    Busy,
    SearchResult(SearchResult),
    Provider(ProviderAnswer),
}

/// Somebody for whom the provider vouches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompanyAccount {
    pub identity: CompanyIdentity,
    pub label: CompanyLabel,
}

/// The result of [`Job::AskProvider`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProviderAnswer {
    /// The URL at which a sign-in begins.
    Page(String),
    Identity(CompanyAccount),
    /// The reason has no secret.
    Refused(String),
    Unavailable,
}
