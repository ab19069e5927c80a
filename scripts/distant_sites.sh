#!/usr/bin/env bash
# Runs the drills distant_*, whose claims `plainsong drill --help` states.
#
# Method:  a network namespace for each replica, with host names. A relay puts the sites 20, 90 and 160 ms apart, on lines of
#          20 Mbit/s with a queue of 100 ms. Replica 1 leads. Needs root, iproute2 and /dev/net/tun, otherwise the drills are skipped.
#          distant_senders also needs curl, nginx, openssl and prometheus-alertmanager.
# Pass:    as kill_leader, and the times in each claim.
# Usage:   scripts/distant_sites.sh [DRILL…] [--short] [OPTION…]
#          Without a DRILL, all of them run. --short runs fewer rounds, and allows three times the time. See also kill_leader.sh.
# Prints:  one verdict line for each drill. Figures for the three sites are in the order of their ids.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"

names=()
while [[ $# -gt 0 && $1 != -* ]]; do
  names+=("$1")
  shift
done
[[ ${#names[@]} -gt 0 ]] || names=("${DISTANT_DRILLS[@]}")

failed=0
for name in "${names[@]}"; do
  (drill "$name" "$@") || failed=1
done
exit "$failed"
