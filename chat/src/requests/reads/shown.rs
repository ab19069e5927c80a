//! Which messages a connection has been shown.

use crate::types::{IdRange, MessageId};

/// Which of an account's messages one connection has been sent, so that an `ack` marks only those as delivered: the undelivered ones from
/// before its login up to one id, and the new ones that were pushed to it since.
///
/// Two ranges describe this exactly, because both grow in the order of ids. Everything undelivered up to `backlog_to`
/// was sent in reply to `deliver`, the request for waiting messages, and everything after `pushes_after` was pushed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct ShownRanges {
    /// The id up to which `deliver` requests have returned all undelivered messages.
    pub backlog_to: MessageId,
    /// Messages after this id are pushed to the connection as they arrive. It is the newest id at the time of the login.
    pub pushes_after: MessageId,
    /// Every message to this account in `(pushes_after, pushed_to]` was sent to the connection, either unasked or in a reply.
    pub pushed_to: MessageId,
}

impl ShownRanges {
    /// Returns the ranges of messages that the connection was sent, up to and including `id`: an `ack` of `id` marks them as delivered. The
    /// ranges ascend, and are not adjacent.
    pub fn ranges_up_to(&self, id: MessageId) -> Vec<IdRange> {
        let backlog = IdRange::new(MessageId(1), self.backlog_to.min(id));
        let pushed = IdRange::new(self.pushes_after.next(), self.pushed_to.min(id));
        if backlog.is_empty() || pushed.is_empty() || backlog.to.next() < pushed.from {
            return [backlog, pushed].into_iter().filter(|range| !range.is_empty()).collect();
        }
        vec![IdRange::new(backlog.from, backlog.to.max(pushed.to))]
    }

    /// Whether the message was sent to the connection.
    #[inline]
    pub fn covers(&self, id: MessageId) -> bool {
        id <= self.backlog_to || (self.pushes_after < id && id <= self.pushed_to)
    }

    /// The ranges that were not shown: before, between and after the others.
    pub(crate) fn gaps(&self) -> Vec<IdRange> {
        let mut gaps = Vec::new();
        let mut from = MessageId(1);
        for shown in self.ranges_up_to(MessageId::MAX) {
            gaps.push(IdRange::new(from, shown.from.previous()));
            from = shown.to.next();
        }
        gaps.push(IdRange::new(from, MessageId::MAX));
        gaps.retain(|gap| !gap.is_empty());
        gaps
    }
}
