//! Handlers for `thread` and `threads`.

use bytes::BytesMut;
use chat::{AccountId, Answer, MessageId, OkLine, Query};

use super::context::{HandlerContext, HandlerResult};
use super::history::print;
use super::operations::refused;
use crate::session::messages::SessionOp;

/// Handles `thread`: prints a page of a thread like one of `history`.
pub async fn thread(ctx: HandlerContext, account: AccountId, query: Query) -> HandlerResult {
    ctx.needs_login();
    let (root, mailbox, ids, next) = match ctx.read(query).await? {
        Answer::Thread { root, mailbox, ids, next } => (root, mailbox, ids, next),
        other => return Err(refused(&other)),
    };
    let mut count = 0;
    if !ids.is_empty() {
        ctx.holds(size_of_val(&*ids));
        let page = Query::HistoryRest { account, mailbox: Some(mailbox), ids, noted: 0, bytes_max: ctx.room().await? };
        count = print(&ctx, account, SessionOp::ReadLocal(page)).await?;
    }
    Ok(ctx.done(OkLine::Thread { root, count, next }))
}

/// Handles `threads`: prints the number of replies in each thread of the messages `ids`. Each query finishes at least one of them.
pub async fn threads(
    ctx: HandlerContext,
    account: AccountId,
    ids: Vec<MessageId>,
    with_details: bool,
) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*ids));
    let mut printed = Vec::new();
    let mut next = SessionOp::Read(Query::ReplyCounts { account, ids, with_details });
    loop {
        let (counts, ids) = match ctx.answer(next).await? {
            Answer::ReplyCounts { counts, rest } => (counts, rest),
            other => return Err(refused(&other)),
        };
        let mut lines = BytesMut::new();
        for thread in counts {
            if !printed.contains(&thread.root) {
                printed.push(thread.root);
                thread.write(&mut lines);
            }
        }
        ctx.print_in_pieces(lines.freeze()).await?;
        if ids.is_empty() {
            return Ok(ctx.done(OkLine::Threads { count: printed.len() as u64 }));
        }
        ctx.room().await?;
        next = SessionOp::ReadLocal(Query::ReplyCounts { account, ids, with_details });
    }
}
