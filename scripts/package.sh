#!/usr/bin/env bash
# Builds a static program, and a Debian package with it, its manual pages, completions and the systemd unit. `podman build .` then puts
# the same program into a container image.
#
# Usage:   scripts/package.sh [--pgo] [--fast] [--output FILE or FOLDER]     The default is target/debian. `--fast` compresses less.
#          `--pgo` builds a faster program with scripts/build_pgo.sh, which takes twice as long and always uses the profile `dist`.
#          PROFILE=release FEATURES= scripts/package.sh     is done sooner: the program is slower, and has no post-quantum key exchange.
#          Uses $PLAINSONG if set, a static program, instead of building one.
# Needs:   dpkg-deb. CA certificates for the image: Debian's, or those in $CA_FILE.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
profile=${PROFILE:-dist} features=${FEATURES-post-quantum} staged=target/staged output=target/debian/ level=6 pgo=
while (($#)); do
  case $1 in
    --pgo) pgo=1 profile=dist && shift ;;
    --fast) level=0 && shift ;;
    -o | --output) output=${2:?--output needs a file or a folder} && shift 2 ;;
    *) echo "package: $1 is unknown: the options are --pgo, --fast and --output" >&2 && exit 2 ;;
  esac
done
# Each commit has a version of its own, or `apt` would not install the next one.
release=$(cargo pkgid | sed 's/.*[#@]//')
if commits=$(git rev-list --count HEAD 2>/dev/null); then release+=+$commits.g$(git rev-parse --short HEAD); fi
export PLAINSONG_RELEASE=$release

if [ -z "${PLAINSONG:-}" ]; then
  echo "package: builds the program, which takes minutes: profile $profile, features: ${features:-none}" >&2
  # Only the last step differs from a normal build: it links the C library, too.
  if [ -n "$pgo" ]; then build=(scripts/build_pgo.sh); else build=(cargo rustc --locked --profile "$profile" --bin plainsong); fi
  "${build[@]}" --features "$features" -- -C target-feature=+crt-static
  PLAINSONG=${CARGO_TARGET_DIR:-target}/$profile/plainsong
fi

umask 022
rm -rf "$staged"
mkdir -p "$staged/data" "$(dirname -- "${output}x")"
strip --strip-debug -o "$staged/plainsong" "$PLAINSONG"
cp "${CA_FILE:-/etc/ssl/certs/ca-certificates.crt}" "$staged/ca-certificates.crt"
packaging/debian/stage "$staged/plainsong" "$release-1" "$staged/root"
dpkg-deb --root-owner-group -Zxz -z$level --build "$staged/root" "$output"
