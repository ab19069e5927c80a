#!/usr/bin/env bash
# Claim:   no input from a client, a peer, a log, a config file, a server, an export or a webhook makes its parser
#          panic, hang, grow or contradict itself.
# Method:  libFuzzer runs each target of fuzz/src, one after the other, on one core, from the inputs in fuzz/corpus and
#          the examples of all requests. New inputs go to fuzz/found; the corpus does not change.
# Pass:    no target ends before its time. An input that breaks a target is stored in fuzz/artifacts, with the command
#          to repeat it.
#
# Usage:   scripts/fuzz.sh [SECONDS]     for each target; 600 by default. The first build takes minutes more.
# Exit:    0 passed; 1 an input was found; 2 something is missing, which the last line names.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
seconds=${1:-600}

missing() {
  printf 'fuzz|missing|%s\n' "$1" >&2
  exit 2
}
cargo fuzz --version >/dev/null 2>&1 || missing 'cargo-fuzz: cargo install cargo-fuzz --locked'

# The versions that the program is built with.
cp Cargo.lock fuzz/
cargo test --test program fuzz_corpus::the_examples
mkdir -p fuzz/found/client_line
cp "${CARGO_TARGET_DIR:-target}"/tmp/fuzz-examples/* fuzz/found/client_line
failed=0
for target in client_line peer_line log_row config server_line irc_line export webhook; do
  mkdir -p "fuzz/found/$target"
  # The server replaces malloc with mimalloc, and AddressSanitizer then crashes before the first input.
  if cargo fuzz run --sanitizer none "$target" "fuzz/found/$target" "fuzz/corpus/$target" -- \
    -max_total_time="$seconds" -rss_limit_mb=1024 -timeout=10 -print_final_stats=1; then
    printf 'fuzz|%s|pass\n' "$target"
  else
    printf 'fuzz|%s|fail\n' "$target"
    failed=1
  fi
done
exit "$failed"
