//! The forms of `oncall` that need no membership. They show only who is on call now in a room that takes callers.

use chat::limits::CALLABLE_ROOMS_MAX;
use chat::pager::CallableRoom;
use chat::{AccountId, DataLine, Millis, Name, OkLine, reads};

use super::context::{HandlerContext, HandlerResult};
use crate::on_call::order::Order;

/// Handles `oncall|#room` from somebody who is no member.
pub async fn person_on_call(ctx: HandlerContext, room: Name, now: Millis) -> HandlerResult {
    let callable = ctx.read_local(reads::ReadCallable { room: room.clone() }).await?;
    if let Some(name) = on_call(&callable, now) {
        ctx.print_data(&DataLine::OnCall { name, subscriptions: 0 });
    }
    Ok(ctx.done(OkLine::OnCall { room: room.as_str(), next_change: None }))
}

/// Handles `oncall` without arguments. Only the first read needs to be linearizable.
pub async fn callable_rooms(ctx: HandlerContext, now: Millis) -> HandlerResult {
    let mut next = Some(AccountId(0));
    let mut count = 0;
    while let Some(after) = next.filter(|_| count < CALLABLE_ROOMS_MAX) {
        let found;
        (found, next) = ctx.read_page(after == AccountId(0), reads::FindCallable { after }).await?;
        if let Some(room) = found {
            let on_call = on_call(&room, now).unwrap_or_default();
            ctx.print_data(&DataLine::Callable { room: room.name.as_str(), on_call });
            count += 1;
        }
    }
    Ok(ctx.done(OkLine::Callable { count: count as u64 }))
}

fn on_call(CallableRoom { schedule, .. }: &CallableRoom, now: Millis) -> Option<&str> {
    let account = Order::new(schedule).on_call(schedule.duty.time_at(now))?;
    schedule.names.get(&account).map(Name::as_str)
}
