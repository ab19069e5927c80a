#!/usr/bin/env bash
# Claim:   acknowledged messages survive the crash of all replicas at once, in whatever order they return.
# Method:  three replicas; kill -9 to all while a client writes; start them in each of the six orders; the client
#          continues.
# Pass:    as kill_leader; and all three vote again each time (recovered_ms).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_all "$@"
