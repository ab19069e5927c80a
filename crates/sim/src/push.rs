//! Simulates Web Push. Clients subscribe, and the push service accepts, refuses or delays requests while leaders die.
//!
//! Holds: A message that alerts is pushed, also if the leader dies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::prelude::*;
use chat::{
    Change, Command, Device, MessageId, Principal, PushChange, PushKey, Subscribed, Subscription, SubscriptionId,
    TicketHash,
};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::notifications::pushes::{OutgoingPush, PushContent, PushEnd};
use plainsong_replica::session::messages::SessionOp;

use super::checkers::ensure;
use super::clients::{Kind, name};
use super::terminals::is_terminal_account;
use super::world::{Event, MS, SECOND, Time, World};

/// The value of `push.after_seconds`.
pub const PUSH_DELAY: Duration = Duration::from_secs(2);
/// The time after the last fault within which everything must be pushed. It is long, because the backoff grows while faults last.
const PUSHED_MAX: Time = 20 * 60 * SECOND;

/// What the push service has seen.
#[derive(Default)]
pub struct PushService {
    /// The newest message of each subscription and chat that the service has accepted or permanently refused.
    settled: BTreeMap<(SubscriptionId, String), MessageId>,
    gone: BTreeSet<SubscriptionId>,
    pub pushes: u64,
}

impl World {
    /// Creates a ticket and subscribes it to Web Push. There are few endpoints, so they move between tickets.
    pub fn subscribe(&mut self, client: usize, principal: Principal) {
        let ticket = TicketHash(std::array::from_fn(|_| self.rng.u8(..)));
        let point = "B".repeat(87);
        let url = format!("https://push.example/{}", self.rng.u8(..12));
        let key = PushKey::parse(&format!("{point}|{}", self.rng.u32(..))).expect("a key");
        let device = Device::new(&point, &"A".repeat(22), &url).expect("a device");
        let change = |change| Command::Change { principal: principal.clone(), key: None, change: Change::Push(change) };
        let commands = [
            change(PushChange::Key(key)),
            Command::Ticket { principal: principal.clone(), password_fingerprint: None, ticket, ends: false },
            change(PushChange::Login(ticket, Some(device))),
        ];
        self.submit(client, commands.map(|command| (SessionOp::Write(command), Kind::Subscribe)).into());
    }

    pub fn push(&mut self, host: usize, life: u64, push: OutgoingPush) {
        let account = push.subscription.account;
        let subscription = push.subscription.id;
        let chat = push.chat.to_string();
        let id = match push.content {
            PushContent::Message(message, _) => message.id,
            PushContent::TakenBack { id, .. } => id,
            PushContent::Test { .. } => {
                let mail = Box::new(ReplicaEvent::PushTestEnded((account, subscription), PushEnd::Done));
                return self.after(20 * MS, Event::Post { host, life, mail });
            }
        };
        ensure!(Pushes, id.0 > subscription.0, "{id} is older than {subscription:?}");
        let end = match self.rng.u8(..if self.faults_stopped { 1 } else { 20 }) {
            _ if self.service.gone.contains(&subscription) => PushEnd::Gone,
            0..12 => PushEnd::Done,
            12..15 => PushEnd::Failed(None),
            15..18 => PushEnd::Failed(Some(Duration::from_secs(self.rng.u64(..5)))),
            18 => PushEnd::Refused,
            _ => PushEnd::Gone,
        };
        self.note(|| format!("host {host} pushes {id} to {subscription:?}: {end:?}"));
        let service = &mut self.service;
        let mut longest = 500 * MS;
        service.pushes += 1;
        match end {
            PushEnd::Done | PushEnd::Refused => {
                let settled = service.settled.entry((subscription, chat)).or_default();
                *settled = id.max(*settled);
            }
            PushEnd::Gone => _ = service.gone.insert(subscription),
            PushEnd::Failed(_) => longest = 10 * SECOND,
        }
        let latency = self.rng.u64(MS..longest);
        self.after(
            latency,
            Event::Post { host, life, mail: Box::new(ReplicaEvent::PushEnded((account, subscription), end)) },
        );
    }

    /// Runs until each subscription has got the newest message of each sender. Clients never send `read`, so no push is suppressed.
    pub fn await_all_pushed(&mut self) {
        let deadline = self.now + PUSHED_MAX;
        while let Some((subscription, id)) = self.find_missing_push() {
            ensure!(Pushes, self.now < deadline, "{id} is never pushed to {subscription:?}");
            self.run_until(self.now + SECOND);
        }
    }

    fn find_missing_push(&self) -> Option<(SubscriptionId, u64)> {
        let Ok(all) = self.hosts[0].stores.state.chat().subscriptions(Subscribed::After(SubscriptionId(0), usize::MAX));
        let model = &self.checkers.model;
        let at = self.checkers.ledger.committed();
        // Terminals subscribe only to be paged. They send `read`, which suppresses pushes of messages.
        let is_checked = |one: &&Subscription| {
            !self.service.gone.contains(&one.id) && !is_terminal_account(&name(model.name_of(one.account.0)))
        };
        all.iter().filter(is_checked).find_map(|one| {
            let mut mail = model.received(one.account.0, at).filter(|mail| mail.id > one.id.0);
            let missed = mail.find(|mail| {
                let from = model.name_of(mail.from);
                let to = model.name_of(one.account.0);
                from != to && self.service.settled.get(&(one.id, from.to_owned())).is_none_or(|id| id.0 < mail.id)
            });
            missed.map(|mail| (one.id, mail.id))
        })
    }
}
