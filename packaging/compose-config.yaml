# The config of the replicas in compose.yaml. After a change, run scripts/compose_restart.sh. config.yaml explains every setting.
data_dir: /var/lib/plainsong
secret_file: /var/lib/plainsong-secret/secret

# `host` is the name of the service. `web_url` has the port that compose.yaml publishes.
replicas:
  - { id: 1, host: replica1, bind: 0.0.0.0, port: 5001, internal_port: 7001, web_port: 8001, web_url: "http://localhost:8001" }
  - { id: 2, host: replica2, bind: 0.0.0.0, port: 5001, internal_port: 7001, web_port: 8001, web_url: "http://localhost:8002" }
  - { id: 3, host: replica3, bind: 0.0.0.0, port: 5001, internal_port: 7001, web_port: 8001, web_url: "http://localhost:8003" }

# compose.yaml publishes the ports only on 127.0.0.1. A published port can hide the addresses of its clients, so add this line before you
# let other machines reach one:
# accounts: { signup: closed, require_password: true, names: members }
