//! What an account chooses for itself: its profile, its blocks and its notification levels.

use std::collections::BTreeSet;

use super::{Expected, Model, OrRefused};

const RESETS_MAX: usize = 10;

/// The settings of an account.
#[derive(Clone, Debug, Default)]
pub struct Profile {
    pub display_name: String,
    pub is_admin: bool,
    pub is_bot: bool,
    pub has_logged_in: bool,
    /// Whether a pause is set. Terminals pause for longer than a world lasts.
    pub is_paused: bool,
    pub quiet_hours: String,
    /// The end and the text of the status, as they were typed, or nothing.
    pub status: String,
    /// The picture in base64, or nothing.
    pub picture: String,
    /// The names of those who have reset the password, oldest first.
    pub resets: Vec<String>,
    pub blocked: BTreeSet<u64>,
}

impl Model {
    pub fn is_admin(&self, account: u64) -> bool {
        self.accounts[&account].profile.now().is_admin
    }

    pub(super) fn profile_mut(&mut self, index: u64, account: u64) -> &mut Profile {
        self.accounts.get_mut(&account).expect("an account").profile.change(index)
    }

    pub(super) fn set_profile(&mut self, index: u64, me: u64, args: &str) -> Expected {
        let (setting, value) = args.split_once('|').expect("a setting and a value");
        let profile = self.profile_mut(index, me);
        match setting {
            "name" => value.clone_into(&mut profile.display_name),
            "pause" => profile.is_paused = !value.is_empty(),
            "quiet" => value.clone_into(&mut profile.quiet_hours),
            "status" => value.clone_into(&mut profile.status),
            _ => panic!("terminals do not set {setting}"),
        }
        let name = self.name_of(me);
        self.notify(index, format!("{name}|profile|{name}|{setting}"));
        Expected::Noted
    }

    pub(super) fn set_picture(&mut self, index: u64, me: u64, args: &str) -> OrRefused<Expected> {
        let (name, picture) = args.split_once('|').expect("a name and a picture");
        if name != self.name_of(me) && !(picture.is_empty() && self.is_admin(me)) {
            return Err("FORBIDDEN");
        }
        let owner = self.living_account(name)?;
        picture.clone_into(&mut self.profile_mut(index, owner).picture);
        self.notify(index, format!("{name}|profile|{}|picture", self.name_of(me)));
        Ok(Expected::Noted)
    }

    pub(super) fn record_reset(&mut self, index: u64, account: u64, by: String) {
        let resets = &mut self.profile_mut(index, account).resets;
        resets.push(by);
        if resets.len() > RESETS_MAX {
            resets.remove(0);
        }
    }

    /// Returns whether an account takes direct messages from a sender.
    pub(super) fn accepts_from(&self, recipient: u64, sender: u64) -> bool {
        !self.rooms.is_suspended(recipient)
            && !self.is_program(recipient)
            && !self.accounts[&recipient].profile.now().blocked.contains(&sender)
    }

    pub(super) fn set_blocked(&mut self, index: u64, me: u64, name: &str, blocks: bool) -> OrRefused<Expected> {
        let other = self.living_account(name)?;
        let blocked = &mut self.profile_mut(index, me).blocked;
        blocked.remove(&other);
        blocked.extend(blocks.then_some(other));
        Ok(Expected::Noted)
    }

    /// Applies the form of `unblock` that also covers the deleted accounts of that name.
    pub(super) fn unblock_deleted(&mut self, index: u64, me: u64, name: &str) -> OrRefused<Expected> {
        let named = self.accounts_named(name);
        let removed = self.profile_mut(index, me).blocked.extract_if(.., |other| named.contains(other)).count();
        if removed == 0 {
            self.living_account(name)?;
        }
        Ok(Expected::Noted)
    }

    pub(super) fn set_level(&self, me: u64, args: &str) -> OrRefused<Expected> {
        let (room, level) = args.split_once('|').expect("a room and a level");
        let is_group = self.is_group(self.room_of_member(me, room)?, u64::MAX);
        let default = if is_group { "all" } else { "mentioned" };
        Ok(Expected::Level(if level == "default" { default } else { level }.to_owned()))
    }
}
