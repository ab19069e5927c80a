//! The `history` request, which pages through the messages of an account or a room.
//!
//! An unknown name is no error. It only filters the account's own messages, and those exchanged with a deleted account must still be found.

use std::num::NonZeroU32;

use super::arguments::{BadArguments, count, point};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::limits::{HISTORY_MESSAGES_DEFAULT, HISTORY_MESSAGES_MAX};
use crate::storage::{HistoryPage, HistoryPosition};
use crate::types::{MessageId, Name};

pub(super) const HISTORY: Op = Op {
    name: "history",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "history or history|name|before|n or history|name|>after|n: your messages, with name or #room only (empty: \
           with all): the newest n older than id before, or the oldest n newer than id after; n is at most 1000",
    examples: &["history", "history|bob", "history|#ops"],
    reply: ReplyShape::Pages(&["past"]),
    read: arguments,
};

/// Parses the arguments `[name[|before[|n]]]` or `[name]|>after[|n]`. Every field may be empty.
fn arguments(args: &str) -> Result<Request, BadArguments> {
    let mut fields = args.splitn(3, '|');
    let mut field = || fields.next().unwrap_or_default();
    let name = field();
    let page = field();
    let limit = field();
    let page = match page.strip_prefix('>') {
        Some(after) => HistoryPage::After(point(after)?),
        None if page.is_empty() => HistoryPage::Before(HistoryPosition::Id(MessageId(u64::MAX))),
        None => HistoryPage::Before(point(page)?),
    };
    let limit = count(limit, HISTORY_MESSAGES_MAX)?.map_or(HISTORY_MESSAGES_DEFAULT, NonZeroU32::get);
    Ok(Request::History { with: given(name).map(Name::fold_chat).transpose()?, page, limit })
}
