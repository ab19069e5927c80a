//! The operator's changes to accounts and rooms, and the erasing of messages for everybody.

use plainsong_consensus::Index;

use super::links::Link;
use super::{Applying, Expected, Model, NEVER, OrRefused, number};

/// The name under which the operator appears in events.
pub const OPERATOR: &str = "@operator";
/// The number of the operator's idempotency keys that are remembered.
const KEYS_MAX: usize = 64;

impl Model {
    pub(super) fn operator_request(&mut self, entry: Applying, request: &str) -> OrRefused<Expected> {
        let Some((key, request)) = request.strip_prefix('@').and_then(|keyed| keyed.split_once('|')) else {
            return self.operator_change(entry, request);
        };
        if let Some((_, first)) = self.operator_keys.iter().rev().take(KEYS_MAX).find(|(known, _)| known == key) {
            return Ok(first.clone());
        }
        let outcome = self.operator_change(entry, request)?;
        if outcome != Expected::Unfinished {
            self.operator_keys.push((key.to_owned(), outcome.clone()));
        }
        Ok(outcome)
    }

    fn operator_change(&mut self, entry: Applying, request: &str) -> OrRefused<Expected> {
        let index = entry.id;
        match request.split('|').collect::<Vec<_>>()[..] {
            ["import", import, record, ref step @ ..] => return self.import(entry, import, number(record), step),
            ["8", ids] => return self.erase_listed(index, ids),
            ["erase", of, ids] => return Ok(self.erase_batch(index, of, ids)),
            ["4", name] => return self.close_account(entry, name),
            ["13", name, password] => return self.reset_password(entry, name, password),
            ["20", room, "owner", name] => return self.give_room(index, room, name),
            ["21", room] => return Ok(self.rooms.end(index, self.rooms.living(room).ok_or("NO_SUCH_ROOM")?)),
            ["suspend", name] => self.suspend(entry, self.living_account(name)?),
            ["resume", name] => self.resume(entry, self.living_account(name)?),
            ["role", name, role] => self.set_role(index, self.living_account(name)?, role == "admin"),
            _ => panic!("the operator does not send {request}"),
        }
        Ok(Expected::Noted)
    }

    fn close_account(&mut self, entry: Applying, name: &str) -> OrRefused<Expected> {
        let outcome = self.delete(entry, name, self.living_account(name)?);
        if outcome == Expected::Deleted {
            self.reserved_names.insert(name.to_owned());
            self.tally("closed_accounts");
        }
        Ok(outcome)
    }

    fn reset_password(&mut self, entry: Applying, name: &str, password: &str) -> OrRefused<Expected> {
        let account = self.living_account(name)?;
        self.revoke_links_of(entry.id, account);
        self.disable_phones(entry, account);
        self.record_reset(entry.id, account, OPERATOR.to_owned());
        Ok(self.set_password(entry, account, password))
    }

    fn give_room(&mut self, index: u64, room: &str, name: &str) -> OrRefused<Expected> {
        let id = self.rooms.living(room).ok_or("NO_SUCH_ROOM")?;
        if self.rooms.member_ids(id).next().is_none() {
            self.rooms.enter(index, self.living_account(name)?, id);
        }
        self.appoint_owner(index, room, name)
    }

    pub(super) fn set_role(&mut self, index: u64, account: u64, is_admin: bool) {
        if self.is_admin(account) != is_admin {
            self.profile_mut(index, account).is_admin = is_admin;
            self.revoke_links_of(index, account);
            self.revoke_links(index, Link::is_for_first_admin);
            self.notify(index, format!("{}|profile|{OPERATOR}|role", self.name_of(account)));
        }
    }

    /// Returns the accounts whose mailboxes hold a direct message, each with the other side of the chat.
    fn holders(&self, id: u64) -> Vec<(u64, u64)> {
        let Some((to, mail)) = self.mail(id) else { return Vec::new() };
        let mut sides = vec![(to, mail.from), (mail.from, to)];
        sides.dedup();
        sides.retain(|(account, _)| !self.is_deleted(*account) && self.is_visible_to(*account, id));
        sides
    }

    fn is_stored(&self, id: u64) -> bool {
        self.rooms.has_message(id) || !self.holders(id).is_empty()
    }

    fn erase_listed(&mut self, index: u64, ids: &str) -> OrRefused<Expected> {
        let ids: Vec<u64> = ids.split(',').map(number).collect();
        if !ids.iter().all(|id| self.is_stored(*id)) {
            return Err("NO_SUCH_MESSAGE");
        }
        Ok(self.erase_everywhere(index, &ids))
    }

    /// Erases those of the messages that are in the room `of`, or were sent by an account of that name.
    fn erase_batch(&mut self, index: u64, of: &str, ids: &str) -> Expected {
        let belongs = |id: &u64| match self.rooms.message(*id) {
            Some(message) => self.rooms.name(message.room) == of || self.name_of(message.from) == of,
            None => self.mail(*id).is_some_and(|(_, mail)| self.name_of(mail.from) == of),
        };
        let ids: Vec<u64> = ids.split(',').map(number).filter(|id| self.is_stored(*id)).filter(belongs).collect();
        self.erase_everywhere(index, &ids)
    }

    fn erase_everywhere(&mut self, index: u64, ids: &[u64]) -> Expected {
        for &id in ids {
            if let Some(message) = self.rooms.message(id) {
                self.notify(index, format!("{}|erased|{OPERATOR}|{id}", self.rooms.name(message.room)));
                self.rooms.expire(index, id);
            }
            for (account, other) in self.holders(id) {
                self.notify(index, format!("{}|erased|{OPERATOR}|{id}", self.name_of(other)));
                self.erase_from_mailbox(index, account, id);
            }
            self.tally("erased_by_the_operator");
        }
        Expected::Erased(ids.len() as u64)
    }

    /// Returns the messages that erasing a room's history, or everything that the newest account of a name has sent, must find.
    pub fn erasable(&self, of: &str, at: Index) -> Vec<u64> {
        let now = self.id_at(at);
        if of.starts_with('#') {
            return self.rooms.past(of, now).map(|message| message.id).collect();
        }
        let sender = self.accounts_named(of).into_iter().rfind(|id| *id <= now).unwrap_or(NEVER);
        let in_rooms = self.rooms.names().into_iter().flat_map(|room| self.rooms.past(room, now));
        let mut ids: Vec<u64> = in_rooms.filter(|message| message.from == sender).map(|message| message.id).collect();
        for recipient in self.accounts.keys().filter(|account| **account != sender) {
            ids.extend(self.received(*recipient, at).filter(|mail| mail.from == sender).map(|mail| mail.id));
        }
        ids.sort_unstable();
        ids
    }
}
