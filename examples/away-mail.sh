#!/bin/sh
# Calls people who are away, by mail. Plainsong runs it with the name of an account, the number of messages, and their senders.
#
# Setup:   away: { command: /etc/plainsong/away-mail.sh, after_minutes: 60 }       in config.yaml, and this file on all hosts, executable.
#          /etc/plainsong/mails has a line for each person: the name, and the address. Whoever is not in it gets no mail.
#          SMTP: the mail server, by default Postfix or Exim on this host. Their `sendmail` needs rights that the service does not have.
#          For a server with a login, use smtps://mail.example:465, and write `machine mail.example login NAME password WORD` to
#          /etc/plainsong/netrc. FROM: the address of the sender.

name=$1 number=$2
shift 2
# As texts: awk would take the names 1e1 and, behind -v, bo\142 for 10 and bob.
address=$(NAME=$name awk '$1 "" == ENVIRON["NAME"] "" { print $2; exit }' "${MAILS:-/etc/plainsong/mails}")
[ -n "$address" ] || exit 0
from=${FROM:-plainsong@$(hostname -f 2>/dev/null || uname -n)}
netrc=/etc/plainsong/netrc
[ -e $netrc ] || netrc=/dev/null
# Names stand only in the encoded body: a server without SMTPUTF8 or 8BITMIME takes nothing but ASCII.
curl --silent --show-error --max-time 25 --netrc-optional --netrc-file $netrc --crlf --upload-file - \
    --mail-from "$from" --mail-rcpt "$address" "${SMTP:-smtp://localhost}" <<END
From: Plainsong <$from>
To: $address
Date: $(LC_ALL=C date -R)
Message-ID: <$(date +%s).$$.$from>
Subject: Plainsong: $number unread
Auto-Submitted: auto-generated
MIME-Version: 1.0
Content-Type: text/plain; charset=utf-8
Content-Transfer-Encoding: base64

$(printf '%s, %s messages wait for you, from %s.\r\n' "$name" "$number" "$*" | base64)
END
