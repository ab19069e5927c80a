//! WebSocket frames (RFC 6455) and lines: one text message is one line without its LF, in both directions.
//!
//! A message that is not a line costs one refusal and nothing more. A binary message, or one with a line break, becomes
//! a line that is refused as `BAD_REQUEST`, with the key of the message, if it had one. A message that is too long is
//! shortened, but so that the session still sees that it is too long. The connection ends only if the peer breaks the
//! protocol of frames, as with a text message that is not UTF-8, or sends more than [`MESSAGE_BYTES_MAX`] in a message.
//!
//! An incomplete message takes no more memory than a line may have. Without input, there is no buffer. Only the headers of frames are left
//! to tungstenite, which would buffer a whole message, and end the connection at one that is too long.

use std::io::Cursor;

use bytes::{BufMut, BytesMut};
use chat::Key;
use chat::requests;
use chat::requests::NOT_A_LINE;
use plainsong_bounds::OutputBuffer;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{CloseCode, Control, Data, OpCode};

/// The maximum length of a WebSocket message. A longer one ends the connection.
pub const MESSAGE_BYTES_MAX: u64 = 1 << 20;
/// The number of output bytes that are framed at a time. The last line may exceed it by as much again.
const PIECE_BYTES: usize = 16 * 1024;
/// The longest header of a frame.
const HEADER_BYTES_MAX: usize = 14;
/// The longest payload of a ping, a pong or a close frame.
const CONTROL_BYTES_MAX: u64 = 125;

/// Converts between WebSocket frames and protocol lines, in both directions of one connection.
#[derive(Debug, Default)]
pub struct WebSocketCodec {
    /// The maximum length of a line, from `limits.line_bytes`.
    line_bytes: usize,
    /// A header that is not complete.
    header: Vec<u8>,
    frame: Option<WebFrame>,
    message: Option<WebMessage>,
    /// The payload of a ping, a pong or a close frame.
    control: Vec<u8>,
    /// The answer to the newest ping.
    pong: Option<Vec<u8>>,
    /// Whether to check that the peer is still there.
    ping: bool,
    /// The code for our close frame, once the connection is ending. From then on, input is ignored.
    end: Option<CloseCode>,
    /// Whether the last output ended in the middle of a line.
    is_inside_line: bool,
    /// Whether our close frame has been sent. Nothing may follow it.
    is_closed: bool,
}

/// A frame whose payload is being received.
#[derive(Clone, Copy, Debug)]
struct WebFrame {
    op: OpCode,
    is_final: bool,
    left: u64,
    mask: [u8; 4],
}

/// An incomplete message.
#[derive(Debug)]
struct WebMessage {
    is_text: bool,
    /// The message's length, as its frames have announced it.
    length: u64,
    /// The part that is kept: at most the length of a line.
    bytes: BytesMut,
    /// The beginning of a character whose end has not arrived.
    unfinished: Vec<u8>,
}

impl WebSocketCodec {
    /// Creates the codec for a connection that has just become a WebSocket. `line_bytes` is the maximum length of a line.
    pub fn new(line_bytes: usize) -> Self {
        Self { line_bytes, ..Self::default() }
    }

    // ---- decoding

    /// Decodes WebSocket frames from the received bytes in `wire`, and appends the protocol lines that they complete to
    /// `lines`.
    pub fn decode(&mut self, mut wire: &[u8], lines: &mut BytesMut) {
        while self.end.is_none() {
            match self.frame {
                None => {
                    if wire.is_empty() || !self.receive_header(&mut wire) {
                        return;
                    }
                }
                Some(mut frame) => {
                    let here = usize::try_from(frame.left).unwrap_or(usize::MAX).min(wire.len());
                    let (payload, rest) = wire.split_at(here);
                    self.receive_payload(&frame, payload);
                    frame.left -= here as u64;
                    frame.mask.rotate_left(here % 4);
                    wire = rest;
                    if frame.left > 0 || self.is_over() {
                        self.frame = Some(frame);
                        return;
                    }
                    self.frame = None;
                    self.end_of(&frame, lines);
                }
            }
        }
    }

    /// Returns whether further input is ignored, because the peer has closed the WebSocket or violated its protocol.
    pub fn is_over(&self) -> bool {
        self.end.is_some()
    }

    /// Consumes the bytes of a frame header from `wire`. Returns whether the header is complete and valid.
    fn receive_header(&mut self, wire: &mut &[u8]) -> bool {
        let before = self.header.len();
        let more = wire.len().min(HEADER_BYTES_MAX - before);
        self.header.extend_from_slice(&wire[..more]);
        let mut cursor = Cursor::new(&self.header);
        let parsed = FrameHeader::parse(&mut cursor);
        let used = usize::try_from(cursor.position()).unwrap_or(HEADER_BYTES_MAX);
        match parsed {
            Ok(Some((header, length))) => {
                *wire = &wire[used - before..];
                self.header.clear();
                let begun = self.begin(&header, length);
                self.frame = begun.as_ref().ok().copied();
                self.end = begun.err();
                self.end.is_none()
            }
            Ok(None) => false,
            Err(_) => {
                self.end = Some(CloseCode::Protocol);
                false
            }
        }
    }

    /// Begins a frame, or returns why it is not allowed.
    fn begin(&mut self, header: &FrameHeader, length: u64) -> Result<WebFrame, CloseCode> {
        let mask = header.mask.ok_or(CloseCode::Protocol)?;
        if header.rsv1 || header.rsv2 || header.rsv3 {
            return Err(CloseCode::Protocol);
        }
        match (header.opcode, &mut self.message) {
            (OpCode::Control(_), _) if header.is_final && length <= CONTROL_BYTES_MAX => self.control.clear(),
            (OpCode::Data(Data::Continue), Some(message)) => message.length = message.length.saturating_add(length),
            (OpCode::Data(data @ (Data::Text | Data::Binary)), none @ None) => {
                *none = Some(WebMessage {
                    is_text: data == Data::Text,
                    length,
                    bytes: BytesMut::new(),
                    unfinished: Vec::new(),
                });
            }
            _ => return Err(CloseCode::Protocol),
        }
        if self.message.as_ref().is_some_and(|message| message.length > MESSAGE_BYTES_MAX) {
            return Err(CloseCode::Size);
        }
        Ok(WebFrame { op: header.opcode, is_final: header.is_final, left: length, mask })
    }

    fn receive_payload(&mut self, frame: &WebFrame, masked: &[u8]) {
        let unmasked = masked.iter().zip(frame.mask.iter().cycle()).map(|(byte, mask)| byte ^ mask);
        let (OpCode::Data(_), Some(WebMessage { is_text, bytes, unfinished, .. })) = (frame.op, &mut self.message)
        else {
            self.control.extend(unmasked);
            return;
        };
        let mut text = unfinished.clone();
        let begun = unfinished.len();
        text.extend(unmasked);
        bytes.extend_from_slice(&text[begun..text.len().min(begun + self.line_bytes - bytes.len())]);
        match str::from_utf8(&text).err().filter(|_| *is_text) {
            None => unfinished.clear(),
            Some(error) if error.error_len().is_none() => *unfinished = text[error.valid_up_to()..].to_vec(),
            Some(_) => self.end = Some(CloseCode::Invalid),
        }
    }

    fn end_of(&mut self, frame: &WebFrame, lines: &mut BytesMut) {
        match frame.op {
            OpCode::Data(_) if frame.is_final => match self.message.take() {
                Some(message) if message.unfinished.is_empty() => put_line(&message, lines),
                _ => self.end = Some(CloseCode::Invalid),
            },
            OpCode::Control(Control::Ping) => self.pong = Some(std::mem::take(&mut self.control)),
            OpCode::Control(Control::Close) => {
                self.end = Some(match self.control[..] {
                    [] => CloseCode::Normal,
                    [_, _, ref reason @ ..] if str::from_utf8(reason).is_err() => CloseCode::Invalid,
                    [high, low, ..] => Some(CloseCode::from(u16::from_be_bytes([high, low])))
                        .filter(|code| code.is_allowed())
                        .unwrap_or(CloseCode::Protocol),
                    [_] => CloseCode::Protocol,
                });
            }
            _ => {}
        }
    }

    // ---- encoding

    /// Encodes a limited amount of `output` as frames, and appends them to `wire`. Returns how many bytes of `output` were consumed.
    pub fn encode(&mut self, output: &[u8], wire: &mut BytesMut) -> usize {
        let mut taken = 0;
        while taken < output.len() && wire.len() < PIECE_BYTES {
            let rest = &output[taken..];
            // A line that does not fit goes in several frames.
            let room = OutputBuffer::BYTES_MAX - wire.len() - HEADER_BYTES_MAX;
            let here = &rest[..rest.len().min(PIECE_BYTES).min(room)];
            let end = memchr::memchr(b'\n', here);
            let part = &here[..end.unwrap_or(here.len())];
            let op = if self.is_inside_line { Data::Continue } else { Data::Text };
            put_frame(OpCode::Data(op), end.is_some(), part, wire);
            self.is_inside_line = end.is_none();
            taken += part.len() + usize::from(end.is_some());
        }
        taken
    }

    /// Queues a ping, to check that the peer is still there.
    pub fn ping(&mut self) {
        self.ping = true;
    }

    /// Appends the pending WebSocket control frames to `wire`. Returns whether there were any.
    pub fn put_control(&mut self, wire: &mut BytesMut) -> bool {
        let before = wire.len();
        if self.is_closed {
            return false;
        }
        if let Some(payload) = self.pong.take() {
            put_frame(OpCode::Control(Control::Pong), true, &payload, wire);
        }
        if self.ping {
            self.ping = false;
            put_frame(OpCode::Control(Control::Ping), true, &[], wire);
        }
        wire.len() > before
    }

    /// Appends the close frame, unless it was sent before. Returns whether it was appended.
    pub fn put_close(&mut self, wire: &mut BytesMut) -> bool {
        if self.is_closed {
            return false;
        }
        self.is_closed = true;
        let code = u16::from(self.end.unwrap_or(CloseCode::Normal));
        put_frame(OpCode::Control(Control::Close), true, &code.to_be_bytes(), wire);
        true
    }
}

fn put_frame(opcode: OpCode, is_final: bool, payload: &[u8], wire: &mut BytesMut) {
    wire.reserve(payload.len() + HEADER_BYTES_MAX);
    let header = FrameHeader { is_final, opcode, ..FrameHeader::default() };
    header.format(payload.len() as u64, &mut wire.writer()).expect("a buffer grows");
    wire.extend_from_slice(payload);
}

/// Appends the protocol line for a received message, with its LF.
fn put_line(message: &WebMessage, lines: &mut BytesMut) {
    let bytes = &message.bytes[..];
    if bytes.is_empty() && !message.is_text {
        return;
    }
    // CR NUL ends a line of telnet.
    let is_line = message.is_text && !bytes.contains(&b'\n') && !bytes.windows(2).any(|two| two == b"\r\0");
    if is_line {
        lines.extend_from_slice(bytes);
    } else {
        if let Some(key) = key_of(bytes) {
            lines.extend_from_slice(format!("@{key}|").as_bytes());
        }
        // A refused `login` or `create` logs the connection out.
        lines.extend_from_slice(if requests::is_login_attempt(bytes) { b"login|" } else { b"" });
        lines.extend_from_slice(NOT_A_LINE.as_bytes());
    }
    lines.extend_from_slice(b"\n");
}

fn key_of(message: &[u8]) -> Option<Key> {
    let keyed = message.strip_prefix(b"@")?;
    let end = memchr::memchr(b'|', &keyed[..keyed.len().min(chat::limits::KEY_BYTES_MAX + 1)])?;
    Key::new(str::from_utf8(&keyed[..end]).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MASK: [u8; 4] = [0x37, 0xfa, 0x21, 0x3d];

    fn frame(op: u8, payload: &[u8]) -> Vec<u8> {
        let mut wire = vec![op];
        match payload.len() {
            length @ ..126 => wire.push(0x80 | length as u8),
            length @ ..65_536 => {
                wire.push(0xfe);
                wire.extend((length as u16).to_be_bytes());
            }
            length => {
                wire.push(0xff);
                wire.extend((length as u64).to_be_bytes());
            }
        }
        wire.extend(MASK);
        wire.extend(payload.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
        wire
    }

    fn text(payload: &[u8]) -> Vec<u8> {
        frame(0x81, payload)
    }

    /// What is heard, whatever the pieces in which it comes.
    #[track_caller]
    fn heard(wire: &[u8]) -> (String, WebSocketCodec) {
        let mut whole = (BytesMut::new(), WebSocketCodec::new(100));
        whole.1.decode(wire, &mut whole.0);
        // A megabyte in single bytes takes seconds.
        for size in [1, 2, 3, 7].map(|size| size * (1 + wire.len() / 10_000)) {
            let mut pieces = (BytesMut::new(), WebSocketCodec::new(100));
            for piece in wire.chunks(size) {
                pieces.1.decode(piece, &mut pieces.0);
            }
            assert_eq!((&pieces.0, pieces.1.end), (&whole.0, whole.1.end), "in pieces of {size}");
        }
        (String::from_utf8_lossy(&whole.0).into_owned(), whole.1)
    }

    #[test]
    fn an_incoming_message_becomes_one_line() {
        assert_eq!(heard(&[text(b"12|a"), text("5|bob|é|".as_bytes())].concat()).0, "12|a\n5|bob|é|\n");
        let parts = [frame(0x01, b"12|a"), frame(0x89, b"there?"), frame(0x00, b"b"), frame(0x80, b"")];
        let (lines, mut frames) = heard(&parts.concat());
        assert_eq!(lines, "12|ab\n");
        let mut wire = BytesMut::new();
        assert!(frames.put_control(&mut wire) && !frames.put_control(&mut wire));
        assert_eq!(&wire[..], b"\x8a\x06there?");
    }

    #[test]
    fn a_message_that_is_not_one_line_becomes_one_refused_request() {
        for (message, line) in [
            (text(b"5|bob|hi\n4"), "one message is one line\n"),
            (text(b"12|x\r\x0012|y"), "one message is one line\n"),
            (text(b"@k1|5|bob|hi\n4"), "@k1|one message is one line\n"),
            (text(b"@k 1|5|bob|hi\n4"), "one message is one line\n"),
            (text(b"2|bob|x\n4"), "login|one message is one line\n"),
            (text(b"@k|login|bob\n"), "@k|login|one message is one line\n"),
            (frame(0x82, b"12|x"), "one message is one line\n"),
            (text(b""), "\n"),
            (text(b"\n"), "one message is one line\n"),
        ] {
            assert_eq!(heard(&message).0, line);
            let refusal = chat::requests::parse(line.trim_end(), true).request;
            let says_why = |it: chat::Refusal| {
                it.code == chat::ErrCode::BadRequest
                    && it.text.starts_with("a message must be text without a line feed;")
            };
            assert!(line == "\n" || refusal.is_err_and(says_why), "{line}");
        }
    }

    #[test]
    fn an_oversized_message_becomes_one_oversized_line_or_ends_the_connection() {
        let (lines, frames) = heard(&[text(&[b'x'; 5000]), text(b"12")].concat());
        assert_eq!(lines, format!("{}\n12\n", "x".repeat(100)), "with its LF it has a byte more than allowed");
        assert!(!frames.is_over());
        assert!(!heard(&text(&vec![b'x'; 1 << 20])).1.is_over());
        assert_eq!(heard(&text(&vec![b'x'; (1 << 20) + 1])).1.end, Some(CloseCode::Size));
        let parts = [frame(0x01, &vec![b'x'; 1 << 20]), frame(0x80, b"x")];
        assert_eq!(heard(&parts.concat()).1.end, Some(CloseCode::Size));
    }

    #[test]
    fn a_text_that_is_not_utf_8_ends_the_connection_also_beyond_the_limit_of_a_line() {
        for bad in [&b"caf\xe9!"[..], b"caf\xc3", &[&[b'x'; 200][..], b"\xff"].concat()] {
            let (lines, frames) = heard(&[text(bad), text(b"12")].concat());
            assert_eq!((&*lines, frames.end), ("", Some(CloseCode::Invalid)));
        }
    }

    #[test]
    fn input_is_ignored_after_a_protocol_violation() {
        let mut huge = vec![0x81, 0xff];
        huge.extend([0xff; 12]);
        for wire in [
            vec![0x81, 0x01, b'x'],            // without a mask
            frame(0xc1, b"x"),                 // a reserved bit
            frame(0x83, b"x"),                 // a reserved op
            frame(0x80, b"x"),                 // nothing to continue
            frame(0x09, b"x"),                 // half a ping
            frame(0x89, &[b'x'; 126]),         // a long ping
            frame(0x88, b"x"),                 // half a code
            frame(0x88, &5_u16.to_be_bytes()), // no such code
            [frame(0x01, b"x"), text(b"x")].concat(),
        ] {
            let (lines, frames) = heard(&[&wire[..], &text(b"12")].concat());
            assert_eq!((lines.as_str(), frames.end), ("", Some(CloseCode::Protocol)), "{wire:x?}");
        }
        assert_eq!(heard(&huge).1.end, Some(CloseCode::Size));
    }

    #[test]
    fn a_close_frame_ends_the_input_and_is_answered_with_one() {
        let (lines, mut frames) = heard(&[text(b"12"), frame(0x88, b"\x0f\xa0bye"), text(b"4")].concat());
        assert_eq!(lines, "12\n");
        let mut wire = BytesMut::new();
        frames.put_close(&mut wire);
        assert_eq!(&wire[..], b"\x88\x02\x0f\xa0");
    }

    #[test]
    fn an_outgoing_line_becomes_one_message() {
        let mut frames = WebSocketCodec::new(100);
        let mut wire = BytesMut::new();
        assert_eq!(frames.encode(b"ok|ping|a\nok|quit\n", &mut wire), 18);
        assert_eq!(&wire[..], b"\x81\x09ok|ping|a\x81\x07ok|quit");
        wire.clear();
        let long = [&b"x".repeat(PIECE_BYTES + 1)[..], b"\nok\n"].concat();
        let taken = frames.encode(&long, &mut wire);
        assert_eq!((taken, &wire[..4]), (PIECE_BYTES, &b"\x01\x7e\x40\x00"[..]));
        wire.clear();
        frames.encode(&long[taken..], &mut wire);
        assert_eq!(&wire[..], b"\x80\x01x\x81\x02ok");
    }

    #[test]
    fn many_small_lines_are_encoded_in_bounded_pieces() {
        let mut frames = WebSocketCodec::new(100);
        let mut wire = BytesMut::new();
        let output = b"x\n".repeat(100_000);
        let taken = frames.encode(&output, &mut wire);
        assert!(wire.len() < 2 * PIECE_BYTES && taken > PIECE_BYTES / 2, "{taken}");
    }
}
