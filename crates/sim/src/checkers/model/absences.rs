//! Absences and swaps.

use super::calendar::{format_minute, parse_time};
use super::roster::{Period, parse_duration};
use super::{Applying, Expected, Model, OrRefused, number};

const ABSENCES_MAX: usize = 10;

/// Parses a start, which may be empty, and a duration.
pub(super) fn parse_period(entry: Applying, account: u64, from: &str, duration: &str) -> Period {
    let from = if from.is_empty() { entry.time } else { parse_time(from) };
    Period { id: entry.id, account, from, until: from + parse_duration(duration) }
}

impl Model {
    /// Returns the ids of an account's absences.
    pub fn absence_ids(&self, account: u64) -> Vec<u64> {
        self.paging.absences.iter().filter(|one| one.account == account).map(|one| one.id).collect()
    }

    fn is_scheduled(&self, entry: Applying, room: u64, account: u64) -> bool {
        let roster = self.paging.roster(room);
        let is_member = !self.rooms.has_ended(room) && self.rooms.member_ids(room).any(|member| member == account);
        let has_override = roster.overrides.iter().any(|one| one.account == account && one.until > entry.time);
        is_member && (roster.rotation.contains(&account) || has_override || roster.has_target(account))
    }

    /// Returns the account for which `author` may add an absence.
    fn absentee(&self, entry: Applying, author: u64, name: &str) -> OrRefused<u64> {
        if name == self.name_of(author) {
            return Ok(author);
        }
        if !self.is_admin(author) {
            return Err("FORBIDDEN");
        }
        let account = self.living_account(name)?;
        let is_scheduled = self.paging.rosters.keys().any(|room| {
            let is_member = || self.rooms.member_ids(*room).any(|member| member == account);
            self.is_scheduled(entry, *room, account) || self.people_of_targets(*room).contains(&account) && is_member()
        });
        if is_scheduled { Ok(account) } else { Err("NOT_A_MEMBER") }
    }

    pub(super) fn change_absences(&mut self, entry: Applying, author: u64, fields: &[&str]) -> OrRefused<Expected> {
        let (me, fields) = match fields {
            ["for", name, rest @ ..] => (self.absentee(entry, author, name)?, rest),
            _ => (author, fields),
        };
        let by = if me == author { String::new() } else { format!(", as entered by {}", self.name_of(author)) };
        let is_full = self.absence_ids(me).len() >= ABSENCES_MAX;
        let all = &mut self.paging.absences;
        let (changed, verb, outcome) = if fields[0] == "remove" {
            let position = all.iter().position(|one| one.account == me && one.id == number(fields[1]));
            (all.remove(position.ok_or("BAD_REQUEST")?), "is no longer absent", Expected::Noted)
        } else {
            let added = Some(parse_period(entry, me, fields[0], fields[1])).filter(|one| one.until > entry.time);
            let added = added.ok_or("BAD_REQUEST")?;
            if is_full {
                all.remove(all.iter().position(|one| one.account == me && one.until <= entry.time).ok_or("TOO_MANY")?);
            }
            all.push(added.clone());
            (added, "is absent", Expected::Counted(entry.id))
        };
        let line = format!(
            "{} {verb} from {} until {}{by}.",
            self.name_of(me),
            format_minute(changed.from),
            format_minute(changed.until)
        );
        for room in Vec::from_iter(self.paging.rosters.keys().copied()) {
            let roster = self.paging.roster(room).clone();
            let is_member = !self.rooms.has_ended(room) && self.rooms.member_ids(room).any(|member| member == me);
            if self.is_scheduled(entry, room, me) {
                self.tell_of_change(entry, room, line.clone());
                self.count("absences");
            }
            if is_member && roster.accounts().any(|account| account == me) {
                self.review(entry, room);
            } else if is_member && self.people_of_targets(room).contains(&me) {
                self.duty_mut(entry, room).handoff_version = entry.id;
            }
            self.store_roster(entry, room, roster);
        }
        Ok(outcome)
    }

    /// Returns the id of the newest override or swap of a room.
    pub fn newest_entry(&self, room: &str) -> Option<u64> {
        Some(self.paging.roster(self.rooms.living(room)?).overrides.last()?.id).filter(|id| *id > 0)
    }

    pub(super) fn remove_entry(&mut self, entry: Applying, me: u64, room: &str, id: u64) -> OrRefused<Expected> {
        let room = self.room_of_member(me, room)?;
        let mut roster = self.paging.roster(room).clone();
        let deed = match Vec::from_iter(
            roster.overrides.extract_if(.., |one| one.id == id).map(|one| self.name_of(one.account)),
        )[..]
        {
            [name] => format!("removed an override of {name}"),
            [first, second] => format!("removed a swap of {first} and {second}"),
            _ => return Err("BAD_REQUEST"),
        };
        self.announce_schedule(entry, room, me, &deed);
        Ok(self.store_roster(entry, room, roster))
    }

    pub(super) fn swap(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.room_of_member(me, fields[0])?;
        let mut added = Vec::new();
        for shift in fields[1..].chunks(3) {
            let account = self.named_member(fields[0], shift[0])?;
            if self.rooms.is_suspended(account) {
                return Err("FORBIDDEN");
            }
            added.push(parse_period(entry, account, shift[1], shift[2]));
        }
        if added.iter().any(|one| one.until <= entry.time) {
            return Err("BAD_REQUEST");
        }
        let mut roster = self.paging.roster(room).clone();
        roster.overrides.extend(added);
        self.announce_schedule(entry, room, me, &format!("swapped shifts of {} and {}", fields[1], fields[4]));
        self.count("swaps");
        Ok(self.store_roster(entry, room, roster))
    }
}
