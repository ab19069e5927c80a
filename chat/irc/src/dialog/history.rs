//! What was missed: `CHATHISTORY`, the lines behind each `JOIN` for clients without it, and read marks.

use std::collections::BTreeMap;

use chat::limits::{HISTORY_MESSAGES_MAX, MESSAGE_ID_MAX};
use chat::{Done, MessageId, Millis};
use plainsong_client::{Chat, Message};

use super::messages::message_id;
use super::pushes::{MessageFacts, note_fact};
use super::{Asked, Dialog, chat_name, code, sentence};
use crate::caps::Caps;
use crate::exchange::IrcOrder;
use crate::line::IrcLine;

/// Messages of one chat for a client that cannot ask for them.
const MISSED_MAX: usize = 100;
const PAGE_MAX: usize = HISTORY_MESSAGES_MAX as usize;
/// The rest of a millisecond is fetched in steps of so many messages, and so many steps.
const REST_STEP: usize = 100;
const REST_STEPS_MAX: usize = 100;

/// A place in a chat. A page never includes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Anchor {
    Id(MessageId),
    Time(Millis),
}

/// Behind all messages.
const END: Anchor = Anchor::Id(MessageId(MESSAGE_ID_MAX));

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Toward {
    Older,
    Newer,
}

/// Messages of one chat, and what is known about them.
#[derive(Debug, Default)]
struct Excerpt {
    messages: BTreeMap<MessageId, Message>,
    facts: BTreeMap<MessageId, MessageFacts>,
    /// Where new accounts of the other person's name begin.
    successors: Vec<MessageId>,
}

fn timestamp(word: &str) -> Option<Millis> {
    Millis::parse_typed(word.strip_prefix("timestamp=")?)
}

impl Anchor {
    fn parse(word: &str) -> Option<Self> {
        word.strip_prefix("msgid=").and_then(message_id).map(Self::Id).or_else(|| timestamp(word).map(Self::Time))
    }

    /// Whether a message is on this side of the anchor.
    fn has_on(self, side: Toward, message: &Message) -> bool {
        let order = match self {
            Self::Id(id) => message.id.cmp(&id),
            Self::Time(time) => message.time.cmp(&time),
        };
        if side == Toward::Older { order.is_lt() } else { order.is_gt() }
    }
}

impl Dialog {
    /// Adds up to `limit` messages next to the anchor to an excerpt. Returns the farthest one, if there may be more.
    async fn fetch(
        &mut self,
        excerpt: &mut Excerpt,
        chat: &str,
        (from, toward, limit): (Anchor, Toward, usize),
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Asked<Option<(MessageId, Millis)>> {
        let sign = if toward == Toward::Newer { ">" } else { "" };
        let reply = match from {
            Anchor::Id(id) => self.ask(format!("history|{chat}|{sign}{id}|{limit}")).await?,
            Anchor::Time(time) => self.ask(format!("history|{chat}|{sign}{time}|{limit}")).await?,
        };
        for event in reply.known() {
            note_fact(&mut excerpt.facts, &event);
            excerpt.successors.extend(message_id(&event.value).filter(|_| event.what == "created"));
        }
        let page: Vec<Message> = reply.messages().filter(is_wanted).collect();
        let farthest = if toward == Toward::Newer { page.last() } else { page.first() };
        let farthest = farthest.filter(|_| page.len() == limit).map(|message| (message.id, message.time));
        excerpt.messages.extend(page.into_iter().map(|message| (message.id, message)));
        Ok(farthest)
    }

    /// Adds a page that ends before `stop`. One that does not begin at an id has all of its last millisecond, because the client's next
    /// page excludes that time.
    async fn page(
        &mut self,
        excerpt: &mut Excerpt,
        chat: &str,
        range: (Anchor, Toward, usize),
        stop: Option<Anchor>,
    ) -> Asked<()> {
        let (from, toward, _) = range;
        let back = if toward == Toward::Newer { Toward::Older } else { Toward::Newer };
        let is_inside = |message: &Message| stop.is_none_or(|stop| stop.has_on(back, message));
        let mut farthest = self.fetch(excerpt, chat, range, is_inside).await?;
        let is_by_time = matches!(from, Anchor::Time(_)) || from == END && !matches!(stop, Some(Anchor::Id(_)));
        for _ in 0..REST_STEPS_MAX {
            let Some((id, time)) = farthest.filter(|_| is_by_time) else { break };
            let rest = (Anchor::Id(id), toward, REST_STEP);
            farthest = self.fetch(excerpt, chat, rest, |message| message.time == time && is_inside(message)).await?;
        }
        Ok(())
    }

    fn show_excerpt(&mut self, chat: &str, mut excerpt: Excerpt) {
        self.out.open_batch(&["chathistory", chat]);
        for (id, message) in &excerpt.messages {
            if excerpt.successors.extract_if(.., |first| *first < *id).count() > 0 {
                self.tell_successor(chat, message.time);
            }
            self.show(message, &excerpt.facts.remove(id).unwrap_or_default());
        }
        self.out.close_batch();
    }

    // ---- at the login

    /// Whether the client gets what it has missed without asking.
    pub(super) fn gets_missed(&self) -> bool {
        self.has(Caps::TIME) && !self.has(Caps::HISTORY)
    }

    /// Shows the account's rooms, and what the client has missed.
    pub(super) async fn resume(&mut self, chats: &[Chat], user: &str) -> Asked<()> {
        let bookmark = self.commons.borrow().bookmark(&self.me, user, self.now());
        let newest = chats.iter().map(Chat::newest_id).max().unwrap_or_default();
        let (rooms, people): (Vec<_>, Vec<_>) = chats.iter().rev().partition(|chat| chat.is_room());
        for chat in rooms.into_iter().chain(people) {
            self.wait_for_room().await;
            self.has_seen(&chat.name, chat.newest_id());
            if (!chat.is_room() || self.show_room(chat, false).await?) && self.gets_missed() {
                self.show_missed(chat, bookmark).await?;
            }
        }
        if self.gets_missed() {
            self.exchange.borrow_mut().landmark(Some(newest), None);
        } else if self.has(Caps::HISTORY) {
            let unread = chats.iter().filter(|chat| !chat.is_room() && chat.unread > 0);
            self.unfetched = unread.map(|chat| chat.name.clone()).collect();
        } else {
            return Ok(());
        }
        self.history_to = newest;
        if self.unfetched.is_empty() {
            self.fetch_undelivered().await;
        }
        Ok(())
    }

    /// The client has its old direct messages as history. An `ack` covers them only after a `deliver`, whose lines are dropped here.
    async fn fetch_undelivered(&mut self) {
        self.order(IrcOrder::FetchUndelivered);
        // They come before this reply, and so before a `QUIT` is read.
        let _ = self.ask("ping").await;
    }

    async fn show_missed(&mut self, chat: &Chat, bookmark: Option<MessageId>) -> Asked<()> {
        let after = bookmark.unwrap_or(chat.read);
        if chat.newest_id() <= after || bookmark.is_none() && chat.unread == 0 {
            return Ok(());
        }
        let mut excerpt = Excerpt::default();
        let range = (Anchor::Id(MessageId(chat.newest_id().0 + 1)), Toward::Older, MISSED_MAX);
        match self.fetch(&mut excerpt, &chat.name, range, |message| message.id > after).await {
            Err(last) if code(&last).is_none() => return Err(last),
            // Or the account has just left the room.
            _ => {}
        }
        // The account's own messages are never unread.
        let is_missed = |message: &Message| bookmark.is_some() || message.from != self.me;
        excerpt.messages.retain(|_, message| self.is_for_client(message) && is_missed(message));
        excerpt.successors.retain(|first| *first > after);
        if !excerpt.messages.is_empty() {
            self.show_excerpt(&chat.name, excerpt);
        }
        Ok(())
    }

    // ---- CHATHISTORY

    pub(super) async fn chathistory(&mut self, line: &IrcLine) {
        let (verb, typed) = (line.param(0).to_ascii_uppercase(), line.param(1));
        let params = if verb == "BETWEEN" { 5 } else { 4 };
        if !["LATEST", "BEFORE", "AFTER", "AROUND", "BETWEEN", "TARGETS"].contains(&verb.as_str()) && !verb.is_empty() {
            return self.out.fail(&["CHATHISTORY", "INVALID_PARAMS", line.param(0)], "there is no such subcommand");
        } else if line.params.len() < params {
            return self.out.fail(&["CHATHISTORY", "NEED_MORE_PARAMS", &verb], "this subcommand needs more parameters");
        }
        let limit =
            line.param(params - 1).parse().ok().filter(|limit| *limit > 0).map(|limit: usize| limit.min(PAGE_MAX));
        let (first, second) = (Anchor::parse(line.param(2)), Anchor::parse(line.param(3)));
        let answered = match (verb.as_str(), first, limit) {
            ("TARGETS", Some(Anchor::Time(to)), Some(limit)) if let Some(from) = timestamp(typed) => {
                self.targets(from, to, limit).await
            }
            ("LATEST", None, Some(limit)) if line.param(2) == "*" => {
                self.excerpt(typed, "BEFORE", END, None, limit).await
            }
            (verb, Some(first), Some(limit)) if verb != "TARGETS" && (verb != "BETWEEN" || second.is_some()) => {
                self.excerpt(typed, verb, first, second, limit).await
            }
            _ => {
                let text = "write timestamp=2026-11-21T09:30:00.000Z or msgid=61, and a limit of at least 1";
                return self.out.fail(&["CHATHISTORY", "INVALID_PARAMS", &verb], text);
            }
        };
        if let Err(last) = answered {
            let code = if code(&last).is_some() { "INVALID_TARGET" } else { "MESSAGE_ERROR" };
            self.out.fail(&["CHATHISTORY", code, &verb, typed], &sentence(&last));
        }
    }

    async fn excerpt(
        &mut self,
        typed: &str,
        verb: &str,
        first: Anchor,
        second: Option<Anchor>,
        limit: usize,
    ) -> Asked<()> {
        let (chat, mut excerpt) = (chat_name(typed)?.to_string(), Excerpt::default());
        let (range, stop) = match (verb, second) {
            ("LATEST", _) => ((END, Toward::Older, limit), Some(first)),
            ("BEFORE", _) => ((first, Toward::Older, limit), None),
            ("BETWEEN", Some(second)) => ((first, self.direction(&chat, first, second).await?, limit), Some(second)),
            ("AROUND", _) => {
                if limit > 1 {
                    self.page(&mut excerpt, &chat, (first, Toward::Older, limit / 2), None).await?;
                }
                let just_before = match first {
                    Anchor::Id(id) => Anchor::Id(MessageId(id.0 - 1)),
                    Anchor::Time(time) => Anchor::Time(Millis(time.0.saturating_sub(1))),
                };
                ((just_before, Toward::Newer, limit.saturating_sub(excerpt.messages.len()).max(1)), None)
            }
            _ => ((first, Toward::Newer, limit), None),
        };
        self.page(&mut excerpt, &chat, range, stop).await?;
        let has_newest = excerpt.messages.keys().next_back().is_some_and(|last| Some(last) >= self.newest.get(&chat));
        self.show_excerpt(&chat, excerpt);
        if has_newest && self.unfetched.remove(&chat) && self.unfetched.is_empty() {
            self.fetch_undelivered().await;
        }
        Ok(())
    }

    async fn direction(&mut self, chat: &str, from: Anchor, to: Anchor) -> Asked<Toward> {
        let is_forward = match (from, to) {
            (Anchor::Id(from), Anchor::Id(to)) => from <= to,
            (Anchor::Time(from), Anchor::Time(to)) => from <= to,
            (Anchor::Id(from), Anchor::Time(to)) => self.time_up_to(chat, from).await? <= Some(to),
            (Anchor::Time(from), Anchor::Id(to)) => Some(from) <= self.time_up_to(chat, to).await?,
        };
        Ok(if is_forward { Toward::Newer } else { Toward::Older })
    }

    /// The chats whose newest message is between two times: those next to `from`, the oldest first.
    async fn targets(&mut self, from: Millis, to: Millis, limit: usize) -> Asked<()> {
        let chats = self.chats().await?;
        let mut found: Vec<_> = chats.iter().rev().filter_map(|chat| Some((chat.newest?.1, &chat.name))).collect();
        found.retain(|(time, _)| from.min(to) < *time && *time < from.max(to));
        let skipped = if from <= to { 0 } else { found.len().saturating_sub(limit) };
        self.out.open_batch(&["draft/chathistory-targets"]);
        for (time, name) in found.iter().skip(skipped).take(limit) {
            self.out.server_line(&["CHATHISTORY", "TARGETS", name, &time.to_string()], None);
        }
        self.out.close_batch();
        Ok(())
    }

    // ---- read marks

    async fn time_up_to(&mut self, chat: &str, id: MessageId) -> Asked<Option<Millis>> {
        if id == MessageId(0) { Ok(None) } else { Ok(self.message_up_to(chat, id).await?.map(|message| message.time)) }
    }

    /// The time of the newest message that is read.
    pub(super) async fn time_of_read(&mut self, chat: &Chat) -> Asked<Option<Millis>> {
        match chat.newest {
            Some((newest, _)) if newest > chat.read => self.time_up_to(&chat.name, chat.read).await,
            newest => Ok(newest.map(|(_, time)| time)),
        }
    }

    pub(super) fn tell_read(&mut self, chat: &str, time: Option<Millis>) {
        let mark = time.map_or("*".to_owned(), |time| format!("timestamp={time}"));
        self.out.server_line(&["MARKREAD", chat, &mark], None);
    }

    /// Another device has read a chat.
    pub(super) async fn read_moved(&mut self, chat: &str, id: MessageId) {
        self.rooms.entry(chat.to_owned()).and_modify(|joined| joined.read = id.max(joined.read));
        if self.has(Caps::READ_MARKER)
            && let Ok(time @ Some(_)) = self.time_up_to(chat, id).await
        {
            self.tell_read(chat, time);
        }
    }

    pub(super) async fn markread(&mut self, line: &IrcLine) {
        let (typed, up_to) = (line.param(0), timestamp(line.param(1)));
        if typed.is_empty() {
            return self.out.fail(&["MARKREAD", "NEED_MORE_PARAMS"], "name a room or a person");
        } else if up_to.is_none() && line.params.len() > 1 {
            return self.out.fail(&["MARKREAD", "INVALID_PARAMS", typed], "write timestamp=2026-11-21T09:30:00.000Z");
        }
        let marked = async {
            // A mark never moves back, so the beginning of time only asks for it.
            let reply = self.ask(format!("read|{}|{}", chat_name(typed)?, up_to.unwrap_or_default())).await?;
            let Some(Done::Read { chat, up_to }) = reply.final_line.done() else { return Err(reply.final_line) };
            self.rooms.entry(chat.to_owned()).and_modify(|joined| joined.read = up_to);
            Ok((chat.to_owned(), self.time_up_to(chat, up_to).await?))
        };
        match marked.await {
            Ok((chat, time)) => self.tell_read(&chat, time),
            Err(last) if code(&last).is_none() => {
                self.out.fail(&["MARKREAD", "INTERNAL_ERROR", typed], &sentence(&last))
            }
            Err(_) if up_to.is_none() => self.tell_read(typed, None),
            Err(last) => self.out.fail(&["MARKREAD", "INVALID_PARAMS", typed], &sentence(&last)),
        }
    }
}
