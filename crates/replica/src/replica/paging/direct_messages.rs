//! Decides when the leader proposes the entries that send direct messages from `@pager`, such as reminders.
//!
//! The state says what is due, and an entry that finds nothing has no effect. So this task must only never forget an account: a new leader
//! reads all due times, and learns later ones from the applied entries.

use std::time::{Duration, Instant};

use chat::{AccountId, Command, Effect, Millis, reads};
use plainsong_consensus::Term;

use super::wakeups::Wakeups;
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
        let term = cx.is_active_leader().then(|| cx.node.status().term);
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

#[cfg(test)]
mod tests {
    use chat::{Answer, MessageId, Outcome};
    use plainsong_consensus::Index;

    use super::*;
    use crate::replica::Replica;
    use crate::replica::testkit::{elect, leader_with_ntfy, voter_with_ntfy};

    fn tick(replica: &mut Replica, task: &mut PagerMessages) -> String {
        format!("{:?}", replica.requests_of(|cx| task.tick(cx)))
    }

    fn due(account: u64) -> Effect {
        Effect::PagerMessageDue { at: MessageId(1), account: AccountId(account), due: Millis(0) }
    }

    #[test]
    fn only_a_leader_reads_the_due_times_and_only_once() {
        let (mut replica, now) = voter_with_ntfy(&[]);
        let mut task = PagerMessages::default();
        assert_eq!(tick(&mut replica, &mut task), "[]");
        task.on_applied(&due(1), now.at);
        assert_eq!(task.wakeups.pop_due(Millis(0)), None, "a follower would keep it for ever");

        let (mut replica, _) = elect((replica, now));
        assert_eq!([(); 2].map(|()| tick(&mut replica, &mut task)), ["[Times]", "[]"]);
        task.on_applied(&due(2), now.at);
        assert_eq!(tick(&mut replica, &mut task), "[Tell(AccountId(2))]");
    }

    #[test]
    fn many_due_messages_are_proposed_a_few_at_a_time() {
        let (mut replica, _) = leader_with_ntfy(&[]);
        let mut task = PagerMessages::default();
        tick(&mut replica, &mut task);
        let times = Answer::ListPagerMessageTimes((1..=9).map(|account| (AccountId(account), Millis(0))).collect());
        let mut on_reply = |tag, reply| replica.requests_of(|cx| task.on_reply(cx, tag, reply)).len();
        assert_eq!(on_reply(Tag::Times, TaskReply::Answer(times, Index(1))), IN_FLIGHT_MAX);
        assert_eq!(on_reply(Tag::Tell(AccountId(1)), TaskReply::Outcome(Outcome::Counted(1))), 1);
    }
}
