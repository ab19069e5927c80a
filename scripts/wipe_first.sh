#!/usr/bin/env bash
# Runs the drill wipe_first, whose claim `plainsong drill --help` states.
#
# Method:  kill -9 all; remove the data of replica 1, which founds clusters; start it alone for 2 s and ask it to create
#          an account; start the others.
# Pass:    as kill_leader; it answers retry while it is alone; the cluster id of every greeting is the old one.
# Holds:   A replica with a wiped disk founds no other cluster, and is refilled before it votes.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill wipe_first "$@"
