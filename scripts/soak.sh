#!/usr/bin/env bash
# Runs the drill soak, whose claim `plainsong drill --help` states.
#
# Method:  50 clients chat at random, each message under a key, for 600 s (--seconds N). Every few seconds, one or two
#          replicas are killed, stopped, restarted, or cut off. (Cuts need network namespaces. If these are not
#          permitted, the line says partitions=skipped.) Then every mailbox is read from every replica.
# Pass:    as kill_leader; attempted = acknowledged + refused, where one message in forty goes to an account that does
#          not exist, and is refused; the pushes of each connection ascend; every replica that is asked to stop exits
#          with 0. gap_ms: the median and the worst, over all faults, of the longest time without an ok.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill soak "$@"
