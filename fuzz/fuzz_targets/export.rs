//! See `plainsong_fuzz::export`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| plainsong_fuzz::export::run(input));
