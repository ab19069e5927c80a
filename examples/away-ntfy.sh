#!/bin/sh
# Calls people who are away, on their phones. Plainsong runs it with the name of an account, the number of messages, and their senders.
#
# Setup:   away: { command: /etc/plainsong/away-ntfy.sh }       in config.yaml, and this file on all hosts, executable.
#          /etc/plainsong/topics has a line for each person: the name, and a topic that nobody can guess, to which the ntfy app on the
#          phone subscribes. Whoever is not in it is not called.
#          NTFY: your own ntfy server, if you have one.

name=$1 number=$2
shift 2
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
topic=$(LC_ALL=C NAME=$name awk '{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }
    $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 }
    END { $0 = entry; print $2 }' "${TOPICS:-/etc/plainsong/topics}")
[ -n "$topic" ] || exit 0
printf '%s unread, from %s' "$number" "$*" |
    curl --fail --silent --show-error --retry 3 --max-time 25 --output /dev/null \
        -H 'Title: Plainsong' --data-binary @- "${NTFY:-https://ntfy.sh}/$topic"
