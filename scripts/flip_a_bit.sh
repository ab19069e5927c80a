#!/usr/bin/env bash
# Runs the drill flip_a_bit, whose claim `plainsong drill --help` states.
#
# Method:  log.db, state.db and their write-ahead logs, each at a random place and in a stored text (--seed N): stop a
#          follower, flip the bit, start it, and read from it. If it refuses to start, it is started blank.
# Pass:    as kill_leader, read from every replica, and from the damaged one each time.
# Holds:   Damage on disk is found, never shown to a client, and never copied to other replicas.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill flip_a_bit "$@"
