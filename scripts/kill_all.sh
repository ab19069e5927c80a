#!/usr/bin/env bash
# Runs the drill kill_all, whose claim `plainsong drill --help` states.
#
# Method:  three replicas; kill -9 to all while a client writes; start them in each of the six orders; the client
#          continues.
# Pass:    as kill_leader; and all three vote again each time (recovered_ms).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_all "$@"
