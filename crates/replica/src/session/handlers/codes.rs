//! The handler for `codes`. Some released lines give a reason only as a text, and cannot get another field. A client looks that text up
//! here, so it contains none of our wording.

use chat::pager::{ContactMethod, PageResult, ServiceFailure};
use chat::{DataLine, OkLine};

use super::context::{HandlerContext, HandlerResult};
use crate::on_call::finding::{ROOM_CANNOT_PAGE, ROOMS_CANNOT_PAGE};

/// The texts of `note|LOGGED_OUT`.
pub const ACCOUNT_CHANGED: &str = "the account was deleted or suspended, or has another password; you are logged out";
pub const TICKET_REVOKED: &str = "the ticket of this device was revoked; you are logged out";

pub async fn codes(ctx: HandlerContext) -> HandlerResult {
    let texts = [
        ("ACCOUNT_CHANGED", ACCOUNT_CHANGED),
        ("TICKET_REVOKED", TICKET_REVOKED),
        ("CANNOT_PAGE", ROOM_CANNOT_PAGE),
        ("CANNOT_PAGE", ROOMS_CANNOT_PAGE),
        ("BAD_DEVICE", &PageResult::PushFailed.reason()),
        ("BAD_DEVICE", &PageResult::Service(ContactMethod::Pushover, ServiceFailure::InvalidKey).reason()),
    ];
    for (code, text) in texts {
        ctx.print_data(&DataLine::Code { code, text });
    }
    Ok(ctx.done(OkLine::Codes { count: texts.len() as u64 }))
}
