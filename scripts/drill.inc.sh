# shellcheck shell=bash
# What the drill scripts share: `drill NAME [OPTION…]` runs one against $PLAINSONG, or else against the release
# binary, which is built first (quick when it is up to date). Options and output: see kill_leader.sh.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd)
if [ -z "${PLAINSONG:-}" ]; then
  cargo build --quiet --release --locked --manifest-path "$root/Cargo.toml" --bin plainsong >&2 || exit 1
  PLAINSONG=${CARGO_TARGET_DIR:-$root/target}/release/plainsong
fi
export PLAINSONG

# shellcheck disable=SC2034 # distant_sites.sh and drill_all.sh use it.
DISTANT_DRILLS=(distant_sites distant_catch_up distant_loss distant_cuts distant_avoided distant_upload distant_commands
  distant_dns distant_400_ms distant_paging distant_retries distant_senders)

drill() {
  "$PLAINSONG" drill "$@" || exit 1
}
