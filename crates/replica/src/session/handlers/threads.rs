//! Handlers for `thread` and `threads`.

use chat::{AccountId, Answer, DataLine, MessageId, OkLine, Query};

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
pub async fn threads(ctx: HandlerContext, account: AccountId, ids: Vec<MessageId>) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*ids));
    let mut printed = Vec::new();
    let mut next = SessionOp::Read(Query::ReplyCounts { account, ids });
    loop {
        let (counts, ids) = match ctx.answer(next).await? {
            Answer::ReplyCounts { counts, rest } => (counts, rest),
            other => return Err(refused(&other)),
        };
        for (root, replies) in counts {
            if !printed.contains(&root) {
                printed.push(root);
                ctx.print_data(&DataLine::Thread { root, replies });
            }
        }
        if ids.is_empty() {
            return Ok(ctx.done(OkLine::Threads { count: printed.len() as u64 }));
        }
        ctx.room().await?;
        next = SessionOp::ReadLocal(Query::ReplyCounts { account, ids });
    }
}
