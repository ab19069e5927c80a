//! What people do with the program, from its first start on: the config and the exit codes, `plainsong cluster`, the client as a
//! library, as a command and in a terminal, and the page in a browser. And what they may send: the inputs that fuzzing kept.
//!
//! One test program, because each takes longer to link than most of these tests take.

mod away;
mod browser;
mod client;
mod cluster;
mod config;
mod demo;
mod engines;
mod environment;
mod fuzz_corpus;
mod monitoring;
mod no_config;
mod node;
mod paging_scripts;
mod panics;
mod push;
mod setup;
mod terminal;
#[path = "../tier/mod.rs"]
mod tier;
mod websockets;
