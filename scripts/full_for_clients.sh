#!/usr/bin/env bash
# Runs the drill full_for_clients, whose claim `plainsong drill --help` states.
#
# Method:  three clients send 20 messages a second each, without keys. A refused message goes to the next replica. Ballast fills the disk
#          of the leader, then of a follower. At the end a disk is full, and another replica is killed: `status` has said that the
#          cluster does not survive it. Needs root, otherwise the drill is skipped.
# Pass:    as kill_leader; no client waits for more than a second (longest_ms), is told UNKNOWN, or has a message stored twice.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill full_for_clients "$@"
