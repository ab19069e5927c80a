//! Fuzzes the path from a client's bytes to a request: the framer, the parser, and the printing of refusals.
//!
//! The first byte of an input says how the rest is cut, modulo a few seeds, and the second how long a line may be.

use bytes::BytesMut;
use chat::requests;
use chat::{Change, Code, ErrCode, Framer, Key, LineItem, Parsed, Refusal, Reply, Request, RoomRequest, ServerLine};

use super::chunks::chunks;

/// Values of `limits.line_bytes`. They include the smallest, so that a short input can exceed it.
const LIMITS: [usize; 3] = [8192, 256, 300];
/// The longest server line, including its LF, under the smallest `limits.line_bytes`.
const OUR_LINE_BYTES_MAX: usize = chat::limits::LINE_BYTES_MIN + chat::limits::SERVER_LINE_EXTRA_BYTES;
/// The codes with which the parser refuses a line. `Forbidden` is for the malformed token of a link, and `TooMany` for a long list.
const PARSER_CODES: [ErrCode; 6] =
    [ErrCode::BadRequest, ErrCode::BadName, ErrCode::BadText, ErrCode::BadRegex, ErrCode::Forbidden, ErrCode::TooMany];

/// Runs this target on one input, and panics if an invariant is broken.
pub fn run(input: &[u8]) {
    let [seed, limit, stream @ ..] = input else { return };
    let line_bytes_max = LIMITS[usize::from(*limit) % LIMITS.len()];
    let items = items(&[stream], line_bytes_max);
    assert_eq!(items, self::items(&chunks(*seed, stream), line_bytes_max), "the cuts changed what was read");
    for item in &items {
        if let LineItem::Line(line) = item {
            assert!(line.len() < line_bytes_max && !line.is_empty());
            check_line(line);
        }
    }
}

fn items(pieces: &[&[u8]], line_bytes_max: usize) -> Vec<LineItem> {
    let mut framer = Framer::new(line_bytes_max);
    let mut buffer = BytesMut::new();
    let mut items = Vec::new();
    for piece in pieces {
        buffer.extend_from_slice(piece);
        items.extend(std::iter::from_fn(|| framer.next(&mut buffer)));
        assert!(buffer.len() < line_bytes_max, "{} bytes are kept of an unfinished line", buffer.len());
    }
    items.extend(std::iter::from_fn(|| framer.next_at_eof(&mut buffer)));
    assert!(buffer.is_empty());
    items
}

fn check_line(line: &str) {
    let Parsed { key, request, .. } = requests::parse(line, true);
    assert_eq!(key, requests::key(line));
    let without_login = requests::parse(line, false).request;
    let is_refused = without_login.as_ref().is_err_and(|refusal| refusal.code == ErrCode::NotLoggedIn);
    assert!(is_refused || without_login == request, "{line:?}: {without_login:?}");
    match request {
        Ok(request) => check_invariants(&request),
        Err(refusal) => refused(&refusal, key.as_ref()),
    }
}

/// Checks the invariants of a request on which the rest of the program relies.
fn check_invariants(request: &Request) {
    let name = match request {
        Request::Create { name, .. } | Request::Login { name, .. } | Request::Send { to: name, .. } => Some(name),
        Request::Change(Change::Room(RoomRequest { room: name, .. }))
        | Request::Members { room: name, .. }
        | Request::Read { chat: name, .. } => Some(name),
        Request::List { after, .. } => after.as_ref(),
        _ => None,
    };
    if let Some(name) = name {
        let text = name.as_str();
        assert!((1..=chat::limits::NAME_BYTES_MAX).contains(&text.len()), "{text:?}");
        assert!(!text.chars().any(|c| c == '|' || c == '>' || c == ' ' || c.is_control()), "{text:?}");
        assert_eq!(chat::Name::fold_either(text).as_ref(), Ok(name), "a folded name folds to itself");
    }
    if let Request::Send { text, .. } | Request::Ping { text: Some(text) } = request {
        let text = text.as_str();
        assert!(!text.is_empty() && !text.chars().any(|c| c.is_control() && c != '\t'), "{text:?}");
    }
}

/// Checks that a refusal is one line that scripts can read and terminals can show, within the protocol's bound.
fn refused(refusal: &Refusal, key: Option<&Key>) {
    assert!(PARSER_CODES.contains(&refusal.code), "{refusal:?}");
    let mut bytes = BytesMut::new();
    Reply::from(refusal.clone()).write(key, &mut bytes);
    assert!(bytes.len() <= OUR_LINE_BYTES_MAX, "{} bytes: {bytes:?}", bytes.len());
    let line = std::str::from_utf8(&bytes).expect("it is text").strip_suffix('\n').expect("it is a line");
    assert!(!line.contains(char::is_control), "{line:?}");
    match ServerLine::parse(line) {
        ServerLine::Final { key: echoed, reply: Reply::Err { code: Code::Known(code), text } } => {
            assert_eq!((echoed, code), (key.map(Key::as_str), refusal.code));
            assert!(!text.is_empty());
        }
        other => panic!("a refusal reads as {other:?}"),
    }
}
