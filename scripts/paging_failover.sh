#!/usr/bin/env bash
# Runs the drill paging_failover, whose claim `plainsong drill --help` states.
#
# Method:  six incidents that nobody acknowledges page a rotation of four accounts, one step every 2 s, through an
#          oncall.command that records its calls. The leader is killed with kill -9 and started again, 50 times. Every
#          second kill interrupts a command, and the others come at random moments.
# Pass:    as kill_leader; the calls and the `paged` events follow the on-call order (missed=0); and each step's last call
#          starts at most 2 s after the step was due (late_ms). repeated: the calls that a new leader made again.
# Usage:   scripts/paging_failover.sh [--short] [OPTION…]
#          --short kills 4 leaders, and allows 30 s. `distant_sites.sh distant_paging` runs the drill at three sites.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill paging_failover "$@"
