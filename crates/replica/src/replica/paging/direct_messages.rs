//! Decides when the leader proposes the entries that send direct messages from `@pager`, such as reminders.
//!
//! The state says what is due, and an entry that finds nothing has no effect. So this task must only never forget an account: a new leader
//! reads all due times, and learns later ones from the applied entries.

use std::time::{Duration, Instant};

use chat::{AccountId, Command, Effect, Feature, Millis, reads};
use plainsong_consensus::Term;

use super::wakeups::Wakeups;
use crate::machine::format_of;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};

/// The most entries that wait for their outcome, so that the reminders of a whole company at nine o'clock delay no other write.
const IN_FLIGHT_MAX: usize = 4;
/// The pause after a read or a write has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Sends the direct messages from `@pager` when they are due.
#[derive(Debug, Default)]
pub(crate) struct PagerMessages {
    /// The term in which this replica leads.
    term: Option<Term>,
    /// Whether the due times have been requested in that term.
    has_requested_times: bool,
    wakeups: Wakeups,
    in_flight: usize,
    paused_until: Option<Instant>,
}

/// What a reply belongs to.
#[derive(Debug)]
pub(crate) enum Tag {
    Times,
    Tell(AccountId),
}

impl LeaderTask for PagerMessages {
    type Tag = Tag;

    fn on_applied(&mut self, effect: &Effect, _: Instant) {
        if let Effect::PagerMessageDue { account, due, .. } = effect
            && self.term.is_some()
        {
            self.wakeups.add(*account, *due);
        }
    }

    fn tick(&mut self, cx: &mut TaskContext<'_, Tag>) {
        let is_enabled = cx.is_active_leader() && cx.formats.allowed >= format_of(Feature::PagerMessages);
        let term = is_enabled.then(|| cx.node.status().term);
        if term != self.term {
            *self = Self { term, in_flight: self.in_flight, ..Self::default() };
        }
        if term.is_none() || self.paused_until.is_some_and(|until| cx.now.at < until) {
            return;
        }
        if !std::mem::replace(&mut self.has_requested_times, true) {
            cx.read(Tag::Times, reads::ListPagerMessageTimes {}, Consistency::Local, User::Replica);
        }
        while self.in_flight < IN_FLIGHT_MAX
            && let Some(account) = self.wakeups.pop_due(Millis(cx.agreed_time()))
        {
            self.in_flight += 1;
            cx.write(Tag::Tell(account), &Command::Tell(account));
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, Tag>, tag: Tag, reply: TaskReply) {
        if matches!(reply, TaskReply::Refused) {
            self.paused_until = Some(cx.now.at + RETRY_PAUSE);
        }
        match tag {
            Tag::Times => match reply.answer::<reads::ListPagerMessageTimes>() {
                Some(times) => times.into_iter().for_each(|(account, due)| self.wakeups.add(account, due)),
                None => self.has_requested_times = false,
            },
            Tag::Tell(account) => {
                self.in_flight -= 1;
                if matches!(reply, TaskReply::Refused) {
                    self.wakeups.add(account, Millis(0));
                }
            }
        }
        self.tick(cx);
    }
}
