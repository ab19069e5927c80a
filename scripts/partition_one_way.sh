#!/usr/bin/env bash
# Runs the drill partition_one_way, whose claim `plainsong drill --help` states.
#
# Method:  as partition, but packets are dropped in one direction only: first to the leader, then from the next leader.
#          Needs root and iproute2, otherwise the drill is skipped.
# Pass:    as kill_leader; reads at that leader are fresh or refused; and all vote again each time (recovered_ms).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill partition_one_way "$@"
