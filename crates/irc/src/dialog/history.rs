//! Handles `CHATHISTORY` and `MARKREAD`, and shows read marks that other devices have moved.

use chat::limits::HISTORY_MESSAGES_MAX;
use chat::{MessageId, Millis, Name, OkLine};
use plainsong_client::Chat;

use super::messages::message_id;
use super::paging::{Anchor, END, PageDirection};
use super::{Dialog, ReplyResult, chat_name, code, refusal_text};
use crate::caps::Caps;
use crate::line::IrcLine;
use crate::push_queue::MessageSpan;

/// The maximum number of messages that a `CHATHISTORY` may ask for.
const LIMIT_MAX: usize = HISTORY_MESSAGES_MAX as usize;

fn timestamp(word: &str) -> Option<Millis> {
    Millis::parse_typed(word.strip_prefix("timestamp=")?)
}

impl Anchor {
    fn parse(word: &str) -> Option<Self> {
        word.strip_prefix("msgid=").and_then(message_id).map(Self::Id).or_else(|| timestamp(word).map(Self::Time))
    }
}

impl Dialog {
    /// Like [`chat_name`], but the server's name stands for the chat with `@pager`.
    fn readable_chat(&self, typed: &str) -> ReplyResult<Name> {
        let is_pager = [self.out.server.as_str(), chat::PAGER].iter().any(|name| name.eq_ignore_ascii_case(typed));
        if is_pager { Ok(Name::pager()) } else { chat_name(typed) }
    }

    // ---- CHATHISTORY

    pub(super) async fn chathistory(&mut self, line: &IrcLine) {
        let verb = line.param(0).to_ascii_uppercase();
        let typed = line.param(1);
        let params = if verb == "BETWEEN" { 5 } else { 4 };
        if !["LATEST", "BEFORE", "AFTER", "AROUND", "BETWEEN", "TARGETS"].contains(&verb.as_str()) && !verb.is_empty() {
            self.out.fail(&["CHATHISTORY", "INVALID_PARAMS", line.param(0)], "there is no such subcommand");
            return;
        } else if line.params.len() < params {
            self.out.fail(&["CHATHISTORY", "NEED_MORE_PARAMS", &verb], "this subcommand needs more parameters");
            return;
        }
        let limit =
            line.param(params - 1).parse().ok().filter(|limit| *limit > 0).map(|limit: usize| limit.min(LIMIT_MAX));
        let first = Anchor::parse(line.param(2));
        let second = Anchor::parse(line.param(3));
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
                self.out.fail(&["CHATHISTORY", "INVALID_PARAMS", &verb], text);
                return;
            }
        };
        if let Err(last) = answered {
            let code = if code(&last).is_some() { "INVALID_TARGET" } else { "MESSAGE_ERROR" };
            self.out.fail(&["CHATHISTORY", code, &verb, typed], &refusal_text(&last));
        }
    }

    async fn excerpt(
        &mut self,
        typed: &str,
        verb: &str,
        first: Anchor,
        second: Option<Anchor>,
        limit: usize,
    ) -> ReplyResult<()> {
        let chat = self.readable_chat(typed)?.to_string();
        let mut span = MessageSpan::default();
        let (range, stop) = match (verb, second) {
            ("LATEST", _) => ((END, PageDirection::Older, limit), Some(first)),
            ("BEFORE", _) => ((first, PageDirection::Older, limit), None),
            ("BETWEEN", Some(second)) => ((first, self.direction(&chat, first, second).await?, limit), Some(second)),
            ("AROUND", _) => {
                if limit > 1 {
                    self.select(&mut span, &chat, (first, PageDirection::Older, limit / 2), None).await?;
                }
                let just_before = match first {
                    Anchor::Id(id) => Anchor::Id(MessageId(id.0 - 1)),
                    Anchor::Time(time) => Anchor::Time(Millis(time.0.saturating_sub(1))),
                };
                ((just_before, PageDirection::Newer, limit.saturating_sub(span.count).max(1)), None)
            }
            _ => ((first, PageDirection::Newer, limit), None),
        };
        self.select(&mut span, &chat, range, stop).await?;
        self.out.open_batch(&["chathistory", &chat]);
        let shown = self.show_span(&chat, &mut span, |_, _| true).await;
        self.out.close_batch();
        if shown.is_ok() && Some(&span.last) >= self.newest.get(&chat) {
            self.undelivered.note_fetched(&chat);
        }
        shown
    }

    async fn direction(&mut self, chat: &str, from: Anchor, to: Anchor) -> ReplyResult<PageDirection> {
        let is_forward = match (from, to) {
            (Anchor::Id(from), Anchor::Id(to)) => from <= to,
            (Anchor::Time(from), Anchor::Time(to)) => from <= to,
            (Anchor::Id(from), Anchor::Time(to)) => self.time_up_to(chat, from).await? <= Some(to),
            (Anchor::Time(from), Anchor::Id(to)) => Some(from) <= self.time_up_to(chat, to).await?,
        };
        Ok(if is_forward { PageDirection::Newer } else { PageDirection::Older })
    }

    /// Answers `CHATHISTORY TARGETS`: lists up to `limit` chats whose newest message lies between the two times. It picks those nearest to
    /// `from`, and lists the oldest first.
    async fn targets(&mut self, from: Millis, to: Millis, limit: usize) -> ReplyResult<()> {
        let chats = self.chats().await?.into_iter().rev();
        let mut found: Vec<_> = chats.filter_map(|listed| Some((listed.chat.newest?.1, listed.chat.name))).collect();
        found.retain(|(time, _)| from.min(to) < *time && *time < from.max(to));
        let skipped = if from <= to { 0 } else { found.len().saturating_sub(limit) };
        self.out.open_batch(&["draft/chathistory-targets"]);
        for (time, name) in found.iter().skip(skipped).take(limit) {
            self.wait_for_room().await;
            self.out.server_line(&["CHATHISTORY", "TARGETS", name, &time.to_string()], None);
        }
        self.out.close_batch();
        Ok(())
    }

    // ---- read marks

    async fn time_up_to(&mut self, chat: &str, id: MessageId) -> ReplyResult<Option<Millis>> {
        if id == MessageId(0) { Ok(None) } else { Ok(self.message_up_to(chat, id).await?.map(|message| message.time)) }
    }

    /// Returns the time of the newest message in `chat` that has been read, or `None` if there is none.
    pub(super) async fn time_of_read(&mut self, chat: &Chat) -> ReplyResult<Option<Millis>> {
        match chat.newest {
            Some((newest, _)) if newest > chat.read => self.time_up_to(&chat.name, chat.read).await,
            newest => Ok(newest.map(|(_, time)| time)),
        }
    }

    pub(super) fn send_read_marker(&mut self, chat: &str, time: Option<Millis>) {
        let mark = time.map_or("*".to_owned(), |time| format!("timestamp={time}"));
        self.out.server_line(&["MARKREAD", chat, &mark], None);
    }

    /// Records that another device has read `chat` up to `id`, and sends `MARKREAD` if the client supports it.
    pub(super) async fn read_moved(&mut self, chat: &str, id: MessageId) {
        self.rooms.entry(chat.to_owned()).and_modify(|joined| joined.read = id.max(joined.read));
        if self.has(Caps::READ_MARKER)
            && let Ok(time @ Some(_)) = self.time_up_to(chat, id).await
        {
            self.send_read_marker(chat, time);
        }
    }

    pub(super) async fn markread(&mut self, line: &IrcLine) {
        let typed = line.param(0);
        let up_to = timestamp(line.param(1));
        if typed.is_empty() {
            self.out.fail(&["MARKREAD", "NEED_MORE_PARAMS"], "name a room or a person");
            return;
        } else if up_to.is_none() && line.params.len() > 1 {
            self.out.fail(&["MARKREAD", "INVALID_PARAMS", typed], "write timestamp=2026-11-21T09:30:00.000Z");
            return;
        }
        let marked = async {
            // A mark never moves back, so the beginning of time only asks for it.
            let reply = self.ask(format!("read|{}|{}", self.readable_chat(typed)?, up_to.unwrap_or_default())).await?;
            let Some(OkLine::Read { chat, up_to }) = reply.final_line.ok_line() else { return Err(reply.final_line) };
            self.rooms.entry(chat.to_owned()).and_modify(|joined| joined.read = up_to);
            Ok((chat.to_owned(), self.time_up_to(chat, up_to).await?))
        };
        match marked.await {
            Ok((chat, time)) => self.send_read_marker(&chat, time),
            Err(last) if code(&last).is_none() => {
                self.out.fail(&["MARKREAD", "INTERNAL_ERROR", typed], &refusal_text(&last))
            }
            Err(_) if up_to.is_none() => self.send_read_marker(typed, None),
            Err(last) => self.out.fail(&["MARKREAD", "INVALID_PARAMS", typed], &refusal_text(&last)),
        }
    }
}
