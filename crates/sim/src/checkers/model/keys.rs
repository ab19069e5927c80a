//! Integration keys and their program accounts. Terminals create too few of them to reach the limits on their number.

use super::calendar::format_time;
use super::{Applying, Expected, Model, NEVER, OrRefused, Timeline, number};
use crate::checkers::tickets::sha256;

const PROGRAM_PASSWORD: &str = "program";

/// A key, which the model keeps after it is revoked.
pub struct Key {
    pub id: u64,
    hash: String,
    pub room: u64,
    pub purpose: String,
    pub program: u64,
    creator: u64,
    used: Timeline<Option<u64>>,
    /// The first reading with its message, and the time of the first recovery.
    readings: Timeline<(Option<String>, Option<u64>)>,
    revoked: u64,
}

impl Model {
    pub fn is_program(&self, account: u64) -> bool {
        self.accounts[&account].passwords.first().is_some_and(|(_, tag)| tag == PROGRAM_PASSWORD)
    }

    /// Returns the keys that are valid as of an id.
    pub fn keys_at(&self, at: u64) -> impl Iterator<Item = &Key> {
        self.keys.iter().filter(move |key| {
            (key.id..key.revoked).contains(&at) && self.rooms.named_at(self.rooms.name(key.room), at) == Some(key.room)
        })
    }

    pub fn key_of(&self, secret: &str) -> Option<&Key> {
        let hash = sha256(secret);
        self.keys.iter().find(|key| key.hash == hash)
    }

    pub(super) fn has_key(&self, account: u64, room: &str, purpose: &str) -> bool {
        self.keys_at(NEVER - 1)
            .any(|key| key.program == account && key.purpose == purpose && self.rooms.name(key.room) == room)
    }

    /// Returns the room with this name, if the account may send it alerts.
    pub(super) fn room_of_monitor(&self, me: u64, name: &str) -> OrRefused<u64> {
        self.room_of_member(me, name)
            .or_else(|code| self.rooms.living(name).filter(|_| self.has_key(me, name, "page")).ok_or(code))
    }

    fn managed_room(&self, me: u64, name: &str, at: u64) -> OrRefused<u64> {
        let room = self.room_of_member_at(me, name, at)?;
        let may_manage = self.rooms.owner_at(room, at) == Some(me) || self.accounts[&me].profile.at(at).is_admin;
        if may_manage { Ok(room) } else { Err("FORBIDDEN") }
    }

    fn key_mut(&mut self, room: u64, id: &str) -> OrRefused<&mut Key> {
        self.keys
            .iter_mut()
            .find(|key| (key.id, key.room, key.revoked) == (number(id), room, NEVER))
            .ok_or("BAD_REQUEST")
    }

    pub(super) fn integration_request(&mut self, entry: Applying, me: u64, args: &str) -> OrRefused<Expected> {
        match args.split('|').collect::<Vec<_>>()[..] {
            [room, "create", purpose, name, _, hash] => {
                let room = self.managed_room(me, room, entry.id)?;
                let program = self.find_or_add_program(entry, name)?;
                let id = entry.id;
                self.paging.rosters.entry(room).or_default();
                self.tell_room(
                    entry,
                    room,
                    format!("{} has created the {purpose} key {id} for {name}.", self.name_of(me)),
                );
                let [hash, purpose] = [hash, purpose].map(str::to_owned);
                self.keys.push(Key {
                    id,
                    hash,
                    room,
                    purpose,
                    program,
                    creator: me,
                    used: Timeline::default(),
                    readings: Timeline::default(),
                    revoked: NEVER,
                });
                return Ok(Expected::Counted(id));
            }
            [room, "revoke", id] => {
                let room = self.managed_room(me, room, entry.id)?;
                let key = self.key_mut(room, id)?;
                key.revoked = entry.id;
                let purpose = key.purpose.clone();
                let [by, program] = [me, key.program].map(|account| self.name_of(account));
                self.tell_room(entry, room, format!("{by} has revoked the {purpose} key {id} of {program}."));
            }
            [room, "used", id] => {
                *self.key_mut(self.rooms.living(room).ok_or("NO_SUCH_ROOM")?, id)?.used.change(entry.id) =
                    Some(entry.time)
            }
            [room, "reading", id, reading, message] => {
                let key = self.key_mut(self.rooms.living(room).ok_or("NO_SUCH_ROOM")?, id)?;
                if key.program != me {
                    return Err("FORBIDDEN");
                }
                let (first, recovered) = key.readings.change(entry.id);
                first.get_or_insert(format!("{reading}|{}", message.trim_start_matches('0')));
                if reading == "recovery" {
                    recovered.get_or_insert(entry.time);
                }
            }
            _ => panic!("terminals do not send integration|{args}"),
        }
        Ok(Expected::Noted)
    }

    fn find_or_add_program(&mut self, entry: Applying, name: &str) -> OrRefused<u64> {
        if let Some(id) = self.living.get(name).filter(|id| self.is_program(**id) && !self.rooms.is_suspended(**id)) {
            return Ok(*id);
        }
        self.check_new_account(name, "")?;
        self.check_new_account(name, entry.limits).or(Err("TOO_MANY"))?;
        self.add_account(entry.id, name, &format!("$sim${PROGRAM_PASSWORD}"));
        Ok(entry.id)
    }

    pub(super) fn tell_rooms_of_keys(&mut self, entry: Applying, program: u64, what: &str) {
        for room in Vec::from_iter(self.keys_at(entry.id).filter(|key| key.program == program).map(|key| key.room)) {
            self.tell_room(entry, room, format!("{} {what}.", self.name_of(program)));
        }
    }

    pub(super) fn tell_of_created_keys(&mut self, entry: Applying, creator: u64, what: &str) {
        let keys = self.keys_at(entry.id).filter(|key| key.creator == creator);
        let describe = |Key { id, room, purpose, program, .. }: &Key| {
            let [name, program] = [creator, *program].map(|account| self.name_of(account));
            let effect = match purpose.as_str() {
                "calendar" => "It has stopped working, so create another.",
                _ => "It keeps working, so replace it if they may still have it.",
            };
            (*room, format!("{name} {what}, and has created the {purpose} key {id} of {program}. {effect}"))
        };
        for (room, line) in Vec::from_iter(keys.map(describe)) {
            self.tell_owner(entry, room, line);
        }
    }

    pub(super) fn tell_owner(&mut self, entry: Applying, room: u64, line: String) {
        if !self.rooms.has_ended(room) {
            self.paging.rosters.entry(room).or_default();
            self.tell_room(entry, room, line);
        }
    }

    pub(super) fn revoke_keys_of(&mut self, entry: Applying, program: u64) {
        self.tell_rooms_of_keys(entry, program, "was deleted, so its keys are revoked");
        for key in self.keys.iter_mut().filter(|key| key.program == program) {
            key.revoked = key.revoked.min(entry.id);
        }
    }

    pub(super) fn list_keys(&self, me: u64, name: &str, with_readings: bool, now: u64) -> OrRefused<Vec<String>> {
        let room = self.managed_room(me, name, now)?;
        let mut lines = Vec::new();
        for key @ Key { id, purpose, .. } in self.keys_at(now).filter(|key| key.room == room) {
            let [program, creator] = [key.program, key.creator].map(|account| self.name_of(account));
            let created = format_time(self.time_of(*id));
            let used = key.used.at(now).map_or("-".to_owned(), format_time);
            lines.push(format!("integration|{id}|{purpose}|{program}|{creator}|{created}|{used}"));
            let (first, recovered) = key.readings.at(now).clone();
            if let Some(first) = first.filter(|_| with_readings) {
                lines.push(format!("reading|{id}|{first}|{}", recovered.map_or("-".to_owned(), format_time)));
            }
        }
        let count = self.keys_at(now).filter(|key| key.room == room).count();
        lines.push(format!("ok|integration|{name}|{count}"));
        Ok(lines)
    }

    pub(super) fn accept_key(&self, [purpose, room, secret]: [&str; 3], now: u64) -> OrRefused<Vec<String>> {
        let hash = sha256(secret);
        let key = self.keys_at(now).find(|key| key.hash == hash).ok_or("WRONG_PASSWORD")?;
        let own_room = self.rooms.name(key.room);
        let is_suspended = |account| self.rooms.was_suspended(account, now..now + 1);
        let has_left = is_suspended(key.creator) || self.accounts[&key.creator].deleted <= now;
        if key.purpose == "calendar" && has_left && !is_suspended(key.program) {
            return Err("WRONG_PASSWORD");
        }
        if key.purpose != purpose || !["", own_room].contains(&room) || is_suspended(key.program) {
            return Err("FORBIDDEN");
        }
        Ok(vec![format!("ok|key|{}|{own_room}|{}", key.id, self.name_of(key.program))])
    }
}
