//! Answers `history`, and reads the messages that a connection has missed.

use bytes::{Bytes, BytesMut};

use super::batch::{MessageBatch, RenderedMessage};
use super::by_time::Timeline;
use super::metadata;
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::core::visible::Reach;
use crate::features::Feature;
use crate::grammar::data_line::past_lines;
use crate::limits::{QUERY_FACTS_MAX, QUERY_PAGE_MESSAGES};
use crate::requests::successors;
use crate::storage::{HistoryPage, HistoryPosition, Storage};
use crate::types::{AccountId, ConversationEvent, IdRange, Message, MessageId, Name};

/// A `past` line is longer than its text by more than this.
const LINE_OVERHEAD_BYTES_MIN: usize = 32;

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
pub(crate) fn history<S: Storage>(
    storage: &S,
    account: AccountId,
    with: Option<&Name>,
    page: HistoryPage<HistoryPosition>,
    limit: usize,
    bytes_max: usize,
) -> OrRefused<Option<HistoryLines>, S> {
    let (mailbox, with) = match with {
        Some(room) if room.is_room() => (room_for(storage, account, Deed::Read, room)?.id, None),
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
pub(crate) fn print<S: Storage>(
    storage: &S,
    reader: AccountId,
    mailbox: Option<AccountId>,
    ids: &[MessageId],
    noted: usize,
    bytes_max: usize,
) -> Result<Option<HistoryLines>, S::Error> {
    match mailbox {
        // The reader has lost access to the room meanwhile, and messages may have been corrected since.
        Some(room) if room != reader && !Reach::Public.includes(storage, reader, room)? => Ok(None),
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
    let Some(first) = load(storage, reader, mailbox, ids, bytes_max)? else { return Ok(None) };
    let mut facts_read = 0;
    while noted < ids.len() && about.len() < bytes_max && facts_read < QUERY_FACTS_MAX {
        let batch = &ids[noted..ids.len().min(noted + QUERY_PAGE_MESSAGES)];
        let all_facts = storage.facts_of(batch, QUERY_FACTS_MAX - facts_read)?;
        // The messages of later pages are needed only if they have facts.
        let later = batch.iter().zip(&all_facts).skip(first.len().saturating_sub(noted));
        let later = Vec::from_iter(later.filter(|(_, facts)| facts.count() > 0).map(|(id, _)| *id));
        let Some(later) = load(storage, reader, mailbox, &later, usize::MAX)? else { return Ok(None) };
        let mut later = later.iter();
        for facts in all_facts {
            if about.len() >= bytes_max {
                break;
            }
            if facts.count() > 0 {
                let message = first.get(noted).or_else(|| later.next()).expect("all messages with facts are loaded");
                about.extend_from_slice(&metadata::render(storage, reader, message, &facts)?.lines);
                facts_read += facts.count();
            }
            noted += 1;
        }
    }
    let mut messages = Vec::with_capacity(first.len());
    let mut bytes = about.len();
    for (id, line) in past_lines(&first) {
        if noted < ids.len() || !messages.is_empty() && bytes >= bytes_max {
            break;
        }
        bytes += line.len();
        messages.push(RenderedMessage { id, line, received: false });
    }
    let rest = ids[messages.len()..].to_vec();
    Ok(Some(HistoryLines { about: about.freeze(), noted: noted - messages.len(), messages, rest, mailbox }))
}

/// Loads the first of `ids` from `mailbox`, or else from any chat that `reader` may read, until their lines have `bytes_max` bytes. Returns
/// `None` if one of them is not there.
fn load<S: Storage>(
    storage: &S,
    reader: AccountId,
    mailbox: Option<AccountId>,
    ids: &[MessageId],
    bytes_max: usize,
) -> Result<Option<Vec<Message>>, S::Error> {
    let mut messages = Vec::with_capacity(ids.len().min(QUERY_PAGE_MESSAGES));
    let mut bytes = 0;
    let mut is_complete = true;
    storage.visit_records(ids, &mut |id, record| {
        let message = match (record, mailbox) {
            (Some(record), Some(mailbox)) => record.is_in(mailbox).then_some(record.message),
            (Some(record), None) => Reach::Public.mailbox_of(storage, reader, &record)?.map(|_| record.message),
            // This reports damage if the mailbox still lists the message.
            (None, Some(mailbox)) => storage.message_in_mailbox(mailbox, id)?,
            (None, None) => None,
        };
        is_complete = message.is_some();
        bytes += message.as_ref().map_or(0, |message| LINE_OVERHEAD_BYTES_MIN + message.text.as_str().len());
        messages.extend(message);
        Ok(is_complete && bytes < bytes_max)
    })?;
    Ok(is_complete.then_some(messages))
}

/// The minimum number of ids that `feed` reads from each mailbox.
const FEED_IDS_MIN: usize = 8;

/// Returns a batch of the messages after `after` in the account's mailbox and rooms, oldest first. Rooms without such messages are not
/// read.
pub(crate) fn feed<S: Storage>(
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
pub(crate) fn count<S: Storage>(
    storage: &S,
    name: &Name,
    after: MessageId,
    limit: usize,
) -> Result<(usize, MessageId), S::Error> {
    let page = |id| storage.history(id, None, HistoryPage::After(after), limit);
    let ids = storage.account_id(name)?.map(page).transpose()?.unwrap_or_default();
    Ok((ids.len(), ids.last().copied().unwrap_or(after)))
}
