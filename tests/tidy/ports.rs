//! Every port for clients writes through the output buffer and the turn budget of `plainsong-bounds`.

use crate::source::Source;

/// The code that serves client connections.
const PORTS: [&str; 4] = [
    "crates/server/src/actors/clients/",
    "crates/server/src/actors/session/",
    "crates/server/src/actors/web/",
    "crates/irc/src/",
];
/// The code that accepts connections on the internal port, which has bounds of its own.
const INTERNAL_PORT: [&str; 2] = ["crates/server/src/actors/links/", "crates/server/src/server/forget.rs"];
/// It listens only to make a pair of sockets, and closes that port after its own connection.
const SOCKET_PAIR: &str = "crates/command/src/access/tunnel.rs";

/// The ways to accept a connection.
const ACCEPTS: [&str; 4] = [".accept()", "accept(&", "poll_accept(", ".incoming()"];
/// The ways to write to a stream, apart from the two that [`is_direct_write`] has to tell from harmless calls.
const WRITES: [&str; 12] = [
    "AsyncWrite::",
    "AsyncWriteExt::",
    "Write::write",
    ".poll_write_vectored(",
    ".write_all",
    ".write_buf(",
    ".write_vectored(",
    ".try_write",
    ".into_std()",
    "io::copy",
    "Framed",
    "serve_connection",
];
/// Lines with these parts have a word of [`WRITES`], but write to no stream.
const HARMLESS: [&str; 2] = ["io::sink()", ".deadline().into_std()"];

/// The direct writes that are allowed: the file, a part of the line, and the reason.
const MAY_WRITE: [(&str, &str, &str); 8] = [
    ("crates/server/src/actors/web/channel.rs", "Pin::new(&mut self.stream)", "it is the socket below all buffers"),
    (
        "crates/server/src/actors/web/transport.rs",
        "&output[..output.len().min(PIECE_BYTES)]",
        "TLS encrypts a piece of a buffer",
    ),
    ("crates/server/src/actors/web/transport.rs", "self.0.borrow_mut()", "an output buffer writes to this transport"),
    ("crates/server/src/actors/web/bounded.rs", "self.poll_write_vectored(", "it fills an output buffer"),
    ("crates/server/src/actors/web/mod.rs", "BoundedStream::new(", "hyper writes to an output buffer"),
    ("crates/server/src/actors/web/plain_http.rs", "BoundedStream::new(", "hyper writes to an output buffer"),
    ("crates/server/src/actors/web/session_pipe.rs", "self.writer.write_all(", "it is a pipe to a session"),
    ("crates/server/src/actors/clients/refusal.rs", "stream.into_std()", "one line is offered once, and nothing waits"),
];

/// Finds connections that are accepted outside of the ports, and writes in a port that bypass the bounds.
pub fn unbounded_writes(source: &Source) -> Vec<String> {
    let path = source.path.as_str();
    if !crate::is_product(path) || path == SOCKET_PAIR || INTERNAL_PORT.iter().any(|code| path.starts_with(code)) {
        return Vec::new();
    }
    let (is_forbidden, why): (fn(&str) -> bool, _) = if PORTS.iter().any(|folder| path.starts_with(folder)) {
        (is_direct_write, "a direct write has no bound on memory or time: use `OutputBuffer::poll_write`")
    } else {
        (
            is_accept,
            "a port outside of crates/server/src/actors/clients escapes the limits of connections: add it to `Port`",
        )
    };
    let is_allowed = |line: &str| MAY_WRITE.iter().any(|(file, part, _)| *file == path && line.contains(part));
    let lines = source.production().lines().zip(1..);
    lines
        .filter(|(line, _)| is_forbidden(line) && !is_allowed(line))
        .map(|(_, number)| format!("{path}:{number}: {why}"))
        .collect()
}

/// Finds entries of [`MAY_WRITE`] that no line needs any more.
pub fn stale_exceptions(sources: &[Source]) -> Vec<String> {
    let is_needed = |file: &str, part: &str| {
        let mut lines =
            sources.iter().filter(|source| source.path == file).flat_map(|source| source.production().lines());
        lines.any(|line| line.contains(part) && is_direct_write(line))
    };
    MAY_WRITE
        .iter()
        .filter(|(file, part, _)| !is_needed(file, part))
        .map(|(file, part, _)| format!("{file}: no direct write has `{part}`: remove it from MAY_WRITE"))
        .collect()
}

fn is_accept(line: &str) -> bool {
    ACCEPTS.iter().any(|word| line.contains(word))
}

fn is_direct_write(line: &str) -> bool {
    // The method of the output buffer has the same name as that of a stream, but takes a budget.
    let polls_stream = line.contains(".poll_write(") && !line.to_lowercase().contains("budget");
    let awaits_stream = line.contains(".write(") && line.contains(").await") && !line.contains("poll_fn");
    let has_word = WRITES.iter().any(|word| line.contains(word)) && !HARMLESS.iter().any(|part| line.contains(part));
    polls_stream || awaits_stream || has_word
}
