#!/bin/sh
# Boots a host with real systemd for tests/package/machines.rs, on an overlay of the Debian root $1. The empty folder $2 gets the overlay,
# in memory. It must run in new mount and network namespaces. It prints the process id of systemd, and kills the host when its input ends.
set -eu
base=$1 own=$2
mount -t tmpfs plainsong /run
mount -t tmpfs plainsong "$own"
mkdir "$own/upper" "$own/work" "$own/root"
mount -t overlay -o "lowerdir=$base,upperdir=$own/upper,workdir=$own/work" plainsong "$own/root"

# Each systemd needs control groups of its own.
groups=
for tree in $(findmnt -n -o TARGET -t cgroup2); do
  groups="$groups $tree$(sed -n 's/^0:://p' /proc/self/cgroup)/plainsong-test-$$"
done
for tree in $(findmnt -n -o TARGET -t cgroup -O name=systemd); do
  groups="$groups $tree$(sed -n 's/.*:name=systemd://p' /proc/self/cgroup)/plainsong-test-$$"
done
trap 'for group in $groups; do find "$group" -depth -type d -delete; done' EXIT
(
  for group in $groups; do mkdir "$group" && echo 0 >"$group/cgroup.procs"; done
  # The root's own systemd-nspawn is used, because installing one could upgrade the systemd of this machine.
  libraries=$base/usr/lib/$(uname -m)-linux-gnu
  exec "$libraries"/ld-linux*.so.? --library-path "$libraries:$libraries/systemd" "$base/usr/bin/systemd-nspawn" --quiet --boot \
    --directory "$own/root" --register=no --keep-unit --capability=CAP_NET_ADMIN --resolv-conf=off --link-journal=no --console=passive
) </dev/null >&2 &
nspawn=$!
for _ in $(seq 600); do
  if init=$(pgrep --parent $nspawn --exact systemd) || ! kill -0 $nspawn; then break; fi
  sleep 0.1
done
echo "$init"
cat >/dev/null
kill -KILL "${init:-$nspawn}"
wait
