#!/usr/bin/env bash
# Runs the drill wipe_one, whose claim `plainsong drill --help` states.
#
# Method:  kill -9 a follower, remove its data, and start it. When it votes, kill two others: the rest is a majority
#          only with it.
# Pass:    as kill_leader, read from the emptied replica, too.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill wipe_one "$@"
