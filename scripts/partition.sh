#!/usr/bin/env bash
# Runs the drill partition, whose claim `plainsong drill --help` states.
#
# Method:  a network namespace for each replica, joined by a router that drops packets between the two sides for 10 s
#          (--seconds N). The client first writes through the cut-off side. Then it writes more messages than keys are
#          remembered, so that a key could not stop a late repeat. Needs root and iproute2, otherwise the drill is
#          skipped.
# Pass:    as kill_leader; a read at the cut-off leader is refused; and all vote again (recovered_ms).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill partition "$@"
