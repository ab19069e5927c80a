# Builds the container image from the source, so the host needs no Rust. `docker compose up` uses this file.
# docs/hosting/containers.md says how to run the image. `Containerfile` makes the same image from the program of `scripts/package.sh`. They
# are two files because Docker's classic builder runs every stage of one.
#
#   docker build -t plainsong .
#   podman build -t plainsong -f Dockerfile .

# An image with Rust, a C compiler, the static GNU C library and CA certificates.
ARG RUST_IMAGE=docker.io/library/rust:1.100.1-bookworm

FROM ${RUST_IMAGE} AS build
# PROFILE=dist and FEATURES=post-quantum make the program of the Debian package, which is faster, and takes longer to build.
ARG PROFILE=release
ARG FEATURES=
# The path of a static program that RUST_IMAGE already has. It is used in place of compiling one.
ARG PROGRAM=
WORKDIR /source
COPY . .
RUN set -eu; \
    if [ -z "$PROGRAM" ]; then \
      cargo rustc --locked --profile "$PROFILE" --features "$FEATURES" --bin plainsong --target-dir /build \
        -- -C target-feature=+crt-static -C strip=debuginfo; \
      PROGRAM=$(echo /build/*/plainsong); \
    fi; \
    install -D "$PROGRAM" /staged/plainsong; \
    install -m 644 /etc/ssl/certs/ca-certificates.crt /staged; \
    install -d /staged/data; \
    rm -rf /build

FROM scratch
COPY --from=build /staged/plainsong /usr/bin/plainsong
COPY --from=build /staged/ca-certificates.crt /etc/ssl/certs/
COPY packaging/container.yaml /etc/plainsong/config.yaml
COPY --chown=65532:65532 --from=build /staged/data /var/lib/plainsong
ENV PLAINSONG_AS_OWNER=1 PLAINSONG_ID=1
# SQLite puts temporary files here, because there is no /tmp.
WORKDIR /var/lib/plainsong
VOLUME /var/lib/plainsong
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/plainsong", "--config", "/etc/plainsong/config.yaml"]
CMD ["server"]
