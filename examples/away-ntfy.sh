#!/bin/sh
# Calls people who are away, on their phones. Plainsong runs it with the name of an account, the number of messages, and their senders.
#
# Setup:   away: { command: /etc/plainsong/away-ntfy.sh }       in config.yaml, and then `plainsong apply`.
#          /etc/plainsong/topics has a line for each person: the name, and a topic that nobody can guess, to which the ntfy app on the
#          phone subscribes. Whoever is not in it is not called.
#          /etc/plainsong/oncall.env can set the shell variables NTFY (your own server) and NTFY_TOKEN, as for page-ntfy.sh.
set -eu
export LC_ALL=C
name=$1 number=$2 settings=${ONCALL_ENV:-/etc/plainsong/oncall.env}
shift 2
strip_bom_and_cr='{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }'
# Settings that cannot be read end the script, because the topic would otherwise go to the public server.
load_settings() { assignments=$(awk "$strip_bom_and_cr { print }" <"$settings"); eval "$assignments"; }
[ ! -e "$settings" ] || load_settings
topics=${TOPICS:-/etc/plainsong/topics} server=${NTFY:-https://ntfy.sh}
authorization=${NTFY_TOKEN:+"header = \"Authorization: Bearer $NTFY_TOKEN\""}
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
topic=$(NAME=$name awk "$strip_bom_and_cr"' $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 } END { $0 = entry; print $2 }' <"$topics")
case $topic in
'') exit 0 ;;
*[!A-Za-z0-9_-]*) printf '%s\n' "the topic of $name in $topics may contain only letters, digits, - and _" >&2 && exit 1 ;;
esac

# Every user of this host can see a command line, so curl reads the secrets from a pipe.
printf '%s unread, from %s' "$number" "$*" | curl --disable --fail --silent --show-error --retry 3 --max-time 25 --output /dev/null \
    --header 'Title: Plainsong' --data-binary @- --config /dev/fd/3 3<<END
url = "${server%/}/$topic"
$authorization
END
