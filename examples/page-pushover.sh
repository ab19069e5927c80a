#!/bin/sh
# Pages an account through Pushover, with the emergency priority 2: the phone rings repeatedly until its owner confirms the notification.
# Confirming in Pushover does not acknowledge the incident, and acknowledging the incident does not stop the ringing.
#
# Setup:   oncall: { command: /etc/plainsong/page-pushover.sh, rooms: ["#ops"] }   in config.yaml, and then `plainsong apply`.
#          /etc/plainsong/pushover-users has a line for each account: its name, and its Pushover user key.
#          /etc/plainsong/oncall.env sets the shell variable PUSHOVER_TOKEN to the API token of your Pushover application. It can also set
#          PUSHOVER_RETRY (the seconds between rings, 30 or more) and PUSHOVER_EXPIRE (the seconds until they stop, at most 10800).
#          Both files contain secrets, so let only root and the group `plainsong` read them.
# Test:    printf 'disk 3 is full' | sudo -u plainsong /etc/plainsong/page-pushover.sh anna '#ops' 52 1 ''
set -eu
export LC_ALL=C
fail() { printf '%s\n' "$1" >&2; exit "${2:-1}"; } # The status 67 tells Plainsong that there is no way to reach the account.
account=$1 room=$2 id=$3 count=$4 link=$5 settings=${ONCALL_ENV:-/etc/plainsong/oncall.env}
strip_bom_and_cr='{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }'
load_settings() { assignments=$(awk "$strip_bom_and_cr { print }" <"$settings"); eval "$assignments"; }
[ ! -e "$settings" ] || load_settings
[ -n "${PUSHOVER_TOKEN:-}" ] || fail "PUSHOVER_TOKEN is not set in $settings"
users=${PUSHOVER_USERS:-/etc/plainsong/pushover-users}
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
user=$(NAME=$account awk "$strip_bom_and_cr"' $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 } END { $0 = entry; print $2 }' <"$users")
[ -n "$user" ] || fail "$account has no user key in $users" 67

title="Incident $id in $room"
[ "$count" -eq 1 ] || title="$count incidents in $room"
# The text is on standard input, with U+2028 for each line break. Pushover refuses a blank one.
text=$(sed "s/$(printf '\342\200\250')/\\n/g")
# From release 0.7.0 on, these name the most urgent incident first, and list the others.
title=${PLAINSONG_TITLE:-$title} text=${PLAINSONG_BODY:-$text}
case $text in *[![:space:]]*) ;; *) text=$title ;; esac

# Every user of this host can see a command line, so curl reads the secrets and the text from pipes.
answer=$(printf '%s' "$text" | curl --disable --silent --show-error --connect-timeout 7 --max-time 25 --write-out ' (status %{http_code})' \
    --data priority=2 --data-urlencode "retry=${PUSHOVER_RETRY:-30}" --data-urlencode "expire=${PUSHOVER_EXPIRE:-300}" \
    --data-urlencode "title=$title" ${link:+--data-urlencode "url=$link"} --data-urlencode message@- \
    --url "${PUSHOVER_API:-https://api.pushover.net}/1/messages.json" --config /dev/fd/3 3<<END
data-urlencode = "token=$PUSHOVER_TOKEN"
data-urlencode = "user=$user"
END
)
case $answer in *'(status 2'??')') ;; *) fail "Pushover refused the page: $answer" ;; esac
case $answer in *'no active devices'*) fail "$account has no active device at Pushover: $answer" ;; esac
