#!/usr/bin/env bash
# Runs the drill kill_leader, whose claim `plainsong drill --help` states.
#
# Method:  a client writes keyed messages through a follower, one after the other; the leader dies in the middle, and
#          later its successor; then the recipient's mailbox is read back from every survivor.
# Pass:    acked = sent, lost = doubled = reordered = unexpected = 0, and the writer got through after each kill.
#          gap_ms: per kill, the longest time without an ok.
#
# Every drill: real processes in a temporary directory, judged by what the clients saw, not by logs or files.
# Usage:   scripts/kill_leader.sh [OPTION…], or for any drill: plainsong drill NAME [OPTION…]
#          The options are [--messages N] [--seconds N] [--seed N] [--svg FILE] [--keep].
#          The script uses $PLAINSONG if set, and otherwise the build of `cargo run`. To measure, set PLAINSONG=target/release/plainsong.
# Prints:  drill|kill_leader|pass|sent=400|acked=400|lost=0|doubled=0|reordered=0|gap_ms=41,38|unexpected=0
# Exit:    0 passed, or skipped for want of something that the line names; 1 not passed.
drill_profile=dev
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill kill_leader "$@"
