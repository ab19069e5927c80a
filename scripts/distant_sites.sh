#!/usr/bin/env bash
# Claim:   a cluster at three providers stays available over long, thin, lossy and broken links, and without DNS.
# Method:  a network namespace for each replica, with host names. A relay puts the sites 20, 90 and 160 ms apart, on lines of
#          20 Mbit/s with a queue of 100 ms. Replica 1 leads. Needs root, iproute2 and /dev/net/tun, otherwise the drills are skipped.
# Pass:    as kill_leader, and for each drill:
#   distant_sites     a message takes at most 1.3 times the physical minimum and 20 ms; most failovers take one term
#   distant_catch_up  30,000 missed messages take at most 15 s and 14 MB, and no election; meanwhile the replica is no spare
#   distant_loss      2,000 missed messages take at most 20 s with 1 % loss; `status --check` raises no false alarm
#   distant_cuts      with any link cut, `send` succeeds on every host within 5 s, and `status --check` names the link within 10 s;
#                     the leader hands over, so that a POST succeeds at both ends of the link, and leads again after the repair
#   distant_avoided   the same, but the leader does not hand over to a replica in avoid_as_leader
#   distant_upload    5 MB take at most 7 s at the far site, and every replica returns the same file
#   distant_commands  `leader --to` says what it did; `account`, `leader` and `status` answer within 3 s while a site is dark
#   distant_dns       restarted replicas serve and commands answer with a dead first nameserver, and without any
#   distant_400_ms    sites that are 400 ms apart found a cluster, serve, and replace their leader
#   distant_paging    as paging_failover.sh: with 50 kills of the leader, no page is missed, and none is more than 2 s late
#   distant_retries   a page that fails on the leader goes out within 30 s and without an election, also with a cut link or a dark site
#   distant_senders   with each site dark in turn, the recipes of docs/integrations deliver once, within 15 s;
#                     needs curl, nginx, openssl and prometheus-alertmanager
# Usage:   scripts/distant_sites.sh [DRILL…] [--short] [OPTION…]
#          Without a DRILL, all of them run. --short runs fewer rounds, and allows three times the time. See also kill_leader.sh.
# Prints:  one verdict line for each drill. Figures for the three sites are in the order of their ids.
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"

names=()
while [[ $# -gt 0 && $1 != -* ]]; do
  names+=("$1")
  shift
done
[[ ${#names[@]} -gt 0 ]] || names=("${DISTANT_DRILLS[@]}")

failed=0
for name in "${names[@]}"; do
  (drill "$name" "$@") || failed=1
done
exit "$failed"
