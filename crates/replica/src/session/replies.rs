//! Puts replies into the order of their requests.
//!
//! A reply is written when there is room for it in the output. Until then it takes 16 bytes, its key and its name. So a connection can
//! have 1,000 sends under way, and stays within its memory if the peer stops reading in that moment.

use std::collections::VecDeque;

use bytes::BytesMut;
use chat::{ErrCode, Key, MessageId, Millis, Name, OkLine, Outcome, Refusal, Reply, RetryCode};

/// The number of bytes by which each buffer grows at a time, which bounds the unused capacity.
const GROWTH_BYTES: usize = 1024;
/// Buffers of up to this many bytes are kept while no request is in flight.
const KEPT_BYTES: usize = 256;

#[derive(Debug, Default)]
pub struct Replies {
    waiting: VecDeque<WaitingReply>,
    /// The keys and recipient names of the waiting replies, or their whole texts, in the same order.
    fields: ReplyBytes,
    /// The bytes that the requests in flight take in the log. The replica holds them, not the connection.
    in_flight_bytes: u64,
    /// The recipient of the newest `send`.
    newest_name: Option<Name>,
    /// The recipient in the last reply that was written.
    written_name: String,
    sent: SentIds,
    /// The newest text for each `retry` code. All waiting replies with that code share it.
    texts: Vec<(RetryCode, String)>,
}

#[derive(Clone, Copy, Debug)]
struct WaitingReply {
    /// The bytes of the log entry while the request is in flight, and afterwards the number in the reply. `state` says which.
    value: u64,
    /// The low 32 bits of the request's slot number. That is enough, because fewer than 2^32 requests are in flight.
    slot: u32,
    /// The length of the key in `Replies::fields`. The name, of `name_bytes`, follows it there.
    key_bytes: u8,
    name_bytes: u8,
    state: ReplyState,
}

const _: () = assert!(size_of::<WaitingReply>() == 16, "1,000 of them fit in memory");

/// The value of `name_bytes` for a `send` to the same recipient as the previous one. Most pipelines go to one recipient.
const SAME_NAME: u8 = u8::MAX;

#[derive(Clone, Copy, Debug)]
enum ReplyState {
    /// The request is in flight.
    Asked,
    /// The message was sent. The flag says whether the recipient was online.
    Sent(bool),
    /// Like `Sent`, but for a repeated key of an old message: `value` is its index in [`SentIds::far`].
    SentBefore(bool),
    Erased,
    Acked,
    Refused(ErrCode),
    Retry(RetryCode),
    /// The complete reply is in `Replies::fields`, and has `value` bytes.
    Text,
    /// Like `Text`, but the reply is held back until [`Replies::release_held`] is called.
    HeldText,
}

/// The ids and times of sent messages. Most are near each other, and take 8 bytes.
#[derive(Debug, Default)]
struct SentIds {
    /// The id and time of the first message. The others are stored as distances from it.
    first: Option<(MessageId, Millis)>,
    far: Vec<(MessageId, Millis)>,
}

impl SentIds {
    /// Packs a message's distances in id and time from the first one into a number. If they do not fit, stores the message in `far`, and
    /// returns its index as the error.
    fn put(&mut self, id: MessageId, time: Millis) -> Result<u64, u64> {
        let first = *self.first.get_or_insert((id, time));
        let step = |from: u64, to: u64| to.checked_sub(from).and_then(|step| u32::try_from(step).ok());
        match step(first.0.0, id.0).zip(step(first.1.0, time.0)) {
            Some((ids, millis)) => Ok(u64::from(ids) << u32::BITS | u64::from(millis)),
            None => {
                self.far.push((id, time));
                Err(self.far.len() as u64 - 1)
            }
        }
    }

    fn get(&self, value: u64, is_far: bool) -> (MessageId, Millis) {
        if is_far {
            return self.far[usize::try_from(value).expect("it is in memory")];
        }
        let (id, time) = self.first.expect("something was put in");
        (MessageId(id.0 + (value >> u32::BITS)), Millis(time.0 + (value & u64::from(u32::MAX))))
    }
}

#[derive(Debug, Default)]
struct ReplyBytes {
    bytes: Vec<u8>,
    taken: usize,
}

impl Replies {
    /// Whether all requests are answered, and all replies written.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the bytes of memory held.
    pub fn held(&self) -> usize {
        let texts: usize = self.texts.iter().map(|(_, text)| text.capacity()).sum();
        let far = self.sent.far.capacity() * size_of::<(MessageId, Millis)>();
        self.waiting.capacity() * size_of::<WaitingReply>() + self.fields.bytes.capacity() + texts + far
    }

    /// Returns how many more bytes of memory another reply of `reply_bytes` could take.
    pub fn grows_by(&self, reply_bytes: usize) -> usize {
        let waiting = if self.waiting.len() == self.waiting.capacity() { GROWTH_BYTES } else { 0 };
        waiting + self.fields.grows_by(reply_bytes)
    }

    /// Returns the bytes that the requests in flight take in the log.
    pub fn in_flight_bytes(&self) -> u64 {
        self.in_flight_bytes
    }

    /// Reserves the next place in the reply order for a write in flight. Slots must ascend. `to` is the recipient of a `send`, and
    /// `entry_bytes` the size of the log entry.
    pub fn await_outcome(&mut self, slot: u64, key: Option<&Key>, to: Option<&Name>, entry_bytes: usize) {
        let key = key.map_or("", Key::as_str);
        let name = to.map_or("", Name::as_str);
        let bytes_of = |word: &str| u8::try_from(word.len()).expect("keys and names have at most 64 bytes");
        let key_bytes = bytes_of(key);
        let name_bytes = if to.is_some() && self.newest_name.as_ref() == to {
            self.fields.put(&[key.as_bytes()]);
            SAME_NAME
        } else {
            self.fields.put(&[key.as_bytes(), name.as_bytes()]);
            self.newest_name = to.cloned().or(self.newest_name.take());
            bytes_of(name)
        };
        self.in_flight_bytes += entry_bytes as u64;
        self.push(WaitingReply {
            value: entry_bytes as u64,
            slot: low(slot),
            key_bytes,
            name_bytes,
            state: ReplyState::Asked,
        });
    }

    /// Queues a complete reply after the earlier ones.
    pub fn add(&mut self, slot: u64, reply: &[u8]) {
        self.add_text(slot, reply, ReplyState::Text);
    }

    /// Queues a complete reply after the earlier ones, but holds it back until [`Replies::release_held`] is called for `slot`. The refusal
    /// of a login waits like this until the connection is logged out of its previous account.
    pub fn add_held(&mut self, slot: u64, reply: &[u8]) {
        self.add_text(slot, reply, ReplyState::HeldText);
    }

    fn add_text(&mut self, slot: u64, reply: &[u8], state: ReplyState) {
        self.fields.put(&[reply]);
        self.push(WaitingReply { value: reply.len() as u64, slot: low(slot), key_bytes: 0, name_bytes: 0, state });
    }

    fn push(&mut self, waiting: WaitingReply) {
        if self.waiting.len() == self.waiting.capacity() {
            self.waiting.reserve_exact(GROWTH_BYTES / size_of::<WaitingReply>());
        }
        self.waiting.push_back(waiting);
    }

    /// Records the outcome of a write. Returns whether a write was in flight in this slot.
    pub fn answer(&mut self, slot: u64, result: Result<&Outcome, (RetryCode, &str)>) -> bool {
        let Some(at) = self.find(slot).filter(|at| matches!(self.waiting[*at].state, ReplyState::Asked)) else {
            return false;
        };
        if let Err((code, text)) = result {
            self.explain(code, text);
        }
        let waiting = &mut self.waiting[at];
        self.in_flight_bytes -= waiting.value;
        (waiting.state, waiting.value) = match result {
            Ok(Outcome::Sent { id, online, time }) => match self.sent.put(*id, *time) {
                Ok(near) => (ReplyState::Sent(*online), near),
                Err(place) => (ReplyState::SentBefore(*online), place),
            },
            Ok(Outcome::Erased(count)) => (ReplyState::Erased, *count),
            Ok(Outcome::Acked(id)) => (ReplyState::Acked, id.0),
            // The text of an outcome follows from its code.
            Ok(Outcome::Refused(refusal)) => (ReplyState::Refused(refusal.code), 0),
            Ok(_) => unreachable!("no request that is begun beside others has this outcome"),
            Err((code, _)) => (ReplyState::Retry(code), 0),
        };
        true
    }

    fn explain(&mut self, code: RetryCode, text: &str) {
        match self.texts.iter_mut().find(|(of, _)| *of == code) {
            Some((_, known)) if known == text => {}
            Some((_, known)) => *known = text.to_owned(),
            None => self.texts.push((code, text.to_owned())),
        }
    }

    /// Releases a reply that was held back. Returns whether there was one in this slot.
    pub fn release_held(&mut self, slot: u64) -> bool {
        let found = self.find(slot).filter(|at| matches!(self.waiting[*at].state, ReplyState::HeldText));
        if let Some(at) = found {
            self.waiting[at].state = ReplyState::Text;
        }
        found.is_some()
    }

    fn find(&self, slot: u64) -> Option<usize> {
        let first = self.waiting.front()?.slot;
        let place = |slot: u32| slot.wrapping_sub(first);
        self.waiting.binary_search_by_key(&place(low(slot)), |waiting| place(waiting.slot)).ok()
    }

    /// Returns the most bytes that the next reply takes in the output, or `None` if no reply is ready to be written.
    pub fn next_bytes(&self) -> Option<usize> {
        let next = self.waiting.front()?;
        match next.state {
            ReplyState::Asked | ReplyState::HeldText => None,
            ReplyState::Text => Some(usize::try_from(next.value).expect("it is in memory")),
            _ => Some(crate::session::limits::window::REPLY_BYTES_MAX),
        }
    }

    /// Writes the next reply, if it is known.
    pub fn write_next(&mut self, out: &mut BytesMut) {
        if self.next_bytes().is_none() {
            return;
        }
        let Some(WaitingReply { value, key_bytes, name_bytes, state, .. }) = self.waiting.pop_front() else { return };
        if let ReplyState::Text = state {
            out.extend_from_slice(self.fields.take(usize::try_from(value).expect("it is in memory")));
        } else {
            let name_length = if name_bytes == SAME_NAME { 0 } else { usize::from(name_bytes) };
            let fields = self.fields.take(usize::from(key_bytes) + name_length);
            let (key, name) = fields.split_at(usize::from(key_bytes));
            if !key.is_empty() {
                out.extend_from_slice(b"@");
                out.extend_from_slice(key);
                out.extend_from_slice(b"|");
            }
            if name_length > 0 {
                self.written_name.clear();
                self.written_name.push_str(str::from_utf8(name).expect("a name was put in"));
            }
            let reply = match state {
                ReplyState::Sent(online) | ReplyState::SentBefore(online) => {
                    let (id, time) = self.sent.get(value, matches!(state, ReplyState::SentBefore(_)));
                    Reply::Ok(OkLine::Sent { to: &self.written_name, id, online, time })
                }
                ReplyState::Erased => Reply::Ok(OkLine::Erase { count: value }),
                ReplyState::Acked => Reply::Ok(OkLine::Ack { id: MessageId(value) }),
                ReplyState::Refused(code) if name_bytes > 0 => Refusal::of_send(code, &self.written_name).into(),
                ReplyState::Refused(code) => Reply::err(code),
                ReplyState::Retry(code) => {
                    let text = self.texts.iter().find(|(of, _)| *of == code).map_or("", |(_, text)| text);
                    Reply::retry(code, text)
                }
                ReplyState::Asked | ReplyState::Text | ReplyState::HeldText => unreachable!("looked at above"),
            };
            reply.write(None, out);
        }
        if self.waiting.is_empty() {
            self.release();
        }
    }

    /// Frees the buffers, so that an idle connection holds almost no memory.
    fn release(&mut self) {
        self.texts = Vec::new();
        self.newest_name = None;
        self.written_name = String::new();
        self.sent = SentIds::default();
        if self.held() > KEPT_BYTES {
            *self = Self::default();
        }
    }
}

fn low(slot: u64) -> u32 {
    slot as u32
}

impl ReplyBytes {
    /// Returns the bytes by which the buffer must grow to take `more`. It grows by more than is needed, or each word would move all others.
    fn grows_by(&self, more: usize) -> usize {
        let spare = self.bytes.capacity() - self.bytes.len();
        let kept = self.bytes.len() - self.taken;
        let is_short = spare < more && spare + self.taken < more + kept / 8;
        if is_short { more + GROWTH_BYTES } else { 0 }
    }

    fn put(&mut self, fields: &[&[u8]]) {
        let more = fields.iter().map(|word| word.len()).sum();
        let growth = self.grows_by(more);
        if self.bytes.capacity() - self.bytes.len() < more {
            self.bytes.drain(..std::mem::take(&mut self.taken));
        }
        if growth > 0 {
            self.bytes.reserve_exact(growth);
        }
        for word in fields {
            self.bytes.extend_from_slice(word);
        }
    }

    fn take(&mut self, count: usize) -> &[u8] {
        let from = self.taken;
        self.taken += count;
        &self.bytes[from..self.taken]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(replies: &mut Replies) -> String {
        let mut out = BytesMut::new();
        while replies.next_bytes().is_some() {
            let before = out.len();
            let most = replies.next_bytes().expect("it was looked at");
            replies.write_next(&mut out);
            assert!(out.len() - before <= most, "{out:?}");
        }
        String::from_utf8(out.to_vec()).expect("UTF-8")
    }

    fn name(text: &str) -> Name {
        Name::fold(text).expect("a name")
    }

    #[test]
    fn a_refused_message_names_its_cause() {
        let mut replies = Replies::default();
        for (slot, (to, cause)) in (0..).zip([("#ops", "this room is archived"), ("bob", "does not accept messages")]) {
            replies.await_outcome(slot, None, Some(&Name::from_stored(to)), 10);
            replies.answer(slot, Ok(&Outcome::refused(ErrCode::Forbidden)));
            assert!(written(&mut replies).contains(cause), "{to}");
        }
    }

    #[test]
    fn queued_replies_keep_their_order_and_their_content() {
        let mut replies = Replies::default();
        let key = Key::new("k").expect("a key");
        let first = u64::from(u32::MAX) - 2;
        for slot in first..first + 5 {
            let to = if slot == first + 1 { "eve" } else { "bob" };
            replies.await_outcome(slot, (slot % 2 == 0).then_some(&key), Some(&name(to)), 10);
        }
        replies.add(first + 5, b"ok|ping|x\n");
        replies.add_held(first + 7, b"err|WRONG_PASSWORD|x\n");
        replies.add(first + 9, b"ok|help\n");
        assert_eq!(replies.in_flight_bytes(), 50);
        for (slot, outcome) in [
            (4, Outcome::refused(ErrCode::NoSuchUser)),
            (3, Outcome::Acked(MessageId(9))),
            (1, Outcome::Sent { id: MessageId(7), online: false, time: Millis(9) }),
        ] {
            assert!(replies.answer(first + slot, Ok(&outcome)) && !replies.answer(first + slot, Ok(&outcome)));
        }
        assert!(replies.answer(first + 2, Err((RetryCode::NoQuorum, "wait"))));
        assert!(!replies.answer(first + 6, Ok(&Outcome::Marked)));
        assert_eq!(written(&mut replies), "", "the first is under way");
        replies.answer(first, Ok(&Outcome::Sent { id: MessageId(5), online: true, time: Millis(8) }));
        let sentence = Refusal::about(ErrCode::NoSuchUser, "bob").text;
        let want = format!(
            "ok|sent|bob|5|1970-01-01T00:00:00.008Z\n@k|ok|queued|eve|7|1970-01-01T00:00:00.009Z\nretry|NO_QUORUM|wait\n@k|ok|ack|9\nerr|NO_SUCH_USER|{sentence}\nok|ping|x\n"
        );
        assert_eq!(written(&mut replies), want);
        assert!(replies.release_held(first + 7) && !replies.release_held(first + 7));
        assert_eq!(written(&mut replies), "err|WRONG_PASSWORD|x\nok|help\n");
        assert!(replies.is_empty() && replies.in_flight_bytes() == 0);
    }

    #[test]
    fn a_thousand_sends_fit_and_leave_nothing_behind() {
        let mut replies = Replies::default();
        for round in 0..3 {
            for slot in 0..1000 {
                replies.await_outcome(round * 1000 + slot, None, Some(&name(&"n".repeat(64))), 100);
            }
            assert!(replies.held() < 18 * 1024, "{}", replies.held());
            for slot in 0..1000 {
                replies.answer(round * 1000 + slot, Err((RetryCode::Unknown, "nobody knows")));
                assert!(replies.held() < 18 * 1024, "a refusal takes no more than a request");
            }
            assert_eq!(written(&mut replies).lines().count(), 1000);
            assert_eq!(replies.held(), 0);
        }
    }

    #[test]
    fn the_buffer_of_a_queue_that_never_runs_empty_does_not_grow() {
        let mut fields = ReplyBytes::default();
        fields.put(&[b"0123456789"]);
        for _ in 0..10_000 {
            fields.put(&[b"01234", b"56789"]);
            assert_eq!(fields.take(10), b"0123456789");
            assert!(fields.bytes.capacity() <= GROWTH_BYTES + 20);
        }
    }

    /// The memory limit of a connection relies on the announcement.
    #[test]
    fn the_buffer_grows_by_no_more_than_it_has_announced() {
        for (spare, taken) in (0..8).flat_map(|spare| (0..8).map(move |taken| (spare, taken))) {
            for more in 1..16 {
                let mut fields = ReplyBytes { bytes: vec![0; 16], taken };
                fields.bytes.truncate(16 - spare);
                let most = fields.bytes.capacity() + fields.grows_by(more);
                fields.put(&[&vec![1; more]]);
                assert!(fields.bytes.capacity() <= most, "{spare} spare, {taken} taken, {more} more");
            }
        }
    }
}
