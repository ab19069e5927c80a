#!/bin/sh
# A bot: it answers `load` with the load of this machine, and continues at another replica when its own dies. In a room, it answers
# in the room.
#
# Usage:   examples/bot.sh ['#ops']        then   plainsong client   and   /to oracle load
# Setup:   the account `oracle`; PLAINSONG_SERVERS=host:port,host:port and PLAINSONG_PASSWORD, or a config.yaml here.

folder=$(mktemp -d) && mkfifo "$folder/requests" || exit 1
trap 'rm -r "$folder"' EXIT
trap 'exit 1' HUP INT TERM

# First the undelivered messages, then each message as it arrives.
# shellcheck disable=SC2094 # It is a pipe, not a file.
plainsong client --login oracle <"$folder/requests" | {
    exec 3>"$folder/requests"
    echo 'deliver|' >&3
    [ $# -eq 0 ] || echo "join|$1" >&3
    while IFS='|' read -r first id from to _ text; do
        case $from in oracle | @pager) continue ;; esac
        case $to in '#'*) back=$to ;; *) back=$from ;; esac
        # The key names the answer: it is sent once, also if the message comes again.
        case $first/$to/$text in
        msg/*/load) echo "@load-$id|send|$back|$(uptime)" >&3 ;;
        msg/'#'*) ;; # Others talk there, too.
        msg/*) echo "@load-$id|send|$back|I know one word: load" >&3 ;;
        esac
    done
}
