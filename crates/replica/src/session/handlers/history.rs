//! Handlers for `history`, `pins` and `find`, which read past messages page by page, as fast as the client takes them.
//!
//! `history` shows one moment. The linearizable read selects the messages by id, and later pages read those. A message can be erased
//! meanwhile. Then the answer ends with `retry`, because it could show one of two messages that were erased together.
//!
//! For `find`, the search index proposes candidates ([`Search::Messages`]). The state adds the messages that are not indexed yet, and
//! checks every candidate.

use std::cmp::Reverse;

use bytes::Bytes;
use chat::{
    AccountId, DataLine, HistoryLines, MessageId, Name, OkLine, Pins, Principal, Reply, RetryCode, SEARCH_RESULTS_MAX,
    SearchQuery, SearchScope, reads,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::{unexpected_answer, written};
use crate::session::limits::ROOMS_PER_PAGE;
use crate::session::search::{Search, SearchResult};

/// The maximum number of messages that a search scans because they are not indexed yet, and likewise of those that have changed since.
/// Beyond it, the search is refused with `retry`.
const UNINDEXED_MAX: usize = 10_000;
/// The number of changed messages that one query returns.
const CHANGED_STEP: usize = 1_000;

pub async fn history(ctx: HandlerContext, query: reads::ReadHistory) -> HandlerResult {
    ctx.needs_login();
    let count = print(&ctx, query.account, ctx.read(query).await?).await?;
    Ok(ctx.done(OkLine::History { count }))
}

/// Handles `pins`: prints the pinned messages of a room.
pub async fn pins(ctx: HandlerContext, account: AccountId, name: Name) -> HandlerResult {
    ctx.needs_login();
    let Pins { room, ids, members_set_topic } = ctx.read(reads::SelectPins { account, room: name.clone() }).await?;
    let count = print_selected(&ctx, account, Some(room), ids).await?;
    Ok(ctx.done(OkLine::Pins { room: name.as_str(), count, members_set_topic }))
}

/// Prints the messages that an earlier read has selected in `mailbox`, and returns their number.
pub(super) async fn print_selected(
    ctx: &HandlerContext,
    account: AccountId,
    mailbox: Option<AccountId>,
    ids: Vec<MessageId>,
) -> Result<u64, Reply<'static>> {
    let nothing_yet = HistoryLines { about: Bytes::new(), messages: Vec::new(), rest: ids, noted: 0, mailbox };
    print(ctx, account, Some(nothing_yet)).await
}

/// Prints a page, and then reads and prints the rest. The metadata of all messages, such as edits and reactions, comes first. Returns the
/// number of messages.
async fn print(
    ctx: &HandlerContext,
    account: AccountId,
    mut page: Option<HistoryLines>,
) -> Result<u64, Reply<'static>> {
    let mut count = 0;
    while let Some(HistoryLines { about, messages, rest: ids, noted, mailbox }) = page {
        count += messages.len() as u64;
        // The metadata can be more than a page, for example with many reactions by long names.
        ctx.print_in_pieces(about).await?;
        for message in messages {
            ctx.print_lines(&message.line);
        }
        if ids.is_empty() {
            return Ok(count);
        }
        ctx.holds(size_of_val(&*ids));
        let bytes_max = ctx.room().await?;
        page = ctx.read_local(reads::PrintMessages { account, mailbox, ids, noted, bytes_max }).await?;
    }
    Err(Reply::retry(
        RetryCode::Busy,
        "a message was removed, or you left its room, during this reply; repeat the request",
    ))
}

pub async fn find(ctx: HandlerContext, principal: Principal, wanted: SearchQuery) -> HandlerResult {
    ctx.needs_login();
    let scope = scope(&ctx, &principal, &wanted).await?;
    // A later message could follow one in a room that the scope lacks.
    let mut before = scope.before.min(scope.newest.next());
    let mut proposed = ctx.search(Search::Messages(scope.clone().into(), wanted.clone(), before)).await?;
    let SearchResult::Messages { searched_to, changes, .. } = proposed else {
        return Err(unexpected_answer(&proposed));
    };
    // Under load, each query of the state waits for a batch of entries. Most often the index lacks nothing.
    let mut ids = Vec::new();
    if searched_to < scope.newest {
        ids = newest(&ctx, &principal, &wanted, &scope, (searched_to.max(scope.after), before)).await?;
    }
    if changes < scope.changes {
        ids.extend(changed(&ctx, &principal, &wanted, changes, searched_to).await?);
    }
    loop {
        let SearchResult::Messages { ids: some, has_more, searched_to: reached, .. } = proposed else {
            return Err(unexpected_answer(&proposed));
        };
        if reached < searched_to {
            // The index is being rebuilt since the first page, so it no longer covers all older messages.
            ids.extend(newest(&ctx, &principal, &wanted, &scope, (reached.max(scope.after), before)).await?);
        }
        let oldest = some.last().copied();
        ids.extend(among(&ctx, &principal, &wanted, some).await?);
        ids.sort_unstable();
        ids.dedup();
        match oldest {
            // An edited message that is older may not be among the newest results.
            Some(oldest) if has_more && ids.iter().filter(|id| **id >= oldest).count() < SEARCH_RESULTS_MAX => {
                before = oldest;
            }
            _ => break,
        }
        proposed = ctx.search(Search::Messages(scope.clone().into(), wanted.clone(), before)).await?;
    }
    ids.drain(..ids.len().saturating_sub(SEARCH_RESULTS_MAX));
    drop(scope);
    let count = print_selected(&ctx, principal.id, None, ids).await?;
    Ok(ctx.done(OkLine::Find { count }))
}

/// Determines what a search has to cover. There can be any number of public rooms, so they are read in pages.
async fn scope(
    ctx: &HandlerContext,
    principal: &Principal,
    wanted: &SearchQuery,
) -> Result<SearchScope, Reply<'static>> {
    let mut scope = ctx.read(reads::FindSearchScope { principal: principal.clone(), wanted: wanted.clone() }).await?;
    let mut after = None;
    let mut has_more = wanted.in_all_rooms;
    while has_more {
        let (rooms, next) =
            ctx.read_local(reads::ListRooms { account: principal.id, after, limit: ROOMS_PER_PAGE }).await?;
        scope.add_rooms(&rooms);
        has_more = next.is_some();
        after = next;
    }
    Ok(scope)
}

/// Returns the matching messages among those that are too new to be in the search index.
async fn newest(
    ctx: &HandlerContext,
    principal: &Principal,
    wanted: &SearchQuery,
    scope: &SearchScope,
    (after, mut before): (MessageId, MessageId),
) -> Result<Vec<MessageId>, Reply<'static>> {
    let mut found = Vec::new();
    let mut looked_at = 0;
    while looked_at < UNINDEXED_MAX {
        let (ids, more) =
            ctx.read_local(reads::ListNewest { mailboxes: scope.mailboxes.clone(), after, before }).await?;
        looked_at += ids.len().max(1);
        found.extend(among(ctx, principal, wanted, ids).await?);
        match more {
            Some(more) if found.len() < SEARCH_RESULTS_MAX => before = more,
            _ => return Ok(found),
        }
    }
    Err(index_is_behind())
}

/// Returns the matching messages among those whose text has changed since they were indexed. `changes` is the number of changes that the
/// index covers.
async fn changed(
    ctx: &HandlerContext,
    principal: &Principal,
    wanted: &SearchQuery,
    changes: u64,
    searched_to: MessageId,
) -> Result<Vec<MessageId>, Reply<'static>> {
    let mut found = Vec::new();
    for after in (changes..changes + UNINDEXED_MAX as u64).step_by(CHANGED_STEP) {
        let mut ids = ctx.read_local(reads::ListChanged { after, limit: CHANGED_STEP }).await?;
        let is_last = ids.len() < CHANGED_STEP;
        // Those after `searched_to` were found already. Newer ones would be of a later moment.
        ids.retain(|id| *id <= searched_to);
        ids.sort_unstable_by_key(|id| Reverse(*id));
        ids.dedup();
        found.extend(among(ctx, principal, wanted, ids).await?);
        if is_last {
            return Ok(found);
        }
    }
    Err(index_is_behind())
}

/// Returns the messages among `ids` that match `wanted`. The ids must be newest first, because it stops when it has enough results.
async fn among(
    ctx: &HandlerContext,
    principal: &Principal,
    wanted: &SearchQuery,
    mut ids: Vec<MessageId>,
) -> Result<Vec<MessageId>, Reply<'static>> {
    let mut all = Vec::new();
    while !ids.is_empty() && all.len() < SEARCH_RESULTS_MAX {
        let query = reads::CheckCandidates { principal: principal.clone(), wanted: wanted.clone(), ids };
        let (found, rest) = ctx.read_local(query).await?;
        all.extend(found);
        ids = rest;
    }
    Ok(all)
}

fn index_is_behind() -> Reply<'static> {
    Reply::retry(RetryCode::Busy, "many messages are not in the index yet; try again in a moment")
}

/// Handles `versions`.
pub async fn versions(ctx: HandlerContext, account: AccountId, chats: Vec<Name>) -> HandlerResult {
    ctx.needs_login();
    let Some(versions) = ctx.read(reads::ListVersions { account, chats }).await? else {
        return Err(Reply::retry(RetryCode::Upgrading, "chats have versions once all replicas are upgraded"));
    };
    let count = versions.len() as u64;
    let lines = written(versions.iter().map(|one| DataLine::Version {
        chat: one.chat.as_str(),
        version: one.version,
        newest: one.newest,
    }));
    drop(versions);
    ctx.print_in_pieces(lines.freeze()).await?;
    Ok(ctx.done(OkLine::Versions { count }))
}
