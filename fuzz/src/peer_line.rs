//! Bytes on the internal port: the handshake's lines, then frames. What is read prints to lines that read the same, and
//! the decoder keeps to its budget however the bytes are cut.
//!
//! The first byte of an input says how the rest is cut. The budget is a small one, so that a short input can exceed it.

use bytes::BytesMut;
use plainsong_consensus::{Format, Frame, Member};
use plainsong_replica::wire::handshake::{Hello, LinkRefusal};
use plainsong_replica::wire::{BadLine, Decoder, FileLine, PeerLine, Presence, encode, limits};

use super::chunks::chunks;

const LINE_BYTES_MAX: usize = 512;
/// The largest number that SQLite keeps: what enters here may be stored, and may be counted up from.
const NUMBER_MAX: u64 = i64::MAX as u64;

/// Runs this target on one input, and panics if an invariant is broken.
pub fn run(input: &[u8]) {
    let [seed, stream @ ..] = input else { return };
    if let Ok(text) = std::str::from_utf8(stream) {
        text.split('\n').for_each(handshake);
    }
    let (lines, end) = read(&[stream], LINE_BYTES_MAX);
    assert_eq!(
        (&lines, &end),
        (&read(&chunks(*seed, stream), LINE_BYTES_MAX).0, &end),
        "the cuts changed what was read"
    );
    if !matches!(end, Some(BadLine::TooLong(_))) {
        assert_eq!(read(&chunks(*seed, stream), LINE_BYTES_MAX).1, end, "the cuts changed how it ended");
    }
    let mut printed = BytesMut::new();
    for line in lines.iter() {
        encode(line, &mut printed);
    }
    let (again, bad) = read(&[&printed], limits::LINE_BYTES_MAX);
    assert_eq!(bad, None, "our own lines are good");
    assert_eq!(merged(again), merged(lines));
}

/// Returns all frames before the first bad line, and the error of that line.
fn read(pieces: &[&[u8]], line_bytes_max: usize) -> (Vec<PeerLine>, Option<BadLine>) {
    let mut decoder = Decoder::new(line_bytes_max);
    let mut buffer = BytesMut::new();
    let mut lines = Vec::new();
    for piece in pieces {
        buffer.extend_from_slice(piece);
        loop {
            match decoder.next(&mut buffer) {
                Ok(Some(line)) => {
                    check_invariants(&line);
                    lines.push(line);
                }
                Ok(None) => break,
                Err(bad) => return (lines, Some(bad)),
            }
        }
        assert!(buffer.len() < line_bytes_max, "{} bytes are kept of an unfinished line", buffer.len());
    }
    (lines, None)
}

/// Checks the invariants on which the consensus core relies: it increments the numbers that it receives, and stores them.
fn check_invariants(line: &PeerLine) {
    match line {
        PeerLine::Frame(Frame::Append { term, prev, prev_term, commit, entries }) => {
            assert!([term.0, prev.0, prev_term.0, commit.0].iter().all(|number| *number <= NUMBER_MAX));
            let mut index = *prev;
            let mut of_term = *prev_term;
            // Times may fall, because a leader's clock can be set back.
            for entry in entries {
                assert!(entry.index == index.next() && entry.term >= of_term);
                assert!(entry.index.0 <= NUMBER_MAX && entry.term <= *term && entry.time <= NUMBER_MAX);
                index = entry.index;
                of_term = entry.term;
            }
        }
        PeerLine::Restored(_, run) | PeerLine::Removed(_, run) => assert!(run.boot.0 <= NUMBER_MAX),
        PeerLine::Clock(number) | PeerLine::Disk(number) | PeerLine::Allow(Format(number)) => {
            assert!(*number <= NUMBER_MAX)
        }
        PeerLine::Ping(stamp) | PeerLine::Pong(stamp) => assert!(*stamp <= NUMBER_MAX),
        PeerLine::Links(report) => assert!(report.links.iter().all(|link| link.round_trip_ms <= NUMBER_MAX)),
        PeerLine::Behind(_)
        | PeerLine::Release(_)
        | PeerLine::StandIn(_)
        | PeerLine::Forget(_)
        | PeerLine::Typing(_)
        | PeerLine::LowSpace(_)
        | PeerLine::Lingering(_)
        | PeerLine::Paging(_) => {}
        PeerLine::Fetch(fetch) => assert!(fetch.offset <= NUMBER_MAX),
        PeerLine::File(FileLine::Fetch { offset, .. } | FileLine::Part { offset, .. }) => {
            assert!(*offset <= NUMBER_MAX)
        }
        PeerLine::File(FileLine::Keep { bytes, upto, .. }) => assert!(*bytes <= NUMBER_MAX && upto.0 <= NUMBER_MAX),
        PeerLine::File(FileLine::Kept { upto, .. }) => assert!(upto.0 <= NUMBER_MAX),
        PeerLine::Chunk(chunk) => assert!(chunk.offset <= NUMBER_MAX),
        PeerLine::Frame(Frame::Snapshot { snapshot, .. }) => {
            assert!(snapshot.record().is_some() && snapshot.named.iter().all(|e| e.index <= snapshot.base.index));
        }
        PeerLine::Report(reports) => assert!(reports.iter().all(|one| one.applied.0 <= NUMBER_MAX)),
        PeerLine::Frame(_) | PeerLine::Presence(_) | PeerLine::File(FileLine::Behind(_)) => {}
    }
}

/// A list of names may be printed as several lines, and an empty one as none: what counts is who is where in the end.
fn merged(lines: Vec<PeerLine>) -> Vec<PeerLine> {
    let mut merged: Vec<PeerLine> = Vec::new();
    for line in lines {
        match (merged.last_mut(), line) {
            (Some(PeerLine::Presence(before)), PeerLine::Presence(next)) if joins(before, &next) => {
                before.online.extend(next.online);
                before.offline.extend(next.offline);
            }
            (_, PeerLine::Presence(empty)) if empty == Presence::default() => {}
            (_, line) => merged.push(line),
        }
    }
    merged
}

fn joins(before: &Presence, next: &Presence) -> bool {
    !next.full && !before.full && (next.online.is_empty() == before.online.is_empty() || *next == Presence::default())
}

fn handshake(line: &str) {
    let Ok(hello) = Hello::parse(line).inspect_err(|refused| assert!(!refused.to_string().is_empty())) else {
        return;
    };
    assert!(hello.who.run.boot.0 <= NUMBER_MAX && hello.who.last.0 <= NUMBER_MAX, "{hello:?}");
    let printed = hello.print();
    assert_eq!(Hello::parse(&printed), Ok(hello.clone()), "printed as {printed:?}");
    // Whatever else it says of itself, it is not accepted under this replica's own id.
    let me = Member { id: hello.to, incarnation: hello.who.member.incarnation };
    let mine = Hello { who: plainsong_consensus::founding::Introduction { member: me, ..hello.who.clone() }, ..hello };
    let checked = mine.check(&mine, |_| false);
    assert!(matches!(checked, Err(LinkRefusal::UnknownReplica(_))), "{checked:?}");
}
