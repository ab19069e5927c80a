//! Admits jobs to a resource that serves all users in one order: the replicated log, or the state.
//!
//! The work in flight is limited. Below the limit, jobs continue in the order of their arrival, and a queue costs
//! nothing. At the limit, the users share the capacity that becomes free ([`FairQueue`]). So a user waits for the work
//! in flight and for its own jobs, but not for all jobs that others have queued.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use crate::replica::fair_use::fair_queue::FairQueue;
use crate::replica::fair_use::user::User;

/// A queue that limits the total cost of the jobs in flight, and shares the capacity fairly among users once the limit is reached. The
/// caller chooses the unit of cost.
#[derive(Debug)]
pub struct Admission<Job> {
    arrived: VecDeque<(User, u32, Job)>,
    shared: FairQueue<(u32, Job)>,
    paused: BTreeMap<User, Pause<Job>>,
    in_flight: u64,
    in_flight_max: u64,
}

#[derive(Debug)]
struct Pause<Job> {
    until: Instant,
    jobs: VecDeque<(u32, Job)>,
}

impl<Job> Admission<Job> {
    /// Creates an empty queue with this limit on the cost in flight. The last job that is admitted may exceed the limit.
    pub fn new(in_flight_max: u32) -> Self {
        Self {
            arrived: VecDeque::new(),
            shared: FairQueue::default(),
            paused: BTreeMap::new(),
            in_flight: 0,
            in_flight_max: in_flight_max.into(),
        }
    }

    /// Sets the limit of the work in flight. Jobs that were admitted before continue.
    pub fn set_limit(&mut self, in_flight_max: u32) {
        self.in_flight_max = in_flight_max.into();
    }

    pub fn push(&mut self, user: User, cost: u32, job: Job) {
        match self.paused.get_mut(&user) {
            Some(pause) => pause.jobs.push_back((cost, job)),
            None => self.arrived.push_back((user, cost, job)),
        }
    }

    /// Holds back the jobs of `user`, which `is_theirs` recognises, until [`Admission::end_pauses`] is called at or after `until`.
    pub fn pause(&mut self, user: User, until: Instant, is_theirs: impl Fn(&Job) -> bool) {
        self.share();
        let pause = self.paused.entry(user).or_insert_with(|| Pause { until, jobs: VecDeque::new() });
        pause.until = pause.until.max(until);
        pause.jobs.extend(self.shared.remove_matching(|(_, job)| is_theirs(job)));
    }

    pub fn next_pause_end(&self) -> Option<Instant> {
        self.paused.values().map(|pause| pause.until).min()
    }

    pub fn end_pauses(&mut self, now: Instant) {
        for (user, pause) in self.paused.extract_if(.., |_, pause| pause.until <= now) {
            self.arrived.extend(pause.jobs.into_iter().map(|(cost, job)| (user, cost, job)));
        }
    }

    /// Admits the next job, if there is one and room for it. Its cost is in flight until [`Admission::release`].
    pub fn admit(&mut self) -> Option<(u32, Job)> {
        let is_full = self.is_full();
        if is_full || !self.shared.is_empty() {
            self.share();
        }
        if is_full {
            return None;
        }
        let (cost, job) = match self.shared.pop() {
            Some((_, admitted)) => admitted,
            None => self.arrived.pop_front().map(|(_, cost, job)| (cost, job))?,
        };
        self.in_flight += u64::from(cost);
        Some((cost, job))
    }

    /// Counts a job as in flight that has not waited here, even beyond the limit.
    pub fn admit_at_once(&mut self, cost: u32) {
        self.in_flight += u64::from(cost);
    }

    /// Returns whether the work in flight has reached its limit.
    pub fn is_full(&self) -> bool {
        self.in_flight >= self.in_flight_max
    }

    /// Returns whether `user` is paused, or has a job that waits.
    pub fn holds_back(&self, user: User) -> bool {
        let mut waiting = self.arrived.iter().map(|(user, ..)| *user).chain(self.shared.users());
        self.paused.contains_key(&user) || waiting.any(|other| other == user)
    }

    /// Releases the capacity of a finished job with this cost.
    pub fn release(&mut self, cost: u32) {
        self.in_flight = self.in_flight.checked_sub(cost.into()).expect("what is done was admitted");
    }

    /// Counts the amount by which a job exceeded its estimated cost against the fair share of `user`. It has an effect only while jobs
    /// wait.
    pub fn charge(&mut self, user: User, cost: u32) {
        if cost > 0 && !self.shared.is_empty() {
            self.shared.charge(user, cost);
        }
    }

    /// Removes and returns the newest waiting job of a paused user, or else of the user that has queued the most, or `None` if no job waits.
    pub fn evict(&mut self) -> Option<Job> {
        self.share();
        let paused = self.paused.values_mut().find_map(|pause| pause.jobs.pop_back());
        paused.or_else(|| self.shared.pop_last().map(|(_, last)| last)).map(|(_, job)| job)
    }

    /// Takes out the jobs that match. The others keep their places.
    pub fn remove_matching(&mut self, matches: impl Fn(&Job) -> bool) -> Vec<Job> {
        let shared = self.shared.remove_matching(|(_, job)| matches(job)).into_iter().map(|(_, job)| job);
        let arrived = remove_matching(&mut self.arrived, |(.., job)| matches(job)).into_iter().map(|(.., job)| job);
        let paused =
            self.paused.values_mut().flat_map(|pause| remove_matching(&mut pause.jobs, |(_, job)| matches(job)));
        shared.chain(arrived).chain(paused.map(|(_, job)| job)).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.arrived.is_empty() && self.shared.is_empty() && self.paused.values().all(|pause| pause.jobs.is_empty())
    }

    fn share(&mut self) {
        for (user, cost, job) in self.arrived.drain(..) {
            self.shared.push(user, cost, (cost, job));
        }
    }
}

/// Removes and returns the items of `queue` for which `is_out` is true. Both parts keep their order.
pub fn remove_matching<T>(queue: &mut VecDeque<T>, is_out: impl Fn(&T) -> bool) -> VecDeque<T> {
    if !queue.iter().any(&is_out) {
        return VecDeque::new();
    }
    let (out, rest) = std::mem::take(queue).into_iter().partition(is_out);
    *queue = rest;
    out
}

#[cfg(test)]
mod tests {
    use chat::AccountId;

    use super::*;
    use crate::replica::fair_use::user::ClientAddress;

    const ANN: User = User::Account(AccountId(1), ClientAddress::LOCAL);
    const EVE: User = User::Account(AccountId(2), ClientAddress::LOCAL);

    fn admitted(admission: &mut Admission<u32>) -> Vec<u32> {
        std::iter::from_fn(|| admission.admit()).map(|(_, job)| job).collect()
    }

    #[test]
    fn jobs_are_admitted_in_arrival_order_below_the_limit() {
        let mut admission = Admission::new(10);
        for job in 0..5 {
            admission.push(if job % 2 == 0 { ANN } else { EVE }, 1, job);
        }
        assert_eq!(admitted(&mut admission), [0, 1, 2, 3, 4]);
        assert!(admission.is_empty());
    }

    #[test]
    fn one_user_waits_for_what_is_in_flight_and_not_for_all_that_another_has_queued() {
        let mut admission = Admission::new(10);
        for job in 0..1_000 {
            admission.push(EVE, 1, job);
        }
        assert_eq!(admitted(&mut admission).len(), 10);
        admission.push(ANN, 1, 5_000);
        admission.release(2);
        assert!(admitted(&mut admission).contains(&5_000));
        for _ in 0..8 {
            admission.release(1);
        }
        assert_eq!(admitted(&mut admission).len(), 8, "the rest goes on in order");
    }

    #[test]
    fn a_job_that_costs_more_than_the_bound_is_admitted_alone() {
        let mut admission = Admission::new(10);
        admission.push(EVE, 500, 1);
        admission.push(EVE, 500, 2);
        assert_eq!(admitted(&mut admission), [1]);
        admission.release(500);
        assert_eq!(admitted(&mut admission), [2]);
    }

    #[test]
    fn evicted_and_removed_jobs_are_not_admitted() {
        let mut admission = Admission::new(1);
        for job in 0..6 {
            admission.push(EVE, 1, job);
        }
        admission.push(ANN, 1, 100);
        assert_eq!(admission.evict(), Some(5));
        assert_eq!(admitted(&mut admission), [0]);
        admission.push(ANN, 1, 101);
        assert_eq!(admission.remove_matching(|job| *job == 2 || *job == 101), [2, 101]);
        let mut rest = Vec::new();
        while !admission.is_empty() {
            admission.release(1);
            rest.extend(admitted(&mut admission));
        }
        rest.sort_unstable();
        assert_eq!(rest, [1, 3, 4, 100]);
    }
}
