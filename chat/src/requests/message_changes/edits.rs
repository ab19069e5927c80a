//! The rules of `edit` and `unsend`, by which the sender changes or removes a message for everybody.

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::membership::account_exists;
use crate::core::quota::Quota;
use crate::core::visible::{VisibleMessage, visible_message, visible_or_sent_message};
use crate::features::Feature;
use crate::grammar::{ErrCode, EventDetail, MessageEvent};
use crate::storage::Storage;
use crate::types::pager::AlertList;
use crate::types::{EventKind, Fact, IdRange, MessageId, Principal, Text};

/// Returns the message that `me` wants to edit. Refuses if another account sent it, or if the longer text would overfill the mailbox of a
/// recipient that has not received it yet.
pub(super) fn check_edit<S: Storage>(
    storage: &S,
    quota: &Quota,
    me: &Principal,
    id: MessageId,
    text: &Text,
) -> OrRefused<VisibleMessage, S> {
    let visible = visible_message(storage, me.id, id)?;
    check_sender::<S>(&visible, me)?;
    let is_undelivered = storage.undelivered_in(visible.to, IdRange::new(id, id))? > 0;
    let old = visible.message.text.as_str().len() as u64;
    let new = text.as_str().len() as u64;
    let bytes = (storage.undelivered_bytes(visible.to)? + new).saturating_sub(old);
    if is_undelivered && new > old && quota.mailbox_bytes.is_some_and(|max| bytes > max) {
        return Err(Refused(ErrCode::MailboxFull));
    }
    Ok(visible)
}

/// Replaces the text of a message, and notifies its readers. The same text changes nothing.
pub(super) fn edit<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    id: MessageId,
    text: &Text,
) -> OrRefused<(), S> {
    let visible = check_edit(storage, entry.quota, me, id, text)?;
    if visible.message.text != *text {
        storage.set_text(id, text)?;
        if storage.has_feature(Feature::Alerts) {
            // They may have the very words that the edit removes.
            storage.set_alerts(id, &AlertList::default())?;
        }
        storage.set_fact(id, &Fact::Edited(entry.time), true)?;
        let event = MessageEvent { id, detail: EventDetail::Edited { text: Some(text.as_str()) } };
        entry.notify_readers(storage, &visible, &me.name, event.kind(), &event.to_string())?;
    }
    Ok(())
}

/// Returns the message that `me` wants to remove. Refuses if another account sent it.
pub(super) fn check_unsend<S: Storage>(storage: &S, me: &Principal, id: MessageId) -> OrRefused<VisibleMessage, S> {
    let visible = visible_or_sent_message(storage, me.id, id)?;
    check_sender::<S>(&visible, me)?;
    Ok(visible)
}

/// Removes a message from its room, or from each mailbox that still has it.
pub(super) fn unsend<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    id: MessageId,
) -> OrRefused<(), S> {
    let visible = check_unsend(storage, me, id)?;
    if visible.message.to.is_room() {
        return Ok(entry.erase(storage, &me.name, &[(visible.to, id)])?);
    }
    entry.notify_readers(storage, &visible, &me.name, EventKind::Erased, &id.to_string())?;
    for account in [visible.from, visible.to] {
        if account_exists(storage, Some(account))? && storage.message_in_mailbox(account, id)?.is_some() {
            storage.erase(account, id)?;
        }
    }
    Ok(())
}

fn check_sender<S: Storage>(visible: &VisibleMessage, me: &Principal) -> OrRefused<(), S> {
    if visible.from != me.id {
        return Err(Refused(ErrCode::Forbidden));
    }
    Ok(())
}
