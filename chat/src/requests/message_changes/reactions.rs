//! The rules of `react` and `unreact`.

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::visible::{VisibleMessage, visible_message};
use crate::grammar::{ErrCode, EventDetail, MessageEvent};
use crate::limits::REACTIONS_MAX;
use crate::storage::Storage;
use crate::types::{Fact, MessageId, Principal, Reaction};

/// The present use of one reaction to a message.
pub(super) struct Tally {
    visible: VisibleMessage,
    /// The number of accounts that have this reaction.
    count: usize,
    /// Whether the requesting account is one of them.
    has_reacted: bool,
}

/// Validates that `me` adds a reaction (if `reacts` is true) or takes it back. Refuses a new kind of reaction to a message that has too
/// many.
pub(super) fn check<S: Storage>(
    storage: &S,
    me: &Principal,
    id: MessageId,
    reaction: &Reaction,
    reacts: bool,
) -> OrRefused<Tally, S> {
    let visible = visible_message(storage, me.id, id)?;
    let facts = storage.facts(id)?;
    let mut kinds = facts.reactions();
    let is_full = reacts && kinds.len() >= REACTIONS_MAX;
    match kinds.find(|(known, _)| *known == reaction) {
        None if is_full => Err(Refused(ErrCode::TooMany)),
        None => Ok(Tally { visible, count: 0, has_reacted: false }),
        Some((_, mut by)) => Ok(Tally { visible, count: by.len(), has_reacted: by.any(|by| by == me.id) }),
    }
}

/// Adds a reaction (if `reacts` is true) or takes it back, and notifies the message's readers. A repeat changes nothing.
pub(super) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    id: MessageId,
    reaction: &Reaction,
    reacts: bool,
) -> OrRefused<(), S> {
    let Tally { visible, count, has_reacted } = check(storage, me, id, reaction, reacts)?;
    if has_reacted == reacts {
        return Ok(());
    }
    let fact = Fact::Reacted { at: MessageId(entry.index), by: me.id, reaction: reaction.clone() };
    storage.set_fact(id, &fact, reacts)?;
    let reaction = reaction.as_str();
    let detail = if reacts {
        EventDetail::Reacted { reaction, count: count as u64 + 1 }
    } else {
        EventDetail::Unreacted { reaction, count: count as u64 - 1 }
    };
    let event = MessageEvent { id, detail };
    entry.notify_readers(storage, &visible, &me.name, event.kind(), &event.to_string())?;
    Ok(())
}
