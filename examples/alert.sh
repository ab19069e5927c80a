#!/bin/sh
# Runs a command. If it fails, its output is sent to a person, once, even if the cluster is down for a while.
#
# Usage:   examples/alert.sh alice make -C /srv/site backup      or, to a room that the account `cron` has joined:
#          examples/alert.sh '#ops' make -C /srv/site backup
# Setup:   the account `cron` (docs/integrations/jobs.md); PLAINSONG_SERVERS=host:port,host:port and PLAINSONG_PASSWORD, or a config.yaml here.

to=$1
shift
output=$("$@" 2>&1)
failed=$?
[ "$failed" -eq 0 ] && exit 0

key="alert-$(uname -n | cut -c 1-30)-$(date +%s)-$$"
text=$(printf '%s: exit code %s\n%s' "$*" "$failed" "$output")
for _ in 1 2 3 4 5 6 7 8 9 10; do
    printf '%s' "$text" | plainsong send --as cron --key "$key" "$to"
    sent=$?
    # 69: no replica answers. 75: it may or may not be stored. Both may be repeated under the same key.
    case $sent in 69 | 75) sleep 60 ;; *) break ;; esac
done
[ "$sent" -eq 0 ] || printf '%s\n' "$text" >&2
exit "$failed"
