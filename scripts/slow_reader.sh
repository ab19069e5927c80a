#!/usr/bin/env bash
# Runs the drill slow_reader, whose claim `plainsong drill --help` states.
#
# Method:  a reader with a tiny receive buffer logs in and stops reading while 8 MB are sent to it. Then it continues.
# Pass:    as kill_leader, judged by what was pushed to that very connection; its replica grew by at most 64 MiB
#          (grown_kib).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill slow_reader "$@"
