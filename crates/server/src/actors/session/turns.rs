//! Lets the connections of a thread take turns by user: [`PassScheduler`] decides, and this module wakes them.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use plainsong_replica::replica::fair_use::anonymous::{AnonymousShare, AnonymousUse};
use plainsong_replica::replica::fair_use::pass_scheduler::PassScheduler;
use plainsong_replica::replica::fair_use::user::User;

use crate::actors::stopwatch::Stopwatch;

/// The waker of a connection that waits for a later pass, and a flag that turns `false` once it has been woken.
type Parked = Rc<(Waker, Cell<bool>)>;

thread_local! {
    /// The scheduler for the connections of this thread.
    static PASSES: RefCell<PassScheduler<Parked>> = RefCell::default();
    static ANONYMOUS: RefCell<AnonymousShare> = RefCell::default();
}

/// Empties this thread's scheduler of client connections. Call it when the thread's runtime has ended. Otherwise the
/// connections of the next runtime would queue behind connections that are gone, with no task left to resume them.
pub fn reset_scheduler() {
    PASSES.take();
    ANONYMOUS.take();
}

/// A connection's entry in its thread's scheduler.
#[derive(Debug, Default)]
pub(in crate::actors) struct SchedulerEntry(Option<Parked>);

impl SchedulerEntry {
    /// Returns whether the connection may run in this pass of the scheduler. If not, `waker` is woken in a later pass.
    pub(in crate::actors) fn may_work(&mut self, user: User, waker: &Waker) -> bool {
        PASSES.with_borrow_mut(|passes| {
            if passes.may_work(user) {
                return true;
            }
            // Another task may have taken the connection over.
            if self.0.as_deref().is_some_and(|(before, waits)| waits.get() && before.will_wake(waker)) {
                return false;
            }
            let waiting = Rc::new((waker.clone(), Cell::new(true)));
            self.0 = Some(Rc::clone(&waiting));
            if passes.wait(user, waiting) {
                tokio::task::spawn_local(resume());
            }
            false
        })
    }
}

/// Charges `user` for the time that one of its connections has run on this thread, so that scheduling stays fair.
pub(in crate::actors) fn record_work(user: User, time: Duration) {
    PASSES.with_borrow_mut(|passes| passes.record_work(user, time));
}

/// Charges a turn of a connection that has not logged in to their common share.
pub(super) fn record_anonymous_work(connection: &mut AnonymousUse, time: Duration, now: Instant) {
    ANONYMOUS.with_borrow_mut(|share| share.charge(connection, time, now));
}

/// Tells this thread's connections whether any password is being hashed.
pub(in crate::actors) fn set_hashing(is_hashing: bool) {
    ANONYMOUS.with_borrow_mut(|share| share.set_hashing(is_hashing));
}

/// Runs `work` for a connection that is not a session. Each poll waits until the scheduler lets `user` run, and is charged to that user.
/// `what` names the work in a warning about slowness.
pub(in crate::actors) async fn in_passes<T>(user: impl Fn() -> User, what: &str, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    let mut scheduler_entry = SchedulerEntry::default();
    poll_fn(|task| {
        if !scheduler_entry.may_work(user(), task.waker()) {
            return Poll::Pending;
        }
        let mut stopwatch = Stopwatch::start(Instant::now());
        let polled = work.as_mut().poll(task);
        record_work(user(), stopwatch.lap(|| what.to_owned()));
        polled
    })
    .await
}

/// Begins passes until no connection waits.
async fn resume() {
    loop {
        // Returns when all ready tasks and the sockets were polled.
        tokio::task::yield_now().await;
        let (resumed, more) = PASSES.with_borrow_mut(PassScheduler::next_pass);
        for waiting in resumed {
            let (waker, waits) = &*waiting;
            waits.set(false);
            waker.wake_by_ref();
        }
        if !more {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use actix::System;
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_connection_that_waited_when_its_runtime_ended_holds_up_no_later_one() {
        let user = User::from(IpAddr::from(Ipv4Addr::LOCALHOST));
        let work_after_a_pass = || {
            record_work(user, Duration::from_secs(1));
            in_passes(move || user, "a test", async {})
        };
        System::new().block_on(async { assert!(work_after_a_pass().now_or_never().is_none()) });
        reset_scheduler();
        let resumed =
            System::new().block_on(async { tokio::time::timeout(Duration::from_secs(10), work_after_a_pass()).await });
        assert!(resumed.is_ok());
    }
}
