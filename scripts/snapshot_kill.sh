#!/usr/bin/env bash
# Runs the drill snapshot_kill, whose claim `plainsong drill --help` states.
#
# Method:  the log keeps 1,000 entries. A follower's disk is emptied, and the replica is killed with kill -9 at 20
#          random moments while it is being filled. Then it is filled.
# Pass:    as kill_leader, read from that replica, too; and it was filled with a snapshot.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill snapshot_kill "$@"
