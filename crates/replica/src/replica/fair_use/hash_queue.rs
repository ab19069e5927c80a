//! Decides which password is hashed next. One hash takes some 25 ms of a core, so any client can ask for more than a replica can
//! do.
//!
//! - An address shares the threads with all other addresses, however many connections it has. An account that has logged in from
//!   an address before has a share of its own there, so that a flood from its own address does not stop it.
//! - The share that caused the fewest hashes lately is next, so an honest client does not wait for one hash of each attacker. A
//!   login with the right password counts for its account alone, so an office can log in all at once. From [`HEAVY`] hashes on
//!   all count as equal, and take turns.
//! - Within a share, logins come before new accounts, then connections with the fewest hashes, then the newest. So a newcomer
//!   overtakes a flood from the same connections. If the flood makes new connections faster than it is served, the newcomer can
//!   be refused in the end. Every other time a connection that was refused goes first, so the second try succeeds.
//! - While the last hash of an address was an account's first successful login there, the address is treated as an office, not a flood: its
//!   earlier hashes do not count, and its oldest connection goes first.
//! - Checks that [`LoginThrottle`] holds back keep their places, so an owner overtakes a guesser at the same address.
//! - A full queue gives up the last job of the share with the most jobs.
//! - A job whose connection is gone costs nothing: no hash, no turn and no share.
//!
//! Requests to the provider of the company login wait in a second queue of this type, in which each counts as one hash.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use chat::AccountId;

use super::decaying_counts::DecayingCounts;
use super::login_throttle::{LoginThrottle, Pair};
use super::user::ClientAddress;
use crate::session::jobs::JobResult;

/// The maximum number of waiting hash jobs. It allows a whole company to log in at once after an outage; a connection has at most one job.
/// At 25 ms on two threads, the last one waits for 50 s.
pub const JOBS_MAX: usize = 4096;
/// A waiting job is refused once this many other password hashes that led to no login have been computed, because that indicates a flood.
/// Logins with the right password do not count. The limit is not a time, because a hash can take seconds on a busy machine.
pub const FLOOD_MAX: u64 = 512;
/// The longest time that a password check waits when it is throttled after too many wrong passwords.
pub const TURN_WAIT_MAX: Duration = Duration::from_secs(3);
/// How often `HashQueue::tick` must be called while jobs wait.
pub const TICK: Duration = Duration::from_millis(50);
/// The address or account that caused the fewest recent password hashes is served first. All that caused at least this many within about a
/// minute rank the same.
pub const HEAVY: u32 = 8;
/// How many addresses are remembered as offices, from which the last password was right.
const OFFICES_MAX: usize = 16;

/// A connection's request to hash a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HashRequest {
    /// The address of the client.
    pub origin: ClientAddress,
    /// What the hash is needed for.
    pub purpose: HashPurpose,
    /// The number of the connection. Newer ones have higher numbers.
    pub connection: u64,
    /// The connection's earlier hash jobs.
    pub before: HashHistory,
}

/// The history of a connection's hash jobs, which affects its place in the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HashHistory {
    times: u32,
    /// Whether a job of the connection was refused since its last hash.
    was_refused: bool,
}

impl HashHistory {
    /// Records the result of one more job of the connection.
    pub fn add(&mut self, done: &JobResult) {
        match done {
            JobResult::SlowDown | JobResult::Busy => self.was_refused = true,
            JobResult::Hash(_) | JobResult::Right | JobResult::Wrong | JobResult::Provider(_) => {
                *self = Self { times: self.times + 1, was_refused: false };
            }
            JobResult::SearchResult(_) | JobResult::TicketGenerated(_) | JobResult::PushKey(_) => {}
        }
    }
}

/// The reason for which a password is hashed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HashPurpose {
    /// A login to this account.
    Login(AccountId),
    /// A new password for this account.
    Change(AccountId),
    /// The creation of an account.
    Create,
    /// A step of a company login, whose account is not known yet.
    SignIn,
}

/// The unit among which the hashing threads are shared fairly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum HashShare {
    Address(ClientAddress),
    /// An account that has logged in from this address before.
    Pair(Pair),
}

/// Counts of recent hashes, by share.
#[derive(Debug, Default)]
struct Usage {
    /// The hashes of each account and address from which a login has succeeded.
    logins: DecayingCounts<Pair>,
    /// All other hashes, by address.
    others: DecayingCounts<ClientAddress>,
    /// The addresses that are treated as offices, the most recent first.
    offices: VecDeque<ClientAddress>,
}

#[derive(Debug)]
struct QueuedHash<Job> {
    request: HashRequest,
    arrived: Instant,
    /// The value of [`HashQueue::unproductive`] when the job arrived.
    unproductive: u64,
    step: u64,
    job: Job,
}

#[derive(Debug)]
struct HashGroup<Job> {
    /// Hashes that the share caused lately, as of its last turn or the last tick.
    hashes: u32,
    /// The value of the queue's logical clock since which the share has waited for its turn.
    since: u64,
    /// Whether a connection that was refused before goes first at the share's next turn.
    prefers_refused: bool,
    rows: Vec<QueuedHash<Job>>,
}

/// The password hashes that are waiting for a thread, ordered so that no user can starve the others.
#[derive(Debug)]
pub struct HashQueue<Job> {
    is_live: fn(&Job) -> bool,
    throttle: LoginThrottle,
    shares: BTreeMap<HashShare, HashGroup<Job>>,
    usage: Usage,
    /// The number of hashes that did not complete a login: those of wrong passwords, and of new ones.
    unproductive: u64,
    /// A logical clock that counts arrivals and served jobs, and so orders them.
    steps: u64,
}

impl HashRequest {
    fn pair(&self) -> Option<Pair> {
        match self.purpose {
            HashPurpose::Login(account) | HashPurpose::Change(account) => Some((account, self.origin)),
            HashPurpose::Create | HashPurpose::SignIn => None,
        }
    }

    /// Returns the account and address if this request checks a login's password.
    fn login_pair(&self) -> Option<Pair> {
        self.pair().filter(|_| matches!(self.purpose, HashPurpose::Login(_)))
    }
}

impl Usage {
    fn share(&self, request: &HashRequest, now: Instant) -> HashShare {
        match request.pair() {
            Some(pair) if self.logins.count(pair, now).is_some() => HashShare::Pair(pair),
            _ => HashShare::Address(request.origin),
        }
    }

    fn is_office(&self, share: HashShare) -> bool {
        matches!(share, HashShare::Address(address) if self.offices.contains(&address))
    }

    /// How many hashes a share caused lately.
    fn hashes(&self, share: HashShare, now: Instant) -> u32 {
        let hashes = match share {
            HashShare::Address(address) => self.others.count(address, now),
            HashShare::Pair(pair) => self.logins.count(pair, now),
        };
        // Rounded, so that one hash is not forgotten at once.
        HEAVY.min(hashes.unwrap_or(0.0).round() as u32)
    }

    fn add(&mut self, request: &HashRequest, was_right: bool, now: Instant) {
        if let HashShare::Address(address) = self.share(request, now) {
            self.offices.retain(|office| *office != address);
            if was_right {
                self.offices.push_front(address);
                self.offices.truncate(OFFICES_MAX);
            }
        }
        match request.pair() {
            Some(pair) if was_right || self.logins.count(pair, now).is_some() => self.logins.add(pair, now),
            _ => self.others.add(request.origin, now),
        }
    }
}

impl<Job> HashGroup<Job> {
    /// Returns a job's sort key within its share. The job with the lowest key goes first.
    fn rank(&self, QueuedHash { request, step, .. }: &QueuedHash<Job>, is_office: bool) -> impl Ord + use<Job> {
        let creates = request.purpose == HashPurpose::Create;
        let overtakes = self.prefers_refused && request.before.was_refused;
        (
            creates,
            request.before.times,
            !overtakes,
            is_office.then_some(request.connection),
            Reverse(request.connection),
            *step,
        )
    }
}

impl<Job> HashQueue<Job> {
    /// An empty queue. `is_live` says whether the connection of a job is still there.
    pub fn new(is_live: fn(&Job) -> bool) -> Self {
        let throttle = LoginThrottle::default();
        let usage = Usage::default();
        Self { is_live, throttle, shares: BTreeMap::new(), usage, unproductive: 0, steps: 0 }
    }

    /// Adds a job. If the queue is full, returns the job that is dropped, which must be answered with [`JobResult::Busy`].
    pub fn push(&mut self, request: HashRequest, job: Job, now: Instant) -> Option<Job> {
        self.steps += 1;
        let share = self.usage.share(&request, now);
        let hashes = self.usage.hashes(share, now);
        let since = self.steps;
        let row = QueuedHash { request, arrived: now, unproductive: self.unproductive, step: self.steps, job };
        let new = || HashGroup { hashes, since, prefers_refused: false, rows: Vec::new() };
        self.shares.entry(share).or_insert_with(new).rows.push(row);
        if self.len() > JOBS_MAX { self.evict() } else { None }
    }

    /// Takes the next password hash to compute, or returns `None` if no job may start now. Call [`HashQueue::end`] once
    /// the job is done.
    pub fn next(&mut self, now: Instant) -> Option<(HashRequest, Job)> {
        let throttle = &self.throttle;
        let is_live = self.is_live;
        // In a flood, most jobs are guesses of one pair: it is looked up once.
        let last = Cell::new(None);
        let may_begin = |row: &QueuedHash<Job>| {
            let guess = row.request.login_pair();
            let is_held = match last.get() {
                Some((known, is_held)) if known == guess => is_held,
                _ => guess.is_some_and(|pair| !throttle.may_begin(pair, now)),
            };
            last.set(Some((guess, is_held)));
            !is_held && is_live(&row.job)
        };
        let ready = self.shares.iter_mut().filter(|(_, group)| group.rows.iter().any(may_begin));
        let (&share, group) = ready
            .min_by_key(|(share, group)| (if self.usage.is_office(**share) { 0 } else { group.hashes }, group.since))?;
        let is_office = self.usage.is_office(share);
        let rows = group.rows.iter().enumerate().filter(|(_, row)| may_begin(row));
        let (first, _) = rows.min_by_key(|(_, row)| group.rank(row, is_office))?;
        let QueuedHash { request, job, .. } = group.rows.swap_remove(first);
        self.steps += 1;
        group.hashes = self.usage.hashes(share, now);
        group.since = self.steps;
        group.prefers_refused = !group.prefers_refused;
        if group.rows.is_empty() {
            self.shares.remove(&share);
        }
        if let Some(pair) = request.login_pair() {
            self.throttle.begin(pair);
        }
        Some((request, job))
    }

    /// Records that a job is done. `was_right` says whether the password was right, and is `None` if the job checked no password.
    pub fn end(&mut self, request: HashRequest, was_right: Option<bool>, now: Instant) {
        let is_login = was_right == Some(true);
        self.unproductive += u64::from(!is_login);
        self.usage.add(&request, is_login, now);
        if let Some(pair) = request.login_pair() {
            self.throttle.end(pair, is_login, now);
        }
    }

    /// Returns the jobs that are refused because they have waited too long, and drops those whose connection is gone. Call it every
    /// [`TICK`] while jobs wait.
    pub fn tick(&mut self, now: Instant) -> Vec<(JobResult, Job)> {
        let mut refused = Vec::new();
        let Self { is_live, throttle, usage, unproductive, .. } = self;
        for (share, group) in &mut self.shares {
            group.rows.retain(|row| is_live(&row.job));
            let is_late = |row: &mut QueuedHash<Job>| {
                row.arrived + TURN_WAIT_MAX <= now
                    && row.request.login_pair().is_some_and(|pair| throttle.is_slowed(pair, now))
            };
            refused.extend(group.rows.extract_if(.., is_late).map(|row| (JobResult::SlowDown, row.job)));
            let is_overtaken = |row: &mut QueuedHash<Job>| *unproductive - row.unproductive >= FLOOD_MAX;
            refused.extend(group.rows.extract_if(.., is_overtaken).map(|row| (JobResult::Busy, row.job)));
            group.hashes = usage.hashes(*share, now);
        }
        self.shares.retain(|_, group| !group.rows.is_empty());
        refused
    }

    /// Returns the number of waiting jobs.
    pub fn len(&self) -> usize {
        self.shares.values().map(|group| group.rows.len()).sum()
    }

    /// Returns whether no job is waiting.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Takes the last job of the share with the most jobs. Among equal shares it takes from the one with the most hashes
    /// lately, then from the one that came last.
    fn evict(&mut self) -> Option<Job> {
        let group = self.shares.values_mut().max_by_key(|group| (group.rows.len(), group.hashes, group.since))?;
        let (last, _) = group.rows.iter().enumerate().max_by_key(|(_, row)| group.rank(row, false))?;
        Some(group.rows.swap_remove(last).job)
    }
}
