#!/bin/sh
# Unpacks Debian's Docker engine into the folder $1, for tests/package/engine.rs. Installing the packages instead would start a daemon that
# changes the firewall of this machine, and would conflict with a Docker from another source.
set -eu
[ ! -x "$1/bin/dockerd" ] || exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && apt-get -qq -o "APT::Sandbox::User=$(id -un)" download docker.io containerd tini); }
download || { apt-get -qq update && download; }
for package in "$work"/*.deb; do
  dpkg-deb --extract "$package" "$work/root"
done
mkdir -p "$1/bin"
cp -L "$work"/root/usr/bin/containerd* "$work/root/usr/bin/docker" "$work/root/usr/sbin/docker-proxy" "$1/bin"
cp "$work/root/usr/bin/tini-static" "$1/bin/docker-init"
# This comes last, because it marks the folder as complete.
cp "$work/root/usr/sbin/dockerd" "$1/bin"
