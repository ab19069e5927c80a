//! The `thread` and `threads` requests, which read and count the replies to messages.

pub(crate) mod links;

use std::num::NonZeroU32;

use super::arguments::{BadArguments, count, id};
use super::{Op, OpKind, Request};
use crate::limits::{HISTORY_MESSAGES_DEFAULT, THREAD_IDS_MAX, THREAD_PAGE_MAX};
use crate::{HistoryPage, MessageId};

pub(super) const THREAD: Op = Op {
    name: "thread",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "thread|id or thread|id|before|n or thread|id|>after|n: the thread that contains this message, in pages like \
           history; n is at most 200",
    read: parse_thread,
};

pub(super) const THREADS: Op = Op {
    name: "threads",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "threads|id,id: the number of replies in the threads of up to 100 messages",
    read: parse_threads,
};

fn parse_thread(args: &str) -> Result<Request, BadArguments> {
    let mut fields = args.splitn(3, '|');
    let mut field = || fields.next().unwrap_or_default();
    let message = id(field())?;
    let position = field();
    let page = match position.strip_prefix('>') {
        Some(after) => HistoryPage::After(id(after)?),
        None if position.is_empty() => HistoryPage::Before(MessageId::MAX),
        None => HistoryPage::Before(id(position)?),
    };
    let limit = count(field(), THREAD_PAGE_MAX)?.map_or(HISTORY_MESSAGES_DEFAULT, NonZeroU32::get);
    Ok(Request::Thread { id: message, page, limit })
}

fn parse_threads(args: &str) -> Result<Request, BadArguments> {
    if args.split(',').count() > THREAD_IDS_MAX {
        return Err(BadArguments::Malformed(format!("more than {THREAD_IDS_MAX} ids")));
    }
    args.split(',').map(id).collect::<Result<_, _>>().map(Request::Threads)
}
