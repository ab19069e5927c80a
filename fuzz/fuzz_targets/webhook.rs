//! See `plainsong_fuzz::webhook`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| plainsong_fuzz::webhook::run(input));
