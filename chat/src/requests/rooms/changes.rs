//! Requests that change a room: their form in the log, their replies, and their effect.
//!
//! Each request is first planned ([`super::plan`]), without effect, and then carried out. So the same code can predict a refusal.

use std::fmt::{self, Write};

use super::groups::is_group;
use super::ownership::take_offer;
use super::plan::{Plan, other_member, plan};
use super::{abandoned, ownership};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{members_set_topic, refuse_program};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::numbers::{END, JOIN, LEAVE, SET};
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, split_field};
use crate::limits::{LEAVE_BATCH_ROOMS_MAX, READD_INTERVAL_MILLIS, TOPIC_BYTES_MAX};
use crate::pager::chat_changes;
use crate::requests::choices;
use crate::storage::{OPERATOR, Storage};
use crate::types::room::{access_word, parse_access, parse_topic_by, parse_yes_or_no, yes_or_no};
use crate::types::{
    AccountId, Choice, Departure, EventKind, Level, MemberRecord, MessageId, Name, Principal, Room, RoomChange,
    RoomMember, Text, UNKNOWN_ADDER, topic_by_word,
};

/// A request to change one room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomRequest {
    /// The name of the room.
    pub room: Name,
    /// The requested change.
    pub change: RoomChange,
}

/// The estimate of the most rows that a room request reads. A `join` reads all other memberships of the account.
pub(crate) const ROWS_MAX: usize = 1_000;

/// Stands in place of an owner's name to offer the room to its next member; see [`RoomChange::Offer`].
pub(super) const NEXT_MEMBER: &str = "*";

/// Follows the name of a [`RoomChange::Readd`] in the log. Clients never type it.
const AGAIN: &str = "again";

impl Rule for RoomRequest {
    const KIND: ChangeKind = ChangeKind::Room;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (room, rest) = split_field(args).map_or((args, None), |(room, rest)| (room, Some(rest)));
        let person = |name: &str| Name::from_log(name).ok();
        let change = match (op, rest) {
            (JOIN, None) => RoomChange::Join(None),
            (JOIN, Some(rest)) => match split_field(rest) {
                None => RoomChange::Join(Some(person(rest)?)),
                Some((name, AGAIN)) => RoomChange::Readd(person(name)?),
                Some(_) => return None,
            },
            (LEAVE, None) => RoomChange::Leave(None),
            (LEAVE, Some(name)) => RoomChange::Leave(Some(person(name)?)),
            (END, None) => RoomChange::End,
            (SET, Some(setting)) => match split_field(setting)? {
                ("topic", "") => RoomChange::Topic(None),
                ("topic", topic) if topic.len() <= TOPIC_BYTES_MAX => RoomChange::Topic(Some(Text::new(topic).ok()?)),
                ("topic_by", word) => RoomChange::MembersSetTopic(parse_topic_by(word)?),
                ("access", word) => RoomChange::Open(parse_access(word)?),
                ("owner", NEXT_MEMBER) => RoomChange::Offer,
                ("owner", name) => RoomChange::Owner(person(name)?),
                ("inherit", word) => RoomChange::Inherit(parse_yes_or_no(word)?),
                ("notify", word) => RoomChange::Notify(Level::from_token(word)?),
                _ => return None,
            },
            _ => return None,
        };
        Some(Self { room: Name::either_from_log(room).ok().filter(Name::is_room)?, change })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let Self { room, change } = self;
        match change {
            RoomChange::Join(None) => write!(out, "{JOIN}|{room}"),
            RoomChange::Join(Some(name)) => write!(out, "{JOIN}|{room}|{name}"),
            RoomChange::Readd(name) => write!(out, "{JOIN}|{room}|{name}|{AGAIN}"),
            RoomChange::Leave(None) => write!(out, "{LEAVE}|{room}"),
            RoomChange::Leave(Some(name)) => write!(out, "{LEAVE}|{room}|{name}"),
            RoomChange::Topic(topic) => {
                write!(out, "{SET}|{room}|topic|{}", topic.as_ref().map_or("", Text::as_str))
            }
            RoomChange::MembersSetTopic(members_may) => {
                write!(out, "{SET}|{room}|topic_by|{}", topic_by_word(*members_may))
            }
            RoomChange::Open(open) => write!(out, "{SET}|{room}|access|{}", access_word(*open)),
            RoomChange::Owner(name) => write!(out, "{SET}|{room}|owner|{name}"),
            RoomChange::Offer => write!(out, "{SET}|{room}|owner|{NEXT_MEMBER}"),
            RoomChange::Inherit(inherits) => write!(out, "{SET}|{room}|inherit|{}", yes_or_no(*inherits)),
            RoomChange::Notify(level) => write!(out, "{SET}|{room}|notify|{}", level.as_str()),
            RoomChange::End => write!(out, "{END}|{room}"),
        }
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        plan(storage, quota, me, &self.room, &self.change).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let plan = plan(storage, entry.quota, me, &self.room, &self.change)?;
        if let (RoomChange::Readd(_), Plan::Enter(room, who)) = (&self.change, &plan) {
            record_readding(storage, room.id, who.id, entry.time)?;
        }
        Ok(entry.change(storage, me, plan)?)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        if code != ErrCode::Forbidden {
            return Refusal::about(code, self.room.as_str());
        }
        let text = match &self.change {
            RoomChange::Join(None) => "the room is closed; one of its members can add you: join|#room|name",
            RoomChange::Join(Some(_)) | RoomChange::Readd(_) => {
                "the account has left the room or blocks you; the owner of a closed room can add it again once a day"
            }
            RoomChange::Leave(None) => "the last member cannot leave a closed room; open it, or end it",
            _ => "only the owner of the room may do that",
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let room = self.room.as_str();
        let done = match (outcome, &self.change) {
            (Outcome::Joined(members), RoomChange::Join(_) | RoomChange::Readd(_)) => {
                OkLine::Join { room, members: *members }
            }
            (Outcome::Left, RoomChange::Leave(_)) => OkLine::Leave { room },
            (Outcome::RoomSet, _) => OkLine::Set { room },
            (Outcome::RoomEnded, _) => OkLine::End { room },
            _ => return None,
        };
        Some(done)
    }

    fn concerns(&self, name: &Name) -> bool {
        let other = match &self.change {
            RoomChange::Join(other) | RoomChange::Leave(other) => other.as_ref(),
            RoomChange::Owner(other) | RoomChange::Readd(other) => Some(other),
            RoomChange::Topic(_)
            | RoomChange::MembersSetTopic(_)
            | RoomChange::Open(_)
            | RoomChange::Notify(_)
            | RoomChange::Offer
            | RoomChange::Inherit(_)
            | RoomChange::End => None,
        };
        self.room == *name || other == Some(name)
    }

    fn cost(&self) -> Cost {
        Cost::Flat(ROWS_MAX)
    }
}

/// Records that the owner adds an account that has left, or refuses that if it was done within a day. A time far in the future came
/// from a wrong clock, and does not count.
fn record_readding<S: Storage>(storage: &mut S, room: AccountId, account: AccountId, now: Millis) -> OrRefused<(), S> {
    let record = storage.member_record(room, account)?;
    if record.readded.is_some_and(|last| last.0.abs_diff(now.0) < READD_INTERVAL_MILLIS) {
        return Err(Refused(ErrCode::Forbidden));
    }
    Ok(storage.set_member_record(room, account, &MemberRecord { readded: Some(now), ..record })?)
}

impl ApplyContext<'_> {
    /// Carries out a plan.
    fn change<S: Storage>(&mut self, storage: &mut S, me: &Principal, plan: Plan) -> Result<Outcome, S::Error> {
        Ok(match plan {
            Plan::Create(name) => {
                let id = AccountId(self.index);
                let newest = MessageId(0);
                let oldest = MessageId(0);
                let creator = storage.has_feature(Feature::RoomOrigins).then_some(me.id);
                let room = Room { id, name, topic: None, open: true, owner: None, creator, members: 0, newest, oldest };
                storage.insert_room(&room)?;
                self.enter(storage, me, room, me)?
            }
            Plan::Enter(room, who) => self.enter(storage, me, room, &who)?,
            Plan::Stay(room) => Outcome::Joined(room.members),
            Plan::Leave(room, member) => {
                self.leave(storage, &me.name, room, &member)?;
                Outcome::Left
            }
            Plan::Set(room, what, value) => {
                if what == EventKind::Owner {
                    take_offer(storage, &room)?;
                } else if storage.has_feature(Feature::UnchangedSettings)
                    && storage.room(room.id)?.as_ref() == Some(&room)
                {
                    return Ok(Outcome::RoomSet);
                }
                self.store_room(storage, &room)?;
                if what == EventKind::Access {
                    // This fills the cache room by room. Otherwise one query would examine all new rooms of an account.
                    is_group(storage, &room.name, room.id)?;
                }
                self.effects.push(Effect::Event(self.event(&room.name, what, &me.name, value)));
                Outcome::RoomSet
            }
            Plan::MembersSetTopic(room, members_may) => {
                if storage.has_feature(Feature::UnchangedSettings)
                    && members_set_topic(storage, room.id)? == members_may
                {
                    return Ok(Outcome::RoomSet);
                }
                storage.set_choice(room.id, room.id, Choice::MembersSetTopic, members_may)?;
                let event = self.event(&room.name, EventKind::TopicBy, &me.name, topic_by_word(members_may));
                self.effects.push(Effect::Event(event));
                Outcome::RoomSet
            }
            Plan::Offer(room) => {
                ownership::offer(storage, room.id)?;
                ownership::set_declines(storage, room.id, me.id, true)?;
                Outcome::RoomSet
            }
            Plan::Inherit(room, inherits) => {
                ownership::set_declines(storage, room.id, me.id, !inherits)?;
                Outcome::RoomSet
            }
            Plan::Notify(room, level) => {
                choices::set_default(storage, self, &me.name, &room, level)?;
                Outcome::RoomSet
            }
            Plan::End(room) => self.end(storage, &me.name, &room)?,
        })
    }

    /// Gives the room `name` to its member `owner` on behalf of `by`, who is the operator or an admin, and notifies the members.
    pub fn appoint_owner<S: Storage>(
        &mut self,
        storage: &mut S,
        by: &Name,
        name: &Name,
        owner: &Name,
    ) -> OrRefused<Outcome, S> {
        let mut room = crate::core::membership::room(storage, name)?;
        room.owner = Some(other_member(storage, &room, owner)?.account);
        take_offer(storage, &room)?;
        self.store_room(storage, &room)?;
        self.effects.push(Effect::Event(self.event(name, EventKind::Owner, by, owner.as_str())));
        Ok(Outcome::RoomSet)
    }

    /// Makes a room private on behalf of the operator, with the effect that its owner's request has.
    pub fn make_private<S: Storage>(&mut self, storage: &mut S, room: Room) -> Result<Outcome, S::Error> {
        let operator = Principal { name: Name::operator(), id: OPERATOR };
        let plan = Plan::Set(Room { open: false, ..room }, EventKind::Access, access_word(false).into());
        self.change(storage, &operator, plan)
    }

    /// Adds the account to the room if that has no members. Nobody else could let it into an abandoned private room.
    pub fn admit_if_abandoned<S: Storage>(&mut self, storage: &mut S, room: &Name, name: &Name) -> OrRefused<(), S> {
        let room = crate::core::membership::room(storage, room)?;
        if room.members == 0 && storage.has_feature(Feature::Safeguards) {
            let id = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
            refuse_program(storage, name)?;
            let newcomer = Principal { name: name.clone(), id };
            self.enter(storage, &newcomer, room, &newcomer)?;
        }
        Ok(())
    }

    pub fn end<S: Storage>(&mut self, storage: &mut S, by: &Name, room: &Room) -> Result<Outcome, S::Error> {
        chat_changes::before_room_change(storage, self, room.id, None)?;
        storage.remove_room(room)?;
        self.effects.push(Effect::Ended(self.event(&room.name, EventKind::Ended, by, "")));
        Ok(Outcome::RoomEnded)
    }

    /// Makes `who` a member of the room, marks the existing messages as read for it, and notifies the members. `by` made the request.
    pub fn enter<S: Storage>(
        &mut self,
        storage: &mut S,
        by: &Principal,
        mut room: Room,
        who: &Principal,
    ) -> Result<Outcome, S::Error> {
        let knows_origins = storage.has_feature(Feature::RoomOrigins);
        let added_by = (by.id != who.id).then_some(if knows_origins { by.id } else { UNKNOWN_ADDER });
        let account = who.id;
        let name = who.name.clone();
        let read = room.newest;
        if knows_origins {
            storage.set_departure(&Departure { room: room.id, account, added_by: None }, false)?;
        }
        storage.set_member(room.id, &RoomMember { account, name, joined: self.index, added_by, read })?;
        chat_changes::after_join(storage, self, room.id, account)?;
        room.members += 1;
        let giver = ownership::pass_to_newcomer(storage, &mut room, who.id)?;
        self.store_room(storage, &room)?;
        let event = self.event(
            &room.name,
            EventKind::Joined,
            &by.name,
            if added_by.is_some() { who.name.as_str() } else { "" },
        );
        self.effects.push(Effect::Joined { account, event });
        if let Some(giver) = giver.map(|giver| storage.name_of(giver)).transpose()?.flatten() {
            self.effects.push(Effect::Event(self.event(&room.name, EventKind::Owner, &giver, who.name.as_str())));
        }
        Ok(Outcome::Joined(room.members))
    }

    /// Removes a member. If it was the owner, another member inherits the room.
    fn leave<S: Storage>(
        &mut self,
        storage: &mut S,
        by: &Name,
        mut room: Room,
        member: &RoomMember,
    ) -> Result<(), S::Error> {
        let leaves = *by == member.name;
        let event = if leaves {
            self.event(&room.name, EventKind::Left, by, "")
        } else {
            self.event(&room.name, EventKind::Removed, by, member.name.as_str())
        };
        self.effects.push(Effect::Left { account: member.account, event });
        chat_changes::before_leave(storage, self, room.id, member)?;
        storage.remove_member(room.id, member)?;
        choices::forget_level(storage, member.account, room.id)?;
        if storage.has_feature(Feature::Followers) {
            storage.set_seen_mark(room.id, member.account, None)?;
        }
        ownership::set_declines(storage, room.id, member.account, false)?;
        if storage.has_feature(Feature::RoomOrigins) && (!leaves || member.added_by.is_some()) {
            let added_by = member.added_by.filter(|_| leaves);
            storage.set_departure(&Departure { room: room.id, account: member.account, added_by }, true)?;
        }
        if !leaves && !room.open {
            self.shut_out(storage, &room, &Principal { name: member.name.clone(), id: member.account })?;
        }
        room.members = room.members.saturating_sub(1);
        if room.members == 0 {
            if abandoned::ends_when_left(storage, &room) {
                chat_changes::before_room_change(storage, self, room.id, None)?;
                return storage.remove_room(&room);
            }
            room.creator = abandoned::creator_after(storage, &room, member.account)?;
        }
        if room.owner == Some(member.account) {
            let next = ownership::choose_heir(storage, &room)?;
            room.owner = next.as_ref().map(|next| next.account);
            if let Some(next) = next {
                let event = self.event(&room.name, EventKind::Owner, &member.name, next.name.as_str());
                self.effects.push(Effect::Event(event));
            }
        }
        self.store_room(storage, &room)
    }

    /// Stores a room whose members, owner or access may have changed.
    fn store_room<S: Storage>(&mut self, storage: &mut S, room: &Room) -> Result<(), S::Error> {
        chat_changes::before_room_change(storage, self, room.id, Some(room))?;
        storage.set_room(room)
    }

    /// Removes an account that is being deleted from one batch of its rooms. Returns whether it may be in more rooms.
    pub fn leave_some_rooms<S: Storage>(&mut self, storage: &mut S, account: AccountId) -> Result<bool, S::Error> {
        let rooms = storage.rooms_of(account, LEAVE_BATCH_ROOMS_MAX)?;
        let is_full = rooms.len() == LEAVE_BATCH_ROOMS_MAX;
        for (id, member) in rooms {
            if let Some(room) = storage.room(id)? {
                self.leave(storage, &member.name, room, &member)?;
            }
        }
        Ok(is_full)
    }
}
