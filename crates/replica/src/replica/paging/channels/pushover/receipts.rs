//! Follows the pages that Pushover is repeating: polls their receipts, and cancels those that are not needed any more.
//!
//! The state has room for [`RINGING_PAGES_MAX`] pages, and a further one *displaces* the oldest. That page may still ring, so the replica
//! that was following it keeps it in memory.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::limits::RINGING_PAGES_MAX;
use chat::pager::{PhoneEntry, RingingPage, RingingStatus, ServiceFailure};

use crate::replica::paging::channels::calls::{Call, CallAnswer};
use crate::replica::paging::channels::queue::Priority;
use crate::replica::paging::channels::signer::Signer;

/// Pushover asks for this pause between two polls of a receipt, and before a failed request is repeated.
pub(crate) const PUSHOVER_PAUSE: Duration = Duration::from_secs(5);
/// The maximum number of displaced pages that are followed.
const DISPLACED_MAX: usize = 1_024;
/// The polls of this many newest pages overtake the others, because a tap is most likely there.
const URGENT_POLLS_MAX: usize = 4;

/// The ringing pages for which this replica is responsible, by their ids.
#[derive(Debug, Default)]
pub(super) struct Receipts(BTreeMap<u64, Followed>);

#[derive(Debug)]
struct Followed {
    status: RingingStatus,
    stage: Stage,
    is_displaced: bool,
    /// When the next request may begin, or `None` while one is in flight.
    due: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Polling,
    Cancelling,
    /// It is cancelled, but a tap from its last seconds would still count.
    LastPoll,
    /// Its end is being logged.
    Ended,
}

impl Receipts {
    /// Returns the displaced pages whose status must be read together with those in the state.
    pub fn displaced(&self) -> Vec<(u64, RingingPage)> {
        let all = self.0.iter().rev().filter(|(_, one)| one.is_displaced && one.stage != Stage::Ended);
        if all.clone().count() > DISPLACED_MAX {
            log::warn!("too many Pushover pages are ringing: the oldest can no longer be acknowledged or cancelled");
        }
        all.take(DISPLACED_MAX).map(|(id, one)| (*id, one.status.ringing.clone())).collect()
    }

    pub fn is_displaced(&self, id: u64) -> bool {
        self.0.get(&id).is_some_and(|one| one.is_displaced)
    }

    /// Adds to the pages of a read those that have been displaced since the previous one.
    pub fn find_displaced(&mut self, pages: &mut Vec<RingingStatus>) {
        let stored: Vec<u64> = pages.iter().map(|status| status.id).filter(|id| !self.is_displaced(*id)).collect();
        // Some pages may have ended since the state was full. To take one of those for displaced costs only a request.
        let Some(oldest) = stored.iter().min().filter(|_| stored.len() >= RINGING_PAGES_MAX / 2) else { return };
        for (_, one) in self.0.range_mut(..oldest).filter(|(_, one)| !one.is_displaced) {
            one.is_displaced = true;
            pages.push(one.status.clone());
        }
    }

    pub fn follow(&mut self, pages: Vec<RingingStatus>, now: Instant) {
        let mut known = std::mem::take(&mut self.0);
        for status in pages {
            let followed = match known.remove(&status.id) {
                Some(known) => Followed { status, ..known },
                // A page that was logged twice has a new id. The poll under its old id may still wait for a connection.
                None if known.values().any(|old| old.due.is_none() && old.status.ringing == status.ringing) => continue,
                // Another replica may have polled a moment ago.
                None => {
                    Followed { status, stage: Stage::Polling, is_displaced: false, due: Some(now + PUSHOVER_PAUSE) }
                }
            };
            self.0.insert(followed.status.id, followed);
        }
        // A page stays until its call has ended. If it came back before then, the answer to a poll could pass for that to a cancellation.
        self.0.extend(known.into_iter().filter(|(_, followed)| followed.due.is_none()));
    }

    /// Returns the calls to make now. [`Receipts::on_answer`] must follow for each.
    pub fn take_due(&mut self, signer: &Signer, now: Instant) -> Vec<(u64, Call, Priority)> {
        let mut calls = Vec::new();
        for (newer, (id, Followed { status, stage, due, .. })) in self.0.iter_mut().rev().enumerate() {
            if *stage == Stage::Polling && status.awaited.is_none() && due.is_some() {
                *stage = Stage::Cancelling;
                *due = Some(now);
            }
            let call = match (*stage, &status.ringing.receipt) {
                _ if due.is_none_or(|due| now < due) => continue,
                (Stage::Polling | Stage::LastPoll, Some(receipt)) => Call::Poll { receipt: receipt.clone() },
                (Stage::Cancelling, _) => Call::Cancel { tag: signer.tag(&status.ringing.page) },
                (Stage::Polling | Stage::LastPoll, None) | (Stage::Ended, _) => continue,
            };
            *due = None;
            let priority = match call {
                Call::Cancel { .. } => Priority::Other,
                _ if newer < URGENT_POLLS_MAX => Priority::UrgentPoll,
                _ => Priority::Poll,
            };
            calls.push((*id, call, priority));
        }
        calls
    }

    /// Returns the entries that record an answer.
    pub fn on_answer(&mut self, id: u64, answer: Result<CallAnswer, ServiceFailure>, now: Instant) -> Vec<PhoneEntry> {
        let Some(Followed { status, stage, due, .. }) = self.0.get_mut(&id) else { return Vec::new() };
        let ringing = &status.ringing;
        *due = Some(now + PUSHOVER_PAUSE);
        match (*stage, answer) {
            (_, Err(failure)) if !failure.is_refusal() => Vec::new(),
            (Stage::Ended, _)
            | (Stage::Polling, Ok(CallAnswer::Done | CallAnswer::Receipt(_) | CallAnswer::Quota { .. })) => Vec::new(),
            (Stage::Polling, Ok(CallAnswer::AcknowledgedBy(user))) => {
                // An earlier leader may have sent a copy with the same tag.
                *stage = Stage::Cancelling;
                *due = Some(now);
                // With the key of a group, somebody else may have tapped.
                Vec::from_iter(
                    [&status.awaited, &status.late]
                        .contains(&&Some(user))
                        .then(|| PhoneEntry::Acknowledged(ringing.page.clone())),
                )
            }
            // No replica may repeat the poll, but the page must still be cancelled.
            (Stage::Polling, Err(_)) => {
                *stage = Stage::Ended;
                vec![
                    PhoneEntry::Silenced(ringing.clone()),
                    PhoneEntry::Ringing(RingingPage { receipt: None, ..ringing.clone() }),
                ]
            }
            (Stage::Cancelling, Ok(_)) if status.late.is_some() && ringing.receipt.is_some() => {
                *stage = Stage::LastPoll;
                Vec::new()
            }
            (Stage::LastPoll, answer) => {
                *stage = Stage::Ended;
                let is_tapped =
                    matches!(answer, Ok(CallAnswer::AcknowledgedBy(user)) if status.late.as_ref() == Some(&user));
                let tap = is_tapped.then(|| PhoneEntry::Acknowledged(ringing.page.clone()));
                tap.into_iter().chain([PhoneEntry::Silenced(ringing.clone())]).collect()
            }
            (Stage::Polling, Ok(CallAnswer::Expired)) | (Stage::Cancelling, _) => {
                *stage = Stage::Ended;
                vec![PhoneEntry::Silenced(ringing.clone())]
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::pager::{ContactMethod, PhoneKey, ServiceId};

    use super::*;
    use crate::replica::paging::channels::tests::test_page;

    fn status(id: u64, receipt: &str) -> RingingStatus {
        let page = test_page(ContactMethod::Pushover);
        let ringing = RingingPage { page, sender: 1, receipt: ServiceId::parse(receipt) };
        RingingStatus { id, ringing, awaited: ServiceId::parse("user"), late: None }
    }

    #[test]
    fn a_page_under_a_new_id_waits_only_for_the_poll_of_its_own_receipt() {
        for (is_polled, receipt, followed) in [(true, "a", &[1][..]), (true, "b", &[1, 2]), (false, "a", &[2])] {
            let now = Instant::now();
            let mut receipts = Receipts::default();
            receipts.follow(vec![status(1, "a")], now);
            if is_polled {
                let signer = Signer { key: PhoneKey([1; 16]), cluster: None };
                assert_eq!(receipts.take_due(&signer, now + PUSHOVER_PAUSE).len(), 1);
            }
            receipts.follow(vec![status(2, receipt)], now);
            assert_eq!(Vec::from_iter(receipts.0.into_keys()), followed);
        }
    }
}
