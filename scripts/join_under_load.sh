#!/usr/bin/env bash
# Runs the drill join_under_load, whose claim `plainsong drill --help` states.
#
# Method:  a client writes keyed messages; two replicas join; then the leader and another of the old ones are killed
#          with kill -9: of seven voters five are left. Then the mailbox is read back from every survivor.
# Pass:    acked = sent, lost = doubled = reordered = unexpected = 0; both vote; the writer got through after the kill.
#          gap_ms: per change, the longest time without an ok.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill join_under_load "$@"
