# A small image that runs `vicinal serve` as an ordinary user.
#
#   docker build -f deploy/Dockerfile -t vicinal .
#   docker run -p 7878:7878 -p 7879:7879 -v vicinal:/data -e VICINAL_SERVER__INSECURE=true vicinal
#
# That server is open to everybody who reaches the ports, so the image does not set
# VICINAL_SERVER__INSECURE itself. With VICINAL_AUTH__REQUIRED=always instead, the first
# start writes an admin key to /data/admin.key. See docs/access.md.

FROM rust:1.100.1-slim-bookworm AS build
WORKDIR /src
# The image's own toolchain, without the components that only development needs.
ENV RUSTUP_TOOLCHAIN=1.100.1
COPY deploy/install-deps.sh deploy/
RUN deploy/install-deps.sh
COPY Cargo.toml Cargo.lock clippy.toml ./
# It has the allocator's options.
COPY .cargo .cargo
COPY proto proto
COPY kernels kernels
COPY crates crates
COPY clients clients
COPY configs configs
COPY docs docs
COPY tests tests
RUN cargo build --profile dist --workspace --bins --locked \
    && strip --strip-debug target/dist/vicinal

FROM debian:12-slim
# Without certificate authorities no bucket can be opened.
# The folders have the group 0, because OpenShift runs an image as any user of that group.
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends ca-certificates libhwloc15 \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group --no-create-home --home-dir /data --shell /usr/sbin/nologin vicinal \
    && install -d -o 10001 -g 0 -m 0770 /data /backups
COPY --from=build /src/target/dist/vicinal /usr/bin/vicinal
COPY configs/vicinal.yaml /etc/vicinal/vicinal.yaml
# Models from the Hugging Face hub are kept in the volume, so that a new container needs no download.
ENV HF_HOME=/data/models \
    VICINAL_STORAGE__DIRECTORY=/data \
    VICINAL_SERVER__ADDRESS=0.0.0.0:7878 \
    VICINAL_HTTP__ADDRESS=0.0.0.0:7879
USER 10001:10001
WORKDIR /data
VOLUME /data
# gRPC; metrics and health.
EXPOSE 7878 7879
# A stop finishes requests for at most server.shutdown_grace_ms, 30 s. `docker stop` kills after
# 10 s unless told otherwise (--stop-timeout 40): that cuts requests off, and loses nothing.
STOPSIGNAL SIGTERM
# Answered under any load. Until the log is replayed the server is not ready, which may take
# minutes; the period ends with the first success.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30m --retries=3 \
    CMD ["/usr/bin/vicinal", "health"]
ENTRYPOINT ["/usr/bin/vicinal"]
CMD ["serve", "-c", "/etc/vicinal/vicinal.yaml"]
