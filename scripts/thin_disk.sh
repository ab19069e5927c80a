#!/usr/bin/env bash
# Runs the drill thin_disk, whose claim `plainsong drill --help` states.
#
# Method:  three replicas have their data on one ext4 file system, whose thin storage is full for a moment. Their fsyncs fail, and
#          they end. Linux keeps what was not written in memory, as if it had been written. The replicas start again, and acknowledge
#          messages. Then the file system goes on with what its storage has. Needs root, otherwise the drill is skipped.
# Pass:    as kill_leader; and all vote again (recovered_ms).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill thin_disk "$@"
