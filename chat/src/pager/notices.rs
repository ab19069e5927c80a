//! Tells a room when its paging breaks or changes.
//!
//! One entry can concern many rooms, but stores at most one message. So a rule only queues a line in each room, and the leader then writes
//! the entry that posts the room's lines as a message from `@pager`. Every client shows that, also to members who come back later.

use super::schedule::target_setting::is_target;
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::{MENTIONS_MAX, MONITORS_MAX, NOTICE_LINES_MAX};
use crate::storage::{Account, Storage, Subscribed};
use crate::types::pager::{Duty, PagingCondition, PendingNotice, PersonalNotice};
use crate::types::{AccountId, Fact, MessageId, Name, Principal, Room, RoomMember, Text};

/// A program that logs in by password may take a ticket and drop it on every run, so [`Loss::Ticket`] is reported only this often.
const TICKET_NOTICE_MILLIS: u64 = 24 * 60 * 60 * 1_000;

/// What an account has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// Its membership of the room.
    Membership,
    /// Its access, by a suspension.
    Access,
    /// Its last Web Push subscription.
    Device,
    /// Its last phone, which it has removed.
    Phone,
    /// All its phones, by a reset of its password.
    PhonesByReset,
    /// Its old password, and with it all tickets.
    Password,
    /// Its last ticket, or one that it did not revoke itself.
    Ticket,
}

impl Loss {
    /// Describes what the loss means for a person in the schedule.
    fn for_person(self) -> Option<&'static str> {
        match self {
            Self::Membership => Some("has left the room, and is skipped in the on-call order"),
            Self::Access => Some("is suspended, and is skipped in the on-call order"),
            Self::Device => Some(
                "is in the on-call order, but has no device with notifications any more, so Web Push cannot page them",
            ),
            Self::Phone => Some("is in the on-call order, but has removed their last phone"),
            Self::PhonesByReset => {
                Some("had their password reset, so their phones are disabled until they add them again")
            }
            Self::Password | Self::Ticket => None,
        }
    }

    /// Describes what the loss means for an account that sends alerts.
    fn for_monitor(self) -> Option<&'static str> {
        match self {
            Self::Membership => Some("has left the room, so its alerts are refused and page nobody"),
            Self::Access => Some("is suspended, so its alerts are refused and page nobody"),
            Self::Password => {
                Some("has a new password, so alerts with its old password or tickets are refused and page nobody")
            }
            Self::Ticket => Some("has lost a ticket, so alerts with that ticket are refused and page nobody"),
            Self::Device | Self::Phone | Self::PhonesByReset => None,
        }
    }
}

/// Returns whether a member is taken for a program. `account create` makes a program decline to inherit its rooms. A person can do that
/// too, but a program has no phone and no Web Push subscription.
pub(crate) fn is_program<S: Storage>(storage: &S, room: AccountId, account: AccountId) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::PagerNotices)
        && storage.member_record(room, account)?.declines
        && !storage.contacts(account)?.has_phone()
        && storage.subscriptions(Subscribed::Account(account))?.is_empty())
}

/// Remembers that an account sends alerts to a room.
pub(super) fn register_monitor<S: Storage>(
    storage: &mut S,
    room: AccountId,
    account: AccountId,
) -> Result<(), S::Error> {
    let mut condition = storage.paging_condition(room)?;
    if !storage.has_feature(Feature::PagerNotices) || condition.monitors.iter().any(|(known, _)| *known == account) {
        return Ok(());
    }
    if condition.monitors.len() >= MONITORS_MAX {
        condition.monitors.remove(0);
    }
    condition.monitors.push((account, Millis(0)));
    storage.set_paging_condition(room, &condition)
}

impl ApplyContext<'_> {
    /// Queues a line for the room's next notice.
    pub(crate) fn tell_room<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        line: String,
        mentions: impl IntoIterator<Item = AccountId>,
    ) -> Result<(), S::Error> {
        let condition = storage.paging_condition(room)?;
        self.queue_line(storage, room, condition, line, mentions)
    }

    /// Adds a line to the room's `condition` and stores that, unless it has the line already.
    fn queue_line<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        mut condition: PagingCondition,
        line: String,
        mentions: impl IntoIterator<Item = AccountId>,
    ) -> Result<(), S::Error> {
        let notice = &mut condition.notice;
        if !storage.has_feature(Feature::PagerNotices) || notice.lines.contains(&line) {
            return Ok(());
        }
        if notice.lines.len() < NOTICE_LINES_MAX {
            notice.lines.push(line);
        } else {
            notice.omitted += 1;
        }
        for account in mentions {
            if !notice.mentions.contains(&account) && notice.mentions.len() < MENTIONS_MAX {
                notice.mentions.push(account);
            }
        }
        self.announce_timer(room, 0);
        storage.set_paging_condition(room, &condition)
    }

    /// Queues a line about a change. It replaces an equal line, because a change can be undone and repeated, and the last line must be true.
    pub(super) fn tell_of_change<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        line: String,
        mention: Option<AccountId>,
    ) -> Result<(), S::Error> {
        let mut condition = storage.paging_condition(room)?;
        condition.notice.lines.retain(|queued| *queued != line);
        self.queue_line(storage, room, condition, line, mention)
    }

    /// Reports a loss in all rooms whose paging depends on the account.
    pub(super) fn report_loss<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
        loss: Loss,
    ) -> Result<(), S::Error> {
        if storage.has_feature(Feature::PagerNotices) {
            for (room, member) in storage.rooms_of(account, usize::MAX)? {
                self.report_loss_in(storage, room, &member, loss)?;
            }
        }
        Ok(())
    }

    /// Reports a loss in one room, if the member is in its schedule or sends it alerts.
    pub(super) fn report_loss_in<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        member: &RoomMember,
        loss: Loss,
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::PagerNotices) {
            return Ok(());
        }
        let Some(paging) = storage.room_paging(room)? else { return Ok(()) };
        let account = member.account;
        let is_scheduled = paging.schedules(account, self.time);
        // Without a rotation, every member is paged.
        let is_paged = is_scheduled || loss == Loss::PhonesByReset && paging.rotation.is_empty();
        // The leader announces which targets are skipped.
        let is_paged =
            is_paged || !matches!(loss, Loss::Membership | Loss::Access) && is_target(storage, room, account)?;
        let mut consequences = Vec::from_iter(loss.for_person().filter(|_| is_paged));
        if let Some(consequence) = loss.for_monitor() {
            if !is_scheduled && is_program(storage, room, account)? {
                register_monitor(storage, room, account)?;
            }
            if self.claim_monitor_notice(storage, room, account, loss)? {
                consequences.push(consequence);
            }
        }
        for consequence in consequences {
            let owner = storage.room(room)?.and_then(|room| room.owner);
            self.tell_room(
                storage,
                room,
                format!("{} {consequence}.", member.name),
                owner.into_iter().chain([account]),
            )?;
        }
        Ok(())
    }

    /// Returns whether the account is one of the room's monitors and a notice of its loss is due, and records that notice.
    fn claim_monitor_notice<S: Storage>(
        &self,
        storage: &mut S,
        room: AccountId,
        account: AccountId,
        loss: Loss,
    ) -> Result<bool, S::Error> {
        let mut condition = storage.paging_condition(room)?;
        let Some((_, told)) = condition.monitors.iter_mut().find(|(known, _)| *known == account) else {
            return Ok(false);
        };
        if loss == Loss::Ticket {
            if *told != Millis(0) && self.time.0.abs_diff(told.0) < TICKET_NOTICE_MILLIS {
                return Ok(false);
            }
            *told = self.time;
            storage.set_paging_condition(room, &condition)?;
        }
        Ok(true)
    }

    /// Posts the lines that are queued for a room, followed by `last_lines`, if there are any. The message also mentions those who
    /// are `concerned`, and reaches them as it does the person on call.
    pub(super) fn post_notice<S: Storage>(
        &mut self,
        storage: &mut S,
        room: Room,
        last_lines: Vec<String>,
        mention: Option<AccountId>,
        concerned: &[AccountId],
    ) -> Result<(), S::Error> {
        let mut condition = storage.paging_condition(room.id)?;
        let PendingNotice { mut lines, omitted, mut mentions } = std::mem::take(&mut condition.notice);
        if lines.is_empty() && last_lines.is_empty() {
            return Ok(());
        }
        storage.set_paging_condition(room.id, &condition)?;
        if omitted > 0 {
            lines.push(format!("And {omitted} more."));
        }
        lines.extend(last_lines);
        if let Some(account) = mention.filter(|account| !mentions.contains(account)) {
            mentions.truncate(MENTIONS_MAX - 1);
            mentions.push(account);
        }
        self.add_personal_notices(storage, room.id, concerned, &mut mentions)?;
        let duty = storage.duty(room.id)?;
        if let Some(account) = duty.on_call.filter(|account| mentions.contains(account)) {
            let notice = MessageId(self.index);
            let has_phone = storage.contacts(account)?.phones().next().is_some();
            let forwarded = if has_phone { duty.forwarded } else { notice };
            storage.set_duty(room.id, &Duty { notice, forwarded, ..duty })?;
        }
        let mut facts = Vec::new();
        for account in mentions {
            if storage.member(room.id, account)?.is_some() {
                facts.push(Fact::Mentioned(account));
            }
        }
        let pager = self.pager(storage)?;
        self.store_room_message(storage, &pager, room, &Text::from_stored(&lines.join("\u{2028}")), facts)
    }

    /// Adds these accounts to the `mentions` of this entry's notice, and records that it is yet to be sent to their phones.
    fn add_personal_notices<S: Storage>(
        &self,
        storage: &mut S,
        room: AccountId,
        accounts: &[AccountId],
        mentions: &mut Vec<AccountId>,
    ) -> Result<(), S::Error> {
        if accounts.is_empty() {
            return Ok(());
        }
        let mut duty = storage.duty(room)?;
        let notices = &mut duty.announced.notices;
        for &account in accounts {
            if !mentions.contains(&account) && mentions.len() < MENTIONS_MAX {
                mentions.push(account);
            }
            if duty.on_call != Some(account) {
                notices.retain(|notice| notice.account != account);
                let is_forwarded = storage.contacts(account)?.phones().next().is_none();
                notices.push(PersonalNotice { account, id: MessageId(self.index), is_forwarded });
            }
        }
        notices.drain(..notices.len().saturating_sub(MENTIONS_MAX));
        storage.set_duty(room, &duty)
    }

    /// Returns the sender of the cluster's own messages. It is stored as a deleted account, which can be neither listed nor used.
    pub(super) fn pager<S: Storage>(&self, storage: &mut S) -> Result<Principal, S::Error> {
        let name = Name::pager();
        if let Some(id) = storage.first_account_named(&name)? {
            return Ok(Principal { name, id });
        }
        let account = Account { id: AccountId(self.index), name, password: None };
        storage.insert_account(&account)?;
        storage.remove_account(&account)?;
        Ok(Principal { name: account.name, id: account.id })
    }
}
