//! Handlers for `list` and `who`, which list account names. Regexes are matched on another thread.

use chat::{DataLine, Name, OkLine, Pattern, reads};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::lines::ListingKind;
use super::operations::{unexpected_answer, written};
use crate::session::limits::WHO_PAGE_NAMES;
use crate::session::messages::{SessionOp, SessionResponse};
use crate::session::search::{Search, SearchResult};

/// Handles `list`: lists the matching names of all accounts.
pub async fn list(ctx: HandlerContext, pattern: Option<Pattern>, after: Option<Name>) -> HandlerResult {
    // Fetch the changes of names that the state's database file does not contain yet.
    let now = ctx.read(reads::SnapshotNames {}).await?;
    match ctx.search(Search::All { pattern, after, limit: ctx.config.list, now }).await? {
        SearchResult::Names { names, matching } => {
            let lines = written(names.iter().map(|name| DataLine::User(name.as_str())));
            Ok(HandlerOutcome::Lines(lines, ListingKind::List(matching)))
        }
        other => Err(unexpected_answer(&other)),
    }
}

/// Handles `who`: lists the matching accounts that are online. Each page shows what this replica knows when that page is requested.
pub async fn who(ctx: HandlerContext, pattern: Option<Pattern>) -> HandlerResult {
    let mut count = 0;
    let mut after = None;
    loop {
        let mut names = match ctx.ask(SessionOp::Who { after, limit: WHO_PAGE_NAMES }).await? {
            SessionResponse::Who(names) => names,
            other => return Err(unexpected_answer(&other)),
        };
        after = if names.len() < WHO_PAGE_NAMES { None } else { names.last().cloned() };
        if let Some(pattern) = &pattern {
            names = match ctx.search(Search::Among(pattern.clone(), names)).await? {
                SearchResult::Names { names, .. } => names,
                other => return Err(unexpected_answer(&other)),
            };
        }
        count += names.len() as u64;
        for name in names {
            ctx.print_data(&DataLine::User(name.as_str()));
        }
        if after.is_none() {
            return Ok(ctx.done(OkLine::Who { count }));
        }
        ctx.room().await?;
    }
}
