#!/usr/bin/env bash
# Builds an earlier release from git for the tests of upgrades, and prints the folder with its `plainsong`, `answering_bot` and `bot.sh`.
# The folder is in ~/.cache/plainsong/releases, so each release is built once. It is not optimised.
#
# Usage:   scripts/build_release.sh [--check] [VERSION]
#          VERSION is one of tests/released/commits.txt, by default the last. --check only tests whether the release can be had.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
source .ci/step.sh

only_checks=false
if [[ ${1-} == --check ]]; then only_checks=true && shift; fi
commit=$(awk -v wanted="${1-}" '/^[0-9]/ && (wanted == "" || $1 == wanted) { found = $2 } END { print found }' tests/released/commits.txt)
[[ -n $commit ]] || fail "tests/released/commits.txt has no release $1"
folder=${XDG_CACHE_HOME:-$HOME/.cache}/plainsong/releases/$commit
[[ -d $folder ]] || git cat-file -e "$commit" ||
  fail "this checkout lacks the commit $commit; use a full clone, or run 'git fetch --unshallow'"
if $only_checks; then exit 0; fi

build() {
  local target
  target=$(realpath -m -- "${CARGO_TARGET_DIR:-target}")
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" | tar -x -m -C "$work" --exclude=rust-toolchain.toml
  cp rust-toolchain.toml "$work"
  cd "$work"
  # A test that calls this script has these, and the build scripts of some libraries would run again.
  unset "${!CARGO_PKG_@}" "${!CARGO_MANIFEST_@}" RUSTC_BOOTSTRAP
  # The dependencies keep the caller's settings, so that they need not be built again. A setting of their own keeps the release's crates
  # apart from today's, even if the version is the same.
  local package settings=()
  for package in $(cargo tree --locked --workspace --edges normal --depth 0 | cut -d' ' -f1); do
    settings+=("--config=profile.dev.package.$package."{opt-level=0,codegen-units=7,incremental=false})
  done
  CARGO_BUILD_BUILD_DIR=$target cargo build --locked "${settings[@]}" --target-dir out --bins --examples
  mkdir -p "$folder.new"
  cp out/debug/plainsong out/debug/examples/answering_bot examples/bot.sh "$folder.new"
  mv "$folder.new" "$folder"
}

# Tests call this script at the same time. A folder appears only when it is whole, so only a build needs the lock.
if [[ ! -d $folder ]]; then
  mkdir -p "$(dirname "$folder")"
  exec {lock}>"$(dirname "$folder")/lock"
  flock --timeout 3600 "$lock" || fail 'another build of a release has not ended within an hour'
  if [[ ! -d $folder ]]; then build >&2; fi
fi
echo "$folder"
