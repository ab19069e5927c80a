//! Handlers for `people`, `whois`, `traits`, `groups`, `admin|newcomers`, and `profile` without arguments.
//!
//! A list of people is read and printed in pages, so that a connection never holds all of it.

use chat::limits::PEOPLE_MAX;
use chat::{
    AccountId, AccountProfile, DataLine, DisplayName, ErrCode, GroupSummary, Millis, Name, ONLY_ADMINS, OkLine, Person,
    Profile, Read, Refusal, Reply, Traits, reads,
};

use super::context::{HandlerContext, HandlerResult};
use super::operations::explain;
use crate::quiet_hours::paused_until;

/// The maximum number of people that one query returns. Their lines fit into one page of the output.
const PAGE_PEOPLE: usize = 20;
/// The same for `whois`, which also prints their statuses.
const PAGE_WHOIS: usize = 12;
/// The maximum number of queries for one `people` request. The client continues from where they have stopped.
const SEARCH_QUERIES_MAX: usize = 20;
/// The maximum number of queries for one `groups` request. They cover 3,000 group chats.
const GROUP_QUERIES_MAX: usize = 250;

/// Says why a read for admins was refused.
pub(super) fn only_admins(reply: Reply<'static>) -> Reply<'static> {
    explain(reply, Refusal::new(ErrCode::Forbidden, ONLY_ADMINS))
}

/// Handles `people`: lists the accounts after the name `after` whose name or display name contains `text`.
pub async fn people(ctx: HandlerContext, after: Option<Name>, text: String) -> HandlerResult {
    let (count, next) =
        search(&ctx, after, |after, limit| reads::SearchPeople { after, text: text.clone(), limit }).await?;
    Ok(ctx.done(OkLine::People { count, next_after: next.as_ref().map(Name::as_str) }))
}

/// Handles `admin|newcomers`: lists the people after the name `after` who have never logged in.
pub async fn newcomers(ctx: HandlerContext, admin: AccountId, after: Option<Name>) -> HandlerResult {
    let (count, next) =
        search(&ctx, after, |after, limit| reads::ListNewcomers { admin, after, limit }).await.map_err(only_admins)?;
    Ok(ctx.done(OkLine::AdminNewcomers { count, next_after: next.as_ref().map(Name::as_str) }))
}

/// Prints the people that successive queries find. Returns their number, and the name after which the client can continue.
async fn search<R: Read<Answer = (Vec<AccountProfile>, Option<Name>)>>(
    ctx: &HandlerContext,
    mut after: Option<Name>,
    query_for: impl Fn(Option<Name>, usize) -> R,
) -> Result<(u64, Option<Name>), Reply<'static>> {
    ctx.needs_login();
    let now = ctx.now().await?;
    let mut count = 0;
    for number in 0..SEARCH_QUERIES_MAX {
        let query = query_for(after, PAGE_PEOPLE.min(PEOPLE_MAX - count));
        let (found, next) = ctx.read_page(number == 0, query).await?;
        count += print_people(ctx, found, now);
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
    for (number, page) in names.chunks(PAGE_WHOIS).enumerate() {
        count += print_people(&ctx, ctx.read_page(number == 0, reads::FindPeople { names: page.to_vec() }).await?, now);
    }
    Ok(ctx.done(OkLine::Whois { count: count as u64 }))
}

/// Handles `traits`: prints those of the `names` whose accounts have any.
pub async fn traits(ctx: HandlerContext, account: AccountId, names: Vec<Name>) -> HandlerResult {
    ctx.needs_login();
    ctx.holds(size_of_val(&*names));
    let mut count = 0;
    for (number, page) in names.chunks(PAGE_PEOPLE).enumerate() {
        let found = ctx.read_page(number == 0, reads::ListTraits { account, names: page.to_vec() }).await?;
        for Traits { name, words, label } in found {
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
        let (found, next) = ctx.read_page(number == 0, reads::ListGroups { account, after }).await?;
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

/// Prints the lines about these people, and returns the number of people.
fn print_people(ctx: &HandlerContext, found: Vec<AccountProfile>, now: Millis) -> usize {
    let count = found.len();
    for AccountProfile { name, is_suspended, profile, picture, status } in found {
        let Profile { display_name, is_admin, pause, .. } = profile;
        let person = Person { name, is_admin, is_suspended, paused_until: paused_until(&pause, now), display_name };
        ctx.print_lines(format!("{person}\n").as_bytes());
        let name = person.name.as_str();
        if let Some(hash) = picture {
            ctx.print_data(&DataLine::Picture { name, hash: &hash.to_string() });
        }
        if let Some(status) = status.filter(|status| status.is_current(now)) {
            ctx.print_data(&DataLine::Status { name, until: status.until, text: status.text.as_str() });
        }
    }
    count
}

/// Handles `profile` without arguments: prints the account's own settings, and who has reset its password.
pub async fn profile(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    ctx.needs_login();
    let now = ctx.now().await?;
    let (profile, resets) = ctx.read(reads::ReadProfile { account }).await?;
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
