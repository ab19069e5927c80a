//! Rule 3: **what is more urgent than a person's last page rings at once.**
//!
//! Each page starts a *pause*, in which the room's further incidents for that person are bundled. [`BundlingPause::holds_until`] decides.
//! [`super::repeats`] applies the rule to an incident that has already paged.

use crate::core::context::ApplyContext;
use crate::grammar::Millis;
use crate::limits::RECENT_PAGES_MAX;
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row, Storage};
use crate::types::AccountId;
use crate::types::pager::{RoomPaging, Urgency};

/// The longest pause after a page that has failed, and between two test pages.
pub const SHORT_PAUSE_MILLIS: u64 = 10_000;

impl Urgency {
    /// Returns whether an incident waits after a page of this urgency. A test ranks as a person's page, but holds back only further tests.
    pub fn holds(self, incident: Self) -> bool {
        if incident == Self::Test { matches!(self, Self::Test | Self::Person) } else { incident <= self }
    }
}

/// The pause after one page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BundlingPause {
    /// The account that was paged, or the room for `@all`.
    pub account: AccountId,
    /// When the page ended.
    pub since: Millis,
    /// How urgent it was.
    pub urgency: Urgency,
    /// Whether it has reached nobody.
    pub has_failed: bool,
}

impl BundlingPause {
    /// Returns until when it holds back an incident, or `None` if that may ring at once. `millis` is the length of a full pause.
    pub fn holds_until(&self, incident: Urgency, millis: u64) -> Option<Millis> {
        let millis = if self.has_failed || incident == Urgency::Test { millis.min(SHORT_PAUSE_MILLIS) } else { millis };
        self.urgency.holds(incident).then(|| Millis(self.since.0.saturating_add(millis)))
    }
}

/// The recent pauses of a room, the oldest first.
#[derive(Default)]
struct Pauses(Vec<BundlingPause>);

/// Returns a room's recent pauses. One from before format 18 holds everything back.
pub(crate) fn read<S: Storage>(
    storage: &S,
    room: AccountId,
    paging: &RoomPaging,
) -> Result<Vec<BundlingPause>, S::Error> {
    let Pauses(mut pauses) = storage.row(room, &())?.unwrap_or_default();
    pauses.extend(paging.recent_pages.iter().map(|&(account, since)| BundlingPause {
        account,
        since,
        urgency: Urgency::Person,
        has_failed: false,
    }));
    Ok(pauses)
}

pub(super) fn start<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    paging: &RoomPaging,
    new: BundlingPause,
) -> Result<(), S::Error> {
    let Pauses(mut pauses) = storage.row(room, &())?.unwrap_or_default();
    pauses.retain(|old| {
        (old.account, old.urgency) != (new.account, new.urgency)
            && old.since.0.abs_diff(new.since.0) < paging.bundling_millis()
    });
    pauses.push(new);
    pauses.drain(..pauses.len().saturating_sub(RECENT_PAGES_MAX));
    entry.announce_timer(room, 0);
    storage.set_row(room, &(), entry.index, &Pauses(pauses))
}

/// Lets the pauses that seem to start in the future start now.
pub(crate) fn restart<S: Storage>(storage: &mut S, entry: &ApplyContext<'_>, room: AccountId) -> Result<(), S::Error> {
    let Some(Pauses(mut pauses)) = storage.row(room, &())? else { return Ok(()) };
    for pause in &mut pauses {
        pause.since = pause.since.min(entry.time);
    }
    storage.set_row(room, &(), entry.index, &Pauses(pauses))
}

impl Row for Pauses {
    const TABLE: &'static str = "pauses";
    type Owner = AccountId;
    type Key = ();
}

encode_fields! { Pauses { 0 } BundlingPause { account, since, urgency, has_failed } }

impl Encoding for Urgency {
    fn encode(&self, out: &mut String) {
        (*self as u64).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Self::ALL.get(usize::try_from(u64::decode(rest)?).ok()?).copied()
    }
}
