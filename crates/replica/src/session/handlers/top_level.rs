//! Handlers for `toplevel`, and for the form of `chats` that counts only top-level messages as unread.

use std::collections::VecDeque;

use chat::{AccountId, ChatSummary, HistoryPage, Name, OkLine, Reply, reads};

use super::context::{HandlerContext, HandlerResult};
use super::history::print_selected;

/// The most queries of one `toplevel`, each of which examines 500 messages.
const QUERIES_MAX: usize = 50;
/// The most queries of one `chats` for all of its rooms.
const COUNTING_QUERIES_MAX: usize = 200;
const ROOMS_PER_QUERY: usize = 100;

/// Handles `toplevel`: prints a page of a room like one of `history`.
pub async fn top_level(
    ctx: HandlerContext,
    account: AccountId,
    room: Name,
    mut page: HistoryPage,
    limit: usize,
) -> HandlerResult {
    ctx.needs_login();
    let mut found = Vec::new();
    let mut queries = 0;
    let (mailbox, next) = loop {
        let query = reads::SelectTopLevel { account, room: room.clone(), page, limit: limit - found.len() };
        let (mailbox, ids, next) = ctx.read_step(queries == 0, query).await?;
        found.extend(ids);
        ctx.holds(size_of_val(&*found));
        queries += 1;
        page = match (page, next.filter(|_| found.len() < limit && queries < QUERIES_MAX)) {
            (_, None) => break (Some(mailbox), next),
            (HistoryPage::Before(_), Some(next)) => HistoryPage::Before(next),
            (HistoryPage::After(_), Some(next)) => HistoryPage::After(next),
        };
    };
    found.sort_unstable();
    let count = print_selected(&ctx, account, mailbox, found).await?;
    Ok(ctx.done(OkLine::TopLevel { count, next }))
}

/// Counts the unread messages of the rooms again, without the replies that stay in their threads. A room for which the queries do not
/// suffice keeps its count, so that it never looks read when it is not.
pub(super) async fn recount_unread(
    ctx: &HandlerContext,
    account: AccountId,
    chats: &mut [ChatSummary],
) -> Result<(), Reply<'static>> {
    ctx.needs_login();
    ctx.holds(
        chats.iter().map(|chat| size_of_val(chat) + chat.topic.as_ref().map_or(0, |topic| topic.as_str().len())).sum(),
    );
    let mut unread = VecDeque::from_iter(chats.iter_mut().filter(|chat| chat.name.is_room() && chat.unread > 0));
    let mut unfinished = None;
    for _ in 0..COUNTING_QUERIES_MAX {
        let rooms = Vec::from_iter(unread.iter().take(ROOMS_PER_QUERY).map(|chat| chat.name.clone()));
        if rooms.is_empty() {
            break;
        }
        let (counts, begun) = ctx.read_local(reads::CountUnread { account, rooms, begun: unfinished }).await?;
        for (chat, count) in unread.drain(..counts.len()).zip(counts) {
            chat.unread = count;
        }
        unfinished = begun;
    }
    Ok(())
}
