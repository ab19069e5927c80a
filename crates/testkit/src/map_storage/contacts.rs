//! Keeps contacts and ringing pages in memory.

use std::collections::BTreeMap;

use chat::AccountId;
use chat::pager::{ContactStorage, Contacts, NtfyServers, PhoneLedger, RingingPage};

use super::{MapResult, MapStorage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Phones {
    pub(super) contacts: BTreeMap<AccountId, Contacts>,
    ledger: Option<PhoneLedger>,
    ntfy_servers: NtfyServers,
    ringing: BTreeMap<u64, RingingPage>,
}

impl ContactStorage for MapStorage {
    fn contacts(&self, account: AccountId) -> MapResult<Contacts> {
        Ok(self.phones.contacts.get(&account).cloned().unwrap_or_default())
    }

    fn set_contacts(&mut self, account: AccountId, contacts: &Contacts) -> MapResult<()> {
        self.phones.contacts.insert(account, contacts.clone());
        Ok(())
    }

    fn phone_ledger(&self) -> MapResult<Option<PhoneLedger>> {
        Ok(self.phones.ledger)
    }

    fn set_phone_ledger(&mut self, ledger: &PhoneLedger) -> MapResult<()> {
        self.phones.ledger = Some(*ledger);
        Ok(())
    }

    fn ntfy_servers(&self) -> MapResult<NtfyServers> {
        Ok(self.phones.ntfy_servers.clone())
    }

    fn set_ntfy_servers(&mut self, servers: &NtfyServers) -> MapResult<()> {
        self.phones.ntfy_servers = servers.clone();
        Ok(())
    }

    fn ringing_pages(&self) -> MapResult<Vec<(u64, RingingPage)>> {
        Ok(self.phones.ringing.clone().into_iter().collect())
    }

    fn set_ringing_page(&mut self, id: u64, page: Option<&RingingPage>) -> MapResult<()> {
        match page {
            Some(page) => self.phones.ringing.insert(id, page.clone()),
            None => self.phones.ringing.remove(&id),
        };
        Ok(())
    }
}
