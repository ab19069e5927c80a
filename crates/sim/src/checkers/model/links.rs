//! Invitations, reset links, welcome links and the link for the first admin. Terminals create too few of them to reach the limits on their number.

use std::collections::BTreeMap;

use super::roster::parse_duration;
use super::{Applying, Expected, Model, NEVER, OrRefused, Timeline, number};
use crate::checkers::ensure;
use crate::checkers::tickets::sha256;

/// The lifetime of a reset link, in milliseconds.
const RESET_LIFETIME: u64 = 24 * 60 * 60 * 1_000;
const WELCOME_LIFETIME: u64 = 14 * RESET_LIFETIME;
const FIRST_ADMIN_LIFETIME: u64 = RESET_LIFETIME / 24;

/// A link, which the model keeps even after it has ended.
#[derive(Debug, Default)]
pub struct Link {
    pub id: u64,
    hash: String,
    /// The admin who created it, or 0 for the operator.
    pub creator: u64,
    /// The account whose password it sets, or `None` for an invitation.
    pub resets: Option<u64>,
    pub is_welcome: bool,
    pub rooms: Vec<u64>,
    pub lifetime: u64,
    expires: u64,
    pub uses_left: Timeline<u64>,
    pub is_revoked: Timeline<bool>,
    /// The accounts that are known to have used it, each with the id at which it last did.
    users: BTreeMap<u64, u64>,
}

impl Link {
    pub fn is_for_first_admin(&self) -> bool {
        self.creator == 0
    }

    /// Returns whether the link can be used as of an id, unless it has expired.
    pub fn is_open(&self, at: u64) -> bool {
        self.uses_left.at(at) > 0 && !self.is_revoked.at(at)
    }
}

impl Model {
    pub fn link_of(&self, token: &str) -> Option<&Link> {
        let hash = sha256(token);
        self.links.iter().find(|link| link.hash == hash)
    }

    pub(super) fn invite(&mut self, entry: Applying, creator: u64, fields: [&str; 4]) -> OrRefused<Expected> {
        let [lifetime, uses, rooms, hash] = fields;
        let rooms = rooms.split_whitespace().map(|room| self.visible_room(creator, room)).collect::<OrRefused<_>>()?;
        let link = Link { creator, rooms, lifetime: parse_duration(lifetime), ..Link::default() };
        Ok(self.add_link(entry, link, number(uses), hash))
    }

    pub(super) fn offer_reset(
        &mut self,
        entry: Applying,
        creator: u64,
        [kind, name, hash]: [&str; 3],
    ) -> OrRefused<Expected> {
        let is_welcome = kind == "welcome";
        let account = self.managed_account(name)?;
        if self.rooms.is_suspended(account)
            || self.is_program(account)
            || is_welcome && !self.is_newcomer(account, entry.id)
        {
            return Err("FORBIDDEN");
        }
        self.revoke_resets_of(entry.id, account);
        let lifetime = if is_welcome { WELCOME_LIFETIME } else { RESET_LIFETIME };
        let link = Link { creator, resets: Some(account), is_welcome, lifetime, ..Link::default() };
        Ok(self.add_link(entry, link, 1, hash))
    }

    pub(super) fn offer_first_admin(&mut self, entry: Applying, hash: &str) -> OrRefused<Expected> {
        if self.has_admin() {
            return Err("FORBIDDEN");
        }
        if self.links.iter().all(|link| link.hash != hash) {
            self.revoke_links(entry.id, Link::is_for_first_admin);
            self.add_link(entry, Link { lifetime: FIRST_ADMIN_LIFETIME, ..Link::default() }, 1, hash);
        }
        Ok(Expected::Noted)
    }

    pub fn has_admin(&self) -> bool {
        self.living().any(|(_, account)| self.is_admin(account))
    }

    fn add_link(&mut self, entry: Applying, mut link: Link, uses: u64, hash: &str) -> Expected {
        *link.uses_left.change(entry.id) = uses;
        self.links.push(Link { id: entry.id, hash: hash.to_owned(), expires: entry.time + link.lifetime, ..link });
        Expected::LinkCreated(entry.id)
    }

    pub(super) fn revoke_link(&mut self, index: u64, id: u64) -> OrRefused<()> {
        self.links.iter().find(|link| link.id == id).ok_or("BAD_REQUEST")?;
        self.revoke_links(index, |link| link.id == id);
        Ok(())
    }

    pub(super) fn revoke_resets_of(&mut self, index: u64, account: u64) {
        self.revoke_links(index, |link| link.resets == Some(account));
    }

    /// Revokes the links that an account has created, and those that would reset its password.
    pub(super) fn revoke_links_of(&mut self, index: u64, account: u64) {
        self.revoke_links(index, |link| link.creator == account || link.resets == Some(account));
    }

    /// Revokes the invitations that an account has used, and tells their rooms.
    pub(super) fn revoke_used_invitations(&mut self, entry: Applying, account: u64, what: &str) {
        let mut used = Vec::from_iter(self.links.iter().filter(|link| link.users.contains_key(&account)));
        used.retain(|link| link.is_open(NEVER) && entry.time < link.expires);
        used.sort_by_key(|link| link.users[&account]);
        for (id, room) in Vec::from_iter(used.iter().flat_map(|link| link.rooms.iter().map(|room| (link.id, *room)))) {
            let name = self.name_of(account);
            self.tell_owner(
                entry,
                room,
                format!("{name} {what}, so invitation {id}, which they have used, is revoked."),
            );
        }
        self.revoke_links(entry.id, |link| link.users.contains_key(&account));
    }

    pub(super) fn revoke_links(&mut self, index: u64, is_meant: impl Fn(&Link) -> bool) {
        while let Some(link) = self.links.iter_mut().find(|link| link.is_open(NEVER) && is_meant(link)) {
            *link.is_revoked.change(index) = true;
            self.tally("revoked_links");
        }
    }

    /// Lets an existing account join the rooms of an invitation. That costs a use only if there is a room to join, so a
    /// repeat succeeds even with a link that is used up, and that therefore never counts as expired.
    pub(super) fn accept_invitation(&mut self, entry: Applying, me: u64, id: u64) -> OrRefused<Expected> {
        let is_valid = |link: &&mut Link| {
            link.resets.is_none()
                && !link.is_for_first_admin()
                && !link.is_revoked.now()
                && (entry.time < link.expires || link.uses_left.now() == 0)
        };
        let link = self.links.iter_mut().find(|link| link.id == id).filter(is_valid).ok_or("FORBIDDEN")?;
        let mut rooms = link.rooms.clone();
        rooms.retain(|room| {
            self.rooms.can_see(link.creator, *room, entry.id) && self.rooms.member_ids(*room).all(|member| member != me)
        });
        if !rooms.is_empty() {
            *link.uses_left.change(entry.id) = link.uses_left.now().checked_sub(1).ok_or("FORBIDDEN")?;
            self.tally("accepted_invitations");
        }
        for room in &rooms {
            self.rooms.enter(entry.id, me, *room);
        }
        self.record_use(entry, id, me);
        Ok(Expected::Counted(rooms.len() as u64))
    }

    /// Applies `link|name|password`.
    pub(super) fn redeem(&mut self, entry: Applying, args: &str) -> OrRefused<Expected> {
        let [id, name, password] = args.split('|').collect::<Vec<_>>()[..] else { panic!("{args} is no redemption") };
        let at = self.links.iter().position(|link| link.id == number(id) && link.is_open(NEVER)).ok_or("FORBIDDEN")?;
        let Link { creator, resets, expires, .. } = self.links[at];
        let is_for_first_admin = self.links[at].is_for_first_admin();
        if resets.is_none() {
            self.check_new_account(name, if is_for_first_admin { "" } else { entry.limits })?;
        }
        if entry.time >= expires {
            return Err("FORBIDDEN");
        }
        *self.links[at].uses_left.change(entry.id) -= 1;
        if let Some(account) = resets {
            self.record_reset(entry.id, account, self.name_of(creator).to_owned());
            self.disable_phones(entry, account);
            self.tally(if self.links[at].is_welcome { "used_welcomes" } else { "used_resets" });
            return Ok(self.set_password(entry, account, password));
        }
        self.add_account(entry.id, name, password);
        if is_for_first_admin {
            ensure!(Refusals, !self.has_admin(), "link {id} has made {name} an admin, although there is one");
            self.set_role(entry.id, entry.id, true);
            self.tally("first_admins");
            return Ok(Expected::Created(entry.id));
        }
        for room in self.links[at].rooms.clone() {
            if self.rooms.can_see(creator, room, NEVER - 1) {
                self.rooms.enter(entry.id, entry.id, room);
            }
        }
        self.record_use(entry, number(id), entry.id);
        self.tally("used_invitations");
        Ok(Expected::Created(entry.id))
    }

    fn record_use(&mut self, entry: Applying, id: u64, account: u64) {
        if let Some(link) = self.links.iter_mut().find(|link| link.id == id) {
            link.users.insert(account, entry.id);
        }
    }
}
