#!/usr/bin/env bash
# Runs the drill two_of_three, whose claim `plainsong drill --help` states.
#
# Method:  for each of the six orders: kill -9 to one replica, then to another, while a client writes. The last one must
#          acknowledge the client's messages alone. Then it dies, too, and all are started, the last to die as the last.
# Pass:    as kill_leader: no acknowledged message is lost, doubled or reordered, read from every replica; and all three
#          are in one view again after each order (recovered_ms).
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill two_of_three "$@"
