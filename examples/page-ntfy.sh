#!/bin/sh
# Pages an account through ntfy, with the highest priority. docs/using/on-call.md lists the settings that a muted phone needs.
#
# Setup:   oncall: { command: /etc/plainsong/page-ntfy.sh, rooms: ["#ops"] }      in config.yaml, and then `plainsong apply`.
#          /etc/plainsong/topics has a line for each account: its name, and a topic that nobody can guess, to which its phone subscribes.
#          /etc/plainsong/oncall.env can set the shell variables NTFY (your own server) and NTFY_TOKEN (an access token).
#          Both files contain secrets, so let only root and the group `plainsong` read them.
# Test:    printf 'disk 3 is full' | sudo -u plainsong /etc/plainsong/page-ntfy.sh anna '#ops' 52 1 ''
set -eu
export LC_ALL=C
fail() { printf '%s\n' "$1" >&2; exit "${2:-1}"; } # The status 67 tells Plainsong that there is no way to reach the account.
account=$1 room=$2 id=$3 count=$4 link=$5 settings=${ONCALL_ENV:-/etc/plainsong/oncall.env}
strip_bom_and_cr='{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }'
load_settings() { assignments=$(awk "$strip_bom_and_cr { print }" <"$settings"); eval "$assignments"; }
[ ! -e "$settings" ] || load_settings
topics=${TOPICS:-/etc/plainsong/topics} server=${NTFY:-https://ntfy.sh}
authorization=${NTFY_TOKEN:+"header = \"Authorization: Bearer $NTFY_TOKEN\""}
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
topic=$(NAME=$account awk "$strip_bom_and_cr"' $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 } END { $0 = entry; print $2 }' <"$topics")
case $topic in
'') fail "$account has no topic in $topics" 67 ;;
*[!A-Za-z0-9_-]*) fail "the topic of $account in $topics may contain only letters, digits, - and _" ;;
esac

title="Incident $id in $room"
[ "$count" -eq 1 ] || title="$count incidents in $room"
# The text is on standard input, with U+2028 for each line break.
text=$(sed "s/$(printf '\342\200\250')/\\n/g")
# From release 0.7.0 on, these name the most urgent incident first, and list the others.
title=${PLAINSONG_TITLE:-$title} text=${PLAINSONG_BODY:-$text}

# Every user of this host can see a command line, so curl reads the secrets and the text from pipes. The title is encoded as in RFC 2047,
# because the name of a room need not be ASCII. The link is a button, because `Click` would remove the notification while Android
# keeps sounding its alarm.
answer=$(printf '%s' "$text" | curl --disable --silent --show-error --connect-timeout 7 --max-time 25 --write-out ' (status %{http_code})' \
    --header "Title: =?UTF-8?B?$(printf '%s' "$title" | base64 | tr -d '\n')?=" ${link:+--header "Actions: view, Open, $link"} \
    --header 'Priority: 5' --header 'Tags: rotating_light' --data-binary @- --config /dev/fd/3 3<<END
url = "${server%/}/$topic"
$authorization
END
)
case $answer in *'(status 2'??')') ;; *) fail "ntfy refused the page: $answer" ;; esac
