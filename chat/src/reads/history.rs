//! Answers `history`, and reads the messages that a connection has missed.

use bytes::{Bytes, BytesMut};

use super::batch::MessageBatch;
use super::by_time::Timeline;
use super::metadata::{self, MetadataLines};
use crate::grammar::data_line::past_line;
use crate::limits::QUERY_FACTS_MAX;
use crate::requests::rooms::membership::room_and_membership;
use crate::requests::successors;
use crate::rules::context::OrRefused;
use crate::{
    AccountId, ConversationEvent, Feature, HistoryPage, HistoryPosition, IdRange, MessageId, Name, RenderedMessage,
    Storage,
};

/// One page of past messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryLines {
    /// The `event` lines with metadata such as edits and reactions.
    pub about: Bytes,
    /// The messages.
    pub messages: Vec<RenderedMessage>,
    /// The newer messages that did not fit.
    pub rest: Vec<MessageId>,
    /// The number of messages at the start of `rest` whose `event` lines are printed already.
    pub noted: usize,
    /// The account or room that stores the messages.
    pub mailbox: Option<AccountId>,
}

/// Selects all messages of an answer to `history`, and renders its first page.
pub(super) fn history<S: Storage>(
    storage: &S,
    account: AccountId,
    with: Option<&Name>,
    page: HistoryPage<HistoryPosition>,
    limit: usize,
    bytes_max: usize,
) -> OrRefused<Option<HistoryLines>, S> {
    let (mailbox, with) = match with {
        Some(room) if room.is_room() => (room_and_membership(storage, account, room)?.0.id, None),
        with => (account, with),
    };
    let by_id = |page| storage.history(mailbox, with, page, limit).map(|ids| (page, ids));
    let by_time = |page| Timeline { storage, mailbox, with }.page(page, limit);
    let (page, ids) = match page {
        HistoryPage::Before(HistoryPosition::Id(id)) => by_id(HistoryPage::Before(id))?,
        HistoryPage::After(HistoryPosition::Id(id)) => by_id(HistoryPage::After(id))?,
        HistoryPage::Before(HistoryPosition::Time(time)) => by_time(HistoryPage::Before(time))?,
        HistoryPage::After(HistoryPosition::Time(time)) => by_time(HistoryPage::After(time))?,
    };
    let successors = match with {
        Some(name) => successors::in_page(storage, mailbox, name, page, &ids, limit)?,
        None => Vec::new(),
    };
    let noted = if storage.has_feature(Feature::MessageFacts) { 0 } else { ids.len() };
    Ok(render(storage, account, Some(mailbox), &ids, noted, successors, bytes_max)?)
}

/// Renders a later page, or returns `None` if it would be inconsistent with the first.
pub(super) fn print<S: Storage>(
    storage: &S,
    reader: AccountId,
    mailbox: Option<AccountId>,
    ids: &[MessageId],
    noted: usize,
    bytes_max: usize,
) -> Result<Option<HistoryLines>, S::Error> {
    match mailbox {
        // The reader was removed from the room meanwhile, and messages may have been corrected since.
        Some(room) if room != reader && storage.member(room, reader)?.is_none() => Ok(None),
        _ => render(storage, reader, mailbox, ids, noted, Vec::new(), bytes_max),
    }
}

/// Renders one page of the messages `ids`. The `event` lines of all messages come first, then as many messages as fit, but at least one.
/// `noted` is the number of messages whose `event` lines were in an earlier page.
fn render<S: Storage>(
    storage: &S,
    reader: AccountId,
    mailbox: Option<AccountId>,
    ids: &[MessageId],
    mut noted: usize,
    successors: Vec<ConversationEvent>,
    bytes_max: usize,
) -> Result<Option<HistoryLines>, S::Error> {
    let mut about = BytesMut::new();
    for event in successors.iter() {
        about.extend_from_slice(&event.line());
    }
    let mut facts_read = 0;
    while noted < ids.len() && about.len() < bytes_max && facts_read < QUERY_FACTS_MAX {
        let Some(MetadataLines { lines, facts }) = metadata::lines_in(storage, reader, mailbox, ids[noted])? else {
            return Ok(None);
        };
        about.extend_from_slice(&lines);
        noted += 1;
        facts_read += facts;
    }
    let mut messages = Vec::new();
    let mut bytes = about.len();
    for (at, id) in ids.iter().enumerate() {
        if noted < ids.len() || at > 0 && bytes >= bytes_max {
            let about = about.freeze();
            let rest = ids[at..].to_vec();
            return Ok(Some(HistoryLines { about, messages, rest, noted: noted - at, mailbox }));
        }
        let Some(message) = metadata::in_mailbox(storage, reader, mailbox, *id)? else {
            return Ok(None);
        };
        let line = past_line(&message);
        bytes += line.len();
        messages.push(RenderedMessage { id: *id, line, received: false });
    }
    Ok(Some(HistoryLines { about: about.freeze(), messages, rest: Vec::new(), noted: 0, mailbox }))
}

/// The minimum number of ids that `feed` reads from each mailbox.
const FEED_IDS_MIN: usize = 8;

/// Returns a batch of the messages after `after` in the account's mailbox and rooms, oldest first. Rooms without such messages are not
/// read.
pub(super) fn feed<S: Storage>(
    storage: &S,
    account: AccountId,
    after: MessageId,
    mut batch: MessageBatch,
) -> Result<(Vec<RenderedMessage>, Option<IdRange>), S::Error> {
    let own = storage.history(account, None, HistoryPage::Before(MessageId::MAX), 1)?.pop().unwrap_or_default();
    let mut mailboxes = vec![(account, after)];
    let mut newest = own;
    for (id, member) in storage.rooms_of(account, usize::MAX)? {
        let after = after.max(MessageId(member.joined));
        if let Some(found) = storage.room(id)?.filter(|room| room.newest > after) {
            mailboxes.push((id, after));
            newest = newest.max(found.newest);
        }
    }
    // This many ids of each mailbox. Up to `known`, no mailbox has others.
    let asked = (batch.messages_left / mailboxes.len()).max(FEED_IDS_MIN);
    let mut ids = Vec::new();
    let mut known = newest;
    for (mailbox, after) in mailboxes {
        let page = storage.history(mailbox, None, HistoryPage::After(after), asked)?;
        if page.len() == asked {
            known = known.min(page.last().copied().unwrap_or(known));
        }
        ids.extend(page.into_iter().map(|id| (id, mailbox)));
    }
    ids.sort_unstable();
    let mut read_to = known.max(after);
    let me = storage.name_of(account)?;
    for (id, mailbox) in ids.into_iter().take_while(|(id, _)| *id <= known) {
        if !batch.is_open() {
            read_to = id.previous();
            break;
        }
        if let Some(message) = storage.message_in_mailbox(mailbox, id)? {
            let about = metadata::lines(storage, account, &message)?;
            batch.take(&message, me.as_ref() == Some(&message.to), about);
        }
    }
    let rest = IdRange::new(read_to.next(), newest);
    Ok((batch.messages, Some(rest).filter(|rest| !rest.is_empty())))
}

/// Counts up to `limit` messages after `after` that are stored for an account or a room. Also returns the id of the last.
pub(super) fn count<S: Storage>(
    storage: &S,
    name: &Name,
    after: MessageId,
    limit: usize,
) -> Result<(usize, MessageId), S::Error> {
    let page = |id| storage.history(id, None, HistoryPage::After(after), limit);
    let ids = storage.account_id(name)?.map(page).transpose()?.unwrap_or_default();
    Ok((ids.len(), ids.last().copied().unwrap_or(after)))
}
