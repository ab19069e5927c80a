#!/bin/sh
# Runs a Docker engine with its files in the folder $1, and its containers in the control group $2. tests/package/engine.rs starts this
# script in new namespaces, so that the engine changes nothing on this machine.
set -eu
# With version 2 of control groups, one that has processes cannot pass controllers on. So the engine gets a root of its own, and leaves it.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  if [ $# -eq 2 ]; then
    mkdir "/sys/fs/cgroup/$2"
    echo 0 >"/sys/fs/cgroup/$2/cgroup.procs"
    exec unshare --cgroup "$0" "$@" inside
  fi
  umount --lazy /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mkdir /sys/fs/cgroup/engine
  echo 0 >/sys/fs/cgroup/engine/cgroup.procs
  sed -E 's/[^ ]+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
fi

mount -t tmpfs tmpfs /run
for folder in etc opt; do
  mkdir "/run/$folder-upper" "/run/$folder-work"
  mount -t overlay overlay -o "lowerdir=/$folder,upperdir=/run/$folder-upper,workdir=/run/$folder-work" "/$folder"
done
# Nothing answers there, so a name that Docker does not know fails at once.
rm -f /etc/resolv.conf
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo '{}' >"$1/daemon.json"
# This shell stays as the namespace's first process, which collects orphans.
dockerd --config-file "$1/daemon.json" --host "unix://$1/socket" --data-root "$1/data" --dns 127.0.0.1 \
  --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/$2" --default-ulimit nofile=4096:4096 &
wait
