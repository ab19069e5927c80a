//! Handlers for `people`, `whois`, `profile` without arguments, and `mentions`.
//!
//! A list of people is read and printed in pages, so that a connection never holds all of it. Only the first read is confirmed by a
//! majority; the later ones see a state that is at least as new.

use chat::limits::PEOPLE_MAX;
use chat::{
    AccountId, AccountProfile, Answer, DataLine, DisplayName, MessageId, Millis, Name, OkLine, PeopleAnswer,
    PeopleQuery, Person, Profile, Query, Reply,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::{refused, unexpected_answer};
use crate::quiet_hours::paused_until;
use crate::session::messages::SessionOp;

/// The maximum number of people that one query returns. Their lines fit into one page of the output.
const PAGE_PEOPLE: usize = 25;
/// The maximum number of queries for one `people` request. The client continues from where they have stopped.
const SEARCH_QUERIES_MAX: usize = 20;

/// Runs a query about people. The first query of a request is linearizable. A later one waits for room in the output.
pub(super) async fn ask(
    ctx: &HandlerContext,
    query: PeopleQuery,
    is_first: bool,
) -> Result<PeopleAnswer, Reply<'static>> {
    if !is_first {
        ctx.room().await?;
    }
    let query = Query::People(query);
    match ctx.answer(if is_first { SessionOp::Read(query) } else { SessionOp::ReadLocal(query) }).await? {
        Answer::People(answer) => Ok(answer),
        other => Err(refused(&other)),
    }
}

/// Handles `people`: lists the accounts after the name `after` whose name or display name contains `text`.
pub async fn people(ctx: HandlerContext, mut after: Option<Name>, text: String) -> HandlerResult {
    ctx.needs_login();
    let now = ctx.now().await?;
    let mut count = 0;
    for number in 0..SEARCH_QUERIES_MAX {
        let query = PeopleQuery::Search { after, text: text.clone(), limit: PAGE_PEOPLE.min(PEOPLE_MAX - count) };
        let (printed, next) = print_people(&ctx, ask(&ctx, query, number == 0).await?, now)?;
        count += printed;
        after = next;
        if after.is_none() || count == PEOPLE_MAX {
            break;
        }
    }
    Ok(ctx.done(OkLine::People { count: count as u64, next_after: after.as_ref().map(Name::as_str) }))
}

/// Handles `whois`: prints those of the `names` that have an account.
pub async fn whois(ctx: HandlerContext, names: Vec<Name>) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*names));
    let now = ctx.now().await?;
    let mut count = 0;
    for (number, page) in names.chunks(PAGE_PEOPLE).enumerate() {
        count += print_people(&ctx, ask(&ctx, PeopleQuery::Named(page.to_vec()), number == 0).await?, now)?.0;
    }
    Ok(ctx.done(OkLine::Whois { count: count as u64 }))
}

/// Prints the `person` lines of an answer. Returns their number, and the name after which a search continues.
fn print_people(
    ctx: &HandlerContext,
    answer: PeopleAnswer,
    now: Millis,
) -> Result<(usize, Option<Name>), Reply<'static>> {
    let PeopleAnswer::People { found, next } = answer else { return Err(unexpected_answer(&answer)) };
    let count = found.len();
    for AccountProfile { name, is_suspended, profile: Profile { display_name, is_admin, pause, .. } } in found {
        let person = Person { name, is_admin, is_suspended, paused_until: paused_until(&pause, now), display_name };
        ctx.print_lines(format!("{person}\n").as_bytes());
    }
    Ok((count, next))
}

/// Handles `profile` without arguments: prints the account's own settings, and who has reset its password.
pub async fn profile(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let now = ctx.now().await?;
    let (profile, resets) = match ask(&ctx, PeopleQuery::OwnProfile(account), true).await? {
        PeopleAnswer::OwnProfile { profile, resets } => (profile, resets),
        other => return Err(unexpected_answer(&other)),
    };
    let hours = profile.pause.quiet_hours.map(|hours| hours.to_string()).unwrap_or_default();
    let mut lines = vec![
        DataLine::ProfileName { display_name: profile.display_name.as_ref().map_or("", DisplayName::as_str) },
        DataLine::ProfileRole { is_admin: profile.is_admin },
        DataLine::ProfilePause { until: profile.pause.until.filter(|until| *until > now) },
        DataLine::ProfileQuiet { hours: &hours },
    ];
    lines.extend(resets.iter().map(|(by, time)| DataLine::PasswordReset { by: by.as_str(), time: *time }));
    for line in &lines {
        ctx.print_data(line);
    }
    Ok(ctx.done(OkLine::Profile { count: lines.len() as u64 }))
}

/// Handles `mentions`: lists the `@` names in the message `id` that match no one in its chat.
pub async fn mentions(ctx: HandlerContext, account: AccountId, id: MessageId) -> HandlerResult {
    ctx.needs_login();
    let unmatched = match ask(&ctx, PeopleQuery::Unmatched { account, id }, true).await? {
        PeopleAnswer::Unmatched(unmatched) => unmatched,
        other => return Err(unexpected_answer(&other)),
    };
    for mention in &unmatched {
        ctx.print_data(&DataLine::Unmatched { name: mention.name.as_str(), has_account: mention.has_account });
    }
    Ok(ctx.done(OkLine::Mentions { count: unmatched.len() as u64 }))
}
