//! Handlers for `thread` and `threads`.

use bytes::BytesMut;
use chat::{AccountId, MessageId, OkLine, ThreadPage, reads};

use super::context::{HandlerContext, HandlerResult};
use super::history::print_selected;

/// Handles `thread`: prints a page of a thread like one of `history`.
pub async fn thread(ctx: HandlerContext, query: reads::SelectThread) -> HandlerResult {
    ctx.needs_login();
    let account = query.account;
    let ThreadPage { root, mailbox, ids, next } = ctx.read(query).await?;
    let count = print_selected(&ctx, account, Some(mailbox), ids).await?;
    Ok(ctx.done(OkLine::Thread { root, count, next }))
}

/// Handles `threads`: prints the number of replies in each thread of the messages `ids`. Each query finishes at least one of them.
pub async fn threads(
    ctx: HandlerContext,
    account: AccountId,
    mut ids: Vec<MessageId>,
    with_details: bool,
) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*ids));
    let mut printed = Vec::new();
    let mut is_first = true;
    loop {
        let (counts, rest) = ctx.read_page(is_first, reads::CountReplies { account, ids, with_details }).await?;
        let mut lines = BytesMut::new();
        for thread in counts {
            if !printed.contains(&thread.root) {
                printed.push(thread.root);
                thread.write(&mut lines);
            }
        }
        ctx.print_in_pieces(lines.freeze()).await?;
        if rest.is_empty() {
            return Ok(ctx.done(OkLine::Threads { count: printed.len() as u64 }));
        }
        (ids, is_first) = (rest, false);
    }
}
