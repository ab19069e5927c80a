#!/bin/sh
# Calls people who are away, by mail. Plainsong runs it with the name of an account, the number of messages, and their senders.
#
# Setup:   away: { command: /etc/plainsong/away-mail.sh, after_minutes: 60 }       in config.yaml, and then `plainsong apply`.
#          /etc/plainsong/mails has a line for each person: the name, and the address. Whoever is not in it gets no mail.
#          SMTP: the mail server, by default Postfix or Exim on this host. Their `sendmail` needs rights that the service does not have.
#          For a server with a login, use smtps://mail.example:465, and write `machine mail.example login NAME password WORD` to
#          /etc/plainsong/netrc. FROM: the address of the sender.

name=$1 number=$2
shift 2
# Names are compared as strings, because awk would otherwise take 1e1 for 10. An exact match wins over one with capitals (A to Z).
address=$(LC_ALL=C NAME=$name awk '{ sub(/^\357\273\277/, ""); sub(/\r$/, "") }
    $1 "" == ENVIRON["NAME"] "" { entry = $0; exit }
    tolower($1) == ENVIRON["NAME"] "" && entry == "" { entry = $0 }
    END { $0 = entry; print $2 }' "${MAILS:-/etc/plainsong/mails}")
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
