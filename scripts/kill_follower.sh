#!/usr/bin/env bash
# Runs the drill kill_follower, whose claim `plainsong drill --help` states.
#
# Method:  kill -9 while the client writes. The client connects to another replica, and repeats the open request under
#          its key. The follower is started again.
# Pass:    as kill_leader; and the follower votes again (recovered_ms after its start).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_follower "$@"
