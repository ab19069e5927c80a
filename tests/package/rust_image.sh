#!/bin/sh
# Writes the archive $1 with a stand-in for the image `rust`, for an engine that reaches no registry: Debian with a C compiler, this
# machine's toolchain in /rust, and the crates of Cargo.lock.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mmdebstrap --quiet --format=tar --variant=essential --include=ca-certificates,gcc,libc6-dev bookworm "$1"
cargo vendor --quiet --locked --respect-source-config "$work/vendor" >/dev/null
mkdir "$work/.cargo"
printf '[source.crates-io]\nreplace-with = "vendor"\n[source.vendor]\ndirectory = "/vendor"\n' >"$work/.cargo/config.toml"
tar -rf "$1" -C "$work" .cargo vendor
tar -rf "$1" -C "$(rustc --print sysroot)" --transform 's,^,rust/,S' bin/cargo bin/rustc lib
