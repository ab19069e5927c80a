//! Runs the commands and pushes of pages, and shows their beginnings and ends to the checker.

use chat::pager::{Due, PageResult};
use chat::prelude::*;
use chat::{Answer, Name, Subscribed, SubscriptionId};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::events::{Event as ReplicaEvent, StateEvent};
use plainsong_replica::replica::notifications::pushes::PushEnd;
use plainsong_replica::replica::paging::{Page, PageId, PagePush};
use plainsong_replica::wire::PeerLine;
use plainsong_replica::wire::paging::{PagingLine, PagingSetup};

use super::{COMMAND_ROOMS, CommandState, NTFY_URL, SERVICES};
use crate::checkers::{Channel, Pager};
use crate::world::{Event, MS, SECOND, Time, World, host_of};

/// The time after which the server ends a command.
const COMMAND_TIMEOUT: Time = 30 * SECOND;
/// The time after which the server gives up on a push service.
const PUSH_TIMEOUT: Time = 10 * SECOND;
/// The longest time that a command or a push takes after the faults have ended.
const HEALED_TIME_MAX: Time = 50 * MS;

/// The result of a page's command, or of one of its pushes.
#[derive(Debug)]
pub enum ChannelEnd {
    Command(PageResult),
    Push(SubscriptionId, PushEnd),
}

impl World {
    /// Returns whether a host's config has the `oncall` section.
    pub fn is_configured(&self, host: usize) -> bool {
        self.scenario.on_call.as_ref().is_some_and(|on_call| !on_call.unconfigured.contains(&host))
    }

    pub fn paging_setup(&self, host: usize) -> PagingSetup {
        if !self.is_configured(host) {
            return PagingSetup::default();
        }
        let rooms = COMMAND_ROOMS.map(|room| Name::fold_room(room).expect("a room's name")).into();
        let channels = self.channels_of(host);
        let services = SERVICES.into_iter().filter(|method| channels.contains(&method.as_str())).collect();
        PagingSetup {
            digest: 1,
            has_command: channels.contains(&"command"),
            services,
            ntfy_url: NTFY_URL.to_owned(),
            rooms,
            ..PagingSetup::default()
        }
    }

    /// Returns the ways to page that a host's config has.
    pub fn channels_of(&self, host: usize) -> Vec<&'static str> {
        let Some(on_call) = self.scenario.on_call.as_ref().filter(|_| self.is_configured(host)) else {
            return Vec::new();
        };
        let all = [("command", on_call.has_command), ("ntfy", on_call.has_phones), ("pushover", on_call.has_phones)];
        all.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect()
    }

    /// Starts the command of a page.
    pub fn run_page_command(&mut self, host: usize, life: u64, page: &Page) {
        self.on_page_sent(host, page, Channel::Command);
        let (took, has_failed) = self.draw_delivery(COMMAND_TIMEOUT);
        let without_contact = self.scenario.on_call.as_ref().and_then(|on_call| on_call.without_contact);
        let (took, result) = match self.hosts[host].command {
            _ if self.faults_stopped => (took, PageResult::Accepted),
            CommandState::Missing => (MS, PageResult::NotStarted),
            CommandState::Hangs => (COMMAND_TIMEOUT, PageResult::TimedOut),
            CommandState::Fails => (took, PageResult::Exited(7)),
            CommandState::Works if has_failed => (took, PageResult::Exited(1)),
            CommandState::Works if without_contact == Some(page.account.as_str()) => (took, PageResult::NoContact),
            CommandState::Works => (took, PageResult::Accepted),
        };
        self.after(took, Event::PageEnded { host, life, page: page.id, result: ChannelEnd::Command(result) });
    }

    /// Kills the commands of a running process, as a service manager does that signals all processes of a unit.
    pub fn kill_page_commands(&mut self, host: usize) {
        if !self.checkers.has_model() {
            return;
        }
        for page in self.checkers.paging.running_commands(self.pager(host)) {
            self.on_page_ended(host, self.hosts[host].life, page, ChannelEnd::Command(PageResult::Killed));
            self.checkers.paging.count("killed_commands");
        }
    }

    /// Shows the checker the lines about paging among those that a host sends.
    pub fn observe_sent_lines(&mut self, from: usize, to: usize, lines: &[PeerLine]) {
        for line in lines {
            if let PeerLine::Paging(line) = line
                && self.checkers.has_model()
            {
                self.checkers.paging.check_sent_line(self.now, self.pager(from), to, line);
            }
        }
    }

    pub fn observe_received_lines(&mut self, from: usize, to: usize, lines: &[PeerLine]) {
        self.hosts[to].observed.heard_at.insert(from, self.now);
        for line in lines {
            match line {
                _ if !self.checkers.has_model() => {}
                // A replica forgets the rooms of a peer that is no member as soon as their link breaks.
                PeerLine::Paging(line)
                    if matches!(**line, PagingLine::Setup(_)) && self.is_outside_cluster(from, to) => {}
                PeerLine::Paging(line) => {
                    self.checkers.paging.record_received_line(self.now, from, self.pager(to), line)
                }
                PeerLine::Clock(theirs) => self.checkers.paging.record_peer_clock(self.now, *theirs),
                _ => {}
            }
        }
    }

    /// Shows the checker the due work and the confirmations of pages that a replica is about to handle.
    pub fn observe_paging_answers(&mut self, host: usize) {
        if !self.checkers.has_model() {
            return;
        }
        for event in self.hosts[host].replica.iter().flat_map(|process| &process.mailbox) {
            let ReplicaEvent::State(events) = event else { continue };
            for event in events {
                let StateEvent::Answer(_, answer, as_of) = event else { continue };
                match answer {
                    Answer::FindDueWork(Due::Work(_) | Due::NoRoom) => {
                        self.checkers.paging.record_due_work(self.pager(host), as_of.0)
                    }
                    Answer::ConfirmPage(Some(page)) => self.checkers.paging.record_confirmation(page),
                    _ => {}
                }
            }
        }
    }

    fn is_outside_cluster(&self, host: usize, seen_by: usize) -> bool {
        let voters = self.hosts[seen_by].replica.as_ref().expect("it runs").node().voters();
        !voters.is_empty() && voters.iter().all(|voter| host_of(voter.id) != host)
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
        let result = ChannelEnd::Push(subscription, end);
        self.after(took, Event::PageEnded { host, life, page: push.page.id, result });
    }

    /// Reports the end of a command or a push to its process. One whose process has died never ends.
    pub fn on_page_ended(&mut self, host: usize, life: u64, page: PageId, result: ChannelEnd) {
        if self.replica(host, life).is_none() {
            return;
        }
        let pager = self.pager(host);
        let (channel, outcome, event) = match result {
            // It was killed before.
            ChannelEnd::Command(_)
                if self.checkers.has_model() && !self.checkers.paging.running_commands(pager).contains(&page) =>
            {
                return;
            }
            ChannelEnd::Command(result) => (Channel::Command, result, ReplicaEvent::PageCommandEnded(page, result)),
            ChannelEnd::Push(id, end) => {
                let outcome = if end == PushEnd::Done { PageResult::Accepted } else { PageResult::PushFailed };
                (Channel::Push(id), outcome, ReplicaEvent::PagePushEnded(page, id, end))
            }
        };
        if self.checkers.has_model() {
            self.checkers.paging.record_end(pager, page, channel, outcome);
        }
        self.post(host, life, event);
    }

    pub(super) fn on_page_sent(&mut self, host: usize, page: &Page, channel: Channel) {
        self.note(|| format!("host {host} pages by {channel:?}: {page:?}"));
        if !self.checkers.has_model() {
            return;
        }
        let pager = self.pager(host);
        // Only the leader's own pages carry the time between steps.
        if page.escalate.is_zero() {
            self.checkers.paging.check_attempt(&self.checkers.model, pager, page, channel);
            return;
        }
        let machine = &self.hosts[host];
        let term = machine.replica.as_ref().expect("it runs").node().status().term;
        if page.is_retry {
            return self.checkers.paging.check_retry(&self.checkers.model, self.now, (pager, term), page, channel);
        }
        let limit = if self.scenario.pushes { usize::MAX } else { 0 };
        let Ok(subscriptions) = machine.stores.state.chat().subscriptions(Subscribed::After(SubscriptionId(0), limit));
        let checkers = &mut self.checkers;
        checkers.paging.check_page(&checkers.model, self.now, (pager, term), page, channel, &subscriptions);
    }

    /// Returns the processes that are running.
    pub(super) fn pagers(&self) -> impl Iterator<Item = Pager> {
        (0..self.scenario.hosts).filter(|host| self.hosts[*host].replica.is_some()).map(|host| self.pager(host))
    }

    pub fn pager(&self, host: usize) -> Pager {
        let process = self.hosts[host].replica.as_ref().expect("it runs");
        Pager { host, member: process.me, boot: process.run.boot, is_configured: self.is_configured(host) }
    }

    /// Returns how long a command or a push takes, and whether it fails.
    pub(super) fn draw_delivery(&mut self, timeout: Time) -> (Time, bool) {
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
