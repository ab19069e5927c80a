//! One request of a caller, until its reply. It is repeated with the same bytes, key included.

use std::time::SystemTime;

use chat::{DataLine, RetryCode};

use super::Reply;
use crate::line::{ChatEvent, FinalLine, Verdict};
use crate::request::{self, AccountLogin, RequestKind};

/// Identifies a caller's request. Consecutive requests have consecutive ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct RequestId(pub(super) u64);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum SlotState {
    /// The request has not been sent on this connection.
    Waiting,
    /// The request was sent, and has no reply yet.
    InFlight,
    /// The request is answered, but its reply waits for those of earlier requests.
    Done(Reply),
}

/// Which data lines a reply keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeptData {
    All,
    /// Keeps the first data lines, up to and including the one that brings their memory to `bytes_max`.
    First {
        bytes_max: usize,
    },
    /// Keeps all messages, but drops their texts and their metadata.
    WithoutTexts,
}

fn own_retry(code: RetryCode, text: &'static str) -> FinalLine {
    FinalLine::new(chat::Reply::retry(code, text))
}

#[derive(Debug)]
pub(super) struct RequestSlot {
    pub(super) line: Vec<u8>,
    pub(super) kind: RequestKind,
    pub(super) takes_key: bool,
    pub(super) state: SlotState,
    /// Whether the request may have taken effect, although no reply has confirmed it.
    pub(super) maybe_done: bool,
    /// Whether the request was sent on a connection that was lost.
    pub(super) was_lost: bool,
    data: Vec<String>,
    pub(super) kept: KeptData,
    /// The bytes of memory that `data` takes.
    data_bytes: usize,
    /// For a `deliver` request, the position of each message that it has fetched so far, among all messages shown to
    /// the program.
    pub(super) shown: Vec<u64>,
    /// The number of messages that had been shown when the request was first sent, or `None` before that.
    pub(super) begun_at: Option<u64>,
    /// The number of shown messages that needed an `ack` when the request was first sent.
    pub(super) received_before: u64,
    /// The last `retry` line that the request got.
    refusal: Option<FinalLine>,
    /// Whether the request is to be handed back instead of being sent.
    pub(super) is_returned: bool,
    /// The time after which the request is given up instead of being sent.
    pub(super) expires_at: Option<SystemTime>,
    key: Option<String>,
    key_is_ours: bool,
}

impl RequestSlot {
    /// Creates the slot for a request line. `make_key` is called if the request needs an idempotency key and has none.
    pub(super) fn new(line: &[u8], kept: KeptData, make_key: impl FnOnce() -> String) -> RequestSlot {
        let text = String::from_utf8_lossy(line);
        let request::Classified { key, kind, takes_key } = request::read(&text);
        let own_key = (key.is_none() && takes_key).then(make_key);
        let prefix = own_key.as_ref().map_or(String::new(), |key| format!("@{key}|"));
        RequestSlot {
            line: [prefix.as_bytes(), line].concat(),
            kind,
            takes_key,
            state: SlotState::Waiting,
            maybe_done: false,
            was_lost: false,
            data: Vec::new(),
            kept,
            data_bytes: 0,
            shown: Vec::new(),
            begun_at: None,
            received_before: 0,
            refusal: None,
            is_returned: false,
            expires_at: None,
            key_is_ours: own_key.is_some(),
            key: own_key.or(key.map(str::to_owned)),
        }
    }

    /// Adds a data line to the reply, preceded by the events in `known` that describe its message. It omits what the
    /// request's `KeptData` excludes.
    pub(super) fn add_data(&mut self, known: &[ChatEvent], line: &str) {
        let (known, line) = match self.kept {
            KeptData::First { bytes_max } if self.data_bytes >= bytes_max && !self.data.is_empty() => return,
            KeptData::All | KeptData::First { .. } => (known, line),
            KeptData::WithoutTexts => match DataLine::parse(line) {
                Some(DataLine::Past { text, .. }) => (&[][..], &line[..line.len() - text.len()]),
                _ => (known, line),
            },
        };
        for line in known.iter().map(ChatEvent::to_string).chain([line.to_owned()]) {
            self.data_bytes += size_of::<String>() + line.len();
            self.data.push(line);
        }
    }

    /// Returns whether the request is an unanswered `send`, or a similar request, with this text.
    pub(super) fn is_pending_send_of(&self, text: &str) -> bool {
        let is_unanswered = self.begun_at.is_some() && !matches!(self.state, SlotState::Done(_));
        let before_text = self.line.strip_suffix(text.as_bytes());
        matches!(self.kind, RequestKind::Send | RequestKind::MessageChange | RequestKind::Trigger { .. })
            && is_unanswered
            && before_text.is_some_and(|before| before.ends_with(b"|"))
    }

    /// Marks the request to be sent again. `lost` says that its connection was lost, so that it may have taken effect.
    pub(super) fn requeue(&mut self, lost: bool) {
        self.state = SlotState::Waiting;
        self.maybe_done |= lost;
        self.was_lost |= lost;
        self.data = Vec::new();
        self.data_bytes = 0;
        self.shown.clear();
    }

    /// Records that the request got a `retry`, and marks it to be sent again.
    pub(super) fn refuse(&mut self, last: FinalLine) {
        self.requeue(false);
        self.maybe_done |= last.verdict() == Verdict::Retry(Some(RetryCode::Unknown));
        self.refusal = Some(last);
    }

    pub(super) fn settle(&mut self, key: Option<String>, final_line: FinalLine) {
        let data = std::mem::take(&mut self.data);
        self.state = SlotState::Done(Reply { data, key, final_line });
    }

    /// Returns whether a reply with the idempotency key `echo` can belong to this request. A replica that cannot parse
    /// a request refuses it without the key.
    pub(super) fn fits(&self, echo: Option<&str>) -> bool {
        echo.is_none() || echo == self.key.as_deref()
    }

    pub(super) fn shown_key(&self) -> Option<String> {
        if self.key_is_ours && !self.is_returned { None } else { self.key.clone() }
    }

    /// Returns the credentials for a test login that shows whether this `create`, `redeem`, `delete` or `passwd` took
    /// effect, or `None` if no such check is needed. `now` holds the current credentials.
    pub(super) fn probe(&self, now: Option<&AccountLogin>) -> Option<AccountLogin> {
        if !self.maybe_done {
            return None;
        }
        match &self.kind {
            RequestKind::Create(who) => Some(who.clone()),
            RequestKind::Redeem(who) if who.password.is_some() => Some(who.clone()),
            RequestKind::Delete => now.cloned(),
            RequestKind::Passwd(new) => {
                now.map(|who| AccountLogin { name: who.name.clone(), password: Some(new.clone()) })
            }
            _ => None,
        }
    }

    /// Returns the final line for a request that the client gives up.
    pub(super) fn gave_up(&self) -> FinalLine {
        let is_change = !matches!(self.kind, RequestKind::Ping | RequestKind::Other | RequestKind::Deliver);
        match &self.refusal {
            _ if self.maybe_done && is_change => {
                own_retry(RetryCode::Unknown, "no replica answered in time; the request may have taken effect")
            }
            Some(last) => last.clone(),
            None => own_retry(RetryCode::NoQuorum, "no replica was available in time; the request had no effect"),
        }
    }

    /// Returns how many new messages this `deliver` request has fetched, where the replica reports `count`. It leaves
    /// out messages that were shown before, and includes those of an earlier attempt.
    pub(super) fn delivered(&self, count: u64, received: u64) -> u64 {
        if self.was_lost {
            return received.saturating_sub(self.received_before);
        }
        let begun_at = self.begun_at.unwrap_or(u64::MAX);
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        let answer = &self.shown[self.shown.len().saturating_sub(count)..];
        answer.iter().filter(|&&position| position > begun_at).count() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Verdict;

    #[test]
    fn a_change_whose_reply_was_lost_is_given_up_as_unknown() {
        for (line, code) in [
            ("read|#ops|7", RetryCode::Unknown),
            ("ticket", RetryCode::Unknown),
            ("ticket|end", RetryCode::Unknown),
            ("notify|#ops|all", RetryCode::Unknown),
            ("notify|#ops", RetryCode::NoQuorum),
            ("history", RetryCode::NoQuorum),
        ] {
            let mut slot = RequestSlot::new(line.as_bytes(), KeptData::All, || "k".to_owned());
            slot.requeue(true);
            assert_eq!(slot.gave_up().verdict(), Verdict::Retry(Some(code)), "{line}");
        }
    }
}
