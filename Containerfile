# Makes the container image from the program that `scripts/package.sh` has built, and pulls no other image.
# docs/hosting/containers.md says how to run the image. `Dockerfile` builds the same image from the source.
#
#   scripts/package.sh && podman build -t plainsong .
#   scripts/package.sh && docker build -t plainsong -f Containerfile .
#
# A replica gives up root, and runs as the owner of its data: user 65532 in a new volume. With data that belongs to root, it stays root.
# It reads the secret before that. It keeps the group of config.yaml, so let that group read other keys, as the Debian package does.
#
# The CA certificates are for Web Push, phones and automatic certificates. They are those of the host that made the package.
FROM scratch
COPY target/staged/plainsong /usr/bin/plainsong
COPY target/staged/ca-certificates.crt /etc/ssl/certs/
COPY packaging/container.yaml /etc/plainsong/config.yaml
COPY --chown=65532:65532 target/staged/data /var/lib/plainsong
ENV PLAINSONG_AS_OWNER=1 PLAINSONG_ID=1
# SQLite puts temporary files here, because there is no /tmp.
WORKDIR /var/lib/plainsong
VOLUME /var/lib/plainsong
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/plainsong", "--config", "/etc/plainsong/config.yaml"]
CMD ["server"]
