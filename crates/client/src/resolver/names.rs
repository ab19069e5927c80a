//! What a resolver knows about each host name, and when it waits for a lookup. Pure: the time is an argument.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// How long a lookup may take before a remembered address is used. That address may belong to another host by now, so a healthy nameserver
/// gets the chance to answer first.
const HEAD_START: Duration = Duration::from_millis(200);

/// How long to wait for a lookup if no address is known. By default, the system waits 5 s for each nameserver that is down.
const LOOKUP_WAIT_MAX: Duration = Duration::from_secs(12);

/// An answer that is younger than this is used at once, while the next lookup runs.
const ANSWER_FRESH_FOR: Duration = Duration::from_secs(60);

/// Connections start no lookup for this long after the last one has ended.
const LOOKUP_PAUSE: Duration = Duration::from_secs(1);

/// The maximum number of host names in a file of saved addresses.
const SAVED_NAMES_MAX: usize = 256;

/// The most addresses of one name that are taken from files.
const LOADED_ADDRESSES_MAX: usize = 8;

/// The result of asking the `NameTable` for a host's addresses: the addresses, a failure, or when to ask again.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Resolution {
    Found(Vec<SocketAddr>),
    Failed(String),
    /// Ask again at this time, or when the table has changed.
    WaitUntil(Instant),
    /// Ask again when the table has changed.
    Wait,
}

/// The host names that one resolver knows, with their addresses and the state of their lookups. All addresses in it
/// have port 0.
#[derive(Debug, Default)]
pub(super) struct NameTable {
    hosts: BTreeMap<String, HostRecord>,
    /// Whether a connection to any name has succeeded.
    has_connected: bool,
    is_unsaved: bool,
    is_saving: bool,
}

#[derive(Debug, Default)]
struct HostRecord {
    /// The answer of the last successful lookup.
    found: Vec<SocketAddr>,
    /// The address of the last connection. Before the first one, the addresses from files.
    working: Vec<SocketAddr>,
    running_since: Option<Instant>,
    ended_at: Option<Instant>,
    /// The error of the last lookup, if it failed.
    error: Option<String>,
}

impl HostRecord {
    fn is_confirmed(&self) -> bool {
        self.ended_at.is_some() && self.error.is_none()
    }

    fn fallback(&self) -> Vec<SocketAddr> {
        let others = self.found.iter().filter(|address| !self.working.contains(address));
        self.working.iter().chain(others).copied().collect()
    }

    fn known(&self) -> Vec<SocketAddr> {
        if self.is_confirmed() { self.found.clone() } else { self.fallback() }
    }
}

impl NameTable {
    /// Records the start of a lookup. Returns false if one is running.
    pub(super) fn begin(&mut self, host: &str, now: Instant) -> bool {
        let record = self.hosts.entry(host.to_owned()).or_default();
        let is_idle = record.running_since.is_none();
        record.running_since.get_or_insert(now);
        is_idle
    }

    /// Records the start of a lookup like [`NameTable::begin`], but also returns false within `LOOKUP_PAUSE` after the last one.
    pub(super) fn begin_if_due(&mut self, host: &str, now: Instant) -> bool {
        let ended_at = self.hosts.get(host).and_then(|record| record.ended_at);
        ended_at.is_none_or(|at| now >= at + LOOKUP_PAUSE) && self.begin(host, now)
    }

    /// Records the result of a lookup.
    pub(super) fn finish(&mut self, host: &str, result: Result<Vec<SocketAddr>, String>, now: Instant) {
        self.update(host, |record| {
            record.running_since = None;
            record.ended_at = Some(now);
            record.error = match result {
                Ok(found) if found.is_empty() => Some("the name has no address".to_owned()),
                Ok(found) => {
                    record.found = found.into_iter().map(without_port).collect();
                    None
                }
                Err(error) => Some(error),
            };
        });
    }

    /// Records the address at which a connection has succeeded.
    pub(super) fn connected(&mut self, host: &str, address: SocketAddr) {
        self.has_connected = true;
        self.update(host, |record| record.working = vec![without_port(address)]);
    }

    fn update(&mut self, host: &str, change: impl FnOnce(&mut HostRecord)) {
        let record = self.hosts.entry(host.to_owned()).or_default();
        let before = record.fallback();
        change(record);
        let after = record.fallback();
        // Nameservers rotate their answers, so the order does not count.
        let is_same = before.len() == after.len() && are_all_among(&after, &before);
        self.is_unsaved |= !is_same && is_worth_saving(host);
    }

    /// Returns the addresses of `host` that are known without waiting for a lookup.
    pub(super) fn known(&self, host: &str) -> Vec<SocketAddr> {
        self.hosts.get(host).map(HostRecord::known).unwrap_or_default()
    }

    /// Returns the addresses at which to connect to `host`. They are the result of the lookup if that is quick or no
    /// addresses are remembered, and otherwise the remembered ones.
    pub(super) fn usable(&self, host: &str, now: Instant) -> Resolution {
        let known = self.known(host);
        let Some(record) = self.hosts.get(host).filter(|_| !known.is_empty()) else { return self.answer(host, now) };
        let is_fresh = record.ended_at.is_some_and(|at| now < at + ANSWER_FRESH_FOR);
        match record.running_since {
            Some(since) if !is_fresh && now < since + HEAD_START => Resolution::WaitUntil(since + HEAD_START),
            _ => Resolution::Found(known),
        }
    }

    /// Returns the result of the last lookup of `host`, or tells the caller to wait if a lookup is running.
    pub(super) fn answer(&self, host: &str, now: Instant) -> Resolution {
        let record = self.hosts.get(host);
        match record.and_then(|record| record.running_since) {
            Some(since) if now < since + LOOKUP_WAIT_MAX => Resolution::WaitUntil(since + LOOKUP_WAIT_MAX),
            _ => match self.problem(host, now) {
                Some(problem) => Resolution::Failed(problem),
                None => Resolution::Found(self.known(host)),
            },
        }
    }

    /// Returns the addresses of the last successful lookup if one of them is not in `tried`. Otherwise it tells the caller to wait.
    pub(super) fn other_addresses(&self, host: &str, tried: &[SocketAddr]) -> Resolution {
        match self.hosts.get(host) {
            Some(record) if record.is_confirmed() && !are_all_among(&record.found, tried) => {
                Resolution::Found(record.found.clone())
            }
            _ => Resolution::Wait,
        }
    }

    /// Returns other addresses to try after those in `tried` have failed.
    ///
    /// As long as no connection to any host has succeeded, it tells the caller to wait for the lookup. Otherwise a
    /// short-lived process with outdated addresses and slow DNS would fail each time, and never learn the new ones.
    /// Once another host has answered, it does not wait, so that a host that is down causes no delay.
    pub(super) fn second_chance(&self, host: &str, tried: &[SocketAddr], now: Instant) -> Resolution {
        let is_first_lookup = self.hosts.get(host).is_some_and(|record| record.ended_at.is_none());
        match (self.other_addresses(host, tried), self.answer(host, now)) {
            (found @ Resolution::Found(_), _) => found,
            (_, wait @ Resolution::WaitUntil(_)) if is_first_lookup && !self.has_connected => wait,
            _ => Resolution::Failed(format!("{host} has no other address")),
        }
    }

    /// Describes a lookup that has failed, or is overdue.
    pub(super) fn problem(&self, host: &str, now: Instant) -> Option<String> {
        let record = self.hosts.get(host)?;
        match (&record.error, record.running_since) {
            (Some(error), _) => Some(format!("the DNS lookup of {host} failed ({error})")),
            (None, Some(since)) if now >= since + HEAD_START => {
                Some(format!("the DNS lookup of {host} has not been answered"))
            }
            (None, _) => None,
        }
    }

    /// Loads the text of a cache file, in which each line has a host name followed by its addresses. These addresses
    /// are preferred to those of files that were loaded before.
    pub(super) fn load(&mut self, text: &str) {
        // A line without its end may have half an address.
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')).take(SAVED_NAMES_MAX) {
            let mut words = line.split_whitespace();
            let Some(host) = words.next() else { continue };
            let mut loaded: Vec<_> = words.filter_map(|word| Some(SocketAddr::new(word.parse().ok()?, 0))).collect();
            if loaded.is_empty() {
                continue;
            }
            let record = self.hosts.entry(host.to_owned()).or_default();
            record.working.retain(|address| !loaded.contains(address));
            loaded.append(&mut record.working);
            loaded.truncate(LOADED_ADDRESSES_MAX);
            record.working = loaded;
        }
    }

    /// Returns `true` if the table has unsaved changes and no save is in progress. The caller must then save it, with
    /// [`NameTable::next_to_save`].
    pub(super) fn begin_saving(&mut self) -> bool {
        let is_due = self.is_unsaved && !self.is_saving;
        self.is_saving |= is_due;
        is_due
    }

    /// Returns the text of the cache file, if the table has changed since the last call. `None` means that saving is finished.
    pub(super) fn next_to_save(&mut self) -> Option<String> {
        self.is_saving = std::mem::take(&mut self.is_unsaved);
        self.is_saving.then(|| self.print())
    }

    /// Records that saving has failed, so that it is tried again after the next lookup or connection.
    pub(super) fn saving_failed(&mut self) {
        self.is_unsaved = true;
        self.is_saving = false;
    }

    fn print(&self) -> String {
        let mut hosts: Vec<_> = self.hosts.iter().filter(|(host, _)| is_worth_saving(host)).collect();
        hosts.retain(|(_, record)| !record.fallback().is_empty());
        // If there are too many, the names that this process has not used are dropped.
        hosts.sort_by_key(|(_, record)| record.ended_at.is_none() && record.running_since.is_none());
        let mut text = String::new();
        for (host, record) in hosts.into_iter().take(SAVED_NAMES_MAX) {
            let addresses: Vec<String> = record.fallback().iter().map(|address| address.ip().to_string()).collect();
            text += &format!("{host} {}\n", addresses.join(" "));
        }
        text
    }
}

/// Returns whether the addresses of `host` belong in the file. `localhost` and IPv6 addresses need no nameserver.
fn is_worth_saving(host: &str) -> bool {
    host != "localhost" && !host.contains(|char: char| char == ':' || char.is_whitespace())
}

fn without_port(mut address: SocketAddr) -> SocketAddr {
    address.set_port(0);
    address
}

fn are_all_among(addresses: &[SocketAddr], others: &[SocketAddr]) -> bool {
    addresses.iter().all(|address| others.iter().any(|other| other.ip() == address.ip()))
}
