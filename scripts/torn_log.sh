#!/usr/bin/env bash
# Runs the drill torn_log, whose claim `plainsong drill --help` states.
#
# Method:  four times: kill -9 a follower while the client writes, truncate its write-ahead log at a random place
#          (--seed N), and start it.
# Pass:    as kill_leader, read from every replica; and it votes again each time (set_aside: how often it started again
#          as blank).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill torn_log "$@"
