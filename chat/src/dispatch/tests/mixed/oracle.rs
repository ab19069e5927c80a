//! Judges a run. It derives who may read what from the commands alone, and never from the stored memberships.

use std::collections::BTreeMap;

use super::*;
use crate::{
    AccountChange, AdminAction, ImportId, ImportStep, LinkId, LinkRequest, MessageChange, MessageRequest, RoomChange,
    RoomRequest,
};

/// In the text of each message, this precedes its id.
pub const MARKER: &str = "marker";

/// What a run can observe: the reasons for which a message may disappear, and the kinds of message that are read.
pub const OBSERVATIONS: [&str; 8] = [
    "named",
    "room ended",
    "author deleted",
    "mailbox deleted",
    "retention",
    "direct read",
    "room read",
    "private room read",
];

#[derive(Default)]
pub struct Oracle {
    seed: u64,
    /// The existing accounts and rooms.
    pub ids: BTreeMap<Name, AccountId>,
    /// Each stored message, with the account or room whose mailbox has it.
    pub copies: BTreeSet<(AccountId, MessageId)>,
    pub observed: BTreeSet<&'static str>,
    /// The author and the recipient that each message was meant to have.
    envelopes: BTreeMap<MessageId, (AccountId, AccountId)>,
    private_rooms: BTreeSet<AccountId>,
    /// Each room with an account that was given access to it.
    given: BTreeSet<(AccountId, AccountId)>,
    invitations: BTreeMap<LinkId, (AccountId, Vec<AccountId>)>,
    /// The accounts and rooms that each import means by its names.
    imported: BTreeMap<(ImportId, Name), AccountId>,
}

impl Oracle {
    pub fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    pub fn check_entry(&mut self, state: &MapStorage, index: u64, command: &Command, outcome: &Outcome, quota: &Quota) {
        let context = format!("seed {}, entry {index}, {command}", self.seed);
        let is_refused = matches!(outcome, Outcome::Refused(_));
        if !is_refused {
            self.record(index, command);
        }
        let ids = existing(state);
        let mut copies = BTreeSet::new();
        for mailbox in ids.values() {
            let Ok(messages) = state.history(*mailbox, None, HistoryPage::After(MessageId(0)), usize::MAX);
            copies.extend(messages.into_iter().map(|id| (*mailbox, id)));
            let Ok(members) = state.members(*mailbox, None, usize::MAX);
            for member in members {
                assert!(
                    self.given.contains(&(*mailbox, member.account)),
                    "{context}: {} is in room {mailbox}",
                    member.name
                );
            }
        }
        for (mailbox, id) in self.copies.difference(&copies) {
            let reason = self.reason_for_loss(command, quota, *mailbox, *id).filter(|_| !is_refused);
            self.observed.insert(reason.unwrap_or_else(|| panic!("{context}: message {id} is gone from {mailbox}")));
        }
        self.ids = ids;
        self.copies = copies;
    }

    pub fn check_answer(&mut self, reader: &Principal, query: &crate::Query, answer: &dyn Debug) {
        for after_marker in format!("{answer:?}").split(MARKER).skip(1) {
            let digits: String = after_marker.chars().take_while(char::is_ascii_digit).collect();
            let (from, to) = self.envelopes[&MessageId(digits.parse().expect("an id follows the marker"))];
            let is_room = self.ids.iter().any(|(name, id)| *id == to && name.is_room());
            let (kind, is_allowed) = match (is_room, self.private_rooms.contains(&to)) {
                (_, true) => ("private room read", self.can_see(to, reader.id)),
                (true, false) => ("room read", true),
                (false, false) => ("direct read", [from, to].contains(&reader.id)),
            };
            assert!(is_allowed, "seed {}: {reader} reads message {digits} with {query:?}", self.seed);
            self.observed.insert(kind);
        }
    }

    fn can_see(&self, room: AccountId, account: AccountId) -> bool {
        !self.private_rooms.contains(&room) || self.given.contains(&(room, account))
    }

    fn reason_for_loss(
        &self,
        command: &Command,
        quota: &Quota,
        mailbox: AccountId,
        id: MessageId,
    ) -> Option<&'static str> {
        match command {
            Command::Erase { ids, .. } if ids.as_slice().contains(&id) => Some("named"),
            Command::OperatorErase(erasure) if erasure.ids().contains(&id) => Some("named"),
            Command::Change {
                change:
                    Change::Message(MessageRequest { id: named, change: MessageChange::Unsend })
                    | Change::Admin(AdminAction::Erase(named)),
                ..
            } if *named == id => Some("named"),
            Command::Change { change: Change::Room(RoomRequest { room, change: RoomChange::End }), .. }
            | Command::Operator { name: room, change: AccountChange::EndRoom, .. }
                if self.ids.get(room) == Some(&mailbox) =>
            {
                Some("room ended")
            }
            Command::Delete { principal: Principal { name, .. }, .. }
            | Command::Operator { name, change: AccountChange::Close | AccountChange::CloseById(_), .. } => {
                let deleted = *self.ids.get(name)?;
                if deleted == mailbox {
                    return Some("mailbox deleted");
                }
                (self.envelopes[&id].0 == deleted).then_some("author deleted")
            }
            Command::Expire(_) if quota.retention.is_some() => Some("retention"),
            _ => None,
        }
    }

    /// Records what a command that was not refused sends, gives and takes away.
    fn record(&mut self, index: u64, command: &Command) {
        match command {
            Command::Send { principal, to, .. } => {
                self.envelopes.insert(MessageId(index), (principal.id, self.ids[to]));
            }
            Command::Change { principal, change: change @ Change::Paging(_), .. } => {
                if let Some((_, room)) = self.ids.iter().find(|(name, _)| name.is_room() && change.concerns(name)) {
                    self.envelopes.insert(MessageId(index), (principal.id, *room));
                }
            }
            Command::Change { principal, change: Change::Room(RoomRequest { room, change }), .. } => {
                let room = self.ids.get(room).copied().unwrap_or(AccountId(index));
                self.record_room_change(room, principal.id, change);
            }
            Command::Change { principal, change: Change::NewLink(link), .. } => {
                if let LinkRequest::Invitation { rooms, .. } = &link.request {
                    self.invitations
                        .insert(LinkId(index), (principal.id, rooms.iter().map(|room| self.ids[room]).collect()));
                }
            }
            Command::Redeem(redemption) => self.record_invitation(redemption.link, AccountId(index)),
            Command::Change { principal, change: Change::Acceptance(acceptance), .. } => {
                self.record_invitation(acceptance.0, principal.id);
            }
            Command::Operator { name, change: AccountChange::Owner(owner), .. } => {
                self.given.insert((self.ids[name], self.ids[owner]));
            }
            Command::Import(record) => self.record_import(index, record.import, &record.step),
            _ => {}
        }
    }

    fn record_invitation(&mut self, link: LinkId, invited: AccountId) {
        let (admin, rooms) = self.invitations.get(&link).cloned().unwrap_or_default();
        for room in rooms {
            if self.can_see(room, admin) {
                self.given.insert((room, invited));
            }
        }
    }

    fn record_room_change(&mut self, room: AccountId, by: AccountId, change: &RoomChange) {
        assert!(self.can_see(room, by), "seed {}: the outsider {by} changes room {room} with {change:?}", self.seed);
        let whom = |name: &Option<Name>| name.as_ref().map_or(by, |name| self.ids[name]);
        match change {
            RoomChange::Join(name) => self.given.insert((room, whom(name))),
            RoomChange::Leave(name) => self.given.remove(&(room, whom(name))),
            RoomChange::Open(true) => self.private_rooms.remove(&room),
            RoomChange::Open(false) => self.private_rooms.insert(room),
            _ => false,
        };
    }

    fn record_import(&mut self, index: u64, import: ImportId, step: &ImportStep) {
        let meant = |name: &Name| self.imported.get(&(import, name.clone())).copied();
        match step {
            ImportStep::Account { name, may_merge, .. } => {
                let merged = self.ids.get(name).copied().filter(|_| *may_merge);
                self.imported.insert((import, name.clone()), merged.unwrap_or(AccountId(index)));
            }
            ImportStep::Room { name, .. } => {
                self.imported.insert((import, name.clone()), AccountId(index));
                self.private_rooms.insert(AccountId(index));
            }
            ImportStep::Message(message) => {
                let envelope = meant(&message.from).zip(meant(&message.to));
                self.envelopes.extend(envelope.map(|envelope| (MessageId(index), envelope)));
            }
            ImportStep::Member { room, account } => self.given.extend(meant(room).zip(meant(account))),
            ImportStep::Open(room) => self.private_rooms.retain(|private| Some(*private) != meant(room)),
            _ => {}
        }
    }
}

fn existing(state: &MapStorage) -> BTreeMap<Name, AccountId> {
    let mut ids = BTreeMap::new();
    let Ok(()) = state.rooms(None, &mut |room| {
        ids.insert(room.name, room.id);
        true
    });
    let Ok(()) = state.names(None, &mut |name| {
        let Ok(id) = state.account_id(name);
        ids.extend(id.map(|id| (name.clone(), id)));
        true
    });
    ids
}
