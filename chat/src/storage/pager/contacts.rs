//! The storage of contacts, and of the pages that are ringing.

use crate::storage::StorageBase;
use crate::types::AccountId;
use crate::types::pager::{Contacts, NtfyServers, PhoneLedger, RingingPage};

/// Stores what paging through phones needs. Before log format 16, it is empty, and nothing can be stored.
pub trait ContactStorage: StorageBase {
    /// Returns the account's contacts.
    fn contacts(&self, account: AccountId) -> Result<Contacts, Self::Error>;

    /// Stores the contacts of an existing account. They are deleted with the account.
    fn set_contacts(&mut self, account: AccountId, contacts: &Contacts) -> Result<(), Self::Error>;

    /// Returns the ledger, unless no phone was ever added.
    fn phone_ledger(&self) -> Result<Option<PhoneLedger>, Self::Error>;

    /// Replaces the ledger.
    fn set_phone_ledger(&mut self, ledger: &PhoneLedger) -> Result<(), Self::Error>;

    /// Returns the ntfy servers that have been in use. There are none before [`crate::Feature::Verdicts`].
    fn ntfy_servers(&self) -> Result<NtfyServers, Self::Error>;

    /// Replaces them.
    fn set_ntfy_servers(&mut self, servers: &NtfyServers) -> Result<(), Self::Error>;

    /// Returns the ringing pages with their ids, in ascending order. They outlast their accounts and rooms, to be cancelled.
    fn ringing_pages(&self) -> Result<Vec<(u64, RingingPage)>, Self::Error>;

    /// Stores a ringing page, or removes it with `None`.
    fn set_ringing_page(&mut self, id: u64, page: Option<&RingingPage>) -> Result<(), Self::Error>;
}
