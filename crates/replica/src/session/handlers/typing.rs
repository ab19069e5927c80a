//! Handlers for `typing`. They need no leader, and no majority.

use chat::{MessageId, Name, OkLine, Principal, TypingNotice, reads};

use super::context::{HandlerContext, HandlerResult};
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

    if let Some(audience) = ctx.read_local(reads::FindAudience { account: me.id, chat }).await? {
        ctx.ask(SessionOp::Typing(Box::new(TypingNotice { by: me.name, is_active, root, audience }))).await?;
    }
    Ok(ctx.done(OkLine::Typing))
}
