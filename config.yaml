# This file configures a cluster, and is read by both its replicas and its clients. `plainsong cluster` runs all of its replicas on this
# machine, and `plainsong server -i 3` runs one of them. In the source directory, `cargo run --` stands for `plainsong`.
# Only `replicas` is required. Every other setting defaults to the value shown here. Check your changes with `plainsong check-config`.
# Relative paths start at this file's directory. docs/reference/settings.md leads to the manual's page for each setting.

# The name of the cluster. Clients see it in the greeting. It must not contain spaces or `|`.
cluster: plainsong

# Which replicas must have a message on disk before it is acknowledged. A cluster keeps the mode with which it was first started.
# - `quorum`: a majority. A cluster of five replicas keeps serving while any two are down.
# - `primary-backup`: all replicas that are not proven dead. Two of three replicas may crash one after the other, but a replica that hangs
#   or is cut off blocks all requests.
replication: quorum

# The shared secret with which replicas authenticate each other. Clients never need it. If only this machine can reach the replicas, leave
# it empty: the first replica then generates one, and stores it in the file `secret` in `data_dir`. Otherwise, give every host the same
# secret of at least 16 bytes, which you can generate with `openssl rand -hex 32`. Leading and trailing white space is ignored.
secret: ""

# A file that contains the secret, as an alternative to `secret`. With it, you can let clients read the config. Only the user that runs the
# replicas should be able to read the secret file. Leave it empty to use no file.
secret_file: ""

# Which connections between replicas are encrypted.
# - `between-hosts`: only those from one host to another.
# - `always`: also those within one machine. Use this if the traffic passes through a tunnel or a forwarded port, because both ends then see
#   a local connection.
peer_tls: between-hosts

# The replicas of the cluster. Each has an id from 1 to 1023, which belongs permanently to that replica and its disk.
# - `host` and `port` are the address for clients.
# - `host` and `internal_port` are the address for the other replicas and for operator commands. Nobody else should be able to reach it.
# - `web_port` (optional) serves browsers and HTTP clients. If browsers use a different address, such as that of a proxy, add it as
#   `web_url: https://chat.example`.
# - `tls_port` (optional) is like `port`, but uses TLS, and requires `tls` or `acme` below. If a replica has one, `plainsong client` uses
#   no other port.
# - `irc_port` (optional) serves IRC clients; see docs/using/irc.md. With `tls` or `acme`, it accepts only TLS connections.
# - `http_port` (optional; usually 80) redirects browsers to HTTPS, and answers the challenges of `acme` below. It requires `tls` or `acme`.
# - `bind: 0.0.0.0` (optional) listens on all addresses. Add it if the host cannot listen on the address by which others reach it.
replicas:
  - { id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001, web_port: 8001 }
  - { id: 2, host: 127.0.0.1, port: 5002, internal_port: 7002, web_port: 8002 }
  - { id: 3, host: 127.0.0.1, port: 5003, internal_port: 7003, web_port: 8003 }
  - { id: 4, host: 127.0.0.1, port: 5004, internal_port: 7004, web_port: 8004 }
  - { id: 5, host: 127.0.0.1, port: 5005, internal_port: 7005, web_port: 8005 }

# The ids of replicas that lead only while no other replica can. Use it for a replica at a distant site, for example `[3]`. These replicas
# still store data, vote and serve clients. Give every host the same list.
avoid_as_leader: []

# The TLS certificate of this host. `cert` is a PEM file with the certificate and its intermediate certificates, and `key` is a PEM file
# with its private key. With them, `web_port` serves HTTPS; without them, clients and browsers connect unencrypted. Replicas load renewed
# files within ten seconds, without a restart.
# `ca` (optional) is a PEM file with the certificate of your own certificate authority. `client`, `send`, `status` and `bench` then trust
# every replica whose certificate it has issued, and replicas trust it for `oncall` and `login`. It needs neither `cert` nor `key`.
# tls: { cert: /etc/plainsong/fullchain.pem, key: /etc/plainsong/privkey.pem, ca: /etc/plainsong/ca.pem }

# Automatic certificates, in place of `tls.cert` and `tls.key`. `plainsong init` writes this section. Each replica
# orders a certificate for the DNS names in its `host` and `web_url`, and renews it after half of its lifetime. Every replica needs an
# `http_port` that the internet reaches as port 80.
# - `accept_terms` must be `true`: you agree to the authority's terms. Those of Let's Encrypt are at https://letsencrypt.org/repository/.
# - `names` lists the DNS names that lead to all hosts. Each certificate has them too. Add them to `web.origins` as well.
# - `account_key` is a PEM file with a P-256 private key. All hosts need the same one.
# - `directory` is the URL of the authority's ACME directory. If your own authority has signed that server's certificate, set `tls.ca`.
# - `retry_seconds` limits failed validations of the whole cluster to one in this time, on average. Let's Encrypt requires at least 720.
# acme:
#   accept_terms: false
#   names: []
#   account_key: acme-account.key
#   directory: https://acme-v02.api.letsencrypt.org/directory
#   retry_seconds: 720

web:
  # Other origins whose pages may use the web ports, in addition to the replicas' own. An example is `[https://chat.example]`.
  origins: []
  # The addresses of trusted proxies, such as `[10.0.0.7, 192.168.0.0/16]`. On the web ports, replicas accept `X-Forwarded-For` from these
  # proxies, and apply limits to the addresses in that header. On `port` and `tls_port`, they accept a `PROXY …` line at the start of a
  # connection, as `plainsong irc` sends it.
  proxies: []
  # Who may read `/metrics`: programs on the replica's own machine (`loopback`), or all clients (`everybody`). A list of addresses and
  # networks, such as `[10.0.0.9, 192.168.0.0/16]`, allows those in addition to the replica's own machine.
  metrics: loopback

# The time between two heartbeats from the leader. A shorter interval detects a dead leader sooner, but sends more packets.
heartbeat_interval_ms: 50

# The number of missed heartbeats after which a replica is shown as down. A distant replica is allowed a few extra round trips.
max_missed_heartbeats: 5

# How long a follower waits without hearing from the leader before it starts an election. The timeout is chosen at random between these two
# values, so that two followers rarely start at once, and replicas add the round-trip times that they measure. The minimum must be longer
# than two heartbeat intervals. A disk counts as slow if a write takes longer than the maximum.
election_timeout_min_ms: 250
election_timeout_max_ms: 500

# How long a request waits for a leader before the client gets `retry|NO_LEADER`.
request_timeout_ms: 3000

# The directory for the data: replica N keeps its log and its state in the subdirectory N. `~/` stands for your home directory.
# Environment variables are not expanded.
data_dir: data

limits:
  # The maximum size of a request in bytes, including its line feed. It must be between 256 and 1048576.
  line_bytes: 8192
  # The maximum number of names in one reply to `list`. The client requests further pages to get the rest.
  list: 1000
  # The maximum number of client connections to one replica. Further clients get `bye|TOO_MANY_CONNECTIONS`. If the limit is 5000 or more, a
  # single address can use all but 100 of the connections.
  connections: 20000
  # The maximum number of connections to one replica from one address, or from one IPv6 /64 network. Further clients get
  # `bye|TOO_MANY_CONNECTIONS`. 0 means no limit.
  connections_per_address: 0
  # The maximum rate of requests on one connection, with bursts of up to one second's worth. Excess requests are delayed for up to a second,
  # and then answered with `retry|SLOW_DOWN`. A client that keeps sending gets `bye|FLOOD`. A `POST` counts against its account. 0 means no
  # limit.
  requests_per_second: 0
  # How long a connection that has not logged in may be idle before it gets `bye|IDLE`. Logged-in connections may stay idle, and are checked
  # with TCP keepalives. 0 means no limit.
  idle_seconds: 600
  # The maximum number of undelivered messages for one account. Beyond that, senders get `err|MAILBOX_FULL`. The leader's value applies, so
  # use the same value on every replica. 0 means no limit.
  mailbox_messages: 0
  # The maximum total bytes of text in one account's undelivered messages. It works like `mailbox_messages`, and must be at least
  # `line_bytes`. 0 means no limit.
  mailbox_bytes: 0
  # The maximum number of accounts in the cluster. Beyond that, `create` gets `err|FORBIDDEN`. The leader's value applies. 0 means no limit.
  accounts: 0
  # The number of days after which a message is deleted for everyone. The time counts from its delivery or, in a room, from when it was
  # sent. Undelivered messages are kept, and so are messages that were delivered, or sent to a room, while this setting was 0. Messages are
  # deleted only while the clocks of a majority of the replicas agree; a replica that is down does not count as agreeing. The leader's value
  # applies. 0 keeps messages forever.
  retention_days: 0
  # The maximum number of rooms that one account can join by itself, including empty rooms that it created. Other accounts can add it to the
  # same number of rooms again, but each of them to at most 100. Beyond that, `join` gets `err|TOO_MANY`. The leader's value applies. 0
  # means no limit.
  rooms_per_account: 1000
  # Members of one room. Beyond this number, `join` gets `err|TOO_MANY`. The leader's value applies. 0 means no limit.
  room_members: 10000
  # The maximum number of rooms in the cluster. Beyond that, a `join` that would create a room gets `err|TOO_MANY`. The leader's value
  # applies. 0 means no limit.
  rooms: 0
  # The maximum size of one attached file, in bytes. 0 disables attachments.
  file_bytes: 10485760
  # The maximum total size of the attached files on one replica's disk, in bytes. Beyond that, uploads get `err|TOO_MANY`. 0 means no limit.
  files_total: 10737418240

log:
  # Each replica keeps at least `keep_entries` log entries (1000 or more), and at least the entries of the last `keep_days` days. 0 disables
  # either setting, and if both are 0, the log is kept forever. Removing old entries does not remove messages from mailboxes. However,
  # `plainsong log` and `replay` then start at a later entry, and a replica that was down for longer receives a snapshot of the whole state.
  # With either setting, a replica also keeps a copy of the state as of the start of its log, which takes as much space as the current
  # state.
  keep_entries: 0
  keep_days: 0
  # Every `forget_days` days, each replica cuts its log and rewrites its files, so that removed messages leave the disks; 0 means never.
  # This also deletes the archive. See docs/hosting/erasing.md.
  # forget_days: 30
  # The directory in which log entries are archived before they are removed. Replica N writes them to compressed files in the subdirectory
  # N, which `plainsong log`, `replay` and `verify` also read. Leave it empty to keep no archive.
  archive: ""

accounts:
  # Who may create accounts. While this is not set, people on this machine and on private networks may, and strangers are treated as with
  # `signup: closed`, `require_password: true` and `names: members`. A stranger is a connection from a public address, through a proxy, or
  # at a web port whose `web_url` or `web.origins` is public. With either value, all connections are treated alike:
  # - `open`: anyone who can reach a replica may sign up, and then read all public rooms.
  # - `closed`: the operator, with `plainsong account create NAME`, and anyone who has an admin's invitation. Others get `err|FORBIDDEN`.
  #   Also set the next two settings as above. It is the leader's value that closes sign-up.
  # signup: closed

  # Whether every account needs a password. If `true`, an account cannot be created without one, and nobody can log in to an account that
  # has none until you set one with `plainsong account password NAME`.
  require_password: false
  # Who can see the names of accounts, and which of them are online.
  # - `everyone`: anyone who can reach a replica.
  # - `members`: only clients that are logged in can use `list` and `who`, and a failed login does not reveal whether the account exists.
  names: everyone

# Lets people sign in through your company's OpenID Connect provider. Invitations and welcome links then work only through it.
# login:
#   name: Google
#   issuer: https://accounts.google.com
#   client_id: 1234.apps.googleusercontent.com
#   client_secret_file: login-secret

# A program that notifies users who are away. The leader runs `command` when a user has neither read nor written anything for
# `after_minutes`, and a direct message or a mention has been waiting for that long. It runs only once until the user returns. Its arguments
# are the account's name, the number of messages, and each of their senders. Chats with the notification level `nothing` are ignored. Up to
# four programs run at a time, each for at most 30 seconds. Leave `command` empty to run nothing.
away:
  command: ""
  after_minutes: 10

# Web Push, with which the leader notifies phones and closed browser tabs of unread messages. Notifications pass
# through the browser vendors' push services, which see neither names nor message texts. All replicas need the same values.
push:
  # The push services to which replicas may connect. Each is a host name, or `*.name` for all its subdomains, followed by `:port` if the
  # port is not 443. Use `[]` to disable Web Push, as you must when you test with a copy of real data.
  hosts: [fcm.googleapis.com, jmt17.google.com, updates.push.services.mozilla.com, "*.push.apple.com", "*.notify.windows.com"]
  # How long a notification is delayed after the user last read or wrote something, and after the previous one about the same chat. It must
  # be between 2 and 3600.
  after_seconds: 30
  # The address at which push services can contact you: `mailto:…` or `https://…`. If it is empty, the first `web_url` that uses HTTPS is
  # taken. Apple refuses all notifications if the address is missing or names a local host.
  contact: ""

# On-call paging; see docs/hosting/paging.md. Without this section, pages go out only through Web Push. Give all replicas the same values;
# `plainsong status` says if they differ.
# - `ntfy: { url: "https://ntfy.sh", token_file: ntfy-token }` lets people add a phone with the ntfy app. The token is optional.
#   `public_url` is the address for phones, if that differs from the `url` that the replicas use.
# - `pushover: { token_file: pushover-token }` does the same for Pushover, with the API token of your application. It can have a `url`.
# - `command` is a program that wakes people in another way, such as a call. The leader runs it for each page.
# - `rooms` lists the rooms that these three serve, each in quotes, as in `["#ops"]`. They require at least one. Create these
#   rooms and make them private, because every member can trigger pages, which may cost you money.
# - `cluster_room` is the one of `rooms` in which the cluster reports lost replicas and low disk space. It is the first by default, and
#   `""` is none.
# - `min_seconds` is the shortest duration that a request may use, for example as `escalate`. It must be between 1 and 31622400 (366 days).
# - `watchdog_url_file` is a file with the URL of a dead man's switch, such as a check at Healthchecks. The leader requests it every
#   `watchdog_seconds` (1 to 86400), but only while paging works. The URL is a secret. `watchdog_url` takes the URL itself instead, but then
#   the config is a secret too, and backups lack that setting.
# oncall:
#   command: ""
#   rooms: []
#   min_seconds: 60
#   watchdog_url_file: ""
#   watchdog_seconds: 60
