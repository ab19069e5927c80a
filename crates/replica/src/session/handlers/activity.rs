//! Handlers for `activity` and `skim`, and for the lists of `unread`, `star` and `later`.

use bytes::BytesMut;
use chat::limits::ACTIVITY_ITEMS_MAX;
use chat::{
    AccountId, ActivityPage, ActivityRequest, Change, DataLine, HistoryPosition, IdRange, MessageId, Name, OkLine,
    Principal, ReadMark, ReadPosition, Reply, SeenChange, reads,
};

use super::changes::handle_change;
use super::context::{HandlerContext, HandlerResult};
use super::operations::written;
use super::rooms::store_read_mark;

/// A search for items that can take several queries.
struct ItemSearch {
    query: reads::ListActivity,
    examined: usize,
    /// The id before which there may be further items.
    next: Option<MessageId>,
}

impl ItemSearch {
    fn new(account: AccountId, room: Option<AccountId>, wanted: ActivityRequest) -> Self {
        Self { query: reads::ListActivity { account, room, wanted }, examined: 0, next: None }
    }

    /// Runs the next query, and returns the lines of its items.
    async fn step(&mut self, ctx: &HandlerContext, is_first: bool) -> Result<BytesMut, Reply<'static>> {
        let ActivityPage { items, examined, next } = ctx.read_step(is_first, self.query.clone()).await?;
        self.examined += examined;
        self.next = next;
        self.query.wanted.limit -= items.len();
        self.query.wanted.range.to = MessageId(next.map_or(0, |next| next.0 - 1));
        let mut lines = BytesMut::new();
        for item in items {
            item.write(&mut lines);
        }
        Ok(lines)
    }

    fn is_over(&self) -> bool {
        self.next.is_none() || self.query.wanted.limit == 0 || self.examined >= ACTIVITY_ITEMS_MAX as usize
    }
}

/// Handles `activity`.
pub async fn activity(ctx: HandlerContext, account: AccountId, wanted: ActivityRequest) -> HandlerResult {
    ctx.needs_login();
    let mut search = ItemSearch::new(account, None, wanted);
    ctx.print_in_pieces(search.step(&ctx, true).await?.freeze()).await?;
    while !search.is_over() {
        ctx.room().await?;
        ctx.print_in_pieces(search.step(&ctx, false).await?.freeze()).await?;
    }
    let ItemSearch { query, next, .. } = search;
    Ok(ctx.done(OkLine::Activity { count: (wanted.limit - query.wanted.limit) as u64, next, is_upgrading: false }))
}

/// Handles `skim`. Unless it passes a new item, it is a `read`, which shares its log entry with others.
pub async fn skim(ctx: HandlerContext, principal: Principal, room: Name, up_to: MessageId) -> HandlerResult {
    ctx.needs_login();
    let query =
        reads::FindReadPosition { account: principal.id, chat: room.clone(), up_to: HistoryPosition::Id(up_to) };
    let ReadPosition { current_mark, up_to, .. } = ctx.read(query).await?;
    if up_to > current_mark.up_to {
        let mark = ReadMark { up_to, ..current_mark };
        if may_pass_new_item(&ctx, mark).await? {
            return handle_change(ctx, principal, None, Change::Seen(SeenChange::Skim(room, up_to))).await;
        }
        store_read_mark(&ctx, mark).await?;
    }
    Ok(ctx.done(OkLine::Skim { room: room.as_str(), up_to }))
}

async fn may_pass_new_item(ctx: &HandlerContext, mark: ReadMark) -> Result<bool, Reply<'static>> {
    let wanted = ActivityRequest { range: IdRange::new(MessageId(0), mark.up_to), limit: 1, only_new: true };
    let mut search = ItemSearch::new(mark.account, Some(mark.chat), wanted);
    while search.step(ctx, false).await?.is_empty() {
        if search.is_over() {
            return Ok(search.next.is_some());
        }
    }
    Ok(true)
}

/// Handles `unread` without arguments.
pub async fn unread_marks(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let marks = ctx.read(reads::ListUnreadMarks { account }).await?;
    for (chat, from) in &marks {
        ctx.print_data(&DataLine::Unread { chat: chat.as_str(), from: *from });
    }
    Ok(ctx.done(OkLine::UnreadMarks { count: marks.len() as u64 }))
}

/// Handles `star` without arguments.
pub async fn stars(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let chats = ctx.read(reads::ListStars { account }).await?;
    let count = chats.len() as u64;
    let lines = written(chats.iter().map(|chat| DataLine::Star { chat: chat.as_str() }));
    drop(chats);
    ctx.print_in_pieces(lines.freeze()).await?;
    Ok(ctx.done(OkLine::Stars { count }))
}

/// Handles `later` without arguments.
pub async fn saved(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let mut count = 0;
    let mut page = Some(0);
    while let Some(after) = page {
        let (items, next) = ctx.read_page(after == 0, reads::ListSaved { account, after }).await?;
        count += items.len() as u64;
        for (item, chat) in items {
            ctx.print_data(&DataLine::Saved { id: item.id, chat: chat.as_str(), due: item.due });
        }
        page = next;
    }
    Ok(ctx.done(OkLine::Saved { count }))
}
