//! The handler for the forms of `incidents` that look back: `resolved` and `timeline`.

use chat::limits::RESOLVED_INCIDENTS_LISTED_MAX;
use chat::pager::{LookBack, LookBackAnswer};
use chat::{AccountId, OkLine, reads};

use super::context::{HandlerContext, HandlerResult};

/// Prints a timeline, or a list as fast as the client takes it. Only the first read needs to be linearizable.
pub async fn look_back(ctx: HandlerContext, account: AccountId, mut wanted: LookBack) -> HandlerResult {
    ctx.needs_login();
    let mut listed = 0;
    loop {
        let bytes_max = ctx.room().await?;
        let limit = (RESOLVED_INCIDENTS_LISTED_MAX - listed) as usize;
        let query = reads::PrintLookBack { account, wanted: wanted.clone(), limit, bytes_max };
        let next = match ctx.read_step(listed == 0, query).await? {
            LookBackAnswer::Timeline { lines, count, omitted, is_complete } => {
                ctx.print_in_pieces(lines).await?;
                return Ok(ctx.done(OkLine::Timeline { count, omitted, is_complete }));
            }
            LookBackAnswer::Resolved { lines, count, next } => {
                ctx.print_lines(&lines);
                listed += count;
                next
            }
        };
        match (&mut wanted, next) {
            (LookBack::Resolved { before, .. }, Some(next)) if listed < RESOLVED_INCIDENTS_LISTED_MAX => *before = next,
            _ => {
                let next = next.map(|next| next.to_string());
                return Ok(ctx.done(OkLine::ResolvedIncidents { count: listed, next: next.as_deref() }));
            }
        }
    }
}
