#!/usr/bin/env bash
# Claim:   any two of five replicas may die at the same moment: here the leader, and the replica through which the
#          client writes.
# Method:  kill -9 to both at the same time. The client continues through the other three. Both replicas are started
#          again.
# Pass:    as kill_leader; and both vote again (recovered_ms).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_two "$@"
