#!/bin/sh
# Stands in for `apt`, `ssh` and `systemctl` on the hosts of tests/package/hosts.rs, which does what is asked.
while [ "${1#-o}" != "$1" ]; do shift; done
answer=/run/answer.$$
mkfifo "$answer"
case "$*" in *--from-stdin* | *--restore*) cat >"$answer.in" ;; esac
# One line, in one write: several may ask at once.
set -- "$answer" "${0##*/}" "$PWD" "$@"
(IFS='|' && printf '%s\n' "$*") >/run/ask
read -r code <"$answer"
[ ! -e "$answer.out" ] || cat "$answer.out"
[ ! -e "$answer.err" ] || cat "$answer.err" >&2
rm -f "$answer" "$answer.in" "$answer.out" "$answer.err"
exit "$code"
