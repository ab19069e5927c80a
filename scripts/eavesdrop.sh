#!/usr/bin/env bash
# Runs the drill eavesdrop, whose claim `plainsong drill --help` states.
#
# Method:  a network namespace for each replica, joined by a router that records every packet. A client writes, an
#          account with a password is created, and the leader is killed, so that new links are made. Then the traffic
#          between the internal ports is searched for these texts. As a check, the same recording must contain the
#          clients' plain text.
# Pass:    as kill_leader; and none of the texts was found. Skipped if namespaces are not permitted.
# Holds:   Links between hosts are encrypted, and no relay can read them.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill eavesdrop "$@"
