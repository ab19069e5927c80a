#!/bin/sh
# Stands in for `apt`, `scp`, `ssh` and `systemctl` on the hosts of tests/package/hosts.rs, which does what is asked.
answer=/run/answer.$$
mkfifo "$answer"
# One line, in one write: several may ask at once.
set -- "$answer" "${0##*/}" "$PWD" "$@"
(IFS='|' && printf '%s\n' "$*") >/run/ask
read -r code <"$answer"
[ ! -e "$answer.out" ] || cat "$answer.out"
rm -f "$answer" "$answer.out"
exit "$code"
