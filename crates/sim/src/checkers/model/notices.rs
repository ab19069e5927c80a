//! What a room must be told when its paging breaks, and the changes of accounts that break it.

use super::paging::Applying;
use super::{Account, Model};

/// The sender of notices.
pub const PAGER: &str = "@pager";
const LINES_MAX: usize = 20;

/// What an account has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    Membership,
    Access,
    Device,
    Phone,
    PhonesByReset,
    Password,
    Ticket,
}

/// What a room has yet to be told.
#[derive(Debug, Default)]
pub struct Notice {
    /// The id of the entry that caused the first line.
    pub since: u64,
    lines: Vec<String>,
    omitted: usize,
}

impl Model {
    pub(super) fn tell_room(&mut self, entry: Applying, room: u64, line: String) {
        let notice = self.paging.notices.entry(room).or_insert(Notice { since: entry.id, ..Notice::default() });
        if notice.lines.contains(&line) {
            return;
        }
        if notice.lines.len() < LINES_MAX {
            notice.lines.push(line);
        } else {
            notice.omitted += 1;
        }
    }

    /// Queues a line in place of an equal one, so that the last line about a setting is true.
    pub(super) fn tell_of_change(&mut self, entry: Applying, room: u64, line: String) {
        if let Some(notice) = self.paging.notices.get_mut(&room) {
            notice.lines.retain(|queued| *queued != line);
        }
        self.tell_room(entry, room, line);
    }

    pub(super) fn post_notice(&mut self, entry: Applying, room: u64, last_lines: Vec<String>) {
        let Notice { mut lines, omitted, .. } = self.paging.notices.remove(&room).unwrap_or_default();
        if omitted > 0 {
            lines.push(format!("And {omitted} more."));
        }
        lines.extend(last_lines);
        if lines.is_empty() {
            return;
        }
        let text = lines.join("\u{2028}");
        let pager = self.pager_account(entry);
        self.post_alert(entry, pager, room, &text);
        self.paging.events.push((entry.id, format!("notice|{text}")));
        self.count("notices");
    }

    /// Returns the sender of notices, which is an account that has never lived.
    pub(super) fn pager_account(&mut self, entry: Applying) -> u64 {
        let id = *self.rooms.pager.get_or_insert(entry.id);
        self.accounts.entry(id).or_insert_with(|| Account { name: PAGER.to_owned(), ..Account::default() });
        id
    }

    pub(super) fn register_monitor(&mut self, room: u64, account: u64) {
        self.paging.monitors.entry((room, account)).or_default();
    }

    /// Reports a loss in all rooms of the account.
    pub(super) fn report_loss(&mut self, entry: Applying, account: u64, loss: Loss) {
        for room in Vec::from_iter(self.paging.rosters.keys().copied()) {
            self.report_loss_in(entry, room, account, loss);
        }
    }

    pub(super) fn report_loss_in(&mut self, entry: Applying, room: u64, account: u64, loss: Loss) {
        if !self.paging.rosters.contains_key(&room) || !self.rooms.member_ids(room).any(|member| member == account) {
            return;
        }
        self.tell_of_loss(entry, room, account, loss);
        if matches!(loss, Loss::Membership | Loss::Access) {
            self.depart(entry, room, account);
        }
    }

    fn tell_of_loss(&mut self, entry: Applying, room: u64, account: u64, loss: Loss) {
        let name = self.name_of(account).to_owned();
        let roster = self.paging.roster(room);
        let is_scheduled = roster.rotation.contains(&account)
            || roster.overrides.iter().any(|one| one.account == account && one.until > entry.time)
            || roster.has_target(account) && !matches!(loss, Loss::Membership | Loss::Access);
        let for_person = match loss {
            Loss::Membership => Some("has left the room, and is skipped in the on-call order"),
            Loss::Access => Some("is suspended, and is skipped in the on-call order"),
            Loss::Device => Some(
                "is in the on-call order, but has no device with notifications any more, so Web Push cannot page them",
            ),
            Loss::Phone => Some("is in the on-call order, but has removed their last phone"),
            Loss::PhonesByReset => {
                Some("had their password reset, so their phones are disabled until they add them again")
            }
            Loss::Password | Loss::Ticket => None,
        };
        if let Some(text) =
            for_person.filter(|_| is_scheduled || loss == Loss::PhonesByReset && roster.rotation.is_empty())
        {
            self.tell_room(entry, room, format!("{name} {text}."));
            self.count("losses_of_people");
        }
        let Some(has_lost_ticket) = self.paging.monitors.get_mut(&(room, account)) else { return };
        let for_monitor = match loss {
            Loss::Membership => "has left the room, so its alerts",
            Loss::Access => "is suspended, so its alerts",
            Loss::Password => "has a new password, so alerts with its old password or tickets",
            // This is said once a day, and no world lasts that long.
            Loss::Ticket if !*has_lost_ticket => "has lost a ticket, so alerts with that ticket",
            Loss::Ticket | Loss::Device | Loss::Phone | Loss::PhonesByReset => return,
        };
        *has_lost_ticket |= loss == Loss::Ticket;
        self.tell_room(entry, room, format!("{name} {for_monitor} are refused and page nobody."));
        self.count("losses_of_monitors");
    }

    pub(super) fn suspend(&mut self, entry: Applying, account: u64) {
        if !self.rooms.is_suspended(account) {
            self.rooms.suspend(entry.id, account);
            self.revoke_links_of(entry.id, account);
            self.tell_rooms_of_keys(entry, account, "is suspended, so its keys are refused");
            self.report_loss(entry, account, Loss::Access);
            self.revoke_used_invitations(entry, account, "is suspended");
            self.tell_of_created_keys(entry, account, "is suspended");
            self.count("suspensions");
        }
    }
}
