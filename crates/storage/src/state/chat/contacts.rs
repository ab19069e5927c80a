//! Stores contacts and ringing pages in SQLite.

use chat::pager::{
    Contact, ContactMethod, ContactStorage, Contacts, NtfyServer, NtfyServers, PhoneKey, PhoneLedger, PhonePage,
    RingingPage, ServiceId,
};
use chat::{AccountId, Feature, Hex, Millis, StorageBase as _};

use super::paging::{join, split};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{CONTACTS, NTFY_SERVERS, PHONE_LEDGER, RINGING_PAGES};
use crate::state::tables::rows::damaged;

fn contacts(_: [u64; 1], [list, tests]: [&str; 2]) -> Option<Contacts> {
    let test = |word: &str| {
        let (method, time) = word.split_once(':')?;
        Some((ContactMethod::from_token(method)?, Millis(time.parse().ok()?)))
    };
    Some(Contacts {
        list: list.split_whitespace().map(Contact::from_stored).collect::<Option<_>>()?,
        tests: tests.split_whitespace().map(test).collect::<Option<_>>()?,
    })
}

fn ledger([_, day, member_tests, other_tests]: [u64; 4], [key]: [&str; 1]) -> Option<PhoneLedger> {
    Some(PhoneLedger { key: PhoneKey::parse(key)?, day, member_tests, other_tests })
}

fn ringing_page([id, sender]: [u64; 2], [page, receipt]: [&str; 2]) -> Option<(u64, RingingPage)> {
    let receipt = (!receipt.is_empty()).then_some(ServiceId::parse(receipt)?);
    Some((id, RingingPage { page: PhonePage::parse(page)?, sender, receipt }))
}

impl ContactStorage for StateStore {
    fn contacts(&self, account: AccountId) -> Result<Contacts, StorageError> {
        if !self.has_feature(Feature::Phones) {
            return Ok(Contacts::default());
        }
        match CONTACTS.all(&self.conn, "WHERE account = ?1", [Num::bound(account.0)], contacts)?.pop() {
            Some(read) => read.ok_or_else(|| damaged(format!("the contacts of account {account} cannot be read"))),
            None => Ok(Contacts::default()),
        }
    }

    fn set_contacts(&mut self, account: AccountId, contacts: &Contacts) -> Result<(), StorageError> {
        let list: Vec<String> = contacts.list.iter().map(Contact::to_stored).collect();
        let tests: Vec<String> = contacts.tests.iter().map(|(method, time)| format!("{method}:{}", time.0)).collect();
        CONTACTS.put(self.writer(), [account.0], [&list.join(" "), &tests.join(" ")])
    }

    fn phone_ledger(&self) -> Result<Option<PhoneLedger>, StorageError> {
        if !self.has_feature(Feature::Phones) {
            return Ok(None);
        }
        let found = PHONE_LEDGER.all(&self.conn, "", [], ledger)?.pop();
        found.map(|ledger| ledger.ok_or_else(|| damaged("the key for phones cannot be read"))).transpose()
    }

    fn set_phone_ledger(&mut self, ledger: &PhoneLedger) -> Result<(), StorageError> {
        let PhoneLedger { key, day, member_tests, other_tests } = *ledger;
        PHONE_LEDGER.put(self.writer(), [0, day, member_tests, other_tests], [&Hex(&key.0).to_string()])
    }

    fn ntfy_servers(&self) -> Result<NtfyServers, StorageError> {
        if !self.has_feature(Feature::Verdicts) {
            return Ok(NtfyServers::default());
        }
        let mut rows = self.paging_rows(&NTFY_SERVERS, "", [], |_, [changes]| {
            split(changes, |[since, hash]| (since, NtfyServer(hash)))
        })?;
        Ok(NtfyServers(rows.pop().unwrap_or_default()))
    }

    fn set_ntfy_servers(&mut self, servers: &NtfyServers) -> Result<(), StorageError> {
        NTFY_SERVERS.put(self.writer(), [0], [&join(servers.0.iter().map(|(since, server)| [*since, server.0]))])
    }

    fn ringing_pages(&self) -> Result<Vec<(u64, RingingPage)>, StorageError> {
        if !self.has_feature(Feature::Phones) {
            return Ok(Vec::new());
        }
        let found = RINGING_PAGES.all(&self.conn, "ORDER BY id", [], ringing_page)?;
        found.into_iter().collect::<Option<_>>().ok_or_else(|| damaged("a ringing page cannot be read"))
    }

    fn set_ringing_page(&mut self, id: u64, page: Option<&RingingPage>) -> Result<(), StorageError> {
        let Some(RingingPage { page, sender, receipt }) = page else {
            return db::execute(self.writer(), "DELETE FROM ringing_pages WHERE id = ?1", [Num(id)]);
        };
        RINGING_PAGES.put(
            self.writer(),
            [id, *sender],
            [&page.to_string(), receipt.as_ref().map_or("", ServiceId::as_str)],
        )
    }
}
