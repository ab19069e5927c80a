//! Handlers that create, list and check integration keys.
//!
//! A key exists only in the connection that creates or presents it. The log and the state get its SHA-256.

use bytes::BytesMut;
use chat::{
    AccountId, Change, Command, DataLine, ErrCode, Integration, IntegrationAction, IntegrationChange, IntegrationId,
    IntegrationKey, KeyLogin, KeyPurpose, KeyReadings, Name, NamedIntegration, NewIntegration, ONLY_KEY_MANAGERS,
    OkLine, Outcome, PasswordFingerprint, Principal, Refusal, TicketHash, reads,
};
use sha2::{Digest, Sha256};

use super::changes::attempt;
use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::operations::{explain, unexpected_answer};

pub(super) fn hash(key: &IntegrationKey) -> TicketHash {
    TicketHash(Sha256::digest(key.as_str()).into())
}

/// Handles `integration|#room|create`. `password_fingerprint` is `None` if the connection logged in with a ticket.
///
/// A repeat under the same idempotency key draws another secret, and so is refused with `KEY_REUSED`. It must not replace the first secret:
/// a delayed attempt could then invalidate the key that the client has received.
pub async fn create_integration(
    ctx: HandlerContext,
    creator: Principal,
    password_fingerprint: Option<PasswordFingerprint>,
    room: Name,
    purpose: KeyPurpose,
    name: Name,
) -> HandlerResult {
    let password_fingerprint = password_fingerprint.ok_or(Refusal::by_ticket())?;
    let key = IntegrationKey::from_bits(ctx.random_bits().await?);
    let action = IntegrationAction::Create(NewIntegration { purpose, name, password_fingerprint, hash: hash(&key) });
    let change = Change::Integration(Box::new(IntegrationChange { room, action }));
    match attempt(&ctx, &creator, ctx.key.as_ref(), &change).await? {
        Outcome::Counted(id) => Ok(ctx.done(OkLine::IntegrationCreated { id: IntegrationId(id), key })),
        Outcome::Refused(refusal) => Err(change.refusal(refusal.code).into()),
        other => Err(unexpected_answer(&other)),
    }
}

/// Handles `integration|#room[|readings]`.
pub async fn list_integrations(
    ctx: HandlerContext,
    account: AccountId,
    room: Name,
    with_readings: bool,
) -> HandlerResult {
    ctx.needs_login();
    let keys = ctx.read(reads::ListIntegrations { account, room: room.clone() }).await;
    let keys = keys.map_err(|reply| explain(reply, Refusal::new(ErrCode::Forbidden, ONLY_KEY_MANAGERS)))?;
    let count = keys.len() as u64;
    let mut lines = BytesMut::new();
    for NamedIntegration { integration, program, creator, readings, .. } in keys {
        let Integration { id, purpose, created, used, .. } = integration;
        DataLine::Integration { id, purpose, name: program.as_str(), creator: creator.as_str(), created, used }
            .write(&mut lines);
        if let Some(KeyReadings { first, message, recovered }) = readings.filter(|_| with_readings) {
            DataLine::Reading { id, first, message, recovered }.write(&mut lines);
        }
    }
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Integrations { room: room.as_str(), count }))
}

/// Checks a key against the route at which it has arrived, and lets the session of that HTTP request act as the key's program.
pub async fn accept_key(ctx: HandlerContext, login: KeyLogin) -> HandlerResult {
    if let Some(name) = login.chat.as_ref().filter(|chat| login.purpose == KeyPurpose::Calendar && !chat.is_room()) {
        return accept_feed_key(ctx, name.clone(), hash(&login.key)).await;
    }
    let found = ctx.read(reads::FindIntegration { hash: hash(&login.key) }).await;
    let stopped =
        "this key has stopped, because the person who created it has left; ask the room's owner for a new one";
    let found = found.map_err(|reply| explain(reply, Refusal::suspended()));
    let found = found.map_err(|reply| explain(reply, Refusal::new(ErrCode::WrongPassword, stopped)))?;
    let NamedIntegration { integration, room, program, .. } = *found.ok_or_else(IntegrationKey::unknown)?;
    if login.purpose != integration.purpose {
        let text = format!("this is a {} key, but this URL needs a {} key", integration.purpose, login.purpose);
        return Err(Refusal::new(ErrCode::Forbidden, text).into());
    }
    if login.chat.is_some_and(|chat| chat != room) {
        return Err(Refusal::new(ErrCode::Forbidden, "this key works only in the room for which it was created").into());
    }
    let principal = Principal { name: program, id: integration.program };
    if integration.should_record_use(ctx.now().await?) {
        let action = IntegrationAction::RecordUse(integration.id);
        let change = Change::Integration(Box::new(IntegrationChange { room: room.clone(), action }));
        // If this fails, the request must still be served. The next one tries again.
        let _ = ctx.write(Command::Change { principal: principal.clone(), key: None, change }).await;
    }
    ctx.done(OkLine::KeyAccepted { id: integration.id, room: room.as_str(), name: principal.name.as_str() });
    Ok(HandlerOutcome::KeyAccepted(principal))
}

/// Lets the session of an HTTP request for a person's own calendar act as that person. The request can ask for nothing else.
async fn accept_feed_key(ctx: HandlerContext, name: Name, hash: TicketHash) -> HandlerResult {
    let principal = ctx.read(reads::CheckFeedKey { name, hash }).await?;
    let text =
        "this link was replaced or removed, or its account has a new password; create another under \"My shifts\"";
    let principal = principal.ok_or(Refusal::new(ErrCode::WrongPassword, text))?;
    // An account and an integration key never have the same id, because each is that of its log entry.
    let name = principal.name.as_str();
    ctx.done(OkLine::KeyAccepted { id: IntegrationId(principal.id.0), room: name, name });
    Ok(HandlerOutcome::KeyAccepted(principal))
}
