#!/usr/bin/env bash
# Runs the drill slow_disk, whose claim `plainsong drill --help` states.
#
# Method:  a cgroup of the drill limits the block writes of a follower, then of the leader, then of three replicas
#          (cgroup v1 blkio.throttle or v2 io.max). Needs root and such a controller, otherwise the drill is skipped.
# Pass:    as kill_leader; 100 messages within 10 s while a follower is slow; and with a slow majority, messages are
#          slow, which proves that the limit works.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill slow_disk "$@"
