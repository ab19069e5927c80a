//! What the parts of this task share.

use std::time::Duration;

use chat::Millis;

use crate::replica::context::Context;
use crate::replica::tasks::TaskContext;

/// How long the cluster gets to store an alert, or to show that it serves, before this replica pages alone.
pub const ALONE_AFTER: Duration = Duration::from_secs(30);

pub(super) type Cx<'a> = TaskContext<'a, Source>;

/// Whose entries they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Own,
    /// Those of the offer with this number.
    Peer(u64),
}

pub(super) fn now(cx: &Context) -> Millis {
    Millis(cx.agreed_time())
}
