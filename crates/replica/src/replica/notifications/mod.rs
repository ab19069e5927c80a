//! Notifies accounts of unread messages. One scheduler has two outputs: the away command and Web Push.
//!
//! ```text
//!  a message alerts bob    ->  a check is scheduled  ->  the state says what is still unread  ->  notification  ->  log entry
//!
//!  away command                after `away.after_minutes` in which bob has read and written nothing; once, until he is back
//!  Web Push                    after seconds; for each of his browsers and each chat
//! ```
//!
//! While an account has paused its notifications, both outputs postpone its checks. If the leader changes meanwhile, the away command
//! may run only after the next message. Pages do not pass through this module.
//!
//! The scheduler decides whom a message alerts, and keeps all checks in one schedule. An output decides how long to wait, how many
//! notifications may be under way, and what to record in the log. Only the leader notifies. If it dies before its entry is committed, the
//! next leader repeats that notification.

mod activity;
pub mod away;
mod due_queue;
pub mod pushes;
mod schedule;
mod scheduler;
pub mod test_notifications;

use std::time::{Duration, Instant};

use chat::{AccountId, Answer, Effect, Millis};
use plainsong_consensus::Index;

use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};
use away::AwayCommandResult;
use pushes::{OutgoingPush, PushEnd, Subscriber};
use schedule::{AnsweredAt, Check, Lane};
use scheduler::{Notification, Scheduler};

/// The leader's task that connects the scheduler of notifications with the state, the log and the threads that send them.
#[derive(Debug)]
pub(crate) struct Notifier(Scheduler);

/// What a reply belongs to.
#[derive(Debug)]
pub(crate) enum Tag {
    Check(Check),
    /// The push that waits for its entry.
    Push(Box<OutgoingPush>),
}

impl Notifier {
    /// Creates the task. The arguments are the delays before the away command runs and before a push is sent, if those are configured.
    pub fn new(away: Option<Duration>, push: Option<Duration>, now: Instant) -> Self {
        Self(Scheduler::new(away, push, now))
    }

    pub fn on_command_ended(&mut self, cx: &mut TaskContext<'_, Tag>, account: AccountId, result: AwayCommandResult) {
        if let Some(entry) = self.0.on_command_ended(account, result, cx.now.at) {
            cx.write_unawaited(&entry);
        }
    }

    pub fn on_push_ended(&mut self, cx: &mut TaskContext<'_, Tag>, subscriber: Subscriber, end: PushEnd) {
        self.0.on_push_ended(subscriber, end, cx.now.at);
        self.follow_leadership(cx);
        self.send_checks(cx);
    }

    fn on_answer(&mut self, cx: &mut TaskContext<'_, Tag>, check: Check, answer: Answer, applied: Index) {
        let at =
            AnsweredAt { applied, newest: cx.message_id_at(applied), now: cx.now.at, wall: Millis(cx.agreed_time()) };
        match self.0.on_answer(check, answer, at) {
            Some(Notification::AwayCommand(unread)) => cx.act(Action::RunAwayCommand(unread)),
            Some(Notification::Push(push)) => match push.entry() {
                Some(entry) => cx.write(Tag::Push(push), &entry),
                None => cx.act(Action::Push(push)),
            },
            None => {}
        }
    }

    fn follow_leadership(&mut self, cx: &mut TaskContext<'_, Tag>) {
        let leads = cx.is_active_leader();
        self.0.enable(leads && self.0.away.is_some(), leads, cx.now.at);
    }

    fn send_checks(&mut self, cx: &mut TaskContext<'_, Tag>) {
        while let Some((check, query)) = self.0.next_check(cx.now.at, |index| cx.message_id_at(index)) {
            // A majority confirms the read before a notification. A new leader then knows what its predecessor has sent, and one that was
            // replaced sends nothing.
            let may_notify = matches!(check, Check::Unread(_) | Check::Unpushed(_));
            let consistency = if may_notify { Consistency::Linearizable } else { Consistency::Local };
            let user = if check.lane() == Lane::Pushes { User::Pushes } else { User::Replica };
            cx.read(Tag::Check(check), query, consistency, user);
        }
    }
}

impl LeaderTask for Notifier {
    type Tag = Tag;

    fn on_applied(&mut self, effect: &Effect, now: Instant) {
        self.0.on_applied(effect, now);
    }

    fn tick(&mut self, cx: &mut TaskContext<'_, Tag>) {
        self.follow_leadership(cx);
        self.0.trim(cx.is_active_leader(), cx.now.at);
        for entry in self.0.take_entries(cx.now.at) {
            cx.write_unawaited(&entry);
        }
        self.send_checks(cx);
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, Tag>, tag: Tag, reply: TaskReply) {
        self.follow_leadership(cx);
        match (tag, reply) {
            (Tag::Check(check), TaskReply::Answer(answer, applied)) => self.on_answer(cx, check, answer, applied),
            (Tag::Check(check), _) => return self.0.on_refused(check, cx.now.at),
            (Tag::Push(push), reply) => {
                if self.0.on_push_logged(&push, matches!(reply, TaskReply::Outcome(_)), cx.now.at) {
                    cx.act(Action::Push(push));
                }
            }
        }
        self.send_checks(cx);
    }
}

#[cfg(test)]
mod tests {
    use chat::{Answer, MessageId, Query, UnreadSummary, reads};
    use plainsong_consensus::{Body, Entry, Index, ReplicaId};

    use super::*;
    use crate::machine::{Formats, payload};
    use crate::replica::events::{Event, LogJob, StateJob};
    use crate::replica::tasks::TaskRunner;
    use crate::replica::testkit::{leader, run_until_idle, voter};
    use crate::replica::{Now, Replica};

    const BOB: AccountId = AccountId(7);

    /// Returns a leader whose away command runs after ten minutes.
    fn leader_with_away_command() -> (Replica, Now) {
        let (mut replica, now) = leader(Formats::RELEASED);
        replica.tasks.notifier = TaskRunner::new(Notifier::new(Some(Duration::from_secs(600)), None, now.at));
        (replica, now)
    }

    /// Lets the state answer that Bob has had an unread message since this time. Returns whether the command is run.
    fn answer_unread(replica: &mut Replica, since: Millis) -> bool {
        let name = chat::Name::from_stored("bob");
        let unread = UnreadSummary {
            account: BOB,
            name,
            messages: 1,
            from: Vec::new(),
            since,
            newest: MessageId(5),
            pause: chat::Pause::default(),
        };
        let reply = TaskReply::Answer(Answer::SummarizeUnread(Some(unread)), Index(2));
        replica.tasks.notifier.run(&mut replica.cx, &mut replica.requests, &replica.clients.online, |notifier, cx| {
            notifier.on_reply(cx, Tag::Check(Check::Unread(BOB)), reply);
        });
        replica.cx.actions.iter().any(|action| matches!(action, Action::RunAwayCommand(_)))
    }

    /// Advances the time, and returns the commands that the replica then appends.
    fn appended_after(replica: &mut Replica, now: &mut Now, after: Duration) -> Vec<String> {
        now.at += after;
        let command = |Entry { body, .. }: &Entry| match body {
            Body::Command(bytes) => Some(payload::decode(bytes).expect("it is printed here").command.to_owned()),
            _ => None,
        };
        run_until_idle(replica, *now).0.iter().filter_map(command).collect()
    }

    /// This machine's clock is an hour ahead of two others.
    #[test]
    fn the_age_of_an_unread_message_is_measured_by_most_clocks() {
        for (minutes, is_run) in [(1, false), (11, true)] {
            let (mut replica, now) = leader_with_away_command();
            let right = now.wall - 3_600_000;
            for id in [2, 3] {
                replica.cx.clocks.on_peer_clock(ReplicaId(id), right, now.at);
            }
            assert_eq!(answer_unread(&mut replica, Millis(right - minutes * 60_000)), is_run, "{minutes} minutes");
        }
    }

    #[test]
    fn a_leader_that_is_stopping_runs_no_command() {
        let (mut replica, now) = leader_with_away_command();
        replica.handle(now, Event::Stop(chat::ByeCode::Draining));
        assert!(!answer_unread(&mut replica, Millis(0)));
    }

    /// The entries of earlier terms may say that the command has run, or that the messages have been read.
    #[test]
    fn a_new_leader_looks_for_unread_messages_only_after_its_log_is_committed() {
        let (mut replica, now) = voter(1, Formats::RELEASED);
        let mut notifier = Notifier::new(Some(Duration::ZERO), None, now.at);
        notifier.0.schedule.remove(Check::NotifiedAccounts);
        notifier.0.schedule.add(Check::Unread(BOB), now.at);
        replica.tasks.notifier = TaskRunner::new(notifier);
        replica.handle(now, Event::Campaign);
        let mut jobs = Vec::new();
        for _ in 0..10 {
            replica.tasks.notifier.run(&mut replica.cx, &mut replica.requests, &replica.clients.online, Notifier::tick);
            // The disk answers only when the replica has done all that it can do without it.
            let actions: Vec<_> = (0..10).flat_map(|_| replica.turn(now)).collect();
            for action in actions {
                match action {
                    Action::Log(LogJob::Persist(batch)) => {
                        replica.handle(now, Event::Stored(batch.ticket));
                    }
                    Action::ApplyAtOnce(_) | Action::State(StateJob::Apply(_)) => jobs.push("apply"),
                    Action::Prefetch(_, Query::SummarizeUnread(reads::SummarizeUnread { account: BOB })) => {
                        jobs.push("query")
                    }
                    _ => {}
                }
            }
        }
        assert_eq!(jobs, ["apply", "query"]);
    }

    /// With a full disk, the replica cannot write. Without a leader, it would be the same.
    #[test]
    fn a_finished_command_is_recorded_later_if_the_log_had_no_room() {
        let (mut replica, mut now) = leader_with_away_command();
        assert!(answer_unread(&mut replica, Millis(0)));
        replica.handle(now, Event::DiskFull(true));
        replica.handle(now, Event::AwayCommandEnded(BOB, AwayCommandResult::Done));
        assert!(appended_after(&mut replica, &mut now, Duration::ZERO).is_empty());
        replica.handle(now, Event::DiskFull(false));
        assert_eq!(appended_after(&mut replica, &mut now, Duration::from_secs(10)), ["|called|7:5"]);
    }
}
