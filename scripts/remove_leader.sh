#!/usr/bin/env bash
# Runs the drill remove_leader, whose claim `plainsong drill --help` states.
#
# Method:  a client writes keyed messages through followers; `plainsong leave` takes the leader out, twice; then the
#          mailbox is read back from every survivor.
# Pass:    acked = sent, lost = doubled = reordered = unexpected = 0; both processes have ended; three members are left.
#          gap_ms: per change, the longest time without an ok.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill remove_leader "$@"
