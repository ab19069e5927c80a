//! Runs the commands and pushes of pages, and shows their beginnings and ends to the checker.

use chat::prelude::*;
use chat::{Subscribed, SubscriptionId};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::notifications::pushes::PushEnd;
use plainsong_replica::replica::paging::{Page, PageId, PagePush};

use crate::sim::checkers::{Channel, Pager};
use crate::sim::world::{Event, MS, SECOND, Time, World};

/// The time after which the server ends a command.
const COMMAND_TIMEOUT: Time = 30 * SECOND;
/// The time after which the server gives up on a push service.
const PUSH_TIMEOUT: Time = 10 * SECOND;
/// The longest time that a command or a push takes after the faults have ended.
const HEALED_TIME_MAX: Time = 50 * MS;

/// The result of a page's command, or of one of its pushes.
#[derive(Debug)]
pub enum PageResult {
    Command(chat::PageResult),
    Push(SubscriptionId, PushEnd),
}

impl World {
    /// Starts the command of a page.
    pub fn run_page_command(&mut self, host: usize, life: u64, page: &Page) {
        self.on_page_sent(host, page, Channel::Command);
        let (took, has_failed) = self.draw_delivery(COMMAND_TIMEOUT);
        let result =
            PageResult::Command(if has_failed { chat::PageResult::Exited(1) } else { chat::PageResult::Accepted });
        self.after(took, Event::PageEnded { host, life, page: page.id, result });
    }

    /// Sends a page to a push service.
    pub fn push_page(&mut self, host: usize, life: u64, push: &PagePush) {
        let subscription = push.subscription.id;
        self.on_page_sent(host, &push.page, Channel::Push(subscription));
        let (took, has_failed) = self.draw_delivery(PUSH_TIMEOUT);
        let end = match self.rng.u8(..4) {
            _ if !has_failed => PushEnd::Done,
            0 => PushEnd::Gone,
            1 => PushEnd::Refused,
            _ => PushEnd::Failed(None),
        };
        let result = PageResult::Push(subscription, end);
        self.after(took, Event::PageEnded { host, life, page: push.page.id, result });
    }

    /// Reports the end of a command or a push to its process. One whose process has died never ends.
    pub fn on_page_ended(&mut self, host: usize, life: u64, page: PageId, result: PageResult) {
        if self.replica(host, life).is_none() {
            return;
        }
        let (channel, event) = match result {
            PageResult::Command(result) => (Channel::Command, ReplicaEvent::PageCommandEnded(page, result)),
            PageResult::Push(id, end) => (Channel::Push(id), ReplicaEvent::PagePushEnded(page, id, end)),
        };
        let pager = self.pager(host);
        self.checkers.paging.record_end(pager, page, channel);
        self.post(host, life, event);
    }

    fn on_page_sent(&mut self, host: usize, page: &Page, channel: Channel) {
        self.note(|| format!("host {host} pages by {channel:?}: {page:?}"));
        let pager = self.pager(host);
        let machine = &self.hosts[host];
        let term = machine.replica.as_ref().expect("it runs").node().status().term;
        let limit = if self.scenario.pushes { usize::MAX } else { 0 };
        let Ok(subscriptions) = machine.stores.state.chat().subscriptions(Subscribed::After(SubscriptionId(0), limit));
        let checkers = &mut self.checkers;
        checkers.paging.check_page(&checkers.model, self.now, (pager, term), page, channel, &subscriptions);
    }

    /// Returns the processes that are running.
    pub(super) fn pagers(&self) -> impl Iterator<Item = Pager> {
        (0..self.scenario.hosts).filter(|host| self.hosts[*host].replica.is_some()).map(|host| self.pager(host))
    }

    fn pager(&self, host: usize) -> Pager {
        let process = self.hosts[host].replica.as_ref().expect("it runs");
        Pager { host, member: process.me, boot: process.run.boot }
    }

    /// Returns how long a command or a push takes, and whether it fails.
    fn draw_delivery(&mut self, timeout: Time) -> (Time, bool) {
        let on_call = self.scenario.on_call.as_ref().expect("only worlds with on-call paging have incidents");
        if self.faults_stopped {
            return (self.rng.u64(MS..HEALED_TIME_MAX), false);
        }
        let usual = self.rng.u64(on_call.delivery_time.clone());
        if !on_call.is_unreliable {
            return (usual, false);
        }
        match self.rng.u8(..100) {
            0 => (timeout, true),
            1..5 => (self.rng.u64(SECOND..6 * SECOND), false),
            5..20 => (usual, true),
            _ => (usual, false),
        }
    }
}
