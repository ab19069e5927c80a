//! Handles messages, reactions and erasures from the client. An echo follows the `ok`, so it means that the change is stored.

use chat::limits::MESSAGE_ID_MAX;
use chat::{ErrCode, Mentions, MessageId, Name, OkLine, Refusal};
use plainsong_client::{FinalLine, Message};

use super::paging::{Anchor, PageDirection};
use super::presence::AWAY;
use super::render::{LINE_NUMBER_SIGN, MessageMetadata};
use super::{Dialog, ReplyResult, chat_name, code, is_outcome_unknown, refusal, refusal_text};
use crate::caps::Caps;
use crate::line::IrcLine;
use crate::numerics::*;
use crate::text::{CTCP, addressee, pieces, without_colours, without_controls};
use crate::writer::Author;

/// The maximum number of targets of one message, as announced in `TARGMAX`.
const TARGETS_MAX: usize = 4;
/// The prefix that marks a stored text as a `NOTICE`.
const NOTICE_PREFIX: &str = "/notice ";
/// The size down to which the parts of a `NOTICE` that is too long are halved. Every replica accepts parts of this size.
const NOTICE_PART_BYTES_MIN: usize = 64;
/// The names of IRC services. Programs send passwords to them, so no account receives what is sent there.
const SERVICES: [&str; 2] = ["nickserv", "chanserv"];

/// Parses an IRC `msgid` into a message id, or returns `None` if it is invalid. The `msgid` of a continuation line,
/// such as `64-2`, gives the id of its message. Adding one to the result never exceeds the range of ids.
pub(super) fn message_id(word: &str) -> Option<MessageId> {
    let (word, line_number) = word.split_once(LINE_NUMBER_SIGN).unwrap_or((word, "1"));
    line_number.parse::<u32>().ok()?;
    word.parse().ok().filter(|id| (1..MESSAGE_ID_MAX).contains(id) && !word.starts_with(['+', '0'])).map(MessageId)
}

/// Returns the text to store for a `PRIVMSG` or a `NOTICE`, which may be empty. Returns `None` for a CTCP other than `ACTION`.
fn stored_text(command: &str, text: &str) -> Option<String> {
    let (before, text) = match text.strip_prefix(CTCP).map(|request| request.strip_suffix(CTCP).unwrap_or(request)) {
        None => (if command == "NOTICE" { NOTICE_PREFIX } else { "" }, text),
        Some("ACTION") => ("", ""),
        Some(request) => ("/me ", request.strip_prefix("ACTION ").filter(|_| command == "PRIVMSG")?),
    };
    // The replica refuses control characters, and a refused `NOTICE` gets no answer.
    let text = if command == "NOTICE" { without_controls(&without_colours(text)) } else { without_colours(text) };
    Some(if text.is_empty() { text } else { format!("{before}{text}") })
}

impl Dialog {
    /// Handles `PRIVMSG`, `NOTICE` and `TAGMSG`. A refused `NOTICE` gets no answer, or two programs could answer each other for ever.
    pub(super) async fn message(&mut self, line: &IrcLine) {
        let command = line.command.as_str();
        let text = stored_text(&line.command, line.param(1));
        let original = line.tag("+reply").or(line.tag("+draft/reply"));
        for (at, typed) in line.param(0).split(',').enumerate().take(TARGETS_MAX + 1) {
            let chat = chat_name(typed).and_then(|chat| {
                if SERVICES.contains(&chat.as_str()) { Err(refusal(ErrCode::NoSuchUser)) } else { Ok(chat) }
            });
            let refused = match (chat, text.as_deref()) {
                _ if typed.is_empty() => (ERR_NORECIPIENT, None, format!("No recipient given ({command})")),
                _ if at == TARGETS_MAX => {
                    (ERR_TOOMANYTARGETS, Some(typed), format!("a message has at most {TARGETS_MAX} targets"))
                }
                (_, Some("")) if command != "TAGMSG" => (ERR_NOTEXTTOSEND, None, "No text to send".to_owned()),
                (Ok(_), None) => {
                    (ERR_CANNOTSENDTOCHAN, Some(typed), "the only supported CTCP request is ACTION".to_owned())
                }
                (chat, text) => {
                    let done = match chat {
                        Ok(chat) if command == "TAGMSG" => self.handle_tags(&chat, original, line).await,
                        Ok(chat) if command == "NOTICE" => {
                            self.store_notice(&chat, original, text.unwrap_or_default()).await
                        }
                        Ok(chat) => self.store_message(&chat, original, text.unwrap_or_default(), false).await,
                        Err(last) => Err(last),
                    };
                    let Err(last) = done else { continue };
                    if is_outcome_unknown(&last) && command != "NOTICE" {
                        self.send_unknown_outcome(&[command, typed]);
                        continue;
                    }
                    let number = match code(&last) {
                        Some(ErrCode::NoSuchUser) => ERR_NOSUCHNICK,
                        Some(ErrCode::NoSuchRoom) => ERR_NOSUCHCHANNEL,
                        _ => ERR_CANNOTSENDTOCHAN,
                    };
                    (number, Some(typed), refusal_text(&last))
                }
            };
            if command != "NOTICE" {
                self.out.numeric(refused.0, refused.1.as_slice(), &refused.2);
            }
        }
    }

    /// Fetches the newest message of `chat` whose id is at most `id`, without its text.
    pub(super) async fn message_up_to(&mut self, chat: &str, id: MessageId) -> ReplyResult<Option<Message>> {
        let next = MessageId(id.0.saturating_add(1).min(MESSAGE_ID_MAX));
        Ok(self.neighbours(chat, Anchor::Id(next), PageDirection::Older, 1).await?.pop())
    }

    /// Fetches the message with this `msgid`, if it is in `chat`. The check is needed because requests about a message name no chat.
    async fn message_in(&mut self, chat: &Name, msgid: &str) -> ReplyResult<Option<Message>> {
        let id = message_id(msgid).unwrap_or_default();
        Ok(self.message_up_to(chat.as_str(), id).await?.filter(|message| message.id == id))
    }

    /// Stores a `NOTICE`, in several messages if it is longer than the replica's lines.
    async fn store_notice(&mut self, chat: &Name, original: Option<&str>, text: &str) -> ReplyResult<()> {
        let mut rest = text.strip_prefix(NOTICE_PREFIX).unwrap_or(text);
        let mut bytes_max = rest.len();
        loop {
            let Some(part) = pieces(rest, bytes_max).next() else { return Ok(()) };
            match self.store_message(chat, original, &format!("{NOTICE_PREFIX}{part}"), true).await {
                Ok(()) => rest = rest[part.len()..].trim_start_matches(' '),
                Err(last) if code(&last) == Some(ErrCode::TooLong) && bytes_max > NOTICE_PART_BYTES_MIN => {
                    bytes_max /= 2
                }
                Err(last) => return Err(last),
            }
        }
    }

    async fn store_message(
        &mut self,
        chat: &Name,
        original: Option<&str>,
        text: &str,
        is_notice: bool,
    ) -> ReplyResult<()> {
        let joined = self.rooms.get(chat.as_str());
        let is_mention =
            addressee(text).zip(joined).is_some_and(|(name, joined)| joined.members.contains(name.as_str()));
        let text = format!("{}{text}", if is_mention { "@" } else { "" });
        let may_mean_on_call = !is_notice && Mentions::of(&text).may_mean_on_call();
        let mut metadata = MessageMetadata::default();
        let mut replied = None;
        if let Some(msgid) = original
            && let Some(Message { id, .. }) = self.message_in(chat, msgid).await?
        {
            match self.change(format!("reply|{id}|{text}")).await {
                // The message has just been erased, or its sender is another account of this name.
                Err(last) if matches!(code(&last), Some(ErrCode::NoSuchMessage | ErrCode::NoSuchUser)) => {}
                reply => {
                    replied = Some(reply?);
                    metadata.replies_to = Some(id.to_string());
                }
            }
        }
        let reply = match replied {
            Some(reply) => reply,
            None => self.change(format!("send|{chat}|{text}")).await?,
        };
        let Some(OkLine::Sent { to, id, time, online }) = reply.final_line.ok_line() else { return Ok(()) };
        if self.has(Caps::ECHO) {
            self.show(&Message { id, from: self.me.clone(), to: to.to_owned(), time, text }, &metadata).await;
        }
        // A message to oneself is pushed, too.
        if to != self.me {
            self.note_own_id(id);
        }
        if !online && !is_notice {
            self.out.numeric(RPL_AWAY, &[to], AWAY);
        }
        // The bookmark stays, because older messages of other chats may not have been sent yet. The read mark covers this line.
        self.record_interaction(to, id);
        if may_mean_on_call {
            self.warn_about_shadowed_mentions(id).await;
        }
        Ok(())
    }

    /// The message is stored, so a failure of this read must not look like its refusal.
    async fn warn_about_shadowed_mentions(&mut self, id: MessageId) {
        let Ok(reply) = self.ask(format!("mentions|{id}")).await else { return };
        for mention in reply.shadowed_mentions() {
            self.out.line(Author::at("", self.date()), &["NOTICE", &self.me], Some(&mention.to_string()));
        }
    }

    /// Handles the tags of a `TAGMSG`: typing, and reactions to the message `original`. All other tags are ignored.
    async fn handle_tags(&mut self, chat: &Name, original: Option<&str>, line: &IrcLine) -> ReplyResult<()> {
        if let Some(value) = line.tag("+typing") {
            self.announce_typing(chat, value).await;
        }
        for (tag, request) in [("+draft/unreact", "unreact"), ("+draft/react", "react")] {
            let Some((msgid, reaction)) = original.zip(line.tag(tag)) else { continue };
            let Some(Message { id, .. }) = self.message_in(chat, msgid).await? else {
                return Err(FinalLine::new(Refusal::new(ErrCode::NoSuchMessage, "this chat has no such message")));
            };
            // An escape in a tag can stand for a line feed.
            if reaction.contains(char::is_control) {
                return Err(FinalLine::new(Refusal::new(
                    ErrCode::BadText,
                    "a reaction may not contain control characters",
                )));
            }
            self.change(format!("{request}|{id}|{reaction}")).await?;
            if self.has(Caps::ECHO) {
                self.send_reaction(
                    Author::at(&self.me.clone(), self.date()),
                    chat.as_str(),
                    &id.to_string(),
                    tag,
                    reaction,
                );
            }
            self.record_interaction(chat.as_str(), id);
        }
        Ok(())
    }

    /// Records that the user has acted on message `id`, and so has read all that the client has of `chat`. The read mark is moved later.
    pub(super) fn record_interaction(&mut self, chat: &str, id: MessageId) {
        self.mark_seen(chat, id);
        self.acted_in.insert(chat.to_owned(), self.newest.get(chat).copied().unwrap_or(id));
    }

    pub(super) async fn move_read_marks(&mut self) {
        for (chat, id) in std::mem::take(&mut self.acted_in) {
            if self.ask(format!("read|{chat}|{id}")).await.is_ok() {
                self.rooms.entry(chat).and_modify(|joined| joined.read = id.max(joined.read));
            }
        }
    }

    pub(super) async fn redact(&mut self, typed: &str, msgid: &str) {
        let erased = async {
            let chat = chat_name(typed)?;
            let (request, id) = match self.message_in(&chat, msgid).await? {
                Some(message) if chat.is_room() => ("erase", message.id),
                Some(message) if message.from == self.me => ("unsend", message.id),
                Some(_) => return Err(FinalLine::new(Refusal::new(ErrCode::Forbidden, "this is not your message"))),
                None if chat.is_room() || self.exists(chat.as_str()).await? => {
                    return Err(refusal(ErrCode::NoSuchMessage));
                }
                None => return Err(refusal(ErrCode::NoSuchUser)),
            };
            self.change(format!("{request}|{id}")).await.map(|_| (chat, id))
        };
        match erased.await {
            Ok((chat, id)) if self.has(Caps::ECHO) => {
                self.show_erasure(Author::at(&self.me.clone(), self.date()), chat.as_str(), id).await;
            }
            Ok(_) => {}
            Err(last) if is_outcome_unknown(&last) => self.send_unknown_outcome(&["REDACT", typed, msgid]),
            Err(last) => {
                let words: &[&str] = match code(&last) {
                    Some(ErrCode::NoSuchRoom | ErrCode::NoSuchUser | ErrCode::NotAMember) => &["INVALID_TARGET", typed],
                    Some(ErrCode::NoSuchMessage) => &["UNKNOWN_MSGID", typed, msgid],
                    Some(_) => &["REDACT_FORBIDDEN", typed, msgid],
                    None => &["TEMPORARILY_UNAVAILABLE", typed, msgid],
                };
                self.out.fail(&[&["REDACT"], words].concat(), &refusal_text(&last));
            }
        }
    }
}
