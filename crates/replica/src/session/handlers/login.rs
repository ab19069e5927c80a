//! Handlers for `login` and `logout`.
//!
//! With `accounts.names: members`, a login that fails reveals nothing about the account. All failures have the same answer, which comes
//! after a password check: against a dummy hash, if there is nothing else to check. So they also take the same time, and
//! `replica/fair_use/login_throttle.rs` slows all of them down.

use chat::{
    Account, AccountId, Credential, ErrCode, Name, Password, PasswordFingerprint, PasswordHash, Principal, Refusal,
    Reply, reads,
};
use sha2::{Digest, Sha256};

use super::context::{CompletedLogin, HandlerContext, HandlerOutcome, HandlerResult, LoginMethod};
use super::operations::unexpected_answer;
use super::tickets;
use crate::session::messages::{SessionOp, SessionResponse};

/// The bit that marks a placeholder account id. The ids of real accounts are smaller.
const PLACEHOLDER_BIT: u64 = 1 << 63;

pub async fn login(ctx: HandlerContext, name: Name, given: Option<Password>) -> HandlerResult {
    // A ticket needs no slow hash, so it does not wait in that queue, behind the guesses of others.
    let given = match given {
        Some(pass) if pass.is_pass() => return Box::pin(by_pass(&ctx, name, pass)).await,
        Some(ticket) if ticket.is_ticket() => return by_ticket(&ctx, name, ticket).await,
        given => given,
    };
    let account = ctx.read(reads::FindAccount { name: name.clone() }).await?;
    let Some(Account { id, name, password: stored }) = account else {
        return refuse(&ctx, Refusal::of(ErrCode::NoSuchUser), placeholder_account(&name, "password"), given).await;
    };
    let mark = PasswordFingerprint::of(stored.as_ref());
    let is_suspended = stored.as_ref().is_some_and(PasswordHash::is_suspended);
    let stored = stored.and_then(|stored| stored.without_suspension());
    if stored.is_none() && ctx.config.require_password {
        return refuse(&ctx, Refusal::has_no_password(), id, given).await;
    }
    match (given, stored) {
        (None, None) => {}
        (Some(given), Some(stored)) => {
            if !ctx.check(id, given, stored).await? {
                return Err(wrong_password(&ctx));
            }
        }
        // There is nothing to compare, and so nothing to guess.
        (given, _) => return refuse(&ctx, Refusal::of(ErrCode::WrongPassword), id, given).await,
    }
    if is_suspended {
        // Only a client with the right password learns this.
        return Err(Refusal::suspended().into());
    }
    enter(&ctx, Principal { name, id }, LoginMethod::Password(mark)).await
}

async fn by_pass(ctx: &HandlerContext, name: Name, pass: Password) -> HandlerResult {
    let query = reads::CheckPass { name: name.clone(), hash: tickets::hash(&pass), now: ctx.now().await? };
    match ctx.try_read(SessionOp::Read, query).await? {
        Ok(Account { id, name, password }) => {
            enter(ctx, Principal { name, id }, LoginMethod::Password(PasswordFingerprint::of(password.as_ref()))).await
        }
        Err(code) => refuse(ctx, Refusal::of(code), placeholder_account(&name, "ticket"), None).await,
    }
}

async fn by_ticket(ctx: &HandlerContext, name: Name, ticket: Password) -> HandlerResult {
    let query = reads::CheckTicket { name: name.clone(), hash: tickets::hash(&ticket) };
    let principal = match ctx.try_read(SessionOp::Read, query).await? {
        Ok((principal, _)) => principal,
        Err(code) => return refuse(ctx, Refusal::of(code), placeholder_account(&name, "ticket"), None).await,
    };
    // For all other connections, `enter` refuses a suspended account.
    if ctx.config.require_password || ctx.config.send_only {
        let account = ctx.read_local(reads::FindAccount { name: principal.name.clone() }).await?;
        let password = account.and_then(|account| account.password);
        if password.as_ref().is_some_and(PasswordHash::is_suspended) {
            return Err(Refusal::suspended().into());
        }
        // Somebody else may have created the ticket while the account was open to everybody.
        if ctx.config.require_password && password.is_none() {
            return refuse(ctx, Refusal::has_no_password(), placeholder_account(&principal.name, "ticket"), None).await;
        }
    }
    enter(ctx, principal, LoginMethod::Ticket(ticket)).await
}

/// Logs the connection in to an account whose credentials have been checked.
pub async fn enter(ctx: &HandlerContext, principal: Principal, by: LoginMethod) -> HandlerResult {
    if ctx.config.send_only {
        return Ok(HandlerOutcome::LoginConfirmed(CompletedLogin { principal, entered: None, by }));
    }
    let credential = match &by {
        LoginMethod::Create(mark) | LoginMethod::Password(mark) => Credential::Password(*mark),
        LoginMethod::Ticket(ticket) => Credential::Ticket(tickets::hash(ticket)),
    };
    match ctx
        .ask(SessionOp::Enter { name: principal.name.clone(), account: principal.id, credential: Some(credential) })
        .await?
    {
        SessionResponse::LoginConfirmed(Ok(entered)) => {
            Ok(HandlerOutcome::LoginConfirmed(CompletedLogin { principal, entered: Some(entered), by }))
        }
        SessionResponse::LoginConfirmed(Err(ErrCode::Forbidden)) => Err(Refusal::suspended().into()),
        SessionResponse::LoginConfirmed(Err(_)) if ctx.config.hides_names => Err(wrong_password(ctx)),
        SessionResponse::LoginConfirmed(Err(why)) => Err(Reply::err(why)),
        other => Err(unexpected_answer(&other)),
    }
}

pub async fn logout(ctx: HandlerContext, name: Name) -> HandlerResult {
    match ctx.ask(SessionOp::Leave).await? {
        SessionResponse::Left => Ok(HandlerOutcome::Left(name)),
        other => Err(unexpected_answer(&other)),
    }
}

/// Refuses a login with `why`. Where names are hidden, it checks a dummy hash instead and gives the uniform refusal. The failure then
/// counts for `account`, and `given` is hashed because the time of a check depends on the password.
async fn refuse(ctx: &HandlerContext, why: Refusal, account: AccountId, given: Option<Password>) -> HandlerResult {
    if ctx.config.hides_names {
        let given = given.or_else(|| Password::new("-")).expect("it is not empty");
        ctx.check(account, given, PasswordHash::unmatchable()).await?;
        return Err(wrong_password(ctx));
    }
    Err(why.into())
}

fn wrong_password(ctx: &HandlerContext) -> Reply<'static> {
    if ctx.config.hides_names { Refusal::login_failed().into() } else { Reply::err(ErrCode::WrongPassword) }
}

/// Derives a placeholder account id, under which failed logins are counted for a name without a known account. `given` is `password` or
/// `ticket`, which are counted separately.
fn placeholder_account(name: &Name, given: &str) -> AccountId {
    let digest = Sha256::new().chain_update(given).chain_update(name.as_str()).finalize();
    let (first, _) = digest.split_first_chunk().expect("it has 32 bytes");
    AccountId(u64::from_be_bytes(*first) | PLACEHOLDER_BIT)
}
