//! Turns applied messages into checks of the state, and the state's answers into notifications. Pure: the time is an argument.

use std::time::{Duration, Instant};

use chat::{AccountId, Answer, Command, Effect, EventKind, Fact, MessageId, Query, UnreadSummary, may_be_group};
use plainsong_consensus::Index;

use super::activity::Activity;
use super::away::{AwayCommandResult, AwayOutput};
use super::pushes::{OutgoingPush, PushEnd, PushOutput, Subscriber};
use super::schedule::{AnsweredAt, Check, Lane, Schedule};

/// The pause before a check that was refused is repeated.
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The scheduler of all notifications. Each of its two outputs exists only if it is configured.
#[derive(Debug)]
pub struct Scheduler {
    pub(super) schedule: Schedule,
    pub(super) activity: Activity,
    pub(super) away: Option<AwayOutput>,
    pub(super) push: Option<PushOutput>,
}

/// A notification to send now.
#[derive(Debug, PartialEq, Eq)]
pub enum Notification {
    AwayCommand(UnreadSummary),
    Push(Box<OutgoingPush>),
}

impl Scheduler {
    /// Creates an idle scheduler. The arguments are the delays before the command for absent users runs and before Web Push is sent, if
    /// those are configured.
    pub fn new(away: Option<Duration>, push: Option<Duration>, now: Instant) -> Self {
        let mut schedule = Schedule::default();
        Self {
            activity: Activity::new(away.unwrap_or_default(), push.unwrap_or_default()),
            away: away.map(|after| AwayOutput::new(after, &mut schedule, now)),
            push: push.map(PushOutput::new),
            schedule,
        }
    }

    /// Turns the two outputs on or off. Each should be on only while this replica leads, and the log's format can record its progress.
    pub fn enable(&mut self, away: bool, push: bool, now: Instant) {
        if let Some(output) = &mut self.away {
            output.is_enabled = away;
        }
        if let Some(output) = &mut self.push {
            output.enable(&mut self.schedule, push, now);
        }
    }

    /// Updates the schedule with the effect of an applied entry.
    pub fn on_applied(&mut self, effect: &Effect, now: Instant) {
        self.activity.on_applied(effect, now);
        if let Some(away) = &mut self.away {
            away.on_applied(&mut self.schedule, effect, now);
        }
        if let Some(push) = &mut self.push {
            push.on_applied(effect);
        }
        match effect {
            Effect::Push { to, from, .. } => self.alert_account(*to, *from, now),
            // The account may have ended a pause, during which messages were held back.
            Effect::NotifyAccount { account, event } if event.what == EventKind::Profile => {
                self.alert_account(*account, *account, now)
            }
            Effect::Followed { room, accounts, .. } => {
                for account in accounts {
                    self.alert_account(*account, *room, now);
                }
            }
            Effect::MessagePosted { room, message, facts, .. } => {
                self.alert_room(*room, message.id, facts.contains(&Fact::Mentioned(*room)), now);
                if let Some(away) = self.away.as_ref().filter(|_| may_be_group(&message.to)) {
                    away.alert_group(&mut self.schedule, *room, now);
                }
                for account in facts.iter().filter_map(Fact::mentioned).filter(|account| account != room) {
                    self.alert_account(account, *room, now);
                }
            }
            _ => {}
        }
    }

    /// Handles a message in `chat` that is addressed to `account`, or mentions it.
    fn alert_account(&mut self, account: AccountId, chat: AccountId, now: Instant) {
        if let Some(away) = &self.away {
            away.alert_account(&mut self.schedule, account, now);
        }
        if let Some(push) = &self.push {
            push.alert_account(&mut self.schedule, account, chat, now);
        }
    }

    /// Handles a message in a room. Only the state knows which members it alerts.
    fn alert_room(&mut self, room: AccountId, message: MessageId, mentions_all: bool, now: Instant) {
        if self.away.is_some() && mentions_all {
            self.schedule.add(Check::Mentioned(message), now);
        }
        if let Some(push) = &self.push {
            push.alert_room(&mut self.schedule, room, mentions_all, now);
        }
    }

    /// Forgets what is too old to matter. `is_leader` says whether this replica leads.
    pub fn trim(&mut self, is_leader: bool, now: Instant) {
        self.activity.trim(now);
        if let Some(away) = &mut self.away {
            away.trim(&mut self.schedule, is_leader, now);
        }
    }

    /// Returns the next due check of what is unread, with the query that performs it. Call it until it returns `None`. `id_at` gives the id
    /// of a message at an index.
    pub fn next_check(&mut self, now: Instant, id_at: impl Fn(Index) -> MessageId) -> Option<(Check, Query)> {
        let Self { schedule, activity, away, push } = self;
        let for_away = away.as_ref().and_then(|away| away.next_check(schedule, activity, now, id_at));
        let (check, query) = for_away.or_else(|| push.as_mut()?.next_check(schedule, now))?;
        schedule.begin(check);
        Some((check, query))
    }

    /// Handles the answer to a scheduled query about unread messages. Returns the notification to send now, if any.
    pub fn on_answer(&mut self, check: Check, answer: Answer, at: AnsweredAt) -> Option<Notification> {
        self.end(check);
        let Self { schedule, activity, away, push } = self;
        match check.lane() {
            Lane::Pushes => push.as_mut()?.on_answer(schedule, activity, check, answer, at).map(Notification::Push),
            Lane::AwayLookups | Lane::AwayCommands => {
                away.as_mut()?.on_answer(schedule, activity, check, answer, at).map(Notification::AwayCommand)
            }
        }
    }

    /// Records that a scheduled query about unread messages was refused, so that it is repeated.
    pub fn on_refused(&mut self, check: Check, now: Instant) {
        self.end(check);
        self.schedule.add(check, now + RETRY_PAUSE);
    }

    fn end(&mut self, check: Check) {
        self.schedule.end(check);
        if let (Some(push), Some(subscriber)) = (&mut self.push, check.subscriber()) {
            push.release_slot(subscriber);
        }
    }

    /// Records the end of the command that notifies an absent user. Returns the log entry that records it, if one is to be proposed.
    pub fn on_command_ended(&mut self, account: AccountId, result: AwayCommandResult, now: Instant) -> Option<Command> {
        self.away.as_mut()?.on_command_ended(&mut self.schedule, account, result, now)
    }

    /// Handles the end of the write of [`OutgoingPush::entry`]. Returns whether to send the push. If not, its attempt has failed.
    pub fn on_push_logged(&mut self, push: &OutgoingPush, is_logged: bool, now: Instant) -> bool {
        let is_wanted =
            self.push.as_ref().zip(push.shown()).is_some_and(|(output, id)| output.is_wanted(push.subscriber(), id));
        let is_sent = is_logged && is_wanted;
        if !is_sent {
            self.on_push_ended(push.subscriber(), PushEnd::Failed(Some(RETRY_PAUSE)), now);
        }
        is_sent
    }

    /// Records how a request to a Web Push service has ended.
    pub fn on_push_ended(&mut self, subscriber: Subscriber, end: PushEnd, now: Instant) {
        if let Some(push) = &mut self.push {
            push.on_ended(&mut self.schedule, subscriber, end, now);
        }
    }

    /// Returns the log entries that are due, which record for the next leader which notifications were already sent.
    pub fn take_entries(&mut self, now: Instant) -> Vec<Command> {
        let mut entries = self.away.as_mut().map(|away| away.take_entries(now)).unwrap_or_default();
        entries.extend(self.push.iter_mut().flat_map(|push| push.take_entries(now)));
        entries
    }
}
