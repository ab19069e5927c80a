//! Handlers for `people`, `whois`, `traits`, `groups`, `admin|newcomers`, `profile` without arguments, and `mentions`.
//!
//! A list of people is read and printed in pages, so that a connection never holds all of it. Only the first read is confirmed by a
//! majority; the later ones see a state that is at least as new.

use chat::limits::PEOPLE_MAX;
use chat::{
    AccountId, AccountProfile, Answer, DataLine, DisplayName, ErrCode, GroupSummary, MessageId, Millis, Name,
    ONLY_ADMINS, OkLine, PeopleAnswer, PeopleQuery, Person, Profile, Query, Refusal, Reply,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::{refused, unexpected_answer};
use crate::quiet_hours::paused_until;
use crate::session::messages::SessionOp;

/// The maximum number of people that one query returns. Their lines fit into one page of the output.
const PAGE_PEOPLE: usize = 25;
/// The maximum number of queries for one `people` request. The client continues from where they have stopped.
const SEARCH_QUERIES_MAX: usize = 20;
/// The maximum number of queries for one `groups` request. They cover 3,000 group chats.
const GROUP_QUERIES_MAX: usize = 250;

/// Runs a query about people. The first query of a request is linearizable. A later one waits for room in the output.
pub(super) async fn ask(
    ctx: &HandlerContext,
    query: PeopleQuery,
    is_first: bool,
) -> Result<PeopleAnswer, Reply<'static>> {
    if !is_first {
        ctx.room().await?;
    }
    let is_for_admin = matches!(query, PeopleQuery::Links { .. } | PeopleQuery::Newcomers { .. });
    let query = Query::People(query);
    match ctx.answer(if is_first { SessionOp::Read(query) } else { SessionOp::ReadLocal(query) }).await? {
        Answer::People(answer) => Ok(answer),
        Answer::Refused(ErrCode::Forbidden) if is_for_admin => {
            Err(Refusal::new(ErrCode::Forbidden, ONLY_ADMINS).into())
        }
        other => Err(refused(&other)),
    }
}

/// Handles `people`: lists the accounts after the name `after` whose name or display name contains `text`.
pub async fn people(ctx: HandlerContext, after: Option<Name>, text: String) -> HandlerResult {
    let (count, next) =
        search(&ctx, after, |after, limit| PeopleQuery::Search { after, text: text.clone(), limit }).await?;
    Ok(ctx.done(OkLine::People { count, next_after: next.as_ref().map(Name::as_str) }))
}

/// Handles `admin|newcomers`: lists the people after the name `after` who have never logged in.
pub async fn newcomers(ctx: HandlerContext, admin: AccountId, after: Option<Name>) -> HandlerResult {
    let (count, next) = search(&ctx, after, |after, limit| PeopleQuery::Newcomers { admin, after, limit }).await?;
    Ok(ctx.done(OkLine::AdminNewcomers { count, next_after: next.as_ref().map(Name::as_str) }))
}

/// Prints the people that successive queries find. Returns their number, and the name after which the client can continue.
async fn search(
    ctx: &HandlerContext,
    mut after: Option<Name>,
    query_for: impl Fn(Option<Name>, usize) -> PeopleQuery,
) -> Result<(u64, Option<Name>), Reply<'static>> {
    ctx.needs_login();
    let now = ctx.now().await?;
    let mut count = 0;
    for number in 0..SEARCH_QUERIES_MAX {
        let query = query_for(after, PAGE_PEOPLE.min(PEOPLE_MAX - count));
        let (printed, next) = print_people(ctx, ask(ctx, query, number == 0).await?, now)?;
        count += printed;
        after = next;
        if after.is_none() || count == PEOPLE_MAX {
            break;
        }
    }
    Ok((count as u64, after))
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

/// Handles `traits`: prints those of the `names` whose accounts have any.
pub async fn traits(ctx: HandlerContext, account: AccountId, names: Vec<Name>) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*names));
    let mut count = 0;
    for (number, page) in names.chunks(PAGE_PEOPLE).enumerate() {
        let answer = ask(&ctx, PeopleQuery::Traits { account, names: page.to_vec() }, number == 0).await?;
        let PeopleAnswer::Traits(found) = answer else { return Err(unexpected_answer(&answer)) };
        for (name, words, label) in found {
            // It comes first, because the web client of 0.8.0 takes an account's last line for its traits.
            if let Some(label) = &label {
                let state = if label.is_from(&ctx.config.company_login.issuer) { "current" } else { "former" };
                ctx.print_data(&DataLine::Company {
                    name: name.as_str(),
                    state,
                    issuer: label.issuer(),
                    company_name: label.name(),
                });
            }
            ctx.print_data(&DataLine::Traits { name: name.as_str(), words });
            count += 1;
        }
    }
    Ok(ctx.done(OkLine::Traits { count }))
}

/// Handles `groups`: prints the account's group chats, the oldest first.
pub async fn groups(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let mut count = 0;
    let mut after = AccountId(0);
    for number in 0..GROUP_QUERIES_MAX {
        let answer = ask(&ctx, PeopleQuery::Groups { account, after }, number == 0).await?;
        let PeopleAnswer::Groups { found, next } = answer else { return Err(unexpected_answer(&answer)) };
        for GroupSummary { room, members, others } in found {
            let others = others.iter().map(Name::as_str).collect();
            ctx.print_data(&DataLine::Group { room: room.as_str(), members, others });
            count += 1;
        }
        let Some(next) = next else { break };
        after = next;
    }
    Ok(ctx.done(OkLine::Groups { count }))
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
