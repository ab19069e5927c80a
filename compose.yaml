# Three replicas on this machine: run `docker compose up`, and open http://localhost:8001. The first run builds the image.
# Their settings are in packaging/settings/config.yaml, or without that file in packaging/compose-config.yaml.
# docs/reference/one-machine.md explains the rest, and docs/hosting/containers.md how to use three hosts.
name: plainsong

x-replica: &replica
  image: plainsong
  # The image is built here, and is in no registry.
  pull_policy: never
  restart: unless-stopped
  healthcheck:
    test: [CMD, plainsong, status, --server, "127.0.0.1:5001"]
    interval: 5s
    timeout: 10s
    retries: 3
    start_period: 30s

services:
  replica1:
    <<: *replica
    build:
      context: .
      dockerfile: Dockerfile
    # The first replica that starts generates the cluster's secret, in a volume that all three share.
    environment: { PLAINSONG_ID: "1", PLAINSONG_GENERATE_SECRET: "1", PLAINSONG_IN_COMPOSE: "1" }
    ports: ["127.0.0.1:8001:8001", "127.0.0.1:5001:5001"]
    volumes:
      - data1:/var/lib/plainsong
      - &secret secret:/var/lib/plainsong-secret
      # A container would not see an edit of a file that is mounted alone. So /etc/plainsong/config.yaml is a link into this folder.
      - &config ./packaging:/packaging:ro,z
      - &link ./packaging/compose:/etc/plainsong:z
      - &backups ./backups:/backups:z

  replica2:
    <<: *replica
    environment: { PLAINSONG_ID: "2", PLAINSONG_GENERATE_SECRET: "1", PLAINSONG_IN_COMPOSE: "1" }
    ports: ["127.0.0.1:8002:8001", "127.0.0.1:5002:5001"]
    volumes:
      - data2:/var/lib/plainsong
      - *secret
      - *config
      - *link
      - *backups

  replica3:
    <<: *replica
    environment: { PLAINSONG_ID: "3", PLAINSONG_GENERATE_SECRET: "1", PLAINSONG_IN_COMPOSE: "1" }
    ports: ["127.0.0.1:8003:8001", "127.0.0.1:5003:5001"]
    volumes:
      - data3:/var/lib/plainsong
      - *secret
      - *config
      - *link
      - *backups

volumes:
  data1:
  data2:
  data3:
  secret:
