#!/usr/bin/env bash
# The training run of `scripts/build_pgo.sh`: runs three replicas on loopback under several loads, and collects their counters.
#
# Usage:   scripts/train_pgo.sh PROGRAM FOLDER     PROGRAM was built with -Cprofile-generate. FOLDER gets a .profraw file for each replica.
# Needs:   the ports 21001 to 21003 and 21101 to 21103.
set -euo pipefail
program=${1:?usage: scripts/train_pgo.sh PROGRAM FOLDER} counters=${2:?usage: scripts/train_pgo.sh PROGRAM FOLDER}
work=$(mktemp -d) pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$work"' EXIT
plainsong=("$program" --config "$work/config.yaml")

{ echo "data_dir: $work/data"; echo "replicas:"
  for id in 1 2 3; do echo "  - { id: $id, host: 127.0.0.1, port: 2100$id, internal_port: 2110$id }"; done; } >"$work/config.yaml"
for id in 1 2 3; do
  LLVM_PROFILE_FILE=$counters/$id.profraw RUST_LOG=error "${plainsong[@]}" server -i $id & pids+=($!)
done
for _ in $(seq 300); do
  if "${plainsong[@]}" status --check >/dev/null 2>&1; then break; fi
  sleep 0.1
done
"${plainsong[@]}" status --check >/dev/null || { echo "train_pgo: the replicas did not start" >&2 && exit 1; }

for load in "-n 1" "-n 16" "-n 500" "-n 10 --in-flight 100" "-n 300 --room"; do
  # shellcheck disable=SC2086 # A load consists of several options.
  "${plainsong[@]}" bench $load --duration 5 | tail -n 1
done

# A replica writes its counters when it exits.
for pid in "${pids[@]}"; do kill "$pid" && wait "$pid"; done
pids=()
