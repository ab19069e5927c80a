//! Handlers for the requests with which admins create and list links, and for `link` and `redeem`, with which others use them.
//!
//! A token exists only in the connection that creates or uses it. The log and the state get its SHA-256, and the diagnostic log its id.

use chat::limits::{VALID_LINKS_MAX, WELCOME_LINKS_MAX};
use chat::{
    Acceptance, AccountId, Change, Command, DataLine, ErrCode, Link, LinkId, LinkKind, LinkPurpose, LinkRequest,
    LinkState, LinkToken, Name, NamedLink, NewLink, OkLine, Outcome, Password, PasswordFingerprint, PasswordHash,
    Principal, Redemption, Refusal, Reply, RetryCode, reads,
};

use super::changes::{attempt, handle_change};
use super::context::{HandlerContext, HandlerResult, LoginMethod};
use super::login::enter;
use super::operations::unexpected_answer;
use super::people::only_admins;
use crate::session::link_tokens::hash_link_token;

/// Handles the requests that create a link. `password_fingerprint` identifies the password with which the connection logged in, and is
/// `None` if it used a ticket.
pub async fn create_link(
    ctx: HandlerContext,
    admin: Principal,
    password_fingerprint: Option<PasswordFingerprint>,
    request: LinkRequest,
) -> HandlerResult {
    let password_fingerprint = password_fingerprint.ok_or(Refusal::by_ticket())?;
    let token = LinkToken::from_bits(ctx.random_bits().await?);
    let description = request.describe();
    let kind = match request {
        LinkRequest::Invitation { .. } => LinkKind::Invite,
        LinkRequest::Reset(_) => LinkKind::Reset,
        LinkRequest::Welcome(_) => LinkKind::Welcome,
    };
    let change = Change::NewLink(Box::new(NewLink { request, password_fingerprint, hash: hash_link_token(&token) }));
    let outcome = attempt(&ctx, &admin, None, &change).await?;
    match &outcome {
        Outcome::Refused(refusal) => Err(change.refusal(refusal.code).into()),
        Outcome::LinkCreated(id) => {
            log::info!("the admin {} created link {id}: {description}", admin.name);
            Ok(ctx.done(OkLine::LinkCreated { kind, id: *id, token }))
        }
        _ => Err(unexpected_answer(&outcome)),
    }
}

/// Handles `admin|links`: prints the valid links, page by page.
pub async fn list_links(ctx: HandlerContext, admin: AccountId) -> HandlerResult {
    ctx.needs_login();
    let now = ctx.now().await?;
    let mut after = LinkId(0);
    let mut count = 0;
    while count < VALID_LINKS_MAX + WELCOME_LINKS_MAX {
        let page = ctx.read_page(count == 0, reads::ListLinks { admin, after, now }).await.map_err(only_admins)?;
        let Some(last) = page.last() else { break };
        after = last.link.id;
        count += page.len();
        for NamedLink { link, creator, targets } in page {
            ctx.print_data(&DataLine::Link {
                id: link.id,
                kind: link.kind(),
                creator: creator.as_str(),
                expires: link.expires,
                uses_left: link.uses_left,
                targets: targets.iter().map(Name::as_str).collect(),
            });
        }
    }
    Ok(ctx.done(OkLine::AdminLinks { count: count as u64 }))
}

fn joined(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(" ")
}

/// Returns the link that has this token, and its present state.
async fn look_up(ctx: &HandlerContext, token: &LinkToken) -> Result<(NamedLink, LinkState), Reply<'static>> {
    let found = *ctx.read(reads::FindLink { hash: hash_link_token(token) }).await?.ok_or_else(LinkToken::unknown)?;
    let state = found.link.state(ctx.now().await?);
    Ok((found, state))
}

/// Handles `link`: describes the link that has this token.
pub async fn describe_link(ctx: HandlerContext, token: LinkToken) -> HandlerResult {
    let (NamedLink { link, creator, targets }, state) = look_up(&ctx, &token).await?;
    let targets = if state == LinkState::Valid { targets.iter().map(Name::as_str).collect() } else { Vec::new() };
    Ok(ctx.done(OkLine::Link { kind: link.kind(), state, creator: creator.as_str(), expires: link.expires, targets }))
}

/// Handles `link|token|accept`: adds the account to the rooms of an invitation.
pub async fn accept(ctx: HandlerContext, principal: Principal, token: LinkToken) -> HandlerResult {
    let (NamedLink { link, .. }, state) = look_up(&ctx, &token).await?;
    // An earlier attempt of this account may have taken the last use.
    if state != LinkState::Used {
        state.check()?;
    }
    // Boxed, so that this handler is no larger than the one that it calls.
    Box::pin(handle_change(ctx, principal, None, Change::Acceptance(Acceptance(link.id)))).await
}

/// Handles `redeem`: creates the account by an invitation, or sets its password by a reset link, and logs in to it.
pub async fn redeem(ctx: HandlerContext, token: LinkToken, name: Name, password: Password) -> HandlerResult {
    let (Link { id: link, purpose, .. }, creator, reset_account) = check_link(&ctx, &token, &name).await?;
    if matches!(purpose, LinkPurpose::Invitation(_) | LinkPurpose::Welcome(_))
        && !ctx.config.company_login.redirect_uris.is_empty()
    {
        let text = "this link works only with the company login; open it in a browser";
        return Err(Refusal::new(ErrCode::Forbidden, text).into());
    }
    let command = |password| Command::Redeem(Redemption { link, name: name.clone(), password });
    // A name that is taken costs neither a hash nor an entry.
    if let Some(outcome) = ctx.predict_outcome(command(PasswordHash::unmatchable())).await? {
        return Err(explain_refusal(&ctx, &token, outcome).await);
    }
    let password = ctx.hash(reset_account, password).await?;
    let fingerprint = PasswordFingerprint::of(Some(&password));
    let (id, method) = match (ctx.write(command(password)).await?, reset_account) {
        (Outcome::Created(id), None) => (id, LoginMethod::Create(fingerprint)),
        (Outcome::PasswordSet, Some(id)) => (id, LoginMethod::Password(fingerprint)),
        (other, _) => return Err(explain_refusal(&ctx, &token, other).await),
    };
    let effect = if reset_account.is_some() { "reset the password of" } else { "created" };
    log::info!("link {link} of the admin {creator} {effect} the account {name}");
    enter(&ctx, Principal { name: name.clone(), id }, method).await.map_err(|_| {
        // The link is used by now, and `UNKNOWN` is the only code that does not claim that nothing was done.
        Reply::retry(RetryCode::Unknown, format!("{name} has this password now, but you are not logged in; log in"))
    })
}

/// Checks that the link is valid, and can be used with this name. Returns it, its admin, and the account that it resets, if any.
pub(super) async fn check_link(
    ctx: &HandlerContext,
    token: &LinkToken,
    name: &Name,
) -> Result<(Link, Name, Option<AccountId>), Reply<'static>> {
    let (NamedLink { link, creator, targets }, state) = look_up(ctx, token).await?;
    state.check()?;
    match link.purpose {
        LinkPurpose::Invitation(_) | LinkPurpose::FirstAdmin => {
            name.check_new_name().map_err(Refusal::from)?;
            Ok((link, creator, None))
        }
        LinkPurpose::Reset(account) | LinkPurpose::Welcome(account) if targets.contains(name) => {
            Ok((link, creator, Some(account)))
        }
        LinkPurpose::Reset(_) | LinkPurpose::Welcome(_) => {
            Err(Refusal::new(ErrCode::Forbidden, format!("this link sets the password of {}", joined(&targets))).into())
        }
    }
}

/// Builds the reply for a use that the rules have refused. They report only a code, so the link is read again: somebody else may have
/// used it a moment earlier.
async fn explain_refusal(ctx: &HandlerContext, token: &LinkToken, outcome: Outcome) -> Reply<'static> {
    let Outcome::Refused(refusal) = outcome else { return unexpected_answer(&outcome) };
    if refusal.code == ErrCode::NameTaken {
        let text = "this name is taken; if the account is yours, log in, or ask an admin for a welcome link";
        return Refusal::new(refusal.code, text).into();
    }
    if refusal.code != ErrCode::Forbidden {
        return refusal.into();
    }
    match look_up(ctx, token).await.map(|(_, state)| state.check()) {
        Ok(Err(why)) => why.into(),
        Ok(Ok(())) => Refusal::create_failed(refusal.code).into(),
        Err(reply) => reply,
    }
}
