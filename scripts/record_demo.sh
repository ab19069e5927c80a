#!/usr/bin/env bash
# Records the README's animation of `plainsong demo`: a message, a killed leader, and a page that still arrives.
#
# Usage:   scripts/record_demo.sh [FILE]     The default is docs/images/demo.gif. Uses $PLAINSONG if set, instead of building the program.
# Needs:   Chromium, a font with emoji, ImageMagick, and `npm ci --prefix tests/browser`.
set -euo pipefail
output=$(realpath -m -- "${1:-$(dirname -- "${BASH_SOURCE[0]}")/../docs/images/demo.gif}")
[ -z "${PLAINSONG:-}" ] || PLAINSONG=$(realpath -- "$PLAINSONG")
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
source .ci/step.sh

magick=$(type -P magick convert | sed -n 1p) || true
[ -n "$magick" ] || fail 'install ImageMagick'
PLAINSONG_BROWSER=${PLAINSONG_BROWSER:-$(type -P chromium)} || fail 'install Chromium, or name a browser in PLAINSONG_BROWSER'
if [ -z "${PLAINSONG:-}" ]; then
  cargo build --locked
  PLAINSONG=$(realpath "${CARGO_TARGET_DIR:-target}/debug/plainsong")
fi
export PLAINSONG PLAINSONG_BROWSER

frames=$(mktemp -d)
trap 'rm -rf "$frames"' EXIT
node tests/browser/tools/record-demo.mjs "$frames"

# The name of each frame is NUMBER-DURATION.png, with the duration in hundredths of a second.
arguments=()
for frame in "$frames"/*.png; do
  name=$(basename "$frame" .png)
  arguments+=(-delay "${name#*-}" "$frame")
done
# With one palette for all frames, the parts that do not change are stored once.
"$magick" "$frames"/*.png -append +dither -colors 127 -unique-colors "$frames/palette.gif"
"$magick" -loop 0 "${arguments[@]}" +dither -remap "$frames/palette.gif" -layers Optimize "$output"
du -h "$output"
