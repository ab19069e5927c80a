//! Tests of splitting a stream into lines, however its bytes arrive.

use proptest::prelude::*;

use super::*;

const MAX: usize = 16;

/// What a test compares: the items, with the text of lines.
#[derive(Debug, PartialEq, Eq)]
enum VisibleMessage {
    Line(String),
    TooLong,
    NotUtf8,
    Http,
}

fn seen(item: LineItem) -> VisibleMessage {
    match item {
        LineItem::Line(line) => VisibleMessage::Line(line.to_string()),
        LineItem::TooLong { .. } => VisibleMessage::TooLong,
        LineItem::NotUtf8 { .. } => VisibleMessage::NotUtf8,
        LineItem::Http => VisibleMessage::Http,
    }
}

/// Feeds the chunks one by one, then ends the stream. Holds what must hold after every chunk.
fn split<'a>(chunks: impl IntoIterator<Item = &'a [u8]>) -> Vec<VisibleMessage> {
    let mut framer = Framer::new(MAX);
    let mut buffer = BytesMut::new();
    let mut items = Vec::new();
    for chunk in chunks {
        buffer.extend_from_slice(chunk);
        while let Some(item) = framer.next(&mut buffer) {
            items.push(seen(item));
        }
        assert!(buffer.len() < MAX, "less than one line stays");
        assert_eq!(framer.searched, buffer.len(), "what stays is not searched again");
        assert!(!buffer.is_empty() || buffer.capacity() == 0, "an empty buffer is given back");
    }
    while let Some(item) = framer.next_at_eof(&mut buffer) {
        items.push(seen(item));
    }
    assert_eq!(framer.next_at_eof(&mut buffer), None);
    items
}

fn line(text: &str) -> VisibleMessage {
    VisibleMessage::Line(text.to_owned())
}

#[test]
fn lines_end_with_lf_and_one_cr_is_dropped() {
    assert_eq!(split([&b"3\r\n4\n\n\r\n 5\r\r\n6"[..]]), [line("3"), line("4"), line(" 5\r"), line("6")]);
    assert_eq!(split([&b"3\r"[..]]), [line("3")], "a last line counts without its LF");
    assert_eq!(split([&b""[..]]), []);
    assert_eq!(split([&b"\n\r\n\r"[..]]), [], "empty lines are ignored, the last one too");
}

#[test]
fn the_line_limit_includes_the_line_ending() {
    assert_eq!(split([&b"123456789012345\n"[..]]), [line("123456789012345")]);
    assert_eq!(split([&b"12345678901234\r\n"[..]]), [line("12345678901234")]);
    assert_eq!(split([&b"1234567890123456\nnext\n"[..]]), [VisibleMessage::TooLong, line("next")]);
    assert_eq!(split([&b"123456789012345\r\nnext\n"[..]]), [VisibleMessage::TooLong, line("next")]);
    assert_eq!(split([&b"123456789012345"[..]]), [line("123456789012345")], "room for the LF that did not come");
    assert_eq!(split([&b"1234567890123456"[..]]), [VisibleMessage::TooLong]);
}

#[test]
fn an_over_long_line_is_one_item_whatever_its_length() {
    let chunk = [b'x'; 1000];
    let chunks = std::iter::repeat_n(&chunk[..], 1000).chain([&b"tail\nnext\n"[..]]);
    assert_eq!(split(chunks), [VisibleMessage::TooLong, line("next")]);
    assert_eq!(
        split([&b"first\n"[..], &chunk[..]]),
        [line("first"), VisibleMessage::TooLong],
        "also at the end of the stream"
    );
    assert_eq!(split([&chunk[..], &b"\n"[..]]), [VisibleMessage::TooLong], "also when the LF comes alone");
}

#[test]
fn bad_lines_do_not_end_the_connection() {
    assert_eq!(
        split([&b"a\n\xff\xfe\nb\n\xc3"[..]]),
        [line("a"), VisibleMessage::NotUtf8, line("b"), VisibleMessage::NotUtf8]
    );
    let halves: [&[u8]; 2] = [b"\xc3", b"\xa9\n"];
    assert_eq!(split(halves), [line("é")], "a character may come in two reads");
}

#[test]
fn an_http_request_is_recognized_only_in_the_first_line() {
    assert_eq!(split([&b"GET / HTTP/1.1\r\n"[..]]), [VisibleMessage::Http]);
    assert_eq!(split([&b"\r\nGET / HTTP/1.0"[..]]), [VisibleMessage::Http], "empty lines do not count as first");
    assert_eq!(split([&b"3\nGET / HTTP/1.1\n"[..]]), [line("3"), line("GET / HTTP/1.1")]);
    assert_eq!(split([&b"HTTP/1.1\n"[..]]), [line("HTTP/1.1")], "the space belongs to it");
    assert_eq!(split([&b"GET / HTTP/2\n"[..]]), [line("GET / HTTP/2")]);
}

#[test]
fn http_is_recognized_despite_a_long_or_garbled_path() {
    let path = [b'a'; 100];
    let chunks: [&[u8]; 5] = [b"POST /", &path, b" HTTP", b"/1", b".1\r\nHost: x\r\n\r\n"];
    assert_eq!(split(chunks)[0], VisibleMessage::Http);
    assert_eq!(split([&path[..], &b" HTTP/1.0"[..]]), [VisibleMessage::Http]);
    assert_eq!(split([&b"G \xff HTTP/1.1\r\n"[..]]), [VisibleMessage::Http]);
    assert_eq!(
        split([&path[..], &b"\n"[..], &path[..], &b" HTTP/1.1\n"[..]]),
        [VisibleMessage::TooLong, VisibleMessage::TooLong]
    );
}

#[test]
fn a_skipped_line_says_whether_it_was_a_login() {
    let key = "k".repeat(100);
    let long_key = format!("@{key}|1|bob");
    for (start, is_login_attempt) in [
        ("1|bob|", true),
        ("2|bob|", true),
        ("CREATE|bob|", true),
        ("Login|", true),
        ("@k|login|bob|", true),
        ("@a b|2|bob|", true),
        (&long_key, true),
        ("5|1|2|", false),
        ("12|", false),
        ("@1|5|bob|", false),
        ("@k|@k|1|bob", false),
        ("create", false),
        ("@", false),
        (" 1|bob|", false),
        ("", false),
    ] {
        let too_long = [start.as_bytes(), &[b'x'; 300], b"\n"].concat();
        let garbled = [start.as_bytes(), b"\xff\n"].concat();
        for size in [1, 3, 1000] {
            let item = |line: &[u8], line_bytes_max| {
                let mut framer = Framer::new(line_bytes_max);
                let mut buffer = BytesMut::new();
                let mut items = Vec::new();
                for chunk in line.chunks(size) {
                    buffer.extend_from_slice(chunk);
                    items.extend(framer.next(&mut buffer));
                }
                items
            };
            assert_eq!(item(&too_long, 20), [LineItem::TooLong { is_login_attempt }], "{start:?} in pieces of {size}");
            assert_eq!(item(&garbled, 300), [LineItem::NotUtf8 { is_login_attempt }], "{start:?} in pieces of {size}");
        }
    }
}

#[test]
fn debug_prints_no_line() {
    let mut buffer = BytesMut::from(&b"2|bob|hunter2\n"[..]);
    let item = Framer::new(MAX).next(&mut buffer).expect("a line");
    assert_eq!(format!("{item:?}"), "Line(Line(13 bytes))");
}

#[test]
fn a_leading_byte_order_mark_and_telnet_negotiation_are_stripped() {
    assert_eq!(split([&b"\xef\xbb\xbf2|bob\r\n"[..]]), [line("2|bob")]);
    let negotiation = b"\xff\xfb\x1f\xff\xfd\x03\xff\xf6";
    for size in [1, 3, 100] {
        let stream = [&negotiation[..], b"2|bob\r\n3\n"].concat();
        assert_eq!(split(stream.chunks(size)), [line("2|bob"), line("3")]);
        let stream = [&negotiation[..], b"\r\n\xef\xbb\xbf3\n"].concat();
        assert_eq!(split(stream.chunks(size)), [line("3")], "a line of commands alone is empty");
    }
    assert_eq!(split([&b"3\n\xff\xfb\x1f4\n"[..]]), [line("3"), VisibleMessage::NotUtf8], "only there");
}

#[test]
fn the_return_key_of_telnet_ends_a_line_at_once() {
    let mut framer = Framer::new(MAX);
    let mut buffer = BytesMut::from(&b"2|bob\r\0"[..]);
    assert_eq!(framer.next(&mut buffer).map(seen), Some(line("2|bob")), "no LF will come");
    for size in [1, 2, 3, 100] {
        assert_eq!(split(b"2|bob\r\x003\r\x004\r\n".chunks(size)), [line("2|bob"), line("3"), line("4")]);
        let long = [&[b'x'; 40][..], b"\r\x003\r\0"].concat();
        assert_eq!(split(long.chunks(size)), [VisibleMessage::TooLong, line("3")]);
        assert_eq!(split(b"3\n5|a\r\0b\n6\r\0".chunks(size)), [line("3"), line("5|a\r\0b"), line("6\r\0")]);
    }
    assert_eq!(split([&b"3\r\0x\0"[..]]), [line("3"), line("x\0")], "a NUL alone ends nothing");
}

/// The rules of the protocol on a whole stream at once: what the incremental splitter must agree with.
fn model(stream: &[u8]) -> Vec<VisibleMessage> {
    let mut items = Vec::new();
    let mut rest = stream;
    let mut is_telnet = false;
    while !rest.is_empty() {
        let lf = rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len());
        let nul = rest[..lf].windows(2).position(|bytes| bytes == b"\r\0").filter(|_| is_telnet || items.is_empty());
        is_telnet |= nul.is_some();
        let end = nul.map_or(lf, |cr| cr + 1);
        let raw = &rest[..end];
        rest = rest.get(end + 1..).unwrap_or_default();
        let is_long = raw.len() + 1 > MAX;
        let text = raw.strip_suffix(b"\r").unwrap_or(raw);
        let text = if items.is_empty() && !is_long { &text[preamble_bytes(text)..] } else { text };
        if text.is_empty() && !is_long {
            continue;
        }
        let http = text.ends_with(b" HTTP/1.0") || text.ends_with(b" HTTP/1.1");
        items.push(match str::from_utf8(text) {
            _ if items.is_empty() && http => VisibleMessage::Http,
            _ if is_long => VisibleMessage::TooLong,
            Ok(text) => VisibleMessage::Line(text.to_owned()),
            Err(_) => VisibleMessage::NotUtf8,
        });
    }
    items
}

fn stream() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![
        4 => prop::collection::vec(any::<u8>(), 0..24),
        4 => "[a-z|]{0,20}".prop_map(String::into_bytes),
        4 => Just(b"\n".to_vec()),
        1 => Just(b"\r\n".to_vec()),
        1 => Just(b"\r\0".to_vec()),
        1 => Just(b"\xff\xfb\x1f".to_vec()),
        1 => Just(b" HTTP/1.1".to_vec()),
        1 => Just("é".as_bytes().to_vec()),
    ];
    prop::collection::vec(piece, 0..20).prop_map(|pieces| pieces.concat())
}

proptest! {
    #[test]
    fn any_bytes_in_any_chunks_agree_with_the_model(stream in stream(), size in 1usize..40) {
        prop_assert_eq!(split(stream.chunks(size)), model(&stream));
    }
}
