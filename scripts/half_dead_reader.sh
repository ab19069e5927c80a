#!/usr/bin/env bash
# Runs the drill half_dead_reader, whose claim `plainsong drill --help` states.
#
# Method:  a reader on a separate host is logged in. First its packets to the replica are dropped, then those from the
#          replica, too, while a writer continues. Another connection of the same account checks what is undelivered.
#          Each time the links come back, and the old connection continues. At the end, the reader's host disappears,
#          and a new connection shows the rest.
# Pass:    as kill_leader, judged by the messages on all of the reader's connections together. Every message that was
#          sent during a cut was undelivered. shown_again counts messages that both connections showed, because the host
#          disappeared before their acknowledgement arrived; a client drops them by their ids. Skipped if namespaces are
#          not permitted.
# Holds:   A message counts as delivered only after the recipient's kernel has acknowledged it.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill half_dead_reader "$@"
