//! The bodies of the fuzz targets. Each takes any bytes, and panics if an invariant is broken.
//!
//! The bodies need no fuzzer. `fuzz_targets/` gives them libFuzzer's inputs. `tests/program/fuzz_corpus.rs` gives
//! them the inputs under `corpus/` in every `cargo test`, so that the bodies keep compiling and fixed bugs stay fixed.
//!
//! The bodies do not check time and memory. The fuzzer's own limits (`scripts/fuzz.sh`) do that.

pub mod chunks;
pub mod client_line;
pub mod config;
pub mod export;
pub mod irc_line;
pub mod log_row;
pub mod peer_line;
pub mod server_line;
pub mod webhook;
