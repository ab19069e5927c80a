//! `status`, `ping`, `help`, `quit` and `codes`: they concern the connection or the replica.

use super::arguments::no_args;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::types::Text;

pub(super) const STATUS: Op = Op {
    name: "status",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Read,
    help: "status: the replicas of the cluster, as this one knows them",
    examples: &["status"],
    reply: ReplyShape::Lines(&["replica", "door", "detail"]),
    read: |args| no_args(args, Request::Status),
};

pub(super) const PING: Op = Op {
    name: "ping",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Read,
    help: "ping or ping|text: returns the text",
    examples: &["ping|hello"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Ping { text: given(args).map(Text::new).transpose()? }),
};

pub(super) const HELP: Op = Op {
    name: "help",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Read,
    help: "help: shows these lines",
    examples: &["help"],
    reply: ReplyShape::Pages(&["help"]),
    read: |args| no_args(args, Request::Help),
};

pub(super) const QUIT: Op = Op {
    name: "quit",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Unkeyed,
    help: "quit: closes the connection after the replies to earlier requests",
    examples: &["quit"],
    reply: ReplyShape::FinalLine,
    read: |args| no_args(args, Request::Quit),
};

pub(super) const CODES: Op = Op {
    name: "codes",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Read,
    help: "codes: a code for each text by which this replica gives a reason that a client may act on",
    examples: &["codes"],
    reply: ReplyShape::Pages(&["code"]),
    read: |args| no_args(args, Request::Codes),
};
