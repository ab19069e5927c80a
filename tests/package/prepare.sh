#!/bin/sh
# Prepares what takes long: the archive $1 of a root directory with the essential packages of Debian, in which tests/package/debian.rs
# installs the package. It also has the programs that the package must work with. With `systemd` as $2, the root can boot instead.
set -eu
packages=adduser,curl,exim4-daemon-light,iproute2,needrestart,nftables variant=essential
if [ "${2-}" = systemd ]; then
  packages=adduser,curl,dbus,iproute2,nftables,nginx-light,openssh-client,openssh-server,sudo,systemd-container,systemd-sysv,ufw variant=apt
fi
# Several tests can ask for the same archive at once.
mkdir -p "$(dirname "$1")"
exec 9>"$1.lock"
flock 9
if [ ! -e "$1" ] || [ "$(cat "$1.packages" 2>/dev/null)" != $packages ]; then
  # In memory, because dpkg waits for the disk after each file. In a container, no program can run from there, or it is too small.
  if [ -w /dev/shm ] && ! findmnt --noheadings --output OPTIONS --target /dev/shm | grep -qw noexec &&
    [ "$(df --block-size=M --output=avail /dev/shm | tr -dc 0-9)" -ge 1024 ]; then
    export TMPDIR=/dev/shm
  fi
  mmdebstrap --quiet --format=tar --variant=$variant --include=$packages bookworm "$1.new"
  mv "$1.new" "$1"
  echo $packages >"$1.packages"
fi
