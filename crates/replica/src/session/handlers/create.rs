//! Handlers for `create`, which creates an account and logs in to it, and `passwd`, which changes its password.

use chat::{Command, ErrCode, Name, Outcome, Password, PasswordFingerprint, Principal, Refusal, Reply, RetryCode};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult, LoginMethod};
use super::login::enter;
use super::operations::unexpected_answer;

pub async fn create(ctx: HandlerContext, name: Name, password: Option<Password>) -> HandlerResult {
    if password.is_none() && ctx.config.require_password {
        return Err(Refusal::password_required().into());
    }
    // A name that is taken costs neither a hash nor an entry.
    if let Some(outcome) = ctx.predict_outcome(Command::Create { name: name.clone(), password: None }).await? {
        return Err(create_refusal_reply(&outcome));
    }
    let password = match password {
        Some(password) => Some(ctx.hash(None, password).await?),
        None => None,
    };
    let mark = PasswordFingerprint::of(password.as_ref());
    let id = match ctx.write(Command::Create { name: name.clone(), password }).await? {
        Outcome::Created(id) => id,
        other => return Err(create_refusal_reply(&other)),
    };
    enter(&ctx, Principal { name: name.clone(), id }, LoginMethod::Create(mark)).await.map_err(|_| {
        // The account exists by now, and `UNKNOWN` is the only code that does not claim that nothing was done.
        Reply::retry(RetryCode::Unknown, format!("{name} was created, but you are not logged in; log in"))
    })
}

fn create_refusal_reply(outcome: &Outcome) -> Reply<'static> {
    match outcome {
        Outcome::Refused(refusal) => Refusal::create_failed(refusal.code).into(),
        other => unexpected_answer(other),
    }
}

/// Handles `passwd`: sets a new password, which logs out all other connections of the account, in case one was stolen.
/// `password_fingerprint` identifies the password with which this connection logged in.
pub async fn passwd(
    ctx: HandlerContext,
    principal: Principal,
    password_fingerprint: Option<PasswordFingerprint>,
    new: Password,
) -> HandlerResult {
    let password = ctx.hash(Some(principal.id), new).await?;
    let mark = PasswordFingerprint::of(Some(&password));
    let command = Command::Passwd { principal, password_fingerprint, password };
    let outcome = ctx.write(command.clone()).await?;
    if matches!(&outcome, Outcome::Refused(refusal) if refusal.code == ErrCode::Forbidden) {
        let why = "this account has a company login in place of a password; 'company|signout' signs out its devices";
        return Err(Refusal::new(ErrCode::Forbidden, why).into());
    }
    let Some(reply) = outcome.reply(&command) else { return Err(unexpected_answer(&outcome)) };
    let end = ctx.reply(&reply);
    Ok(if outcome == Outcome::PasswordSet { HandlerOutcome::Password(mark) } else { end })
}
