#!/bin/sh
# Pages an account with a phone call through Twilio, which reads the incident aloud three times. It succeeds once Twilio has queued the
# call. Answering does not acknowledge the incident. On each phone, let calls from your Twilio number ring during Do Not Disturb.
#
# Setup:   oncall: { command: /etc/plainsong/page-twilio.sh, rooms: ["#ops"] }     in config.yaml, and this file on all hosts, executable.
#          /etc/plainsong/phones has a line for each account: its name, and its phone number with the country code, as in +15555550100.
#          /etc/plainsong/oncall.env sets the shell variables TWILIO_ACCOUNT_SID, TWILIO_AUTH_TOKEN and TWILIO_FROM (your Twilio number).
#          Let only root and the group `plainsong` read these files.
# Test:    printf 'disk 3 is full' | sudo -u plainsong /etc/plainsong/page-twilio.sh anna '#ops' 52 1 ''
# Exit:    0 if the service has accepted the page, 67 if the account has no entry, and another status for any other failure.
set -eu
export LC_ALL=C
fail() { printf '%s\n' "$1" >&2; exit "${2:-1}"; }

account=$1 room=${2#\#} count=$4 settings=${ONCALL_ENV:-/etc/plainsong/oncall.env}
# A file from Windows can have a byte order mark and CRLF line ends.
load_settings() {
    assignments=$(awk '{ sub(/^\357\273\277/, ""); sub(/\r$/, ""); print }' <"$settings")
    eval "$assignments"
}
[ ! -e "$settings" ] || load_settings
: "${TWILIO_ACCOUNT_SID:?set it in $settings}" "${TWILIO_AUTH_TOKEN:?set it in $settings}" "${TWILIO_FROM:?set it in $settings}"
phones=${PHONES:-/etc/plainsong/phones}
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
# A number may have spaces, dashes, dots and parentheses. One with "(0)" is refused below, because that 0 may not be part of it.
phone=$(NAME=$account awk '{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }
    $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 }
    END { $0 = entry; $1 = ""; sub(/#.*/, ""); if (!/\(0\)/) gsub(/[-.() ]/, ""); print }' <"$phones")
[ -n "$phone" ] || fail "$account has no phone number in $phones" 67
case $phone in [!+]* | +*[!0-9]*) fail "the phone number of $account in $phones must be a + and digits, as in +15555550100" ;; esac

opening="Incident in $room."
[ "$count" -eq 1 ] || opening="$count incidents in $room."
# The text is on standard input, with U+2028 for each line break. It is escaped for XML, or an alert could add instructions such as <Dial>.
# XML also forbids U+FFFE and U+FFFF.
speech=$({ printf '%s ' "$opening" && cat; } | sed -e 's/&/\&amp;/g; s/</\&lt;/g; s/>/\&gt;/g' \
    -e "s/$(printf '\342\200\250')/. /g; s/$(printf '\357\277[\276\277]')//g")

# Every user of this host can see a command line, so curl reads the secrets and the text from pipes.
# The connect timeout leaves time for other replicas to try, and outlasts the 5 seconds that a dead name server costs.
answer=$(printf '<Response><Say loop="3">%s</Say></Response>' "$speech" | curl --disable --silent --show-error \
    --connect-timeout 7 --max-time 25 --write-out ' (status %{http_code})' --data-urlencode Twiml@- --config /dev/fd/3 3<<END
url = "${TWILIO_API:-https://api.twilio.com}/2010-04-01/Accounts/$TWILIO_ACCOUNT_SID/Calls.json"
user = "$TWILIO_ACCOUNT_SID:$TWILIO_AUTH_TOKEN"
data-urlencode = "From=$TWILIO_FROM"
data-urlencode = "To=$phone"
END
)
case $answer in *'(status 2'??')') ;; *) fail "Twilio refused the call: $answer" ;; esac
