//! Writes frames as lines.

use bytes::{BufMut as _, Bytes, BytesMut};
use plainsong_consensus::{Entry, Frame};

use super::fields::{PeerField, put};
use super::lines::{FileLine, PeerLine, Presence};
use crate::machine::body::{self, BodyKind};

/// The usual upper bound for a line's bytes besides its payload. It is used to reserve space for a whole frame at once.
const LINE_OVERHEAD_BYTES: usize = 48;

/// Appends the lines of one frame, each with its LF.
pub fn encode(line: &PeerLine, out: &mut BytesMut) {
    if *line == PeerLine::Presence(Presence::default()) {
        return;
    }
    let (entries, others): (&[Entry], &[Bytes]) = match line {
        PeerLine::Frame(Frame::Append { entries, .. }) => (entries, &[]),
        PeerLine::Frame(Frame::Snapshot { snapshot, .. }) => (&snapshot.named, &[]),
        PeerLine::Frame(Frame::Forward { payloads, .. }) => (&[], payloads),
        PeerLine::File(FileLine::Part { bytes, .. }) => (&[], std::slice::from_ref(bytes)),
        PeerLine::Chunk(chunk) => (&[], std::slice::from_ref(&chunk.bytes)),
        _ => (&[], &[]),
    };
    let sizes = entries.iter().map(Entry::size).chain(others.iter().map(Bytes::len));
    out.reserve(sizes.map(|bytes| LINE_OVERHEAD_BYTES + bytes).sum::<usize>() + LINE_OVERHEAD_BYTES);
    line.write(out);
    out.put_u8(b'\n');
    for entry in entries {
        put(out, "entry");
        entry.index.write(out);
        entry.term.write(out);
        entry.time.write(out);
        (BodyKind::of(&entry.body) as u64).write(out);
        out.put_u8(b'|');
        out.put_slice(&body::line(&entry.body));
        out.put_u8(b'\n');
    }
    for bytes in others {
        out.put_slice(bytes);
        out.put_u8(b'\n');
    }
}
