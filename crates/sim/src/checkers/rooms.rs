//! Rooms, their members and messages over time, interpreted from the log's text without the product's code.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::model::{Chat, Expected};
use super::timeline::Timeline;

const NEVER: u64 = u64::MAX;
/// The number of messages that the deletion of an account examines in one entry.
const EXAMINED_MAX: usize = 1_000;

/// A room, which the model keeps even after its deletion.
#[derive(Clone, Debug, Default)]
struct Room {
    name: String,
    ended: u64,
    /// The account whose quota the room counts against while it is empty, or 0 if that is unknown.
    creator: u64,
    owner: Timeline<Option<u64>>,
    is_open: Timeline<bool>,
}

/// One period during which an account is a member of a room.
#[derive(Clone, Debug)]
struct Membership {
    room: u64,
    account: u64,
    from: u64,
    to: u64,
    /// Each read mark, with the id from which it applies.
    marks: Vec<(u64, u64)>,
}

impl Membership {
    /// Returns the read mark as of the id `at`.
    fn mark(&self, at: u64) -> u64 {
        self.marks.iter().rfind(|(since, _)| *since <= at).map_or(0, |(_, mark)| *mark)
    }
}

/// One message in a room.
#[derive(Clone, Debug)]
pub struct RoomMessage {
    pub id: u64,
    pub room: u64,
    pub from: u64,
    pub text: String,
    gone: u64,
}

/// The model of all rooms, with their memberships and messages.
#[derive(Debug, Default)]
pub struct Rooms {
    pub is_archived: BTreeMap<u64, bool>,
    rooms: BTreeMap<u64, Room>,
    memberships: Vec<Membership>,
    messages: Vec<RoomMessage>,
    /// The deleted accounts.
    gone: BTreeSet<u64>,
    /// Each suspension of an account, with the ids during which it lasts.
    suspensions: Vec<(u64, Range<u64>)>,
    /// The messages that a later import has added to a room.
    pub never_unread: BTreeSet<u64>,
    /// The sender of notices, which needs no membership.
    pub pager: Option<u64>,
}

impl Rooms {
    /// Returns the id of the room that has this name now.
    pub fn living(&self, name: &str) -> Option<u64> {
        self.rooms.iter().find(|(_, room)| room.name == name && room.ended == NEVER).map(|(id, _)| *id)
    }

    fn members(&self, room: u64) -> usize {
        self.memberships.iter().filter(|membership| membership.room == room && membership.to == NEVER).count()
    }

    /// Returns the members of a room, in the order in which they joined.
    pub fn member_ids(&self, room: u64) -> impl Iterator<Item = u64> {
        self.members_at(room, NEVER - 1)
    }

    /// Returns the members of a room as of the id `at`, in the order in which they joined.
    pub fn members_at(&self, room: u64, at: u64) -> impl Iterator<Item = u64> {
        let is_in = move |one: &&Membership| one.room == room && one.from <= at && at < one.to;
        self.memberships.iter().filter(is_in).map(|membership| membership.account)
    }

    /// Returns all accounts that have ever been members of a room.
    pub fn members_ever(&self, room: u64) -> BTreeSet<u64> {
        self.memberships.iter().filter(|one| one.room == room).map(|membership| membership.account).collect()
    }

    /// Returns the accounts that were members, and not suspended, from one id until another without a break.
    pub fn available_throughout(&self, room: u64, from: u64, until: u64) -> Vec<u64> {
        let stays = |one: &&Membership| one.room == room && one.from <= from && until <= one.to;
        let members = self.memberships.iter().filter(stays).map(|membership| membership.account);
        members.filter(|account| !self.was_suspended(*account, from..until)).collect()
    }

    pub fn suspend(&mut self, index: u64, account: u64) {
        self.suspensions.push((account, index..NEVER));
    }

    pub fn resume(&mut self, index: u64, account: u64) {
        for (_, ids) in self.suspensions.iter_mut().filter(|(of, _)| *of == account) {
            ids.end = ids.end.min(index);
        }
    }

    pub fn is_suspended(&self, account: u64) -> bool {
        self.was_suspended(account, NEVER - 1..NEVER)
    }

    /// Returns whether the account was suspended as of any of these ids.
    pub fn was_suspended(&self, account: u64, during: Range<u64>) -> bool {
        self.suspensions.iter().any(|(of, ids)| *of == account && ids.start < during.end && during.start < ids.end)
    }

    /// Returns the ids of the entries that suspended or resumed an account.
    pub fn suspension_changes(&self) -> impl Iterator<Item = u64> {
        self.suspensions.iter().flat_map(|(_, ids)| [ids.start, ids.end])
    }

    /// Returns whether the account was a member at some time from one id until another.
    pub fn was_member_between(&self, room: u64, account: u64, from: u64, until: u64) -> bool {
        self.memberships
            .iter()
            .any(|one| (one.room, one.account) == (room, account) && one.from < until && from < one.to)
    }

    /// Returns the ids of the entries with which an account joined or left the room.
    pub fn membership_changes(&self, room: u64) -> impl Iterator<Item = u64> {
        self.memberships.iter().filter(move |one| one.room == room).flat_map(|one| [one.from, one.to])
    }

    /// Returns whether the entry `id` has made the account join or leave the room, or has suspended or resumed it as a member.
    pub fn has_changed(&self, room: u64, account: u64, id: u64) -> bool {
        let state = |at: u64| {
            self.was_member_between(room, account, at, at + 1).then(|| self.was_suspended(account, at..at + 1))
        };
        state(id - 1) != state(id)
    }

    /// Returns whether a room was deleted.
    pub fn has_ended(&self, room: u64) -> bool {
        self.rooms[&room].ended != NEVER
    }

    /// Returns whether a message was erased or has expired.
    pub fn was_erased(&self, id: u64) -> bool {
        self.message(id).is_some_and(|message| message.gone != NEVER)
    }

    /// Returns whether a message exists, and so does its room.
    pub fn has_message(&self, id: u64) -> bool {
        self.had_message(id, NEVER - 1)
    }

    pub fn had_message(&self, id: u64, at: u64) -> bool {
        self.message(id).is_some_and(|message| (id..message.gone).contains(&at) && at < self.rooms[&message.room].ended)
    }

    fn membership_mut(&mut self, room: u64, account: u64) -> Option<&mut Membership> {
        self.memberships
            .iter_mut()
            .find(|membership| (membership.room, membership.account, membership.to) == (room, account, NEVER))
    }

    fn room_mut(&mut self, room: u64) -> &mut Room {
        self.rooms.get_mut(&room).expect("it was created")
    }

    pub fn owner(&self, room: u64) -> Option<u64> {
        self.owner_at(room, NEVER)
    }

    pub fn owner_at(&self, room: u64, at: u64) -> Option<u64> {
        self.rooms[&room].owner.at(at)
    }

    pub fn set_owner(&mut self, index: u64, room: u64, owner: Option<u64>) {
        *self.room_mut(room).owner.change(index) = owner;
    }

    pub fn is_open(&self, room: u64, at: u64) -> bool {
        self.rooms[&room].is_open.at(at)
    }

    pub fn set_open(&mut self, index: u64, room: u64, is_open: bool) {
        *self.room_mut(room).is_open.change(index) = is_open;
    }

    /// Returns whether a room exists as of the id `at`, and is open or has the account as a member.
    pub fn can_see(&self, account: u64, room: u64, at: u64) -> bool {
        at < self.rooms[&room].ended && (self.is_open(room, at) || self.members_at(room, at).any(|one| one == account))
    }

    /// Returns the room that had this name as of the id `at`.
    pub fn named_at(&self, name: &str, at: u64) -> Option<u64> {
        self.rooms.range(..=at).find(|(_, room)| room.name == name && at < room.ended).map(|(id, _)| *id)
    }

    fn newest(&self, room: u64) -> u64 {
        self.messages
            .iter()
            .rfind(|message| message.room == room && message.gone == NEVER)
            .map_or(0, |message| message.id)
    }

    /// Creates a closed room without members.
    pub fn create(&mut self, id: u64, name: &str, creator: u64) {
        self.rooms.insert(id, Room { name: name.to_owned(), ended: NEVER, creator, ..Room::default() });
    }

    /// Applies a `join`, which creates the room if needed.
    pub fn join(&mut self, index: u64, account: u64, name: &str) -> Expected {
        let room = self.living(name).unwrap_or_else(|| {
            self.create(index, name, account);
            self.set_open(index, index, true);
            index
        });
        if !self.can_see(account, room, index) {
            return Expected::Refused("FORBIDDEN");
        }
        self.enter(index, account, room);
        Expected::Joined(self.members(room) as u64)
    }

    /// Makes an account a member, unless it is one.
    pub fn enter(&mut self, index: u64, account: u64, room: u64) {
        if self.membership_mut(room, account).is_some() {
            return;
        }
        let marks = vec![(index, self.newest(room))];
        self.memberships.push(Membership { room, account, from: index, to: NEVER, marks });
        let awaits_appointment = self.rooms[&room].creator == 0 && self.is_open(room, index);
        if self.owner(room).is_none() && self.can_inherit(account) && !awaits_appointment {
            self.set_owner(index, room, Some(account));
        }
    }

    fn can_inherit(&self, account: u64) -> bool {
        !self.is_suspended(account)
    }

    /// Applies a `leave`.
    pub fn leave(&mut self, index: u64, account: u64, name: &str) -> Expected {
        let Some(room) = self.living(name) else { return Expected::Refused("NO_SUCH_ROOM") };
        if !self.is_member(account, name) {
            return Expected::Refused("NOT_A_MEMBER");
        }
        if self.members(room) == 1 && !self.is_open(room, index) {
            return Expected::Refused("FORBIDDEN");
        }
        self.remove_member(index, room, account);
        Expected::Left
    }

    /// Deletes a room with its messages.
    pub fn end(&mut self, index: u64, room: u64) -> Expected {
        self.room_mut(room).ended = index;
        for membership in self.memberships.iter_mut().filter(|membership| membership.room == room) {
            membership.to = membership.to.min(index);
        }
        Expected::RoomEnded
    }

    /// Removes an account that is being deleted from its rooms, and releases the empty ones that it created. Returns whether one entry was
    /// enough for that.
    pub fn remove_account(&mut self, index: u64, account: u64) -> bool {
        let rooms: Vec<u64> = self.rooms.keys().copied().collect();
        for room in &rooms {
            self.remove_member(index, *room, account);
        }
        let mut examined = 0;
        for room in rooms {
            if self.rooms[&room].creator != account || self.has_ended(room) || self.members(room) > 0 {
                continue;
            }
            let senders: Vec<u64> = self.past(self.name(room), index).map(|message| message.from).collect();
            let is_all_its_own = senders.iter().all(|from| *from == account || Some(*from) == self.pager);
            if is_all_its_own && senders.len() <= EXAMINED_MAX {
                self.end(index, room);
            } else {
                self.room_mut(room).creator = 0;
            }
            examined += senders.len();
            if examined >= EXAMINED_MAX {
                return false;
            }
        }
        self.gone.insert(account);
        true
    }

    fn remove_member(&mut self, index: u64, room: u64, account: u64) {
        let Some(membership) = self.membership_mut(room, account) else { return };
        membership.to = index;
        if self.owner(room) == Some(account) {
            let heir = self.member_ids(room).find(|member| self.can_inherit(*member));
            self.set_owner(index, room, heir);
        }
        if self.members(room) > 0 {
            return;
        }
        let is_closed = !self.is_open(room, index);
        let creator = self.rooms[&room].creator;
        let lacks_creator = self.gone.contains(&creator);
        if self.newest(room) == 0 {
            self.end(index, room);
        } else if is_closed || lacks_creator {
            self.room_mut(room).creator = account;
        }
    }

    fn end_if_empty(&mut self, index: u64, room: u64) {
        if self.members(room) == 0 && self.newest(room) == 0 {
            self.rooms.get_mut(&room).expect("it lives").ended = index;
        }
    }

    /// Posts a message to a room.
    pub fn post_message(&mut self, id: u64, from: u64, name: &str, text: &str, has_key: bool) -> Expected {
        let Some(room) = self.living(name) else { return Expected::Refused("NO_SUCH_ROOM") };
        if self.membership_mut(room, from).is_none() && self.pager != Some(from) && !has_key {
            return Expected::Refused("NOT_A_MEMBER");
        }
        if self.is_archived.get(&room) == Some(&true) && self.pager != Some(from) {
            return Expected::Refused("FORBIDDEN");
        }
        self.store_message(id, from, room, text);
        Expected::Sent { id, online: true }
    }

    pub fn store_message(&mut self, id: u64, from: u64, room: u64, text: &str) {
        self.messages.push(RoomMessage { id, room, from, text: text.to_owned(), gone: NEVER });
    }

    /// Whether the account is a member.
    pub fn is_member(&self, account: u64, name: &str) -> bool {
        let room = self.living(name);
        self.memberships
            .iter()
            .any(|membership| (Some(membership.room), membership.account, membership.to) == (room, account, NEVER))
    }

    /// Checks whether an account may erase a room message, and returns the error code if not.
    pub fn may_erase(&self, account: u64, id: u64) -> Result<(), &'static str> {
        let message =
            self.message(id).filter(|message| message.gone == NEVER && self.rooms[&message.room].ended == NEVER);
        let is_in = |membership: &Membership, room| {
            (membership.room, membership.account, membership.to) == (room, account, NEVER)
        };
        match message.filter(|message| self.memberships.iter().any(|membership| is_in(membership, message.room))) {
            None => Err("NO_SUCH_MESSAGE"),
            Some(message) if message.from == account || self.owner(message.room) == Some(account) => Ok(()),
            Some(_) => Err("FORBIDDEN"),
        }
    }

    /// Erases a message for all members.
    pub fn erase(&mut self, index: u64, id: u64) {
        let Ok(at) = self.messages.binary_search_by_key(&id, |message| message.id) else { return };
        self.messages[at].gone = index;
    }

    /// Returns whether the id belongs to a room, even a deleted one.
    pub fn is_room(&self, id: u64) -> bool {
        self.rooms.contains_key(&id)
    }

    /// Advances an account's read mark in a room. The mark never moves back.
    pub fn record_read(&mut self, index: u64, account: u64, room: u64, up_to: u64) {
        let up_to = up_to.min(index - 1);
        if let Some(membership) = self.membership_mut(room, account)
            && membership.marks.last().is_none_or(|(_, mark)| *mark < up_to)
        {
            membership.marks.push((index, up_to));
        }
    }

    /// Deletes a message, and its room if that is left without messages and members. Returns whether the message still existed.
    pub fn expire(&mut self, index: u64, id: u64) -> bool {
        let message =
            self.message(id).filter(|message| message.gone == NEVER && self.rooms[&message.room].ended == NEVER);
        let Some(room) = message.map(|message| message.room) else { return false };
        self.erase(index, id);
        self.end_if_empty(index, room);
        true
    }

    /// Returns the room message with this id.
    pub fn message(&self, id: u64) -> Option<&RoomMessage> {
        self.messages.binary_search_by_key(&id, |message| message.id).ok().map(|at| &self.messages[at])
    }

    /// Returns all room messages, including deleted ones.
    pub fn all(&self) -> impl Iterator<Item = &RoomMessage> {
        self.messages.iter()
    }

    /// Every name that a room ever had.
    pub fn names(&self) -> BTreeSet<&str> {
        self.rooms.values().map(|room| room.name.as_str()).collect()
    }

    /// Returns the name of a room, even a deleted one.
    pub fn name(&self, room: u64) -> &str {
        &self.rooms[&room].name
    }

    /// Returns whether the account was a member when the message was sent.
    pub fn was_member_for(&self, account: u64, message: &RoomMessage) -> bool {
        let covers = |membership: &Membership| membership.from < message.id && message.id < membership.to;
        self.memberships
            .iter()
            .any(|membership| (membership.room, membership.account) == (message.room, account) && covers(membership))
    }

    /// Returns whether the account was a member when the message was sent, and had joined after `id`.
    pub fn joined_since(&self, account: u64, message: &RoomMessage, id: u64) -> bool {
        let covers = |membership: &Membership| {
            id < membership.from && membership.from < message.id && message.id < membership.to
        };
        self.memberships
            .iter()
            .any(|membership| (membership.room, membership.account) == (message.room, account) && covers(membership))
    }

    /// Whether the account was ever in a room of that name.
    pub fn was_in(&self, account: u64, name: &str) -> bool {
        self.memberships
            .iter()
            .any(|membership| membership.account == account && self.rooms[&membership.room].name == name)
    }

    /// Returns the messages between two ids that an account must receive from the rooms that it is still in.
    pub fn between(&self, account: u64, after: u64, before: u64) -> impl Iterator<Item = &RoomMessage> {
        let from = self.messages.partition_point(|message| message.id <= after);
        let is_mine = move |message: &&RoomMessage| {
            let is_in = |membership: &Membership| {
                (membership.room, membership.account, membership.to) == (message.room, account, NEVER)
            };
            message.gone == NEVER
                && self.memberships.iter().any(|membership| is_in(membership) && membership.from < message.id)
        };
        self.messages[from..].iter().take_while(move |message| message.id < before).filter(is_mine)
    }

    /// Returns a room's messages as of the id `at`, as `history` shows them.
    pub fn past(&self, name: &str, at: u64) -> impl DoubleEndedIterator<Item = &RoomMessage> {
        let room = self.named_at(name, at);
        self.messages.iter().filter(move |message| Some(message.room) == room && message.id <= at && at < message.gone)
    }

    /// Returns an account's rooms as of the id `at`, as `chats` lists them. `mine` are the accounts that ever had its name.
    pub fn chats(&self, account: u64, mine: &[u64], at: u64) -> Vec<Chat> {
        let is_in =
            |membership: &&Membership| membership.account == account && membership.from <= at && at < membership.to;
        let chat = |membership: &Membership| {
            let read = membership.mark(at);
            let name = &self.rooms[&membership.room].name;
            let newest = self.past(name, at).next_back().map_or(0, |message| message.id);
            let newer = self.past(name, at).filter(|message| message.id > read && !mine.contains(&message.from));
            let unread = newer.filter(|message| !self.never_unread.contains(&message.id)).count();
            Chat { newest, name: name.clone(), read, unread: unread as u64 }
        };
        self.memberships.iter().filter(is_in).map(chat).collect()
    }

    /// Returns when the account joined the room, and its read mark, as of the id `at`.
    pub fn mark(&self, account: u64, name: &str, at: u64) -> Option<(u64, u64)> {
        let is_in =
            |membership: &&Membership| membership.account == account && membership.from <= at && at < membership.to;
        let membership =
            self.memberships.iter().filter(is_in).find(|membership| self.rooms[&membership.room].name == name)?;
        Some((membership.from, membership.mark(at)))
    }
}
