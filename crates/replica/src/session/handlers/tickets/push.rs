//! The handler for `push`, which returns the cluster's Web Push key, manages the subscription of a login, and sends test notifications. The
//! web client subscribes after each login, so a repeated subscription costs no log entry.

use chat::{
    Change, Command, Device, ErrCode, OkLine, Outcome, Principal, PushChange, PushKey, PushRequest, Pushed, Refusal,
    Reply, Subscription, TicketHash, reads,
};

use crate::session::handlers::context::{HandlerContext, HandlerResult};
use crate::session::jobs::{Job, JobResult};
use crate::session::messages::{PushTest, PushTestResult, SessionOp, SessionResponse, unknown};

/// Handles `push`. `ticket` is the hash of the connection's ticket, if it has one.
pub async fn push(
    ctx: HandlerContext,
    principal: Principal,
    ticket: Option<TicketHash>,
    request: PushRequest,
) -> HandlerResult {
    if let PushRequest::Subscribe(device) = &request
        && ctx.start(Job::ValidatePushKey(device.clone())).await? != JobResult::Right
    {
        return Err(Device::invalid_public_key().into());
    }
    let wanted = match (request, ticket) {
        (PushRequest::Key, _) => None,
        (_, None) => return Err(Refusal::no_ticket().into()),
        (PushRequest::Test, _) => {
            let is_accepted = send_test(&ctx, prepare_test(&ctx, &principal, ticket).await?).await?;
            return Ok(ctx.done(if is_accepted { OkLine::PushAccepted } else { OkLine::PushRefused }));
        }
        (PushRequest::End, Some(ticket)) => Some((ticket, None)),
        (PushRequest::Subscribe(device), Some(ticket)) => {
            ctx.config.push_hosts.allow(&device.endpoint())?;
            Some((ticket, Some(device)))
        }
    };
    let (mut key, present) = read(&ctx, &principal, ticket).await?;
    if matches!(wanted, Some((_, None))) {
        key = None;
    } else if key.is_none() {
        let JobResult::PushKey(generated) = ctx.start(Job::GeneratePushKey).await? else { return Err(unknown()) };
        change(&ctx, &principal, PushChange::Key(generated)).await?;
        // Another connection may have been first.
        (key, _) = read(&ctx, &principal, ticket).await?;
    }
    let present = present.map(|subscription| subscription.device);
    if let Some((ticket, device)) = wanted.filter(|(_, device)| *device != present) {
        change(&ctx, &principal, PushChange::Login(ticket, device)).await?;
    }
    Ok(ctx.done(OkLine::Push { key: key.as_ref().map(PushKey::public) }))
}

/// Addresses a test notification to the subscription of this login.
pub async fn prepare_test(
    ctx: &HandlerContext,
    principal: &Principal,
    ticket: Option<TicketHash>,
) -> Result<Box<PushTest>, Reply<'static>> {
    let (Some(key), Some(subscription)) = read(ctx, principal, ticket).await? else {
        return Err(Refusal::new(ErrCode::Forbidden, "this login has no subscription; subscribe it first").into());
    };
    ctx.config.push_hosts.allow(&subscription.device.endpoint())?;
    Ok(Box::new(PushTest { subscription: *subscription, key, name: principal.name.clone(), is_page: false }))
}

/// Sends a test notification, and returns whether the push service accepted it.
pub async fn send_test(ctx: &HandlerContext, test: Box<PushTest>) -> Result<bool, Reply<'static>> {
    let id = test.subscription.id;
    let SessionResponse::PushTested(result) = ctx.ask(SessionOp::TestPush(test)).await? else { return Err(unknown()) };
    if result == PushTestResult::Gone {
        // The answer is true even if this write fails. The next push then ends the subscription.
        let _ = ctx.write(Command::Pushed(Pushed(vec![(id, Pushed::GONE)]))).await;
    }
    Ok(result == PushTestResult::Accepted)
}

/// Reads the cluster's key, and the subscription of the login with this ticket.
async fn read(
    ctx: &HandlerContext,
    principal: &Principal,
    ticket: Option<TicketHash>,
) -> Result<(Option<PushKey>, Option<Box<Subscription>>), Reply<'static>> {
    ctx.read(reads::FindSubscription { login: ticket.map(|ticket| (principal.id, ticket)) }).await
}

async fn change(ctx: &HandlerContext, principal: &Principal, change: PushChange) -> Result<(), Reply<'static>> {
    let change = Change::Push(change);
    match ctx.write(Command::Change { principal: principal.clone(), key: None, change: change.clone() }).await? {
        Outcome::Refused(Refusal { code, .. }) => Err(change.refusal(code).into()),
        _ => Ok(()),
    }
}
