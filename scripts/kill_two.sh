#!/usr/bin/env bash
# Runs the drill kill_two, whose claim `plainsong drill --help` states.
#
# Method:  kill -9 to both at the same time. The client continues through the other three. Both replicas are started
#          again.
# Pass:    as kill_leader; and both vote again (recovered_ms).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_two "$@"
