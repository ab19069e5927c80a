//! Tells an account's rooms that it has added or removed an absence.
//!
//! The absence itself counts at once in all rooms. But one entry tells only some of them, so the notice of an account in many rooms joins
//! a *backlog*, which the leader works through.

use super::target_setting::is_target;
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::notice_time;
use crate::storage::encoding::encode_fields;
use crate::storage::rows::CLUSTER;
use crate::storage::{Row, Storage};
use crate::types::AccountId;
use crate::types::pager::Absence;

/// The number of rooms that one entry looks at.
pub(crate) const ROOMS_PER_ENTRY: usize = 50;
const BACKLOG_MAX: usize = 100;

pub(super) struct AbsenceNotice {
    account: AccountId,
    author: AccountId,
    absence: Absence,
    is_added: bool,
    /// The last room that was looked at.
    after: Option<AccountId>,
}

/// The notices in the order of their next steps. Each account has at most one. The row exists only while it has any.
#[derive(Default)]
struct Backlog(Vec<AbsenceNotice>);

encode_fields! { Absence { id, from, until } AbsenceNotice { account, author, absence, is_added, after } Backlog { 0 } }

impl Row for Backlog {
    const TABLE: &'static str = "absence_backlog";
    type Owner = AccountId;
    type Key = ();
}

impl AbsenceNotice {
    pub fn new(account: AccountId, author: AccountId, absence: Absence, is_added: bool) -> Self {
        Self { account, author, absence, is_added, after: None }
    }

    /// Tells the rooms, or begins to. If an earlier notice is in the way, it advances that one instead, and returns `false`.
    pub fn try_send<S: Storage>(self, storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<bool, S::Error> {
        if !storage.has_feature(Feature::ShortSteps) {
            self.tell_rooms(storage, entry, usize::MAX)?;
            return Ok(true);
        }
        let Backlog(mut backlog) = storage.row(CLUSTER, &())?.unwrap_or_default();
        let lacks_space = backlog.len() >= BACKLOG_MAX
            && storage.rooms_of(self.account, ROOMS_PER_ENTRY + 1)?.len() > ROOMS_PER_ENTRY;
        let earlier = backlog.iter().position(|notice| notice.account == self.account).or(lacks_space.then_some(0));
        earlier.map_or(self, |at| backlog.remove(at)).advance(storage, entry, backlog)?;
        Ok(earlier.is_none())
    }

    fn advance<S: Storage>(
        self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        mut backlog: Vec<Self>,
    ) -> Result<(), S::Error> {
        backlog.extend(self.tell_rooms(storage, entry, ROOMS_PER_ENTRY)?);
        if backlog.is_empty() {
            return storage.remove_row::<Backlog>(CLUSTER, &());
        }
        entry.announce_timer(CLUSTER, 0);
        storage.set_row(CLUSTER, &(), entry.index, &Backlog(backlog))
    }

    /// Looks at the next `limit` rooms, and returns the notice if more are left.
    fn tell_rooms<S: Storage>(
        mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        limit: usize,
    ) -> Result<Option<Self>, S::Error> {
        let Some((name, author)) = storage.name_of(self.account)?.zip(storage.name_of(self.author)?) else {
            return Ok(None);
        };
        let mention = (self.author != self.account).then_some(self.account);
        let verb = if self.is_added { "is absent" } else { "is no longer absent" };
        let author = mention.map(|_| format!(", as entered by {author}")).unwrap_or_default();
        let [from, until] = [self.absence.from, self.absence.until].map(notice_time);
        let line = format!("{name} {verb} from {from} until {until}{author}.");
        let mut rooms = storage.rooms_of(self.account, usize::MAX)?;
        rooms.retain(|(room, _)| Some(*room) > self.after);
        for &(room, _) in rooms.iter().take(limit) {
            self.after = Some(room);
            let Some(paging) = storage.room_paging(room)? else { continue };
            if paging.schedules(self.account, entry.time) || is_target(storage, room, self.account)? {
                entry.tell_of_change(storage, room, line.clone(), mention)?;
            }
            entry.review_for_account(storage, room, self.account, Some(self.author))?;
        }
        Ok((rooms.len() > limit).then_some(self))
    }
}

pub(crate) fn has_backlog<S: Storage>(storage: &S) -> Result<bool, S::Error> {
    Ok(storage.row::<Backlog>(CLUSTER, &())?.is_some())
}

pub(crate) fn advance_backlog<S: Storage>(storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<(), S::Error> {
    let Some(Backlog(mut backlog)) = storage.row(CLUSTER, &())? else { return Ok(()) };
    backlog.remove(0).advance(storage, entry, backlog)
}
