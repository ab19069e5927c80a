#!/usr/bin/env bash
# Builds a static program, and a Debian package with it, its manual pages, completions and the systemd unit. `podman build .` then puts
# the same program into a container image.
#
# Usage:   scripts/package.sh [OPTION…]     options for cargo-deb, such as `--output FOLDER`. The program takes minutes to build.
#          PROFILE=release FEATURES= scripts/package.sh     is done sooner: the program is slower, and has no post-quantum key exchange.
#          Uses $PLAINSONG if set, a static program, instead of building one.
# Needs:   cargo-deb, and installs it if it is missing. CA certificates for the image: Debian's, or those in $CA_FILE.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
profile=${PROFILE:-dist} features=${FEATURES-post-quantum} staged=target/staged
say() { printf 'package: %s\n' "$*" >&2; }
# Each commit has a version of its own, or `apt` would not install the next one.
release=$(cargo pkgid | sed 's/.*[#@]//')
if commits=$(git rev-list --count HEAD 2>/dev/null); then release+=+$commits.g$(git rev-parse --short HEAD); fi
export PLAINSONG_RELEASE=$release

if ! cargo deb --version >/dev/null 2>&1; then
  say 'installs cargo-deb, which is missing'
  cargo install --locked cargo-deb
fi
if [ -z "${PLAINSONG:-}" ]; then
  say "builds the program: profile $profile, features: ${features:-none}"
  # Only the last step differs from a normal build: it links the C library, too.
  cargo rustc --locked --profile "$profile" --features "$features" --bin plainsong -- -C target-feature=+crt-static
  PLAINSONG=${CARGO_TARGET_DIR:-target}/$profile/plainsong
fi

rm -rf "$staged"
mkdir -p "$staged/man"
strip --strip-debug -o "$staged/plainsong" "$PLAINSONG"
cp "${CA_FILE:-/etc/ssl/certs/ca-certificates.crt}" "$staged/ca-certificates.crt"
"$staged/plainsong" man --to "$staged/man"
for shell in bash zsh fish; do "$staged/plainsong" completions "$shell" >"$staged/plainsong.$shell"; done

cargo deb --quiet --no-build --no-strip --compress-system --deb-version "$release-1" "$@"
