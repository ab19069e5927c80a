# Plainsong as a container image. `scripts/package.sh` builds the program in it.
#
#   scripts/package.sh && podman build -t plainsong .
#   podman run --network=host -v plainsong:/var/lib/plainsong plainsong                       one replica, for a first look
#   podman run --network=host -v plainsong:/var/lib/plainsong -v /etc/plainsong:/etc/plainsong:ro plainsong server -i 3
#
# `--network=host`: replicas and clients use the addresses in the config. On another network, give each replica `bind: 0.0.0.0`.
#
# A replica gives up root, and runs as the owner of its data: user 65532 in a new volume. With data that belongs to root, it stays root.
# It keeps the group of config.yaml, so let that group read the secret and the certificate, as the Debian package does.
#
# The CA certificates are for Web Push. They are those of the host that made the package.
FROM scratch
COPY target/staged/plainsong /usr/bin/plainsong
COPY target/staged/ca-certificates.crt /etc/ssl/certs/
COPY packaging/container.yaml /etc/plainsong/config.yaml
COPY --chown=65532:65532 target/staged/data /var/lib/plainsong
ENV PLAINSONG_AS_OWNER=1
# SQLite puts temporary files here, because there is no /tmp.
WORKDIR /var/lib/plainsong
VOLUME /var/lib/plainsong
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/plainsong", "--config", "/etc/plainsong/config.yaml"]
CMD ["server", "-i", "1"]
