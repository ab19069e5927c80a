//! Handlers for `rooms` and `members`, which list rooms and their members, and for `chats` and `read`, which track what is unread.

use chat::{
    AccountId, ChatSummary, DataLine, HistoryPosition, MemberSummary, Name, OkLine, Outcome, Pattern, ReadMark,
    ReadPosition, Reply, Room, reads,
};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::lines::ListingKind;
use super::operations::{unexpected_answer, written};
use super::top_level::recount_unread;
use crate::session::limits::ROOMS_PER_PAGE;
use crate::session::messages::{SessionOp, SessionResponse};
use crate::session::search::{Search, SearchResult};

/// The most rooms in one reply to `archive`.
const ARCHIVED_ROOMS_MAX: usize = 100;

pub async fn members(ctx: HandlerContext, account: AccountId, room: Name, after: Option<Name>) -> HandlerResult {
    let (members, all) =
        ctx.read(reads::ListMembers { account, room: room.clone(), after, limit: ctx.config.list }).await?;
    Ok(HandlerOutcome::Lines(written(members.iter().map(MemberSummary::line)), ListingKind::Members(room, all)))
}

/// Handles `rooms`. It reads the rooms in pages, so that a long list blocks neither the state nor the thread that matches regexes.
pub async fn rooms(
    ctx: HandlerContext,
    account: AccountId,
    pattern: Option<Pattern>,
    mut after: Option<Name>,
) -> HandlerResult {
    ctx.needs_login();
    let mut found = Vec::new();
    let mut matching = 0;
    let mut is_first = true;
    loop {
        let (mut page, next) =
            ctx.read_step(is_first, reads::ListRooms { account, after, limit: ROOMS_PER_PAGE }).await?;
        if let Some(pattern) = &pattern {
            let names: Vec<Name> = page.iter().map(|room| room.name.clone()).collect();
            let names = match ctx.search(Search::Among(pattern.clone(), names)).await? {
                SearchResult::Names { names, .. } => names,
                other => return Err(unexpected_answer(&other)),
            };
            page.retain(|room| names.binary_search(&room.name).is_ok());
        }
        matching += page.len() as u64;
        found.extend(page.into_iter().take(ctx.config.list.saturating_sub(found.len())));
        if next.is_none() {
            return Ok(HandlerOutcome::Lines(written(found.iter().map(Room::line)), ListingKind::Rooms(matching)));
        }
        (after, is_first) = (next, false);
    }
}

/// Handles `archive` without a room.
pub async fn archived_rooms(ctx: HandlerContext, account: AccountId, mut after: Option<Name>) -> HandlerResult {
    ctx.needs_login();
    let mut found = Vec::new();
    let mut is_first = true;
    let is_cut = loop {
        let (rooms, next) =
            ctx.read_step(is_first, reads::ListArchivedRooms { account, after, limit: ROOMS_PER_PAGE }).await?;
        found.extend(rooms.into_iter().map(|room| room.name));
        if next.is_none() || found.len() > ARCHIVED_ROOMS_MAX {
            break found.len() > ARCHIVED_ROOMS_MAX;
        }
        (after, is_first) = (next, false);
    };
    found.truncate(ARCHIVED_ROOMS_MAX);
    for room in &found {
        ctx.print_data(&DataLine::Archived { room: room.as_str() });
    }
    let next_after = found.last().filter(|_| is_cut).map(Name::as_str);
    Ok(ctx.done(OkLine::ArchivedRooms { count: found.len() as u64, next_after }))
}

pub async fn chats(ctx: HandlerContext, query: reads::ListChats, counts_top_level: bool) -> HandlerResult {
    let account = query.principal.id;
    let mut chats = ctx.read(query).await?;
    if counts_top_level {
        recount_unread(&ctx, account, &mut chats).await?;
    }
    Ok(HandlerOutcome::Lines(written(chats.iter().map(ChatSummary::line)), ListingKind::Chats))
}

/// Handles `read`: moves the account's read mark in a chat. A mark never moves back, and one that does not move costs no log entry.
pub async fn read(ctx: HandlerContext, account: AccountId, chat: Name, up_to: HistoryPosition) -> HandlerResult {
    ctx.needs_login();
    let ReadPosition { current_mark, up_to, sees_up_to } =
        ctx.read(reads::FindReadPosition { account, chat: chat.clone(), up_to }).await?;
    if let Some(up_to) = (up_to > current_mark.up_to).then_some(up_to).or(sees_up_to) {
        store_read_mark(&ctx, ReadMark { up_to, ..current_mark }).await?;
    }
    Ok(ctx.done(OkLine::Read { chat: chat.as_str(), up_to }))
}

pub(super) async fn store_read_mark(ctx: &HandlerContext, mark: ReadMark) -> Result<(), Reply<'static>> {
    match ctx.ask(SessionOp::MarkRead(mark)).await? {
        SessionResponse::Outcome(Outcome::Marked) => Ok(()),
        other => Err(unexpected_answer(&other)),
    }
}
