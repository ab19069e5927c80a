//! The handler for `shifts`, which lists the coming shifts of a room's rotation, or of one that is not saved yet.

use bytes::BytesMut;
use chat::{AccountId, Answer, DataLine, Millis, OkLine, PagingAnswer, PagingQuery, Query, Schedule, ShiftsRequest};

use super::context::{HandlerContext, HandlerResult};
use super::operations::refused;
use super::paging::{name_in, write_rotation, write_shift};
use crate::paging::rotation::Rotation;

pub async fn shifts(ctx: HandlerContext, account: AccountId, request: Box<ShiftsRequest>) -> HandlerResult {
    let now = ctx.now().await?;
    ctx.needs_login();
    // Messages may have filled the output while the time was requested.
    ctx.room().await?;
    let ShiftsRequest { room, count, draft } = *request;
    let is_draft = draft.is_some();
    let query = PagingQuery::Shifts { account, room: room.clone(), draft: draft.map(Box::new) };
    let (lines, count) = match ctx.read(Query::Paging(query)).await? {
        Answer::Paging(PagingAnswer::Shifts(mut schedule, members)) => {
            let now = schedule.duty.time_at(now);
            if is_draft {
                let turn = Rotation::new(&schedule).turn(now);
                schedule.paging.rotation.rotate_right(turn);
            }
            shift_lines(&schedule, &members, now, count)
        }
        other => return Err(refused(&other)),
    };
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Shifts { room: room.as_str(), count }))
}

/// Returns the lines of the reply, and the number of shifts in them.
fn shift_lines(schedule: &Schedule, members: &[AccountId], now: Millis, wanted: usize) -> (BytesMut, u64) {
    let rotation = Rotation::new(schedule);
    let mut lines = BytesMut::new();
    write_rotation(schedule, &mut lines);
    let mut turns = schedule.paging.rotation.clone();
    turns.rotate_left(rotation.turn(now));
    turns.retain(|account| members.contains(account));
    DataLine::Turns { names: turns.iter().map(|account| name_in(schedule, *account)).collect() }.write(&mut lines);
    let mut count = 0;
    for period in rotation.periods(now).take(wanted) {
        write_shift(schedule, period, &mut lines);
        count += 1;
    }
    (lines, count)
}
