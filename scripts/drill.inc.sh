# shellcheck shell=bash
# What the drill scripts share: `drill NAME [OPTION…]` runs one against $PLAINSONG, or else against a build of this checkout. That is
# the release build, unless the script has set `drill_profile=dev` because it judges no speed. Options and output: see kill_leader.sh.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd)
if [ -z "${PLAINSONG:-}" ]; then
  : "${drill_profile:=release}"
  target=${CARGO_TARGET_DIR:-$root/target}
  [[ $target == /* ]] || target=$PWD/$target
  # In another directory, Cargo would miss .cargo/config.toml, and compile SQLite again.
  (cd -- "$root" && cargo build --profile "$drill_profile" --locked --target-dir "$target" --bin plainsong >&2) || exit 1
  PLAINSONG=$target/${drill_profile/dev/debug}/plainsong
fi
export PLAINSONG

# shellcheck disable=SC2034 # distant_sites.sh and drill_all.sh use it.
DISTANT_DRILLS=(distant_sites distant_catch_up distant_loss distant_cuts distant_avoided distant_upload distant_commands
  distant_dns distant_400_ms distant_paging distant_retries distant_senders)

drill() {
  "$PLAINSONG" drill "$@" || exit 1
}
