#!/usr/bin/env bash
# Runs the drill disk_full, whose claim `plainsong drill --help` states.
#
# Method:  each replica has its data on a small disk in memory, in a separate mount namespace. Ballast fills the
#          leader's disk, then two more; then it is removed. Needs root, otherwise the drill is skipped.
# Pass:    as kill_leader; replicas with free space answer reads, and no read is stale; and all vote again
#          (recovered_ms).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill disk_full "$@"
