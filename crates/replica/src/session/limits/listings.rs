//! Limits the memory of the listings that wait for their readers.
//!
//! A listing, such as the answer to `list`, is read at one moment and can be larger than a connection's [limit](super::window). So the
//! lines that do not fit into the output wait in a pool that all connections of a replica share. When it overflows, the account with the
//! largest share loses its oldest listing. Connections that are not logged in count as one account.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use chat::AccountId;

/// The size of the pool. Only a single listing may exceed it, which takes a very large `limits.list`.
pub const POOL_BYTES_MAX: usize = 4 << 20;
/// A listing counts as at least this large, which bounds their number, and so the time to choose one to drop.
const LISTING_BYTES_MIN: usize = 4 * 1024;

/// A handle to a replica's pool.
#[derive(Clone, Debug, Default)]
pub struct ListingPool(Arc<Mutex<Pool>>);

#[derive(Debug, Default)]
struct Pool {
    /// The listings by their ids, which ascend with time.
    listings: BTreeMap<u64, Listing>,
    last_id: u64,
    bytes: usize,
}

#[derive(Debug)]
struct Listing {
    account: Option<AccountId>,
    lines: Bytes,
}

impl Listing {
    fn cost(&self) -> usize {
        self.lines.len().max(LISTING_BYTES_MIN)
    }
}

impl ListingPool {
    /// Stores a copy of `lines`, and drops other listings if there is no room for it.
    pub(crate) fn insert(&self, account: Option<AccountId>, lines: &[u8]) -> PooledLines {
        let listing = Listing { account, lines: Bytes::copy_from_slice(lines) };
        let mut pool = self.lock();
        pool.bytes += listing.cost();
        while pool.bytes > POOL_BYTES_MAX
            && let Some(id) = pool.oldest_of_largest_share()
        {
            pool.remove(id);
        }
        pool.last_id += 1;
        let id = pool.last_id;
        pool.listings.insert(id, listing);
        PooledLines { pool: self.clone(), id }
    }

    fn lock(&self) -> MutexGuard<'_, Pool> {
        self.0.lock().expect("a panic ends the process")
    }
}

impl Pool {
    fn oldest_of_largest_share(&self) -> Option<u64> {
        let mut shares = BTreeMap::new();
        for (id, listing) in &self.listings {
            let (bytes, _oldest) = shares.entry(listing.account).or_insert((0, Reverse(*id)));
            *bytes += listing.cost();
        }
        shares.into_values().max().map(|(_, Reverse(oldest))| oldest)
    }

    fn remove(&mut self, id: u64) {
        if let Some(listing) = self.listings.remove(&id) {
            self.bytes -= listing.cost();
        }
    }
}

/// A connection's lines in the pool. Dropping this frees them.
#[derive(Debug)]
pub(crate) struct PooledLines {
    pool: ListingPool,
    id: u64,
}

impl PooledLines {
    /// Returns the lines, or `None` if the pool has dropped them.
    pub(crate) fn get(&self) -> Option<Bytes> {
        self.pool.lock().listings.get(&self.id).map(|listing| listing.lines.clone())
    }
}

impl Drop for PooledLines {
    fn drop(&mut self) {
        self.pool.lock().remove(self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_that_fills_the_pool_loses_only_its_own_oldest_listings() {
        let pool = ListingPool::default();
        let quarter = vec![b'\n'; POOL_BYTES_MAX / 4];
        let accounts = [1, 2, 2, 2, 2, 2, 3];
        let listings = accounts.map(|account| pool.insert(Some(AccountId(account)), &quarter));
        assert_eq!(listings.each_ref().map(|it| it.get().is_some()), [true, false, false, false, true, true, true]);
        drop(listings);
        assert_eq!(pool.lock().bytes, 0);
    }

    #[test]
    fn a_listing_that_exceeds_the_pool_is_kept_alone() {
        let pool = ListingPool::default();
        let small = pool.insert(None, b"user|ann\n");
        let large = pool.insert(None, &vec![b'\n'; POOL_BYTES_MAX + 1]);
        assert!(small.get().is_none() && large.get().is_some());
    }
}
