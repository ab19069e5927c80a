//! Tells a room who is on call, whenever that changes.
//!
//! Each entry that can change the person on call has the leader look at the room. The leader logs a [`Handoff`] if that person is not the
//! one last announced. The same entry posts the message, so it is posted exactly once.
//!
//! With [`Feature::Schedules`], the leader also logs one after each change of the schedule or of the backup, with its [`ScheduleNews`].

use std::fmt;

use super::reviews::UnannouncedChanges;
use super::{duty_records, questions, rosters, targets};
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::code::tokens;
use crate::grammar::notice_time::to_the_minute;
use crate::grammar::{notice_time, number};
use crate::limits::MENTIONS_MAX;
use crate::pager::fields::{OrEmpty, optional, read_account};
use crate::pager::incidents::cards;
use crate::storage::{Storage, Subscribed};
use crate::types::pager::{ContactMethod, Duty, Incident, LocalStart};
use crate::types::{AccountId, MessageId, Room, Text};

/// The leader's finding that another account is on call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handoff {
    /// The [`Duty::handoff_version`] that the leader has read.
    pub version: u64,
    /// The account that is on call now, if any.
    pub account: Option<AccountId>,
    /// The ways in which the cluster can page for this room.
    pub ways: Vec<PagingWay>,
    /// When the next person takes over. With `news` it is in UTC, and otherwise in the room's time zone.
    pub until: Option<LocalStart>,
    /// Why the room cannot page, or cannot page that account. It needs [`Feature::Verdicts`].
    pub warning: Option<Text>,
    /// What else has changed. It needs [`Feature::Schedules`], and makes the entry count even if the same account stays on call.
    pub news: Option<ScheduleNews>,
}

/// What the leader has found by comparing a room's schedule with the one that was last announced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleNews {
    /// The second account of the on-call order now, if any.
    pub backup: Option<AccountId>,
    /// The accounts that have gained or lost a shift, at most [`MENTIONS_MAX`].
    pub concerned: Vec<AccountId>,
    /// The lines that say so. They contain no `|`.
    pub text: Option<Text>,
}

/// The beginning of the line in which a handoff lists the unresolved incidents.
pub(crate) const OPEN_INCIDENTS: &str = "Open incidents: ";
const NO_INCIDENTS: &str = "No open incidents.";

tokens! {
    /// A way to page people that the operator has set up.
    PagingWay {
        /// `oncall.command`. Only the command knows whom it can reach.
        Command = "command",
        /// Web Push.
        Push = "push",
        /// `oncall.ntfy`.
        Ntfy = "ntfy",
        /// `oncall.pushover`.
        Pushover = "pushover",
    }
}

impl fmt::Display for Handoff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(ScheduleNews { backup, concerned, text }) = &self.news {
            let concerned: Vec<String> = concerned.iter().map(ToString::to_string).collect();
            write!(f, "{}|{}|{}|", OrEmpty(backup), concerned.join(","), OrEmpty(text))?;
        }
        let ways: Vec<&str> = self.ways.iter().map(|way| way.as_str()).collect();
        write!(f, "{}|{}|{}|{}", self.version, OrEmpty(&self.account), ways.join(","), OrEmpty(&self.until))?;
        self.warning.iter().try_for_each(|warning| write!(f, "|{warning}"))
    }
}

impl Handoff {
    /// Parses the form that `Display` prints for a handoff with news.
    pub(crate) fn read_with_news(fields: &str) -> Option<Self> {
        let [backup, concerned, text, rest] = fields.splitn(4, '|').collect::<Vec<_>>()[..] else { return None };
        let concerned: Vec<AccountId> = concerned.split_terminator(',').map(read_account).collect::<Option<_>>()?;
        let text = optional(text, |text| Text::new(text).ok())?;
        let news = ScheduleNews { backup: optional(backup, read_account)?, concerned, text };
        let handoff = Self::read(rest).filter(|_| news.concerned.len() <= MENTIONS_MAX)?;
        Some(Self { news: Some(news), ..handoff })
    }

    /// Parses the form that `Display` prints for a handoff without news.
    pub(crate) fn read(fields: &str) -> Option<Self> {
        let fields: Vec<&str> = fields.splitn(5, '|').collect();
        let [version, account, ways, until, ..] = fields[..] else { return None };
        Some(Self {
            version: number::parse(version)?,
            account: optional(account, read_account)?,
            ways: ways.split_terminator(',').map(PagingWay::from_token).collect::<Option<_>>()?,
            until: optional(until, LocalStart::parse)?,
            warning: fields.get(4).map(|text| Text::new(text)).transpose().ok()?,
            news: None,
        })
    }

    pub(crate) fn apply<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        room: Room,
    ) -> Result<(), S::Error> {
        let duty = storage.duty(room.id)?;
        let needs_change = self.version != 0 && self.news.is_none();
        if duty.handoff_version != self.version || duty.on_call == self.account && needs_change {
            return Ok(());
        }
        // With version 0, the schedule is older than format 16, and an upgrade is no handoff.
        let is_handoff = duty.on_call != self.account && self.version != 0;
        let mut lines = Vec::new();
        let mut concerned = Vec::new();
        let is_brief = storage.has_feature(Feature::ScheduleEntries);
        let mut next = Duty {
            on_call: self.account,
            handoff_version: entry.index,
            changed: duty.time_at(entry.time),
            ..duty.clone()
        };
        if is_handoff || self.news.is_none() {
            next.notice = MessageId(0);
        }
        if is_handoff {
            lines = self.describe(storage, room.id, &duty)?;
            lines.retain(|line| !is_brief || line != NO_INCIDENTS);
            lines.extend(questions::hand_over(storage, entry.index, room.id, self.account)?);
            lines.extend(self.warning.as_ref().map(|warning| format!("Warning: {warning}.")));
        }
        if let Some(news) = &self.news {
            concerned.clone_from(&news.concerned);
            let has_new_backup = duty.announced.version != 0 && duty.announced.backup != news.backup;
            if let Some(backup) = news.backup.filter(|_| is_handoff || has_new_backup)
                && let Some(name) = storage.name_of(backup)?
            {
                if !is_handoff {
                    lines.push(format!("{name} is the backup now."));
                } else if is_brief {
                    lines[0] = format!("{}, and {name} is the backup.", lines[0].trim_end_matches('.'));
                } else {
                    lines.insert(1, format!("{name} is the backup."));
                }
                concerned.insert(0, backup);
            }
            lines.splice(..0, news.text.iter().map(ToString::to_string));
            next.announced.version = entry.index;
            next.announced.backup = news.backup;
            rosters::record_as_announced(storage, room.id)?;
            targets::record_skips(storage, entry.index, room.id, entry.time)?;
            duty_records::record_handoff(storage, room.id, next.changed, self.account, news.backup)?;
        }
        storage.set_duty(room.id, &next)?;
        // The entry may come from a leader that was replaced.
        entry.announce_timer(room.id, 0);
        let changes = storage.row::<UnannouncedChanges>(room.id, &())?;
        if changes.is_some() {
            storage.remove_row::<UnannouncedChanges>(room.id, &())?;
        }
        if self.version == 0 {
            return Ok(());
        }
        let author = changes.and_then(|changes| changes.author);
        concerned.retain(|account| Some(*account) != author);
        let mention = self.account.or(room.owner).filter(|account| is_handoff && Some(*account) != author);
        entry.post_notice(storage, room, lines, mention, &concerned)
    }

    fn describe<S: Storage>(&self, storage: &S, room: AccountId, before: &Duty) -> Result<Vec<String>, S::Error> {
        let name_of = |account: Option<AccountId>| account.map_or(Ok(None), |account| storage.name_of(account));
        let incidents = describe_incidents(storage, room)?;
        let Some((account, name)) = self.account.zip(name_of(self.account)?) else {
            return Ok(vec!["Nobody is on call now, so incidents page all members.".to_owned(), incidents]);
        };
        let until =
            self.until.as_ref().map(|until| format!(" until {} {}", to_the_minute(until.local()), until.zone()));
        let previous = name_of(before.on_call)?.map(|previous| format!(", taking over from {previous}"));
        let mut lines = vec![format!("{name} is now on call{}{}.", OrEmpty(&until), OrEmpty(&previous)), incidents];
        if let Some(maintenance) = before.maintenance {
            lines.push(format!("Maintenance holds pages until {}.", notice_time(maintenance.until)));
        }
        if !self.reaches(storage, account)? {
            lines.push(format!(
                "Warning: {name} cannot be reached, because no phone or device of theirs gets this room's pages."
            ));
        }
        Ok(lines)
    }

    fn reaches<S: Storage>(&self, storage: &S, account: AccountId) -> Result<bool, S::Error> {
        let has_device = !storage.subscriptions(Subscribed::Account(account))?.is_empty();
        let contacts = storage.contacts(account)?;
        let has_phone = |method| contacts.phones().any(|phone| phone.method == method);
        Ok(self.ways.iter().any(|way| match way {
            PagingWay::Command => true,
            PagingWay::Push => has_device,
            PagingWay::Ntfy => has_phone(ContactMethod::Ntfy),
            PagingWay::Pushover => has_phone(ContactMethod::Pushover),
        }))
    }
}

/// Returns the incidents that a handoff names. Before [`Feature::OneScale`], they are the oldest.
fn named_in_handoff<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<Incident>, S::Error> {
    if storage.has_feature(Feature::OneScale) {
        return Ok(cards::for_handoff(storage, room)?.into_iter().map(|(_, incident)| incident).collect());
    }
    let oldest = storage.incident_ids(room, MessageId(0), 20)?;
    oldest.into_iter().filter_map(|id| storage.incident(id).transpose()).collect()
}

/// Lists the unresolved incidents without their texts, of which no copy may outlive an erased incident.
fn describe_incidents<S: Storage>(storage: &S, room: AccountId) -> Result<String, S::Error> {
    let mut listed = Vec::new();
    for Incident { id, acknowledged_by, .. } in named_in_handoff(storage, room)? {
        listed.push(format!("{id} ({})", if acknowledged_by.is_some() { "acknowledged" } else { "triggered" }));
    }
    Ok(match storage.incidents_count(room)?.saturating_sub(listed.len() as u64) {
        _ if listed.is_empty() => NO_INCIDENTS.to_owned(),
        0 => format!("{OPEN_INCIDENTS}{}.", listed.join(", ")),
        more => format!("{OPEN_INCIDENTS}{}, and {more} more.", listed.join(", ")),
    })
}

/// Records that a notice was sent to the phone of the person on call.
pub(crate) fn record_forwarded<S: Storage>(
    storage: &mut S,
    room: AccountId,
    notice: MessageId,
) -> Result<(), S::Error> {
    let duty = storage.duty(room)?;
    if duty.notice == notice { storage.set_duty(room, &Duty { forwarded: notice, ..duty }) } else { Ok(()) }
}

/// Records that a notice was sent to the phones of the other people whom it concerns.
pub(crate) fn record_told<S: Storage>(storage: &mut S, room: AccountId, id: MessageId) -> Result<(), S::Error> {
    let mut duty = storage.duty(room)?;
    for notice in duty.announced.notices.iter_mut().filter(|notice| notice.id == id) {
        notice.is_forwarded = true;
    }
    storage.set_duty(room, &duty)
}
