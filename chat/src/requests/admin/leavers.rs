//! What becomes of the secrets that a *leaver* knows: an account that is suspended, deleted, or removed from a private room.
//!
//! The invitations that it has used end, because they would let it back in under another name. The calendar keys that it has created stop.
//! Its other keys keep working, because a monitor must not fall silent. `@pager` tells each room of all that, and mentions its owner.

use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::pager::chat_changes::after_key_change;
use crate::storage::encoding::encode_fields;
use crate::storage::rows::CLUSTER;
use crate::storage::{IntegrationFilter, Row, Storage};
use crate::types::{
    AccountId, Departure, Integration, KeyPurpose, Link, LinkId, LinkPurpose, LinkState, Principal, Room,
};

/// The stored invitations that an account has used.
struct UsedInvitations(Vec<LinkId>);

/// The oldest link all of whose uses are recorded.
struct FirstRecordedLink(LinkId);

encode_fields! { LinkId { 0 } UsedInvitations { 0 } FirstRecordedLink { 0 } }

impl Row for UsedInvitations {
    const TABLE: &'static str = "used_invitations";
    type Owner = AccountId;
    type Key = ();
}

impl Row for FirstRecordedLink {
    const TABLE: &'static str = "first_recorded_link";
    type Owner = AccountId;
    type Key = ();
}

pub(crate) fn used_invitations<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<Link>, S::Error> {
    let ids = storage.row(account, &())?.map_or_else(Vec::new, |UsedInvitations(ids)| ids);
    ids.into_iter().filter_map(|id| storage.link(id).transpose()).collect()
}

/// Returns whether the account may have used the link before uses were recorded.
pub(crate) fn may_have_used<S: Storage>(storage: &S, account: AccountId, link: LinkId) -> Result<bool, S::Error> {
    Ok(storage.row(CLUSTER, &())?.is_none_or(|FirstRecordedLink(first)| link < first && account.0 < first.0))
}

/// Returns whether a key is refused because of its creator. That ends if the creator is resumed, or added to the room again.
pub(crate) fn is_stopped<S: Storage>(storage: &S, key: &Integration) -> Result<bool, S::Error> {
    if key.purpose != KeyPurpose::Calendar {
        return Ok(false);
    }
    let is_deleted =
        storage.name_of(key.creator)?.map_or(Ok(None), |name| storage.account_id(&name))? != Some(key.creator);
    let is_removed = storage.room(key.room)?.is_some_and(|room| !room.open)
        && storage.has_departure(&Departure { room: key.room, account: key.creator, added_by: None })?;
    Ok(is_deleted || is_removed || storage.is_suspended(key.creator)?)
}

impl ApplyContext<'_> {
    pub(super) fn record_new_link<S: Storage>(&self, storage: &mut S, link: LinkId) -> Result<(), S::Error> {
        if storage.has_feature(Feature::Leavers) && storage.row::<FirstRecordedLink>(CLUSTER, &())?.is_none() {
            storage.set_row(CLUSTER, &(), self.index, &FirstRecordedLink(link))?;
        }
        Ok(())
    }

    pub(super) fn record_invitation_use<S: Storage>(
        &self,
        storage: &mut S,
        account: AccountId,
        link: LinkId,
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::Leavers) {
            return Ok(());
        }
        let mut ids = Vec::from_iter(used_invitations(storage, account)?.iter().map(|used| used.id));
        ids.retain(|id| *id != link);
        ids.push(link);
        storage.set_row(account, &(), self.index, &UsedInvitations(ids))
    }

    /// Revokes the invitations that a leaver has used. `what` follows its name in the notices.
    pub(crate) fn revoke_used_invitations<S: Storage>(
        &mut self,
        storage: &mut S,
        Principal { name, id }: &Principal,
        what: &str,
    ) -> Result<(), S::Error> {
        for link in used_invitations(storage, *id)? {
            if let (LinkPurpose::Invitation(rooms), LinkState::Valid) = (&link.purpose, link.state(self.time)) {
                for room in rooms {
                    let line = format!("{name} {what}, so invitation {}, which they have used, is revoked.", link.id);
                    self.tell_owner(storage, *room, line)?;
                }
            }
            self.revoke_link(storage, link)?;
        }
        Ok(())
    }

    /// Tells the rooms of one batch of the keys that a leaver has created, or `only` one room.
    pub(crate) fn tell_of_created_keys<S: Storage>(
        &mut self,
        storage: &mut S,
        Principal { name, id }: &Principal,
        what: &str,
        only: Option<AccountId>,
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::Leavers) {
            return Ok(());
        }
        let keys = storage.integrations(only.map_or(IntegrationFilter::Creator(*id), IntegrationFilter::Room))?;
        for Integration { id: key, purpose, program, room, .. } in keys.into_iter().filter(|key| key.creator == *id) {
            let Some(program) = storage.name_of(program)? else { continue };
            let effect = match purpose {
                KeyPurpose::Calendar => "It has stopped working, so create another.",
                KeyPurpose::Page | KeyPurpose::Post => "It keeps working, so replace it if they may still have it.",
            };
            let line = format!("{name} {what}, and has created the {purpose} key {key} of {program}. {effect}");
            self.tell_owner(storage, room, line)?;
        }
        Ok(())
    }

    /// Takes a private room out of the invitations that a removed member has used. They stay valid for their other rooms.
    pub(crate) fn shut_out<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        member: &Principal,
    ) -> Result<(), S::Error> {
        for mut link in used_invitations(storage, member.id)? {
            let state = link.state(self.time);
            let LinkPurpose::Invitation(rooms) = &mut link.purpose else { continue };
            if rooms.extract_if(.., |id| *id == room.id).count() == 0 {
                continue;
            }
            storage.set_link(&link)?;
            if state == LinkState::Valid {
                let (name, id) = (&member.name, link.id);
                let line =
                    format!("{name} was removed, so invitation {id}, which they have used, no longer leads here.");
                self.tell_owner(storage, room.id, line)?;
            }
        }
        self.tell_of_created_keys(storage, member, "was removed", Some(room.id))
    }

    fn tell_owner<S: Storage>(&mut self, storage: &mut S, room: AccountId, line: String) -> Result<(), S::Error> {
        let Some(room) = storage.room(room)? else { return Ok(()) };
        after_key_change(storage, self, room.id, line, room.owner)
    }
}
