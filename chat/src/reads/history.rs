//! Answers `history`, and reads the messages that a connection has missed.

use bytes::BytesMut;

use super::batch::MessageBatch;
use super::by_time::Timeline;
use super::metadata::{self, MetadataLines};
use crate::grammar::server_line::past_line;
use crate::limits::QUERY_FACTS_MAX;
use crate::requests::rooms::membership::room_and_membership;
use crate::requests::successors;
use crate::rules::context::OrRefused;
use crate::{
    AccountId, Answer, ConversationEvent, Feature, HistoryPage, HistoryPosition, IdRange, MessageId, Name,
    RenderedMessage, Storage,
};

/// Selects all messages of an answer to `history`, and renders its first page.
pub(super) fn history<S: Storage>(
    storage: &S,
    account: AccountId,
    with: Option<&Name>,
    page: HistoryPage<HistoryPosition>,
    limit: usize,
    bytes_max: usize,
) -> OrRefused<Answer, S> {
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

/// Renders one page of the messages `ids`. The `event` lines of all messages come first, then as many messages as fit, but at least one.
/// `noted` is the number of messages whose `event` lines were in an earlier page.
pub(super) fn render<S: Storage>(
    storage: &S,
    reader: AccountId,
    mailbox: Option<AccountId>,
    ids: &[MessageId],
    mut noted: usize,
    successors: Vec<ConversationEvent>,
    bytes_max: usize,
) -> Result<Answer, S::Error> {
    let mut about = BytesMut::new();
    for event in successors.iter() {
        about.extend_from_slice(&event.line());
    }
    let mut facts_read = 0;
    while noted < ids.len() && about.len() < bytes_max && facts_read < QUERY_FACTS_MAX {
        let Some(MetadataLines { lines, facts }) = metadata::lines_in(storage, reader, mailbox, ids[noted])? else {
            return Ok(Answer::HistoryChanged);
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
            return Ok(Answer::History { about, messages, rest, noted: noted - at, mailbox });
        }
        let Some(message) = metadata::in_mailbox(storage, reader, mailbox, *id)? else {
            return Ok(Answer::HistoryChanged);
        };
        let line = past_line(&message);
        bytes += line.len();
        messages.push(RenderedMessage { id: *id, line, received: false });
    }
    Ok(Answer::History { about: about.freeze(), messages, rest: Vec::new(), noted: 0, mailbox })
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
) -> Result<Answer, S::Error> {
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
    Ok(Answer::Received { messages: batch.messages, rest: Some(rest).filter(|rest| !rest.is_empty()) })
}
