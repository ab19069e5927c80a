//! The powers of admins and of the owners of rooms.

use super::{Applying, Expected, Model, NEVER, OrRefused, number};

impl Model {
    pub(super) fn admin_request(&mut self, entry: Applying, me: u64, args: &str) -> OrRefused<Expected> {
        if !self.is_admin(me) {
            return Err("FORBIDDEN");
        }
        match args.split('|').collect::<Vec<_>>()[..] {
            ["invite", lifetime, uses, rooms, _, hash] => return self.invite(entry, me, [lifetime, uses, rooms, hash]),
            [kind @ ("reset" | "welcome"), name, _, hash] => return self.offer_reset(entry, me, [kind, name, hash]),
            ["revoke", link] => self.revoke_link(entry.id, number(link))?,
            ["suspend", name] => self.suspend(entry, self.managed_account(name)?),
            ["resume", name] => self.resume(entry, self.managed_account(name)?),
            ["erase", id] => {
                let message = self.rooms.message(number(id)).filter(|message| self.rooms.has_message(message.id));
                message.filter(|message| self.rooms.can_see(me, message.room, NEVER - 1)).ok_or("NO_SUCH_MESSAGE")?;
                self.rooms.erase(entry.id, number(id));
                self.tally("erased_by_admins");
            }
            ["owner", room, name] => {
                self.visible_room(me, room)?;
                self.appoint_owner(entry.id, room, name)?;
            }
            _ => panic!("terminals do not send admin|{args}"),
        }
        Ok(Expected::Noted)
    }

    /// Returns the account with this name, unless it is an admin.
    pub(super) fn managed_account(&self, name: &str) -> OrRefused<u64> {
        let account = self.living_account(name)?;
        if self.is_admin(account) { Err("FORBIDDEN") } else { Ok(account) }
    }

    pub(super) fn set_archived(&mut self, me: u64, name: &str, archives: bool) -> OrRefused<Expected> {
        let room = self.rooms.living(name).ok_or("NO_SUCH_ROOM")?;
        if self.rooms.owner(room) != Some(me) && !self.is_admin(me) {
            return Err("FORBIDDEN");
        }
        self.visible_room(me, name)?;
        let pages = !self.paging.roster(room).rotation.is_empty()
            || self.paging.unresolved(room).next().is_some()
            || self.paging.jobs(room).next().is_some()
            || self.keys_at(u64::MAX - 1).any(|key| key.room == room && key.purpose == "page");
        if archives && pages {
            return Err("BAD_REQUEST");
        }
        self.rooms.is_archived.insert(room, archives);
        Ok(Expected::Noted)
    }

    pub(super) fn visible_room(&self, admin: u64, name: &str) -> OrRefused<u64> {
        self.rooms.living(name).filter(|room| self.rooms.can_see(admin, *room, NEVER - 1)).ok_or("NO_SUCH_ROOM")
    }

    pub(super) fn appoint_owner(&mut self, index: u64, room: &str, name: &str) -> OrRefused<Expected> {
        let owner = self.living_account(name)?;
        self.rooms.set_owner(index, self.room_of_member(owner, room)?, Some(owner));
        self.tally("appointed_owners");
        Ok(Expected::RoomSet)
    }

    pub(super) fn owned_room(&self, me: u64, name: &str) -> OrRefused<u64> {
        let room = self.room_of_member(me, name)?;
        if self.rooms.owner(room) == Some(me) { Ok(room) } else { Err("FORBIDDEN") }
    }
}
