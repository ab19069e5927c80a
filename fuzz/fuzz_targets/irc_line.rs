//! See `plainsong_fuzz::irc_line`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| plainsong_fuzz::irc_line::run(input));
