# The config in the container image: one replica, for a first look. For a cluster, mount your own over /etc/plainsong.
# A published port reaches `web_port` only with the environment variable PLAINSONG_URL: see docs/reference/one-machine.md.
data_dir: /var/lib/plainsong
replicas:
  - { id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001, web_port: 8001 }
