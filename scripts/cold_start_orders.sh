#!/usr/bin/env bash
# Runs the drill cold_start_orders, whose claim `plainsong drill --help` states.
#
# Method:  each of the three replicas is once the last to fail, for each of the six orders of return. They are killed
#          with kill -9 one after the other while a client writes, and then started one after the other.
# Pass:    as kill_leader; no replica acknowledges anything before the last to fail is back; that one leads first; and
#          all three are in one view again each time (recovered_ms).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill cold_start_orders "$@"
