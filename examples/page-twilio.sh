#!/bin/sh
# Pages an account with a phone call through Twilio, which reads the incident aloud three times. It succeeds once Twilio has queued the
# call. Answering does not acknowledge the incident. On each phone, let calls from your Twilio number ring during Do Not Disturb.
# Setup:   oncall: { command: /etc/plainsong/page-twilio.sh, rooms: ["#ops"] }     in config.yaml, and then `plainsong apply`.
#          /etc/plainsong/phones has a line for each account: its name, and its phone number with the country code, as in +15555550100.
#          /etc/plainsong/oncall.env sets the shell variables TWILIO_ACCOUNT_SID, TWILIO_AUTH_TOKEN and TWILIO_FROM (your Twilio number).
#          Let only root and the group `plainsong` read these files.
# Test:    printf 'disk 3 is full' | sudo -u plainsong /etc/plainsong/page-twilio.sh anna '#ops' 52 1 ''
set -eu
export LC_ALL=C
fail() { printf '%s\n' "$1" >&2; exit "${2:-1}"; } # The status 67 tells Plainsong that there is no way to reach the account.
account=$1 room=${2#\#} count=$4 settings=${ONCALL_ENV:-/etc/plainsong/oncall.env}
strip_bom_and_cr='{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }'
load_settings() { assignments=$(awk "$strip_bom_and_cr { print }" <"$settings"); eval "$assignments"; }
[ ! -e "$settings" ] || load_settings
: "${TWILIO_ACCOUNT_SID:?set it in $settings}" "${TWILIO_AUTH_TOKEN:?set it in $settings}" "${TWILIO_FROM:?set it in $settings}"
phones=${PHONES:-/etc/plainsong/phones}
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
phone=$(NAME=$account awk "$strip_bom_and_cr"' $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 }
    END { $0 = entry; $1 = ""; sub(/#.*/, ""); if (!/\(0\)/) gsub(/[-.() ]/, ""); print }' <"$phones")
[ -n "$phone" ] || fail "$account has no phone number in $phones" 67
case $phone in [!+]* | +*[!0-9]*) fail "the phone number of $account in $phones must be a + and digits, as in +15555550100" ;; esac

opening="Incident in $room."
[ "$count" -eq 1 ] || opening="$count incidents in $room.${PLAINSONG_TITLE:+ The most urgent: $PLAINSONG_TITLE. The oldest:}"
# The text on standard input has U+2028 for line breaks. Escaping keeps an alert from adding <Dial>. XML forbids U+FFFE and U+FFFF.
speech=$({ printf '%s ' "$opening" && cat; } | sed -e 's/&/\&amp;/g; s/</\&lt;/g; s/>/\&gt;/g' \
    -e "s/$(printf '\342\200\250')/. /g; s/$(printf '\357\277[\276\277]')//g")

# Every user of this host can see a command line, so curl reads the secrets and the text from pipes.
answer=$(printf '<Response><Say loop="3">%s</Say></Response>' "$speech" | curl --disable --silent --show-error \
    --connect-timeout 7 --max-time 25 --write-out ' (status %{http_code})' --data-urlencode Twiml@- --config /dev/fd/3 3<<END
url = "${TWILIO_API:-https://api.twilio.com}/2010-04-01/Accounts/$TWILIO_ACCOUNT_SID/Calls.json"
user = "$TWILIO_ACCOUNT_SID:$TWILIO_AUTH_TOKEN"
data-urlencode = "From=$TWILIO_FROM"
data-urlencode = "To=$phone"
END
)
case $answer in *'(status 2'??')') ;; *) fail "Twilio refused the call: $answer" ;; esac
