//! Runs the fuzz targets on the saved corpus, so that they keep compiling and regressions are caught on any toolchain.
//!
//! Holds: No input crashes a replica or makes its memory grow without a bound.

use std::fs;
use std::path::Path;

#[path = "../../fuzz/src/lib.rs"]
mod bodies;

/// What a target keeps: enough to reach all of it, little enough to read and to run always.
const FILES_MAX: usize = 50;
const BYTES_MAX: usize = 50_000;

/// Every kept input of the target, through its body.
fn run(target: &str, mut body: impl FnMut(&[u8])) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/corpus").join(target);
    let mut paths: Vec<_> = fs::read_dir(&folder)
        .expect("the corpus is part of the repository")
        .map(|entry| entry.expect("its folder can be read").path())
        .collect();
    paths.sort();
    let inputs: Vec<_> = paths.iter().map(|path| fs::read(path).expect("an input can be read")).collect();
    assert!((1..=FILES_MAX).contains(&inputs.len()), "{target}: {} inputs are kept", inputs.len());
    assert!(inputs.iter().map(Vec::len).sum::<usize>() <= BYTES_MAX, "{target}: `cargo fuzz cmin` what is kept");
    for (path, input) in paths.iter().zip(&inputs) {
        // Captured, and so shown for the input that fails alone.
        println!("{}", path.display());
        body(input);
    }
}

#[test]
fn the_client_line_corpus_passes() {
    run("client_line", bodies::client_line::run);
}

/// It also stores each example as an input, from which `scripts/fuzz.sh` starts.
#[test]
fn the_examples_of_all_requests_pass() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("fuzz-examples");
    fs::create_dir_all(&folder).expect("the target directory can be written");
    for (number, line) in chat::requests::examples().enumerate() {
        let input = format!("\x01\0{line}\n");
        bodies::client_line::run(input.as_bytes());
        fs::write(folder.join(number.to_string()), input).expect("the target directory can be written");
    }
}

#[test]
fn the_peer_line_corpus_passes() {
    run("peer_line", bodies::peer_line::run);
}

#[test]
fn the_log_row_corpus_passes() {
    run("log_row", bodies::log_row::run);
}

#[test]
fn the_config_corpus_passes() {
    run("config", bodies::config::run);
}

#[test]
fn the_server_line_corpus_passes() {
    run("server_line", bodies::server_line::run);
}

#[test]
fn the_irc_line_corpus_passes() {
    run("irc_line", bodies::irc_line::run);
}

#[test]
fn webhooks() {
    run("webhook", bodies::webhook::run);
}

#[test]
fn the_export_corpus_passes() {
    run("export", bodies::export::run);
}

/// Truncates each export of the corpus, and overwrites bytes and whole values in it, without a fuzzer.
#[test]
fn the_export_corpus_passes_with_random_damage() {
    const VALUES: [&[u8]; 10] =
        [b"null", b"[]", b"{}", b"-1", b"1e99", b"\"\"", b"\"U1\"", b"\"#|\\t\\ud83d\"", b"[null]", b"true"];
    let mut random = fastrand::Rng::with_seed(1);
    run("export", |input| {
        for _ in 0..crate::tier::runs(200, 2_000) {
            let mut damaged = input.to_vec();
            let at = random.usize(..damaged.len());
            let quotes: Vec<usize> = memchr::memchr_iter(b'"', &damaged).collect();
            match (random.u8(..8), random.choice(quotes.as_chunks::<2>().0)) {
                (0, _) => damaged.truncate(at),
                (3.., Some(&[open, close])) => {
                    drop(damaged.splice(open..=close, VALUES[random.usize(..VALUES.len())].to_vec()))
                }
                _ => damaged[at] = random.u8(..),
            }
            bodies::export::run(&damaged);
        }
    });
}
