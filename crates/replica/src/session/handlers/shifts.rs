//! The handler for `shifts`, which lists the coming shifts of a room's rotation, or of one that is not saved yet.

use bytes::BytesMut;
use chat::pager::{Schedule, ShiftsRequest};
use chat::{AccountId, DataLine, Millis, OkLine, reads};

use super::context::{HandlerContext, HandlerResult};
use super::paging::{write_rotation, write_shift};
use crate::on_call::order::Order;
use crate::on_call::rotation::Rotation;
use crate::on_call::schedule_changes::name_in;

pub async fn shifts(ctx: HandlerContext, account: AccountId, request: Box<ShiftsRequest>) -> HandlerResult {
    let now = ctx.now().await?;
    ctx.needs_login();
    // Messages may have filled the output while the time was requested.
    ctx.room().await?;
    let ShiftsRequest { room, count, draft } = *request;
    let is_draft = draft.is_some();
    let (mut schedule, members) =
        ctx.read(reads::ReadShifts { account, room: room.clone(), draft: draft.map(Box::new) }).await?;
    let now = schedule.duty.time_at(now);
    if is_draft {
        let turn = Rotation::new(&schedule).turn(now);
        schedule.paging.rotation.rotate_right(turn);
    }
    let (lines, count) = shift_lines(&schedule, &members, now, count);
    drop((schedule, members));
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Shifts { room: room.as_str(), count }))
}

/// Returns the lines of the reply, and the number of shifts in them.
fn shift_lines(schedule: &Schedule, members: &[AccountId], now: Millis, wanted: usize) -> (BytesMut, u64) {
    let order = Order::new(schedule);
    let mut lines = BytesMut::new();
    write_rotation(schedule, &mut lines);
    let mut turns = schedule.paging.rotation.clone();
    turns.rotate_left(order.own.turn(now));
    turns.retain(|account| members.contains(account));
    DataLine::Turns { names: turns.iter().map(|account| name_in(schedule, *account)).collect() }.write(&mut lines);
    let mut count = 0;
    for period in order.periods(now).take(wanted) {
        write_shift(schedule, period, &mut lines);
        count += 1;
    }
    (lines, count)
}
