//! Reads the history of a chat in pages of bounded size. An answer can have megabytes, so it takes two steps. The first selects its
//! messages without their texts. The second fetches these, the oldest first, and asks for a page only when the previous one is written.

use std::collections::BTreeMap;

use chat::limits::MESSAGE_ID_MAX;
use chat::{MessageId, Millis, OkLine};
use plainsong_client::{ChatEvent, Message};

use super::render::record_metadata;
use super::{Dialog, ReplyResult};
use crate::exchange::ReplyPart;
use crate::push_queue::{DIRECT, MessageSpan};

/// The maximum number of messages in one history request that only selects messages, and omits their texts.
pub(super) const SELECTED_PAGE_MAX: usize = 250;
/// The maximum number of pages in one selection. So many are needed only to complete a millisecond with very many messages.
const SELECTED_PAGES_MAX: usize = 44;
/// The maximum number of messages in the first page with texts; `PAGE_MAX` applies later. A page is also cut at [`ReplyPart::PAGE_BYTES`].
const FIRST_PAGE_MAX: usize = 64;
const PAGE_MAX: usize = 128;

/// A position in a chat, by message id or time. A page that starts there excludes the position itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Anchor {
    Id(MessageId),
    Time(Millis),
}

/// The position after all messages.
pub(super) const END: Anchor = Anchor::Id(MessageId(MESSAGE_ID_MAX));

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PageDirection {
    Older,
    Newer,
}

impl Anchor {
    /// Returns whether this position lies beyond `message`, for a reader who moves in the direction `toward`.
    fn is_past(self, message: &Message, toward: PageDirection) -> bool {
        let order = match self {
            Self::Id(id) => message.id.cmp(&id),
            Self::Time(time) => message.time.cmp(&time),
        };
        if toward == PageDirection::Newer { order.is_lt() } else { order.is_gt() }
    }
}

impl Dialog {
    /// Fetches up to `count` messages of `chat` that are older or newer than the position `from`, the nearest first,
    /// without their texts.
    pub(super) async fn neighbours(
        &mut self,
        chat: &str,
        from: Anchor,
        toward: PageDirection,
        count: usize,
    ) -> ReplyResult<Vec<Message>> {
        let sign = if toward == PageDirection::Newer { ">" } else { "" };
        let request = match from {
            Anchor::Id(id) => format!("history|{chat}|{sign}{id}|{count}"),
            Anchor::Time(time) => format!("history|{chat}|{sign}{time}|{count}"),
        };
        let mut messages: Vec<Message> = self.ask_for(request, ReplyPart::WithoutTexts).await?.messages().collect();
        if toward == PageDirection::Older {
            messages.reverse();
        }
        Ok(messages)
    }

    /// Extends `span` by up to `limit` messages of `chat`, going from the position `from` in the direction `toward`,
    /// and ending before `stop`. A selection that does not begin at an id includes all messages of its last
    /// millisecond, even beyond `limit`, because the client's next request excludes that time.
    pub(super) async fn select(
        &mut self,
        span: &mut MessageSpan,
        chat: &str,
        (mut from, toward, mut limit): (Anchor, PageDirection, usize),
        stop: Option<Anchor>,
    ) -> ReplyResult<()> {
        let is_by_time = matches!(from, Anchor::Time(_)) || from == END && !matches!(stop, Some(Anchor::Id(_)));
        let mut last_time = None;
        for _ in 0..SELECTED_PAGES_MAX {
            // One more message shows whether the last millisecond is complete.
            let count =
                if limit == 0 { SELECTED_PAGE_MAX } else { SELECTED_PAGE_MAX.min(limit + usize::from(is_by_time)) };
            let page = self.neighbours(chat, from, toward, count).await?;
            for message in &page {
                let is_wanted = limit > 0 || last_time == Some(message.time);
                if !is_wanted || stop.is_some_and(|stop| !stop.is_past(message, toward)) {
                    return Ok(());
                }
                span.add(message.id);
                from = Anchor::Id(message.id);
                limit = limit.saturating_sub(1);
                last_time = Some(message.time);
            }
            if page.len() < count || limit == 0 && !is_by_time {
                break;
            }
        }
        Ok(())
    }

    /// Fetches the messages of `chat` in the id range `span`, and sends the IRC client those that `is_wanted` accepts.
    /// After an error, `span` covers the messages that are left.
    pub(super) async fn show_span(
        &mut self,
        chat: &str,
        span: &mut MessageSpan,
        is_wanted: impl Fn(&Self, &Message) -> bool,
    ) -> ReplyResult<()> {
        // A `created` event comes only with a page that begins before that account was created.
        if chat != DIRECT
            && !chat.starts_with('#')
            && span.count > 0
            && let Some(before) = self.neighbours(chat, Anchor::Id(span.first), PageDirection::Older, 1).await?.pop()
        {
            span.first = MessageId(before.id.0 + 1);
        }
        let mut page_max = FIRST_PAGE_MAX;
        while MessageId(0) < span.first && span.first <= span.last {
            let asked = if span.count == 0 { page_max } else { page_max.min(span.count) };
            let reply = self.ask(format!("history|{chat}|>{}|{asked}", span.first.0 - 1)).await?;
            let Some(OkLine::History { count: listed }) = reply.final_line.ok_line() else {
                return Err(reply.final_line);
            };
            let kept = self.show_page(chat, reply.data, span, &is_wanted).await;
            let is_cut = (kept as u64) < listed;
            if kept == 0 || !is_cut && kept < asked {
                break;
            }
            page_max = if is_cut { kept } else { PAGE_MAX.min(2 * page_max) };
        }
        Ok(())
    }

    /// Shows the wanted messages in a reply to `history`, and advances the span past the reply. Returns how many messages the reply had.
    async fn show_page(
        &mut self,
        chat: &str,
        lines: Vec<String>,
        span: &mut MessageSpan,
        is_wanted: &impl Fn(&Self, &Message) -> bool,
    ) -> usize {
        // `successors`: where new accounts of the other person's name begin.
        let mut metadata = BTreeMap::new();
        let mut successors = Vec::new();
        let mut count = 0;
        for line in lines {
            let Some(message) = Message::parse(&line) else {
                if let Some(event) = ChatEvent::parse(&line) {
                    record_metadata(&mut metadata, &event);
                    if event.what == "created"
                        && let Ok(id) = event.value.parse()
                    {
                        successors.push(MessageId(id));
                    }
                }
                continue;
            };
            drop(line);
            count += 1;
            span.first = MessageId(message.id.0 + 1);
            span.count = span.count.saturating_sub(1);
            let metadata = metadata.remove(&message.id).unwrap_or_default();
            if message.id > span.last || !is_wanted(self, &message) {
                continue;
            }
            if successors.extract_if(.., |first| *first < message.id).count() > 0 {
                self.send_new_account_notice(chat, message.time);
            }
            self.show(&message, &metadata).await;
            if let Some(result) = &metadata.unanswered_page {
                self.wait_for_room().await;
                // A later time would make a client that pages by time skip messages.
                self.send_page_result(chat, message.time, result);
            }
            if chat == DIRECT {
                self.mark_seen(if message.to == self.me { &message.from } else { &message.to }, message.id);
            }
            if message.to == self.me && message.id <= self.history_to() {
                self.undelivered.note_sent(message.id);
            }
        }
        count
    }
}
