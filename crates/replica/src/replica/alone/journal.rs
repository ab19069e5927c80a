//! The entries that this replica keeps, in their order, and the limits on them. Each has a file, if the disk takes it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::pager::Urgency;
use chat::{Gap, KeptAlert, KeptEntry, Millis};
use plainsong_consensus::{Member, ReplicaId};

use super::context::ALONE_AFTER;
use super::messages::{KEPT_BYTES_MAX, KeptAction, KeptId};

/// The limits on the alerts of all senders. They are fewer than the idempotency keys that the state remembers for one.
const ALERTS: Size = Size { count: 1_000, bytes: 4 << 20 };
/// The share of one sender in one room.
const SHARE: Size = Size { count: ALERTS.count / 4, bytes: ALERTS.bytes / 4 };
/// The limits on pages and taps, of which the oldest give way.
const OTHERS: Size = Size { count: 2_000, bytes: KEPT_BYTES_MAX - ALERTS.bytes };
/// An entry that the cluster has not taken for this long is dropped.
const AGE_MAX: Duration = Duration::from_hours(7 * 24);
/// After a start, the peers get at least this long to appear.
const START_WAIT: Duration = Duration::from_secs(10);

/// Why a request is not kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// It is no monitor's request for a listed room.
    NoAlert,
    /// There is no room for it.
    Full,
}

pub(super) struct Admitted {
    /// Whether it says something that no earlier entry does.
    pub is_new: bool,
    /// The file that is being written for it.
    pub file: Option<KeptId>,
}

#[derive(Clone, Copy, Default)]
struct Size {
    count: usize,
    bytes: usize,
}

#[derive(Debug)]
struct Record {
    entry: KeptEntry,
    bytes: usize,
    kept_at: Instant,
    /// From when on this replica pages alone, if it is an alert.
    due: Instant,
    expires: Instant,
    is_logged: bool,
}

#[derive(Debug, Default)]
pub(super) struct Journal {
    records: BTreeMap<KeptId, Record>,
    /// The newest time in a name, which never goes back.
    newest: Millis,
    made: u64,
    actions: Vec<KeptAction>,
}

/// Returns how much an alert matters when there is no room. Without its recovery, an alert would go on paging.
fn rank(alert: KeptAlert<'_>) -> Urgency {
    alert.urgency().unwrap_or(Urgency::Error)
}

impl Journal {
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    pub fn bytes(&self) -> usize {
        self.records.values().map(|record| record.bytes).sum()
    }

    pub fn entries(&self) -> impl Iterator<Item = (&KeptId, &KeptEntry)> {
        self.records.iter().map(|(id, record)| (id, &record.entry))
    }

    pub fn unlogged(&self) -> impl Iterator<Item = (&KeptId, &KeptEntry)> {
        self.records.iter().filter(|(_, record)| !record.is_logged).map(|(id, record)| (id, &record.entry))
    }

    fn alerts(&self) -> impl DoubleEndedIterator<Item = (&KeptId, &Record, KeptAlert<'_>)> {
        self.records.iter().filter_map(|(id, record)| Some((id, record, record.entry.alert()?)))
    }

    pub fn spares_pages(&self) -> bool {
        self.entries().any(|(_, entry)| entry.spares_pages())
    }

    pub fn has_waited(&self, time: Duration, now: Instant) -> bool {
        self.records.values().any(|record| record.kept_at + time <= now)
    }

    pub fn has_overdue_alert(&self, now: Instant) -> bool {
        self.alerts().any(|(_, record, alert)| record.due <= now && alert.urgency().is_some())
    }

    pub fn take_actions(&mut self) -> Vec<KeptAction> {
        std::mem::take(&mut self.actions)
    }

    /// Takes the files of an earlier process. One that cannot be read was cut short by a crash.
    pub fn load(&mut self, files: Vec<(KeptId, String)>, time: Millis, now: Instant) {
        for (id, text) in files {
            let Some(entry) = KeptEntry::parse(&text) else {
                log::warn!("the kept alert {} cannot be read, and is deleted", id.0);
                self.actions.push(KeptAction::Delete(vec![id]));
                continue;
            };
            let age = Duration::from_millis(time.0.saturating_sub(entry.time().0));
            let named_time = id.0.split('-').next().and_then(|digits| digits.parse().ok()).unwrap_or(0_u64);
            self.newest = self.newest.max(Millis(named_time.saturating_add(1)));
            let due = now + START_WAIT.max(ALONE_AFTER.saturating_sub(age));
            let expires = now + AGE_MAX.saturating_sub(age);
            self.records.insert(id, Record { entry, bytes: text.len(), kept_at: now, due, expires, is_logged: false });
        }
    }

    pub fn admit(&mut self, entry: KeptEntry, me: Member, now: Instant) -> Result<Admitted, Refusal> {
        let text = entry.to_string();
        let mut due = now + ALONE_AFTER;
        if let Some(alert) = entry.alert() {
            if self.alerts().any(|(.., other)| other.is_same_request(alert)) {
                return Ok(Admitted { is_new: false, file: None });
            }
            let previous = self.alerts().rfind(|(.., other)| other.has_same_subject(alert));
            if let Some((id, ..)) =
                previous.filter(|(_, record, other)| !record.is_logged && other.says_the_same(alert))
            {
                return Ok(self.renew(id.clone(), entry));
            }
            // A flood must not postpone the pages by displacing the oldest alerts.
            due = self.alerts().filter(|(.., old)| old.urgency().is_some()).fold(due, |due, old| due.min(old.1.due));
            let displaced = self.make_room(alert, text.len()).ok_or(Refusal::Full)?;
            self.remove(&displaced);
        } else {
            self.trim_others(text.len());
        }
        self.newest = self.newest.max(entry.time());
        self.made += 1;
        let id = KeptId(format!("{:015}-{:010}-{me}", self.newest.0, self.made));
        let record = Record { entry, bytes: text.len(), kept_at: now, due, expires: now + AGE_MAX, is_logged: false };
        self.records.insert(id.clone(), record);
        self.actions.push(KeptAction::Write(id.clone(), text));
        Ok(Admitted { is_new: true, file: Some(id) })
    }

    /// Lets a repeat take the place of its original. The newer arrival counts, because another host may have got a recovery in between.
    fn renew(&mut self, id: KeptId, repeat: KeptEntry) -> Admitted {
        let record = self.records.get_mut(&id).expect("it was just found");
        record.entry = repeat.at(record.entry.time());
        self.actions.push(KeptAction::Write(id.clone(), record.entry.to_string()));
        // Each repeat postpones the pages further.
        Admitted { is_new: record.entry.is_revocable(), file: Some(id) }
    }

    /// Returns the alerts that must give way to a `new` one, or `None` if that is refused. It displaces what matters less, first from its
    /// own share, and a critical alert also its equals.
    fn make_room(&self, new: KeptAlert<'_>, bytes: usize) -> Option<Vec<KeptId>> {
        let mut candidates = Vec::from_iter(self.alerts());
        candidates.sort_by_key(|(.., old)| rank(*old));
        let mut displaced = Vec::new();
        for (limit, is_shared) in [(SHARE, false), (ALERTS, true)] {
            let counts = |old: KeptAlert<'_>| is_shared || old.has_same_source(new);
            let mut size = Size { count: 1, bytes: bytes.min(limit.bytes) };
            for (_, record, _) in candidates.iter().filter(|(.., old)| counts(*old)) {
                size = Size { count: size.count + 1, bytes: size.bytes + record.bytes };
            }
            while size.count > limit.count || size.bytes > limit.bytes {
                let (id, record, old) = candidates.remove(candidates.iter().position(|(.., old)| counts(*old))?);
                if rank(old) >= rank(new) && rank(new) < Urgency::Critical {
                    return None;
                }
                size = Size { count: size.count - 1, bytes: size.bytes - record.bytes };
                displaced.push(id.clone());
            }
        }
        Some(displaced)
    }

    fn trim_others(&mut self, bytes: usize) {
        let mut size = Size { count: 1, bytes };
        let mut displaced = Vec::new();
        for (id, record) in self.records.iter().rev().filter(|(_, record)| record.entry.alert().is_none()) {
            size = Size { count: size.count + 1, bytes: size.bytes + record.bytes };
            if size.count > OTHERS.count || size.bytes > OTHERS.bytes {
                displaced.push(id.clone());
            }
        }
        self.remove(&displaced);
    }

    pub fn mark_logged(&mut self, ids: &[KeptId]) {
        for id in ids {
            self.records.entry(id.clone()).and_modify(|record| record.is_logged = true);
        }
    }

    pub fn remove_logged(&mut self) {
        self.remove_where(|record| record.is_logged);
    }

    pub fn expire(&mut self, now: Instant) {
        if self.remove_where(|record| record.expires <= now) {
            log::warn!("kept alerts are dropped, because the cluster has not taken them for a week");
        }
    }

    fn remove_where(&mut self, is_over: impl Fn(&Record) -> bool) -> bool {
        let ids = Vec::from_iter(self.records.iter().filter(|(_, record)| is_over(record)).map(|(id, _)| id.clone()));
        self.remove(&ids);
        !ids.is_empty()
    }

    pub fn remove(&mut self, ids: &[KeptId]) {
        let removed = Vec::from_iter(ids.iter().filter(|id| self.records.remove(id).is_some()).cloned());
        if !removed.is_empty() {
            self.actions.push(KeptAction::Delete(removed));
        }
    }

    /// Returns what to tell the rooms, if somebody was paged alone or an alert has waited as long as that takes. `began` is when the outage
    /// did, if this process has seen that.
    pub fn gap(&self, me: ReplicaId, began: Option<Millis>, now: Millis) -> Option<KeptEntry> {
        let mut paged = Vec::new();
        for pair in self.entries().filter_map(|(_, entry)| entry.reached()) {
            if !paged.contains(&pair) {
                paged.push(pair);
            }
        }
        let has_waited = |entry: &KeptEntry| Duration::from_millis(now.0.saturating_sub(entry.time().0)) >= ALONE_AFTER;
        let waiting = self.alerts().filter(|(_, record, alert)| alert.urgency().is_some() && has_waited(&record.entry));
        let rooms = Vec::from_iter(BTreeSet::from_iter(waiting.map(|(.., alert)| alert.room.clone())));
        let since = self.entries().map(|(_, entry)| entry.time()).chain(began).min()?;
        (!paged.is_empty() || !rooms.is_empty())
            .then(|| KeptEntry::of_gap(now, Gap { replica: me.0.into(), since, rooms, paged }))
    }
}
