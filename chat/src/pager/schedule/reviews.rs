//! Has the leader *review* a room, which is to work out again who is on call there. Each entry that can change the order does that.

use super::rosters;
use super::target_setting::{TargetSetting, is_among_targets, targeted_by};
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::AccountId;
use crate::types::pager::Duty;

/// Exists while a room has changes of its schedule that are not announced yet.
pub(super) struct UnannouncedChanges {
    /// The account that has made all of them, if it is a single one.
    pub author: Option<AccountId>,
}

encode_fields! { UnannouncedChanges { author } }

impl Row for UnannouncedChanges {
    const TABLE: &'static str = "unannounced_changes";
    type Owner = AccountId;
    type Key = ();
}

impl ApplyContext<'_> {
    /// Reviews a room, and those that have it as a target. Call it before the change is stored, because the first change in a room is
    /// compared with the schedule of this moment. `author` has asked for it.
    pub(super) fn review_duty<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        author: Option<AccountId>,
    ) -> Result<(), S::Error> {
        self.review_one(storage, room, author)?;
        self.review_targeting(storage, room, author)
    }

    /// Handles an account that joins or leaves the room, or is suspended or resumed.
    pub(in crate::pager) fn review_duty_of<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        account: AccountId,
    ) -> Result<(), S::Error> {
        self.review_for_account(storage, room, account, None)
    }

    /// Reviews a room if its order can depend on an account.
    pub(super) fn review_for_account<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        account: AccountId,
        author: Option<AccountId>,
    ) -> Result<(), S::Error> {
        if storage.has_feature(Feature::Duties)
            && let Some(paging) = storage.room_paging(room)?
        {
            if paging.accounts().any(|scheduled| scheduled == account) {
                self.review_duty(storage, room, author)?;
            } else if is_among_targets(storage, room, account)? {
                self.review_one(storage, room, author)?;
            }
        }
        Ok(())
    }

    /// Handles a change of what decides whether a room may be a target, or may use its own targets.
    pub(in crate::pager) fn review_access<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
    ) -> Result<(), S::Error> {
        if TargetSetting::read(storage, room)?.is_some() {
            self.review_one(storage, room, None)?;
        }
        self.review_targeting(storage, room, None)
    }

    fn review_targeting<S: Storage>(
        &mut self,
        storage: &mut S,
        target: AccountId,
        author: Option<AccountId>,
    ) -> Result<(), S::Error> {
        for room in targeted_by(storage, target)? {
            // One suspension can reach a room through each of its targets.
            if storage.duty(room)?.handoff_version != self.index {
                self.review_one(storage, room, author)?;
            }
        }
        Ok(())
    }

    /// This also outdates a handoff that the leader has already decided on.
    fn review_one<S: Storage>(
        &mut self,
        storage: &mut S,
        room: AccountId,
        author: Option<AccountId>,
    ) -> Result<(), S::Error> {
        if storage.has_feature(Feature::OwnChanges) {
            let earlier = storage.row::<UnannouncedChanges>(room, &())?;
            let author = author.filter(|_| earlier.is_none_or(|earlier| earlier.author == author));
            storage.set_row(room, &(), self.index, &UnannouncedChanges { author })?;
        }
        let duty = storage.duty(room)?;
        if duty.announced.version == 0
            && storage.has_feature(Feature::Schedules)
            && storage.announced_roster(room)?.is_none()
        {
            rosters::record_as_announced(storage, room)?;
        }
        self.announce_timer(room, 0);
        storage.set_duty(room, &Duty { handoff_version: self.index, changed: duty.time_at(self.time), ..duty })
    }
}
