//! The index rows that are not in the tables yet, sorted by account and id. The structure fits the order in which they
//! arrive: the ids of an account ascend, and many accounts take turns.
//!
//! In one large B-tree, each row would go to another leaf, and finding the leaf would cost most: three trees of 131,072 rows took a fifth
//! of the time of an entry in the state. Here, a row is appended to the queue of its account. The accounts are sorted once, when the first
//! row is removed. A row itself says whether its message is undelivered: another map would be another cache miss.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use foldhash::HashMap;

use crate::state::tables::rows::NameId;

/// The entry of one message in an account's mailbox, while it is in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MailboxRow {
    /// The message's id.
    pub id: u64,
    /// The id of the name of the message's other party.
    pub other: NameId,
    /// `true` if the account received the message, `false` if it sent it.
    pub received: bool,
    /// The length of the text (never 0) while the message is undelivered, and `None` otherwise.
    pub waiting: Option<NonZeroU32>,
}

/// How many rows at the end of an account's queue are searched before a binary search is used.
const NEAR: usize = 8;

/// The number and size of undelivered messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Undelivered {
    pub messages: u64,
    /// The total length of their texts, in bytes.
    pub bytes: u64,
}

/// The mailbox entries that are not in the tables yet, as one queue for each account, sorted by id.
#[derive(Debug, Default)]
pub(crate) struct AccountRows {
    /// The queues by account id. A queue that becomes empty is kept for later rows.
    accounts: HashMap<u64, RecentAccount>,
    /// The accounts to pop rows from, in descending order. It is empty until the first pop.
    order: Vec<u64>,
    len: usize,
}

#[derive(Debug, Default)]
struct RecentAccount {
    /// The account's rows, sorted by id.
    rows: VecDeque<MailboxRow>,
    waiting: Undelivered,
}

impl RecentAccount {
    fn find(&self, id: u64) -> Option<usize> {
        match self.rows.front() {
            // Messages are usually marked as delivered in order.
            Some(first) if first.id == id => Some(0),
            _ => self.rows.binary_search_by_key(&id, |row| row.id).ok(),
        }
    }

    fn positions(&self, ids: RangeInclusive<u64>) -> std::ops::Range<usize> {
        let from = self.count_before(*ids.start());
        let to = ids.end().checked_add(1).map_or(self.rows.len(), |end| self.count_before(end));
        from..to.max(from)
    }

    /// Returns how many rows have a smaller id. That is usually all but the last few, so those are checked first: a binary search would
    /// miss the processor's cache at each step.
    fn count_before(&self, id: u64) -> usize {
        let near = self.rows.len().saturating_sub(NEAR);
        if self.rows.get(near).is_some_and(|row| row.id < id) {
            near + self.rows.range(near..).take_while(|row| row.id < id).count()
        } else {
            self.rows.partition_point(|row| row.id < id)
        }
    }

    fn add_undelivered(&mut self, bytes: Option<NonZeroU32>) {
        if let Some(bytes) = bytes {
            self.waiting.messages += 1;
            self.waiting.bytes += u64::from(bytes.get());
        }
    }

    fn subtract_undelivered(&mut self, bytes: Option<NonZeroU32>) {
        if let Some(bytes) = bytes {
            self.waiting.messages -= 1;
            self.waiting.bytes -= u64::from(bytes.get());
        }
    }
}

impl AccountRows {
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the number and size of the account's undelivered messages among these rows.
    pub fn undelivered_count(&self, account: u64) -> Undelivered {
        self.accounts.get(&account).map_or_else(Undelivered::default, |account| account.waiting)
    }

    /// Adds a row for a message that the account sent or received. The account must not have a row for that message yet.
    pub fn insert(&mut self, account: u64, row: MailboxRow) {
        let account = self.accounts.entry(account).or_default();
        match account.rows.back() {
            Some(last) if last.id >= row.id => {
                let Err(at) = account.rows.binary_search_by_key(&row.id, |row| row.id) else {
                    unreachable!("message {} is in the view already", row.id);
                };
                account.rows.insert(at, row);
            }
            _ => account.rows.push_back(row),
        }
        account.add_undelivered(row.waiting);
        self.len += 1;
        if !self.order.is_empty() {
            self.order.clear();
        }
    }

    pub fn has(&self, account: u64, id: u64) -> bool {
        self.accounts.get(&account).is_some_and(|account| account.find(id).is_some())
    }

    pub fn remove(&mut self, account: u64, id: u64) -> Option<MailboxRow> {
        let account = self.accounts.get_mut(&account)?;
        let row = account.rows.remove(account.find(id)?)?;
        account.subtract_undelivered(row.waiting);
        self.len -= 1;
        Some(row)
    }

    /// Updates the recorded text length of a message, if it is undelivered. Returns whether the message has a row here.
    pub fn resize(&mut self, account: u64, id: u64, bytes: Option<NonZeroU32>) -> bool {
        let Some(account) = self.accounts.get_mut(&account) else { return false };
        let Some(at) = account.find(id) else { return false };
        if let before @ Some(_) = account.rows[at].waiting {
            account.subtract_undelivered(before);
            account.add_undelivered(bytes);
            account.rows[at].waiting = bytes;
        }
        true
    }

    /// Returns all rows, each with its account, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &MailboxRow)> {
        self.accounts.iter().flat_map(|(id, account)| account.rows.iter().map(|row| (*id, row)))
    }

    /// Returns an account's rows within a range of ids, in order.
    pub fn range(&self, account: u64, ids: RangeInclusive<u64>) -> impl DoubleEndedIterator<Item = &MailboxRow> {
        let account = self.accounts.get(&account);
        account.map(|account| account.rows.range(account.positions(ids))).into_iter().flatten()
    }

    /// Returns an account's undelivered rows within a range of ids. It scans nothing if the account has none.
    pub fn waiting(&self, account: u64, ids: RangeInclusive<u64>) -> impl Iterator<Item = &MailboxRow> {
        let account = self.accounts.get(&account).filter(|account| account.waiting.messages > 0);
        let rows = account.map(|account| account.rows.range(account.positions(ids)));
        rows.into_iter().flatten().filter(|row| row.waiting.is_some())
    }

    /// Marks an account's undelivered rows within a range of ids as delivered, and calls `mark` with each id.
    pub fn deliver(&mut self, account: u64, ids: RangeInclusive<u64>, mut mark: impl FnMut(u64)) {
        let Some(account) = self.accounts.get_mut(&account).filter(|account| account.waiting.messages > 0) else {
            return;
        };
        for at in account.positions(ids) {
            if let Some(bytes) = account.rows[at].waiting.take() {
                mark(account.rows[at].id);
                account.subtract_undelivered(Some(bytes));
            }
        }
    }

    /// Removes up to `max` of the oldest rows of the account with the lowest id that has any. Returns them with that id, or `None` if none
    /// are left.
    pub fn pop_some(&mut self, max: usize) -> Option<(u64, Vec<MailboxRow>)> {
        if self.len == 0 {
            return None;
        }
        if self.order.is_empty() {
            self.order = self.accounts.keys().copied().collect();
            self.order.sort_unstable_by_key(|account| std::cmp::Reverse(*account));
        }
        loop {
            let id = *self.order.last().expect("rows are left, and their accounts are in the order");
            if let Some(account) = self.accounts.get_mut(&id).filter(|account| !account.rows.is_empty()) {
                let some: Vec<_> = account.rows.drain(..max.min(account.rows.len())).collect();
                for row in some.iter() {
                    account.subtract_undelivered(row.waiting);
                }
                self.len -= some.len();
                return Some((id, some));
            }
            self.order.pop();
            self.accounts.remove(&id);
        }
    }

    /// Removes and returns all rows of an account, in order.
    pub fn take(&mut self, account: u64) -> Vec<MailboxRow> {
        match self.accounts.entry(account) {
            Entry::Occupied(account) => {
                let rows = account.remove().rows;
                self.len -= rows.len();
                rows.into()
            }
            Entry::Vacant(_) => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::collections::btree_map::Entry;

    use fastrand::Rng;

    use super::*;

    fn row(rng: &mut Rng, id: u64) -> MailboxRow {
        let waiting = NonZeroU32::new(rng.u32(..3));
        MailboxRow { id, other: NameId(rng.u64(..3)), received: rng.bool(), waiting }
    }

    fn check(rows: &AccountRows, model: &BTreeMap<(u64, u64), MailboxRow>, account: u64, ids: RangeInclusive<u64>) {
        let due = || model.iter().filter(|(key, _)| key.0 == account).map(|(_, row)| row);
        let of_range = || due().filter(|row| ids.contains(&row.id));
        assert!(rows.range(account, ids.clone()).eq(of_range()));
        assert!(rows.range(account, ids.clone()).rev().eq(of_range().collect::<Vec<_>>().into_iter().rev()));
        assert!(rows.waiting(account, ids.clone()).eq(of_range().filter(|row| row.waiting.is_some())));
        assert_eq!(rows.has(account, *ids.start()), model.contains_key(&(account, *ids.start())));
        let bytes: Vec<u64> = due().filter_map(|row| row.waiting).map(|bytes| bytes.get().into()).collect();
        let waiting = Undelivered { messages: bytes.len() as u64, bytes: bytes.iter().sum() };
        assert_eq!(rows.undelivered_count(account), waiting);
        assert_eq!(rows.is_empty(), model.is_empty());
    }

    /// Applies the same random operations to the rows and to a `BTreeMap`.
    #[test]
    fn account_rows_behave_like_a_sorted_map() {
        for seed in 0..300 {
            let mut rng = Rng::with_seed(seed);
            let mut rows = AccountRows::default();
            let mut model = BTreeMap::new();
            for step in 0..400_u64 {
                let account = rng.u64(..4);
                let id = if rng.bool() { step } else { rng.u64(..=step) };
                let ids = id..=rng.u64(id..=step);
                match rng.u8(..40) {
                    0..20 => {
                        let row = row(&mut rng, id);
                        if let Entry::Vacant(place) = model.entry((account, id)) {
                            rows.insert(account, row);
                            place.insert(row);
                        }
                    }
                    20..26 => assert_eq!(rows.remove(account, id), model.remove(&(account, id))),
                    26..32 => {
                        let mut marked = Vec::new();
                        rows.deliver(account, ids.clone(), |id| marked.push(id));
                        let waited = model.range_mut((account, *ids.start())..=(account, *ids.end()));
                        let waited = waited.filter_map(|(key, row)| row.waiting.take().map(|_| key.1));
                        assert!(marked.iter().copied().eq(waited), "seed {seed}, step {step}");
                    }
                    32..36 => {
                        let max = rng.usize(1..4);
                        let Some((account, some)) = rows.pop_some(max) else {
                            assert!(model.is_empty());
                            continue;
                        };
                        assert!((1..=max).contains(&some.len()));
                        for row in some {
                            assert_eq!(model.pop_first(), Some(((account, row.id), row)));
                        }
                    }
                    36 => {
                        let rows = rows.take(account);
                        assert!(
                            rows.into_iter().eq(model.extract_if(.., |key, _| key.0 == account).map(|(_, row)| row))
                        );
                    }
                    _ => check(&rows, &model, account, ids),
                }
            }
            let left = std::iter::from_fn(|| rows.pop_some(1));
            let left = left.flat_map(|(account, rows)| rows.into_iter().map(move |row| ((account, row.id), row)));
            assert!(left.eq(model), "seed {seed}");
        }
    }
}
