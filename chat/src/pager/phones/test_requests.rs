//! Asks a person to test their phone. The leader decides when, because that depends on time zones, and the state records that it has.

use crate::core::context::ApplyContext;
use crate::grammar::{Millis, notice_time};
use crate::pager::schedule::rosters::is_available;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, Room};

/// A tap shows for this many days that a phone works.
pub const TESTED_DAYS: u64 = 30;
/// Opens the phone guide of the web client.
const TEST_LINK: &str = "/#/phone";

/// The last time that an account was asked, for any of its rooms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TestRequest {
    /// The index of its log entry, or 0 if there was none.
    pub index: u64,
    /// The time of that entry.
    pub time: Millis,
}

encode_fields! { TestRequest { index, time } }

impl Row for TestRequest {
    const TABLE: &'static str = "test_requests";
    type Owner = AccountId;
    type Key = ();
}

/// The leader's finding that an account must be asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueTest {
    /// The account.
    pub account: AccountId,
    /// The [`TestRequest::index`] that the leader has read.
    pub version: u64,
    /// When its shift begins, or `None` if it is on call already.
    pub shift: Option<Millis>,
}

impl DueTest {
    pub(crate) fn apply<S: Storage>(
        self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        room: &Room,
    ) -> Result<(), S::Error> {
        let Self { account, version, shift } = self;
        if !is_available(storage, room.id, account)? || last_request(storage, account)?.index != version {
            return Ok(());
        }
        storage.set_row(account, &(), entry.index, &TestRequest { index: entry.index, time: entry.time })?;
        let from = shift.map_or_default(|from| format!(" from {}", notice_time(from)));
        let text = format!(
            "You are on call in {}{from}, and your phone has had no tap for {TESTED_DAYS} days. Please test it: {TEST_LINK} in the web \
             client, or /phone in the terminal.",
            room.name
        );
        entry.tell_person(storage, account, text)
    }
}

pub(crate) fn last_request<S: Storage>(storage: &S, account: AccountId) -> Result<TestRequest, S::Error> {
    Ok(storage.row(account, &())?.unwrap_or_default())
}
