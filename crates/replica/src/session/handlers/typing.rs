//! Handlers for `typing`. They need no leader, and no majority.

use chat::{Answer, MessageId, Name, OkLine, Principal, Query, TypingNotice};

use super::context::{HandlerContext, HandlerResult};
use super::operations::refused;
use crate::session::messages::SessionOp;

/// Handles `typing|on` and `typing|off`.
pub async fn watch_typing(ctx: HandlerContext, is_on: bool) -> HandlerResult {
    ctx.ask(SessionOp::WatchTyping(is_on)).await?;
    Ok(ctx.done(OkLine::Typing))
}

/// Handles `typing|active` and `typing|done`. The reply does not show whether anybody was told.
pub async fn typing(
    ctx: HandlerContext,
    me: Principal,
    chat: Name,
    root: Option<MessageId>,
    is_active: bool,
) -> HandlerResult {
    ctx.needs_login();
    let audience = match ctx.answer(SessionOp::ReadLocal(Query::Audience(me.id, chat))).await? {
        Answer::Audience(audience) => audience,
        other => return Err(refused(&other)),
    };
    if let Some(audience) = audience {
        ctx.ask(SessionOp::Typing(Box::new(TypingNotice { by: me.name, is_active, root, audience }))).await?;
    }
    Ok(ctx.done(OkLine::Typing))
}
