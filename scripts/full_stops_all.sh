#!/usr/bin/env bash
# Runs the drill full_stops_all, whose claim `plainsong drill --help` states.
#
# Method:  ballast fills the disk of a follower. Needs root, otherwise the drill is skipped.
# Pass:    as kill_leader; and each replica answers as claimed.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill full_stops_all "$@"
