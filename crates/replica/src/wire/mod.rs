//! The lines between replicas, on the internal port.
//!
//! They look like those of clients, so that people can read the traffic of a cluster with tcpdump. No bytes make the decoder panic.
//!
//! ```text
//! append|3|41|3|40|2                 term, prev, its term, commit, how many entries follow
//! entry|42|3|1795185601123|1|+1.a0.7.41|bob#12|5|alice|hi
//! entry|43|3|1795185601123|0|noop
//! appended|3|43
//! snapshot|3|41|3|1795185601123|9f0c|81920|5d2e|-|1   the state after 41: term, time, digest, bytes, checksum;
//!                                                     its cluster, if that is not the record's; entries that follow
//! change|3|7|join|6.a0|6 127.0.0.1:5006 127.0.0.1:7006  term, number of the question, what is asked for
//! changed|3|7|no|quorum|2|1|2                         the answer: `done`, `noted`, `later` or `no`
//! fetch|5d2e|0                                        from the first byte on
//! chunk|5d2e|0|81920|3735928559                       bytes and their crc; then the bytes, and LF
//! file|keep|9f86…|66000|41                            keep this file of 66,000 bytes, and say so when entry 41 is applied: see
//! file|kept|9f86…|41                                  `replica::files`
//! links|2|1|1|1|1|20|3|0|90                           replica 2 follows 1, and lists all its links: 1 is up (20 ms), 3 is not
//! ```
//!
//! A frame with entries or proposals has a first line, and then the counted lines. This module checks the form of a frame, and the core
//! its content. A bad line ends the link, because the start of the next frame is unknown.

#![expect(missing_docs, reason = "only the tests of this repository use it from outside")]

// First, because of its macros.
#[macro_use]
mod fields;

mod decode;
mod encode;
pub mod encryption;
pub mod forget;
pub mod handshake;
pub mod limits;
mod lines;
pub mod offer;
pub mod operator;
pub mod operator_reply;
pub mod paging;
pub mod succession;
#[cfg(test)]
#[path = "../../../testkit/src/wire.rs"]
pub mod testkit;
#[cfg(test)]
mod tests;

pub use decode::{BadLine, Decoder};
pub use encode::encode;
pub use fields::{parse, print};
pub use lines::{Chunk, FetchChunk, FileLine, LingeringLine, LinkReport, PeerLine, PeerLink, Presence, ReplicaReport};
