//! The sessions of this replica: their accounts, and the updates that are queued for them. All updates from one batch of events go out
//! together, as one message for each session.
//!
//! Pushes to a connection that waits for the answer to a write are *held* until that answer, for [`HELD_MAX`] at most:
//! one write to its socket instead of two, and writes to sockets are most of the cost of a message. The answer to marks is
//! held in the same way, unless the session waits for it. A connection that only listens gets pushes at once, but the
//! members of a large room get them in [`PushRounds`].
//!
//! For accounts with a connection, the registry knows the members of their rooms: from the login on, and then from
//! applied entries. So a message in a room needs a look-up of its connected members, never of all.
//!
//! A session that is far behind only gets a hint that there are pushes: see [`crate::session::delivery::backlog`].

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::{
    AccountId, Audience, ByeCode, ConversationEvent, Effect, FormerTicket, MessageId, Name, Outcome, ReadMark, TicketId,
};
use foldhash::HashMap;

use super::fanout::{FANOUT_CONNECTIONS_MIN, FanoutScheduler, Push, WaveContent};
use super::held_tickets::HeldTickets;
use super::push_rounds::{MEMBERS_PER_STEP, PushRounds};
use super::receipts::ReceiptRequest;
use super::roster::Roster;
use crate::replica::fair_use::user::User;
use crate::session::delivery::backlog::{Backlog, Missed};
use crate::session::messages::{AsOf, PushKind, RetryLater, SessionId, SessionResponse, SessionUpdate, Slot};
use crate::wire::LingeringLine;

/// The longest time that new messages for a session are held back while it waits for the answer to a write. With 1,000 requests in flight,
/// an answer takes about this long.
pub const HELD_MAX: Duration = Duration::from_millis(50);

#[derive(Debug, Default)]
pub struct Registry {
    sessions: HashMap<SessionId, SessionEntry>,
    by_account: HashMap<AccountId, Vec<SessionId>>,
    roster: Roster,
    /// The changes to lingering connections that the other replicas have yet to be told.
    pub(super) lingering: Vec<LingeringLine>,
    /// The last write that was answered, and the session that requested it.
    answered: Option<(MessageId, SessionId)>,
    fanout: FanoutScheduler,
    due: DueSessions,
    /// Sessions whose pushes are held since then. For some of them, the pushes have gone out meanwhile.
    held: VecDeque<(Instant, SessionId)>,
}

/// The sessions that have pending updates, by when those are sent.
#[derive(Debug, Default)]
struct DueSessions {
    /// Sessions whose updates go out at the end of this turn.
    at_once: Vec<SessionId>,
    /// Sessions whose pushes began to be held in this turn.
    newly_held: Vec<SessionId>,
    /// Sessions that get the same pushes as many others, and are served a few at a time.
    gradual: PushRounds,
}

#[derive(Debug)]
struct SessionEntry {
    address: User,
    backlog: Backlog,
    logged_in_as: Option<(Name, AccountId)>,
    tickets: HeldTickets,
    /// The marker for pushes that were skipped because the session is far behind.
    missed: Option<Missed>,
    /// Whether the session was told that it is missing events, and has been sent none since.
    misses_events: bool,
    watches_typing: bool,
    /// The last read mark that the session requested.
    read: Option<ReadMark>,
    updates: Vec<SessionUpdate>,
    /// The number of the session's writes that are not answered yet.
    writes: usize,
    queue: DueList,
    /// When the session's pushes last began to be held.
    held_at: Option<Instant>,
}

/// The latest time at which an update is sent to a session. All its updates go together, so another one can bring it forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Urgency {
    /// At the end of this turn.
    AtOnce,
    /// With the next other update, or after [`HELD_MAX`].
    Later,
    /// In rounds of a few sessions at a time, because many others get the same update.
    Gradually,
}

/// The list of [`DueSessions`] that a session is in, if it has pending updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DueList {
    None,
    AtOnce,
    Held,
    Gradual,
}

impl Registry {
    pub fn open(&mut self, id: SessionId, address: User, backlog: Backlog) {
        let session = SessionEntry {
            address,
            backlog,
            logged_in_as: None,
            tickets: HeldTickets::default(),
            missed: None,
            misses_events: false,
            watches_typing: false,
            read: None,
            updates: Vec::new(),
            writes: 0,
            queue: DueList::None,
            held_at: None,
        };
        // The session of a proxy is opened a second time, with the address of its client.
        self.sessions.entry(id).or_insert(session).address = address;
    }

    /// Returns the user that the session's work counts against.
    pub fn user(&self, session: SessionId) -> User {
        let entry = self.sessions.get(&session);
        entry.map_or(User::Replica, |entry| match &entry.logged_in_as {
            Some((_, account)) => entry.address.logged_in(*account),
            None => entry.address,
        })
    }

    /// Removes a session whose connection has ended. Returns the account to which it was logged in, if any.
    pub fn close(&mut self, session: SessionId) -> Option<Name> {
        let left = self.log_out(session);
        self.sessions.remove(&session);
        left
    }

    pub fn contains(&self, session: SessionId) -> bool {
        self.sessions.contains_key(&session)
    }

    pub fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    /// Records that a session has logged in to `account`, which is a member of `rooms`. Returns the session's previous account.
    pub fn log_in(
        &mut self,
        session: SessionId,
        name: Name,
        account: AccountId,
        rooms: impl IntoIterator<Item = Name>,
    ) -> Option<Name> {
        let left = self.log_out(session);
        self.roster.forget(account);
        for room in rooms {
            self.roster.add(room, account);
        }
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.logged_in_as = Some((name, account));
            entry.tickets = HeldTickets::default();
            entry.missed = None;
            entry.misses_events = false;
            self.by_account.entry(account).or_default().push(session);
        }
        left
    }

    /// Records that a session has logged in with `ticket`, or has labelled it as its own.
    pub fn set_own_ticket(&mut self, session: SessionId, ticket: TicketId) {
        self.end_lingering(session);
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.tickets.own = Some(ticket);
        }
    }

    fn begin_lingering(&mut self, account: AccountId, ticket: &FormerTicket) {
        for &session in self.by_account.get(&account).into_iter().flatten() {
            if let Some(entry) = self.sessions.get_mut(&session).filter(|entry| entry.tickets.own == Some(ticket.id)) {
                entry.tickets.is_lingering = true;
                self.lingering.push(LingeringLine::Began { account, session: session.0, ticket: ticket.clone() });
            }
        }
    }

    fn end_lingering(&mut self, session: SessionId) {
        if let Some(SessionEntry { logged_in_as: Some((_, account)), tickets, .. }) = self.sessions.get_mut(&session)
            && std::mem::take(&mut tickets.is_lingering)
        {
            self.lingering.push(LingeringLine::Ended { account: *account, session: session.0 });
        }
    }

    /// Returns the account to which a session is logged in.
    pub fn account(&self, session: SessionId) -> Option<AccountId> {
        Some(self.sessions.get(&session)?.logged_in_as.as_ref()?.1)
    }

    /// Returns whether an account that has a connection here is a member of a room.
    pub fn is_member(&self, account: AccountId, room: &Name) -> bool {
        self.roster.has(room, account)
    }

    /// Returns the own tickets of the sessions that are logged in, in ascending order.
    pub fn tickets_in_use(&self) -> BTreeSet<(AccountId, TicketId)> {
        self.sessions.values().filter_map(|entry| Some((entry.logged_in_as.as_ref()?.1, entry.tickets.own?))).collect()
    }

    /// Records that a session has logged out. Returns the account to which it was logged in.
    pub fn log_out(&mut self, session: SessionId) -> Option<Name> {
        self.end_lingering(session);
        let (name, account) = self.sessions.get_mut(&session)?.logged_in_as.take()?;
        if let Some(sessions) = self.by_account.get_mut(&account)
            && let Some(position) = sessions.iter().rposition(|of| *of == session)
        {
            sessions.remove(position);
            self.fanout.on_connection_removed(account, position);
            if sessions.is_empty() {
                self.by_account.remove(&account);
                self.roster.forget(account);
            }
        }
        Some(name)
    }

    /// The number of members of a room that have a connection here.
    pub fn member_count(&self, room: &Name) -> u32 {
        self.roster.count(room)
    }

    /// Queues an update for a session, to be sent after the current batch of events.
    pub fn notify(&mut self, session: SessionId, update: SessionUpdate) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.notify(session, update, Urgency::AtOnce, &mut self.due);
        }
    }

    /// Records that a session waits for the answer to a write, so that new messages and events for it are held back until
    /// [`Registry::answer_write`].
    pub fn await_write(&mut self, session: SessionId) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.writes += 1;
        }
    }

    /// Answers a write that took effect as the entry `at`. Call it before the entry's effects are pushed, so that this session gets the
    /// answer in their place.
    pub fn answer_applied(
        &mut self,
        session: SessionId,
        slot: Slot,
        at: MessageId,
        outcome: SessionResponse,
        as_of: AsOf,
    ) {
        self.answered = Some((at, session));
        self.answer_write(session, slot, Ok(outcome), as_of);
    }

    pub fn answer_write(
        &mut self,
        session: SessionId,
        slot: Slot,
        answer: Result<SessionResponse, RetryLater>,
        as_of: AsOf,
    ) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.writes = entry.writes.saturating_sub(1);
            entry.notify(session, SessionUpdate::Answered(slot, answer, as_of), Urgency::AtOnce, &mut self.due);
        }
    }

    /// Answers a request for receipts or a read mark that has been applied. The answer is held unless the session waits for it.
    pub fn answer_receipt(
        &mut self,
        ReceiptRequest { session, slot, awaited }: ReceiptRequest,
        outcome: Outcome,
        as_of: AsOf,
    ) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            let when = if awaited { Urgency::AtOnce } else { Urgency::Later };
            entry.notify(
                session,
                SessionUpdate::Answered(slot, Ok(SessionResponse::Outcome(outcome)), as_of),
                when,
                &mut self.due,
            );
        }
    }

    /// Answers a request that is not a write.
    pub fn answer(&mut self, session: SessionId, slot: Slot, answer: Result<SessionResponse, RetryLater>, as_of: AsOf) {
        self.notify(session, SessionUpdate::Answered(slot, answer, as_of));
    }

    /// Records that a session has requested this read mark, so that the resulting event is not pushed back to it.
    pub fn record_read_mark(&mut self, session: SessionId, mark: ReadMark) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.read = Some(mark);
        }
    }

    pub fn watch_typing(&mut self, session: SessionId, is_on: bool) {
        if let Some(entry) = self.sessions.get_mut(&session) {
            entry.watches_typing = is_on;
        }
    }

    /// Queues a typing notice for the sessions that have asked for those. Visits up to `limit` sessions, and returns how many.
    pub fn push_typing(&mut self, audience: &Audience, line: &Bytes, limit: usize) -> usize {
        let accounts = match audience {
            Audience::Partner(partner) => vec![*partner],
            Audience::Room(room, _) if self.roster.count(room) as usize > limit => return 0,
            Audience::Room(room, except) => {
                self.roster.members(room).into_iter().filter(|member| !except.contains(member)).collect()
            }
        };
        let mut visited = 0;
        for account in accounts {
            for session in self.by_account.get(&account).into_iter().flatten().take(limit - visited) {
                visited += 1;
                if let Some(entry) = self.sessions.get_mut(session)
                    && entry.watches_typing
                    && !entry.backlog.is_long()
                {
                    entry.notify(
                        *session,
                        SessionUpdate::Typing(account, line.clone()),
                        Urgency::Gradually,
                        &mut self.due,
                    );
                }
            }
        }
        visited
    }

    /// Queues an update for every session, in the order in which they were opened.
    pub fn notify_all(&mut self, update: &SessionUpdate) {
        let mut ids: Vec<SessionId> = self.sessions.keys().copied().collect();
        ids.sort_unstable();
        for session in ids {
            self.notify(session, update.clone());
        }
    }

    /// Sends the effect of an applied entry to the sessions of an account. Returns the names that are no longer online
    /// here.
    pub fn on_applied(&mut self, effect: Effect) -> Vec<Name> {
        match effect {
            Effect::Push { to, from, message, facts } => {
                let requester = self.requester(message.id);
                let is_alone = |sessions: &Vec<SessionId>| sessions.iter().all(|session| Some(*session) == requester);
                let is_shown = self.by_account.contains_key(&to) || !self.by_account.get(&from).is_none_or(is_alone);
                let line = if is_shown {
                    message.line_with_facts(&message.from, &facts, |account| account == to)
                } else {
                    Bytes::new()
                };
                let push = Push { id: message.id, line, kind: PushKind::Received, requester: None };
                if from != to {
                    let line = match facts[..] {
                        [] => push.line.clone(),
                        _ => message.line_with_facts(&message.to, &facts, |account| account == from),
                    };
                    self.push_to_accounts(&[from], Push { id: message.id, line, kind: PushKind::Seen, requester });
                }
                self.push_to_accounts(&[to], push);
            }
            Effect::MessagePosted { message, facts, room, from } => {
                let members = self.roster.members(&message.to);
                if !members.is_empty() {
                    let id = message.id;
                    let kind = PushKind::Seen;
                    let requester = self.requester(message.id);
                    let is_mentioned = |account: &AccountId| {
                        let mentions = |one: AccountId| facts.iter().any(|fact| fact.mentioned() == Some(one));
                        *account != from && (mentions(*account) || mentions(room))
                    };
                    let (mentioned, others): (Vec<_>, Vec<_>) = members.into_iter().partition(is_mentioned);
                    for (members, is_mentioned) in [(mentioned, true), (others, false)] {
                        if !members.is_empty() {
                            let line = message.line_with_facts(&message.to, &facts, |_| is_mentioned);
                            self.push_to_accounts(&members, Push { id, line, kind, requester });
                        }
                    }
                }
            }
            Effect::NotifyAccount { account, event } => self.push_event(&[account], &event, self.requester(event.at)),
            Effect::Followed { accounts, event, .. } => self.push_event(&accounts, &event, None),
            Effect::NotifyRoom { event, except } => {
                let mut members = self.roster.members(&event.chat);
                let except = BTreeSet::from_iter(except);
                members.retain(|member| !except.contains(member));
                self.push_event(&members, &event, self.requester(event.at));
            }
            Effect::Joined { account, event } => {
                if self.by_account.contains_key(&account) {
                    self.roster.add(event.chat.clone(), account);
                }
                self.push_room_event(&event);
            }
            Effect::Left { account, event } => {
                self.push_room_event(&event);
                self.roster.remove(&event.chat, account);
            }
            Effect::Ended(event) => {
                self.push_room_event(&event);
                for account in self.roster.members(&event.chat) {
                    self.roster.remove(&event.chat, account);
                }
            }
            Effect::Event(event) => self.push_room_event(&event),
            Effect::Read { mark, event } => {
                let has_requested =
                    |session: &&SessionId| self.sessions.get(*session).is_some_and(|it| it.read == Some(mark));
                let requester =
                    self.by_account.get(&mark.account).and_then(|of| of.iter().find(has_requested)).copied();
                self.push_event(&[mark.account], &event, requester.or(self.requester(event.at)));
            }
            Effect::NameReused { reader, event } => self.push_event(&[reader], &event, None),
            Effect::AccountActivity { .. }
            | Effect::Subscribed { .. }
            | Effect::PagingTimer { .. }
            | Effect::PagerMessageDue { .. }
            | Effect::Recovered { .. }
            | Effect::FileImported { .. }
            | Effect::Forget { .. } => {}
            Effect::Suspended { account, .. } => {
                return self.log_out_all(
                    account,
                    &[SessionUpdate::LoggedOut(account), SessionUpdate::Drain(ByeCode::Forbidden)],
                );
            }
            Effect::PasswordChanged { at, account } => {
                return self.log_out_others(account, self.requester(at), &SessionUpdate::LoggedOut(account), |_| true);
            }
            Effect::PasswordRetired { at, account } => {
                let ends = |held: HeldTickets| held.own.is_none();
                let requester = self.requester(at);
                let logged_out = self.log_out_others(account, requester, &SessionUpdate::LoggedOut(account), ends);
                let staying = self.by_account.get(&account).cloned().unwrap_or_default();
                for session in staying.into_iter().filter(|session| Some(*session) != requester) {
                    self.notify(session, SessionUpdate::PasswordRetired(account));
                }
                return logged_out;
            }
            Effect::TicketCreated { at, ticket } => {
                if let Some(entry) = self.requester(at).and_then(|session| self.sessions.get_mut(&session)) {
                    entry.tickets.created = Some(ticket);
                }
            }
            Effect::TicketLabelled { at, ticket } => {
                if let Some(session) = self.requester(at) {
                    self.set_own_ticket(session, ticket);
                }
            }
            Effect::TicketRevoked { at, account, ticket, is_sign_out } => {
                let ends = |held: HeldTickets| held.ends_with(ticket, is_sign_out);
                return self.log_out_others(account, self.requester(at), &SessionUpdate::TicketRevoked(account), ends);
            }
            Effect::TicketRemoved { account, ticket, label, .. } => {
                self.begin_lingering(account, &FormerTicket { id: ticket, label });
            }
            Effect::Gone { account, .. } => return self.log_out_all(account, &[SessionUpdate::LoggedOut(account)]),
        }
        Vec::new()
    }

    /// Logs out all sessions of an account, and sends each the given `updates`. Returns the account's name once for each session.
    fn log_out_all(&mut self, account: AccountId, updates: &[SessionUpdate]) -> Vec<Name> {
        self.roster.forget(account);
        // All at once: if each session were removed from the list alone, 17,000 took a second.
        let sessions = self.by_account.remove(&account).unwrap_or_default();
        let logged_out = |session| {
            for update in updates {
                self.notify(session, update.clone());
            }
            self.log_out(session)
        };
        sessions.into_iter().filter_map(logged_out).collect()
    }

    /// Logs out the sessions of an account whose login `ends`, except `stays`, and sends each `update`. Returns the account's name once for
    /// each of them.
    fn log_out_others(
        &mut self,
        account: AccountId,
        stays: Option<SessionId>,
        update: &SessionUpdate,
        ends: impl Fn(HeldTickets) -> bool,
    ) -> Vec<Name> {
        let mut sessions = self.by_account.get(&account).cloned().unwrap_or_default();
        sessions.retain(|session| self.sessions.get(session).is_some_and(|entry| ends(entry.tickets)));
        // From the end, so that few have to move up when one is removed.
        let others = sessions.into_iter().rev().filter(|session| Some(*session) != stays);
        let log_out = |session| {
            self.notify(session, update.clone());
            self.log_out(session)
        };
        others.filter_map(log_out).collect()
    }

    /// The connection whose request became this entry, if it got the answer.
    fn requester(&self, at: MessageId) -> Option<SessionId> {
        self.answered.filter(|(of, _)| *of == at).map(|(_, session)| session)
    }

    /// Sends an event to the members of a room.
    fn push_room_event(&mut self, event: &ConversationEvent) {
        self.push_event(&self.roster.members(&event.chat), event, self.requester(event.at));
    }

    /// Sends an event to all connections of some accounts, except `requester`.
    fn push_event(&mut self, accounts: &[AccountId], event: &ConversationEvent, requester: Option<SessionId>) {
        if !accounts.is_empty() {
            self.push_to_accounts(
                accounts,
                Push { id: event.at, line: event.line(), kind: PushKind::Event, requester },
            );
        }
    }

    /// Pushes to all connections of some accounts.
    fn push_to_accounts(&mut self, accounts: &[AccountId], push: Push) {
        let Self { sessions, by_account, fanout, due, .. } = self;
        let content = WaveContent::Lines(vec![push]);
        let when = if accounts.len() >= FANOUT_CONNECTIONS_MIN { Urgency::Gradually } else { Urgency::AtOnce };
        for account in accounts {
            let Some(of_account) = by_account.get(account) else { continue };
            // A wave in progress counts even if few connections are left, so that no push overtakes another.
            if of_account.len() >= FANOUT_CONNECTIONS_MIN || fanout.is_in_progress(*account) {
                if let WaveContent::Lines(lines) = &content {
                    fanout.add(*account, lines[0].clone());
                }
            } else {
                queue_wave(sessions, of_account, *account, &content, when, due);
            }
        }
    }

    /// Takes the updates that are due, by session: those from the current batch of events, and messages that were held back long enough.
    pub fn flush(&mut self, now: Instant) -> Vec<(SessionId, Vec<SessionUpdate>)> {
        let Self { sessions, by_account, fanout, due, .. } = self;
        let of = |account| by_account.get(&account).map_or(&[][..], Vec::as_slice);
        fanout.push_step(
            now,
            |account| of(account).len(),
            |account, positions, content| {
                queue_wave(sessions, &of(account)[positions], account, content, Urgency::AtOnce, due)
            },
        );
        let mut flushed = Vec::with_capacity(self.due.at_once.len());
        for session in self.due.at_once.drain(..) {
            if let Some(entry) = self.sessions.get_mut(&session) {
                flushed.push((session, entry.take_updates()));
            }
        }
        self.flush_gradual(now, &mut flushed);
        for session in self.due.newly_held.drain(..) {
            if let Some(entry) = self.sessions.get_mut(&session).filter(|entry| entry.queue == DueList::Held) {
                entry.held_at = Some(now);
                self.held.push_back((now, session));
            }
        }
        // Each waits for its own time. If all went with the oldest, most would go before the answer for which they
        // wait.
        while let Some(&(at, session)) = self.held.front() {
            let is_held = |entry: &&mut SessionEntry| entry.queue == DueList::Held && entry.held_at == Some(at);
            if let Some(entry) = self.sessions.get_mut(&session).filter(is_held) {
                if now < at + HELD_MAX {
                    break;
                }
                flushed.push((session, entry.take_updates()));
            }
            self.held.pop_front();
        }
        flushed
    }

    /// Adds the updates for the next few members of large rooms to `flushed`.
    fn flush_gradual(&mut self, now: Instant, flushed: &mut Vec<(SessionId, Vec<SessionUpdate>)>) {
        let mut count = 0;
        while count < MEMBERS_PER_STEP
            && let Some(session) = self.due.gradual.next(now)
        {
            // Skip sessions that have ended, or have already got their updates with an answer.
            if let Some(entry) = self.sessions.get_mut(&session).filter(|entry| entry.queue == DueList::Gradual) {
                self.due.gradual.record_lines_sent(entry.updates.len());
                flushed.push((session, entry.take_updates()));
                count += 1;
            }
        }
    }

    /// Returns the time by which `flush` must be called next, or `None` if nothing is waiting.
    pub fn next_flush_at(&self) -> Option<Instant> {
        let held = self.held.front().map(|(at, _)| *at + HELD_MAX);
        earlier(held, earlier(self.due.gradual.next_due_at(), self.fanout.next_due_at()))
    }
}

/// Returns the earlier of two times, either of which may be missing.
fn earlier(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        _ => one.or(other),
    }
}

/// Queues the content of a wave for some sessions of an account.
fn queue_wave(
    entries: &mut HashMap<SessionId, SessionEntry>,
    sessions: &[SessionId],
    account: AccountId,
    content: &WaveContent,
    when: Urgency,
    due: &mut DueSessions,
) {
    for session in sessions {
        let Some(entry) = entries.get_mut(session) else { continue };
        match content {
            WaveContent::Lines(lines) => {
                for push in lines {
                    if let Some(update) = entry.push(*session, account, push) {
                        entry.notify(*session, update, when, due);
                    }
                }
            }
            WaveContent::Missed(newest) => {
                let hints = [entry.miss(account, *newest), entry.miss_event(account)];
                for update in hints.into_iter().flatten() {
                    entry.notify(*session, update, when, due);
                }
            }
        }
    }
}

impl SessionEntry {
    /// Returns the update for a push: the line itself, a hint that pushes were skipped, or `None` if the session needs neither.
    fn push(&mut self, session: SessionId, account: AccountId, push: &Push) -> Option<SessionUpdate> {
        let Push { id, ref line, kind, requester } = *push;
        let (kind, line) = match kind {
            _ if requester != Some(session) => (kind, line.clone()),
            PushKind::Event => return None,
            // Sent even if the backlog is long: there is at most one for each request.
            _ => return Some(SessionUpdate::Push { account, id, line: Bytes::new(), kind: PushKind::Own }),
        };
        if kind == PushKind::Event {
            if self.backlog.is_long() {
                return self.miss_event(account);
            }
            self.misses_events = false;
        } else if self.missed.as_ref().is_some_and(|missed| missed.raise(id)) {
            return None;
        } else if self.backlog.is_long() {
            return self.miss(account, id);
        } else {
            self.missed = None;
        }
        Some(SessionUpdate::Push { account, id, line, kind })
    }

    fn miss_event(&mut self, account: AccountId) -> Option<SessionUpdate> {
        let is_known = std::mem::replace(&mut self.misses_events, true);
        (!is_known).then_some(SessionUpdate::EventsMissed(account))
    }

    fn miss(&mut self, account: AccountId, id: MessageId) -> Option<SessionUpdate> {
        if self.missed.as_ref().is_some_and(|missed| missed.raise(id)) {
            return None;
        }
        let to = Missed::new(id);
        self.missed = Some(to.clone());
        Some(SessionUpdate::Missed { account, to })
    }

    /// Queues an update for this session, whose id is `session`, and schedules its delivery.
    fn notify(&mut self, session: SessionId, update: SessionUpdate, when: Urgency, due: &mut DueSessions) {
        let is_push = matches!(
            update,
            SessionUpdate::Push { .. } | SessionUpdate::Missed { .. } | SessionUpdate::EventsMissed(_)
        );
        let when = if is_push && self.writes > 0 { Urgency::Later } else { when };
        self.updates.push(update);
        self.backlog.record_queued();
        match (when, self.queue) {
            (Urgency::Later, DueList::None) => {
                self.queue = DueList::Held;
                due.newly_held.push(session);
            }
            (Urgency::Gradually, DueList::None | DueList::Held) => {
                self.queue = DueList::Gradual;
                due.gradual.add(session);
            }
            (Urgency::AtOnce, DueList::None | DueList::Held | DueList::Gradual) => {
                self.queue = DueList::AtOnce;
                due.at_once.push(session);
            }
            _ => {}
        }
    }

    fn take_updates(&mut self) -> Vec<SessionUpdate> {
        self.queue = DueList::None;
        std::mem::take(&mut self.updates)
    }
}

#[cfg(test)]
mod tests;
