#!/usr/bin/env bash
# Keeps small files that a release wrote, and its answers about them, in tests/released/VERSION. The tests of each later build open,
# restore and replay these files, and compare the answers. A dense log of its pager goes to tests/released/pager.
#
# Usage:   scripts/record_release.sh     at the commit of the release. It takes about four minutes.
#          Uses $PLAINSONG if set, else builds the release binary. Needs the ntfy that .ci/packages installs.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
PLAINSONG_RELEASED=$(realpath -- "$PLAINSONG")
export PLAINSONG_RELEASED
cd -- "$root"
cargo test --locked --test e2e -- --exact operation::released::record operation::released::pager::record --ignored --nocapture
du -ch "tests/released/$("$PLAINSONG_RELEASED" --version | cut -d' ' -f2)"/*
