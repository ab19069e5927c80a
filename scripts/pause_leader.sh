#!/usr/bin/env bash
# Runs the drill pause_leader, whose claim `plainsong drill --help` states.
#
# Method:  SIGSTOP for 10 s (--seconds N), while the others serve. A read is sent to the stopped leader, and then it is
#          continued. It still believes that it leads, and its own mailboxes are old.
# Pass:    as kill_leader; and the read shows everything that was acknowledged before it was sent, or is refused
#          (read=).
# Holds:   Reads are current on every replica (linearizable).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill pause_leader "$@"
