//! The requests that read threads, follow them, and keep their replies apart from the rest of a room.

pub(crate) mod followers;

use super::arguments::{id, id_and_text, id_list, page_by_id, required, strip_option};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::split_field;
use crate::limits::{HISTORY_MESSAGES_MAX, THREAD_IDS_MAX, THREAD_PAGE_MAX};
use crate::types::Name;
use followers::FollowRequest;

pub(super) const THREAD: Op = Op {
    name: "thread",
    deeds: &[Deed::LookInto],
    kind: |_| OpKind::Read,
    help: "thread|id or thread|id|before|n or thread|id|>after|n: the thread that contains this message, in pages like \
           history; n is at most 200",
    examples: &["thread|7"],
    reply: ReplyShape::Pages(&["past"]),
    read: |args| {
        let (message, rest) = split_field(args).unwrap_or((args, ""));
        let id = id(message)?;
        let (page, limit) = page_by_id(rest, THREAD_PAGE_MAX)?;
        Ok(Request::Thread { id, page, limit })
    },
};

pub(super) const THREADS: Op = Op {
    name: "threads",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "threads|id,id: the number of replies in the threads of up to 100 messages; threads|id,id|details: also who has \
           replied, and whether you follow them",
    examples: &["threads|7,8|details"],
    reply: ReplyShape::Pages(&["thread", "thread_details"]),
    read: |args| {
        let (ids, with_details) = strip_option(args, "details");
        Ok(Request::Threads { ids: id_list(ids, THREAD_IDS_MAX)?, with_details })
    },
};

pub(super) const FOLLOW: Op = Op {
    name: "follow",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Keyed,
    help: "follow|id: notifies you of the replies in the thread of this message",
    examples: &["follow|7"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Change(Change::Follow(FollowRequest { id: id(args)?, follows: true }))),
};

pub(super) const UNFOLLOW: Op = Op {
    name: "unfollow",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Keyed,
    help: "unfollow|id: stops following the thread of this message, until you reply in it or are named in it",
    examples: &["unfollow|7"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Change(Change::Follow(FollowRequest { id: id(args)?, follows: false }))),
};

pub(super) const TOPLEVEL: Op = Op {
    name: "toplevel",
    deeds: &[Deed::LookInto],
    kind: |_| OpKind::Read,
    help: "toplevel|#room or toplevel|#room|before|n or toplevel|#room|>after|n: the history of the room without the replies that \
           stay in their threads",
    examples: &["toplevel|#ops"],
    reply: ReplyShape::Pages(&["past"]),
    read: |args| {
        let (room, rest) = split_field(args).unwrap_or((args, ""));
        let (page, limit) = page_by_id(rest, HISTORY_MESSAGES_MAX)?;
        Ok(Request::TopLevel { room: Name::fold_room(required(room, "room")?)?, page, limit })
    },
};

pub(super) const BROADCAST: Op = Op {
    name: "broadcast",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "broadcast|id|text: a reply that is shown both in its thread and in the room",
    examples: &["broadcast|7|hello"],
    reply: ReplyShape::FinalLine,
    read: |args| id_and_text(args).map(|(id, text)| Request::Reply { id, text, is_broadcast: true }),
};
