//! Counts the connections of a replica and of each address, and limits both.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use plainsong_replica::replica::fair_use::user::ClientAddress;

/// The number of connections that no single address may take, so that others can always connect. It applies from `RESERVE_LIMIT_MIN` on.
const RESERVED_FOR_OTHERS: usize = 100;
/// The lowest connection limit at which connections are reserved. A lower limit is meant for a test, or for a few known clients.
const RESERVE_LIMIT_MIN: usize = 50 * RESERVED_FOR_OTHERS;

#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimit {
    pub all: usize,
    pub per_address: Option<NonZeroU32>,
}

impl ConnectionLimit {
    fn of_one_address(self) -> usize {
        let kept = if self.all >= RESERVE_LIMIT_MIN { RESERVED_FOR_OTHERS } else { 0 };
        let most = self.all - kept;
        self.per_address.map_or(most, |per_address| most.min(per_address.get() as usize))
    }
}

/// Counts the open client connections, in total and per IP address.
#[derive(Debug, Default)]
pub struct ConnectionCounts {
    open: AtomicUsize,
    /// One row for each address that has a connection, so no more than there are connections.
    by_origin: Mutex<HashMap<ClientAddress, usize>>,
}

/// One connection's place in the counts that enforce the connection limits. Dropping it frees the place.
#[derive(Debug)]
pub struct Permit {
    counts: Arc<ConnectionCounts>,
    /// The address that the connection counts for. A proxy's connection counts for none until it brings a request.
    origin: Option<ClientAddress>,
}

/// Why a connection is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionRefusal {
    /// The replica has as many connections as allowed.
    Full,
    /// The client's IP address has as many connections as allowed.
    FullForAddress,
}

impl ConnectionRefusal {
    pub fn text(self) -> &'static str {
        match self {
            Self::Full => "too many connections on this replica; try another one",
            Self::FullForAddress => "too many connections from your address; close one",
        }
    }
}

impl ConnectionCounts {
    pub fn taken(&self) -> usize {
        self.open.load(Ordering::Acquire)
    }

    fn by_origin(&self) -> MutexGuard<'_, HashMap<ClientAddress, usize>> {
        self.by_origin.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts one more connection from `origin`, and returns the new count for that address.
    fn add(&self, origin: ClientAddress) -> usize {
        let mut by_origin = self.by_origin();
        let from_there = by_origin.entry(origin).or_insert(0);
        *from_there += 1;
        *from_there
    }

    fn remove(&self, origin: ClientAddress) {
        if let Entry::Occupied(mut from_there) = self.by_origin().entry(origin) {
            *from_there.get_mut() -= 1;
            if *from_there.get() == 0 {
                from_there.remove();
            }
        }
    }
}

impl Permit {
    /// Counts a new connection from the client address `origin`, or refuses it if a limit is reached. `origin` is
    /// `None` for a connection from a proxy, which counts only towards the total.
    pub fn take(
        counts: &Arc<ConnectionCounts>,
        origin: Option<ClientAddress>,
        limit: ConnectionLimit,
    ) -> Result<Self, ConnectionRefusal> {
        let before = counts.open.fetch_add(1, Ordering::AcqRel);
        // From here on, dropping the permit undoes the counts.
        let mut permit = Self { counts: Arc::clone(counts), origin: None };
        if before >= limit.all {
            return Err(ConnectionRefusal::Full);
        }
        if let Some(origin) = origin {
            permit.pass_to(origin, limit)?;
        }
        Ok(permit)
    }

    /// Counts this connection against the client address `origin` instead of its previous one. If `origin` has too many
    /// connections, it returns an error, and the connection counts against no address.
    pub fn pass_to(&mut self, origin: ClientAddress, limit: ConnectionLimit) -> Result<(), ConnectionRefusal> {
        if self.origin == Some(origin) {
            return Ok(());
        }
        if let Some(before) = self.origin.take() {
            self.counts.remove(before);
        }
        if self.counts.add(origin) > limit.of_one_address() {
            self.counts.remove(origin);
            return Err(ConnectionRefusal::FullForAddress);
        }
        self.origin = Some(origin);
        Ok(())
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if let Some(origin) = self.origin {
            self.counts.remove(origin);
        }
        self.counts.open.fetch_sub(1, Ordering::AcqRel);
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    const LIMIT: ConnectionLimit = ConnectionLimit { all: 4, per_address: NonZeroU32::new(2) };

    fn origin(address: &str) -> ClientAddress {
        address.parse::<IpAddr>().expect("an address").into()
    }

    fn take(counts: &Arc<ConnectionCounts>, address: &str) -> Result<Permit, ConnectionRefusal> {
        Permit::take(counts, Some(origin(address)), LIMIT)
    }

    #[test]
    fn connections_are_counted_in_total_and_by_address_until_they_close() {
        let counts = Arc::default();
        let first = take(&counts, "10.0.0.1").expect("free");
        let _second = take(&counts, "::ffff:10.0.0.1").expect("free");
        assert_eq!(take(&counts, "10.0.0.1").expect_err("the third"), ConnectionRefusal::FullForAddress);
        let _others = [take(&counts, "2001:db8::1").expect("free"), take(&counts, "2001:db8::2").expect("free")];
        assert_eq!(take(&counts, "10.0.0.9").expect_err("the fifth"), ConnectionRefusal::Full);
        drop(first);
        assert_eq!(take(&counts, "2001:db8::3").expect_err("one network"), ConnectionRefusal::FullForAddress);
        drop(take(&counts, "10.0.0.1").expect("free again"));
        assert_eq!((counts.taken(), counts.by_origin().len()), (3, 2), "refusals leave nothing");
    }

    #[test]
    fn a_proxy_connection_counts_for_the_client_that_it_names() {
        let counts = Arc::default();
        let mut proxy = Permit::take(&counts, None, LIMIT).expect("free");
        let _bob = [take(&counts, "10.0.0.1").expect("free"), take(&counts, "10.0.0.1").expect("free")];
        assert_eq!(proxy.pass_to(origin("10.0.0.1"), LIMIT), Err(ConnectionRefusal::FullForAddress));
        for address in ["10.0.0.2", "10.0.0.3", "10.0.0.3"] {
            assert_eq!(proxy.pass_to(origin(address), LIMIT), Ok(()));
        }
        assert_eq!((counts.taken(), counts.by_origin().len()), (3, 2));
        drop(proxy);
        assert_eq!((counts.taken(), counts.by_origin().len()), (2, 1));
    }

    #[test]
    fn one_address_cannot_take_the_reserved_connections() {
        let counts = Arc::default();
        let limit = ConnectionLimit { all: RESERVE_LIMIT_MIN, per_address: None };
        let take = |address| Permit::take(&counts, Some(origin(address)), limit);
        let squatter: Vec<_> = std::iter::from_fn(|| take("10.0.0.1").ok()).collect();
        assert_eq!(squatter.len(), RESERVE_LIMIT_MIN - RESERVED_FOR_OTHERS);
        assert!(take("10.0.0.2").is_ok());
    }
}
