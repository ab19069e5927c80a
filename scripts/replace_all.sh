#!/usr/bin/env bash
# Runs the drill replace_all, whose claim `plainsong drill --help` states.
#
# Method:  a client writes keyed messages. Five times, a new replica joins, and when it votes, one of the first five
#          leaves. Then the mailbox is read from every replica; none of them was there at the start.
# Pass:    acked = sent, lost = doubled = reordered = unexpected = 0; five members are left, with ids 6 to 10.
#          gap_ms: per change, the longest time without an ok.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill replace_all "$@"
