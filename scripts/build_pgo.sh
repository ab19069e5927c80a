#!/usr/bin/env bash
# Builds target/dist/plainsong with profile-guided optimisation: it builds the program with counters, runs it under load with
# `scripts/train_pgo.sh`, and builds it again for what was executed.
#
# This is not part of the profile `dist`: a recording fits only one source and compiler, so it cannot be kept in the repository.
#
# Usage:   scripts/build_pgo.sh [OPTIONS OF `cargo rustc`]     For example: scripts/build_pgo.sh --features post-quantum
# Needs:   llvm-profdata of the LLVM version that `rustc -vV` shows: from `rustup component add llvm-tools`, on the PATH, or in
#          $LLVM_PROFDATA.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
say() { echo "build_pgo: $*" >&2; }

llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
profdata=$(PATH="$(rustc --print target-libdir)/../bin:$PATH" type -P "${LLVM_PROFDATA:-llvm-profdata}") || true
if [ -z "$profdata" ] || [[ $("$profdata" --version 2>&1) != *"LLVM version $llvm."* ]]; then
  say "llvm-profdata $llvm is missing: run 'rustup component add llvm-tools', or set LLVM_PROFDATA to that program"
  exit 69
fi

target=$(realpath -m "${CARGO_TARGET_DIR:-target}") counters=$(mktemp -d)
trap 'rm -rf "$counters"' EXIT
# Build scripts and clients write counters too, but only those of the replicas are used.
export LLVM_PROFILE_FILE=$counters/unused/%m.profraw
build() { RUSTFLAGS="${RUSTFLAGS:-} $1" cargo rustc --locked --profile dist --bin plainsong "${@:2}"; }

say "step 1 of 3: building the program with counters"
CARGO_TARGET_DIR=$target/pgo build -Cprofile-generate "$@"

say "step 2 of 3: running it under load"
scripts/train_pgo.sh "$target/pgo/dist/plainsong" "$counters"
# Without --sparse, code that has not run, such as TLS and password hashing, would be optimised for size.
"$profdata" merge --sparse --output "$target/pgo/plainsong.profdata" "$counters"/*.profraw

say "step 3 of 3: building the optimised program"
build "-Cprofile-use=$target/pgo/plainsong.profdata" "$@"
say "done: $target/dist/plainsong"
