#!/bin/sh
# Calls people who are away, by mail. Plainsong runs it with the name of an account, the number of messages, and their senders.
#
# Setup:   away: { command: /etc/plainsong/away-mail.sh, after_minutes: 60 }       in config.yaml, and this file on all hosts, executable.
#          /etc/plainsong/mails has a line for each person: the name, and the address. Whoever is not in it gets no mail.
#          A program `sendmail`, such as that of msmtp. Those of Postfix and Exim need more rights than the service has:
#          `systemctl edit plainsong@.service`, and write NoNewPrivileges=no below [Service].

name=$1 number=$2
shift 2
# As texts: awk would take the names 1e1 and, behind -v, bo\142 for 10 and bob.
address=$(NAME=$name awk '$1 "" == ENVIRON["NAME"] "" { print $2; exit }' "${MAILS:-/etc/plainsong/mails}")
[ -n "$address" ] || exit 0
"${SENDMAIL:-/usr/sbin/sendmail}" "$address" <<END
To: $address
Subject: Plainsong: $number unread, from $*
Content-Type: text/plain; charset=utf-8

$name, $number messages wait for you, from $*.
END
