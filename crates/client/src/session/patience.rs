//! How long a person's change may wait for a replica. Later it could do harm: its room may be another one of that name, or its page may
//! wake somebody for what is long over.

use std::time::Duration;

use chat::requests::{self, OpKind, numbers};

use crate::request::{self, RequestKind};

/// Returns how long this request may wait, or `None` if it may wait for ever.
pub(super) fn patience_for(line: &str, kind: &RequestKind) -> Option<Duration> {
    let (op, args) = request::split(line).1;
    let (number, op_kind) = requests::classify(op, args)?;
    // An answer is handed back to the program, which knows when it was typed.
    if op_kind != OpKind::Keyed || matches!(kind, RequestKind::Answer | RequestKind::Ack) {
        return None;
    }
    let sets_access = || args.split('|').nth(1).is_some_and(|what| what.eq_ignore_ascii_case("access"));
    Some(match number {
        numbers::END | numbers::LEAVE | numbers::EDIT => Duration::from_mins(1),
        numbers::SET if sets_access() && !args.ends_with("|closed") => Duration::from_mins(1),
        numbers::SET if sets_access() => Duration::from_hours(24),
        numbers::SEND | numbers::REPLY | numbers::BROADCAST | numbers::UNSEND | numbers::ERASE => {
            Duration::from_hours(24)
        }
        _ => Duration::from_mins(15),
    })
}
