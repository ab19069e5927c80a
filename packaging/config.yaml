# The config for `plainsong@ID.service`, and for commands with `--config /etc/plainsong/config.yaml`. An upgrade never changes this file.
# Every other setting, with its default and limits: /usr/share/doc/plainsong/config.yaml.
# After a change: plainsong --config /etc/plainsong/config.yaml check-config

# This name, `replicas` and the secret must be the same on all hosts: copy this file and the secret from one host to the others.
cluster: plainsong
secret_file: /etc/plainsong/secret

# On a local disk that honours fsync.
data_dir: /var/lib/plainsong

# One replica, which only this host reaches. For a cluster of hosts, `plainsong init` replaces this file.
replicas:
  - { id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001, web_port: 8001 }

# People on this host and on private networks can sign up. Others need `plainsong account create NAME`, or an admin's invitation.
# To ask that of everybody:
# accounts: { signup: closed, require_password: true, names: members }
